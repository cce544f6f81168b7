package buckets

import (
	"strings"

	"millrace/node/host"
	"millrace/partition/remote"
)

// deletionBatch is how many objects are deleted after one check of the ownership.
const deletionBatch = 1000

// execution is one attempt to carry out a decision.
type execution struct {
	*collector
	decision *Decision
	pins     *Pins
	batch    []string
	// descriptions are deleted last, because a restore needs them for as long as extents remain.
	descriptions []host.Object
	// waits means that an object is pinned. unlisted is set if a listing has omitted one.
	waits    bool
	unlisted error
}

// carryOut deletes the objects of a decision that no backup or copy needs, and the decision when it has none left.
func (c *collector) carryOut(d *Decision, pins *Pins, unfinished []int32) error {
	x := &execution{collector: c, decision: d, pins: pins}
	for _, prefix := range d.Prefixes {
		if err := x.addPrefix(prefix); err != nil {
			return err
		}
	}
	if err := x.addCopies(unfinished); err != nil {
		return err
	}
	if err := x.flush(); err != nil {
		return err
	}
	if x.unlisted != nil {
		return x.unlisted
	}
	if x.waits {
		c.pinned[d.name] = true
		return nil
	}
	return x.finish()
}

func (x *execution) addPrefix(prefix string) error {
	if x.pins.Uploads[prefix] {
		x.waits = true
		return nil
	}
	listed := false
	err := remote.Each(x.Client, prefix, func(o host.Object) error {
		listed = true
		switch kind := kindOf(o.Name); {
		case x.pins.Has(o.Name) || x.aside.has(o.Name) || x.aside.mayNeed(o.Name, x.decision.Reason):
			x.waits = true
		case kind == description:
			x.descriptions = append(x.descriptions, o)
		case deletable(kind):
			return x.add(o)
		}
		return nil
	})
	first, known := firstObject(prefix)
	if err != nil || listed || !known {
		return err
	}
	exists, err := x.Client.Exists(first)
	if exists {
		x.unlisted = omitted(first)
	}
	return err
}

// firstObject returns the object that is written first below the prefix of an upload or of a topic. A read of it tells
// whether an empty listing is true.
func firstObject(prefix string) (name string, known bool) {
	if topic := PartitionOf(prefix).Topic; prefix == remote.TopicDir(remote.Topics, topic) {
		return TopicObject(topic), true
	}
	return prefix + "0", kindOf(prefix+"0") == extentPart
}

// deletable reports whether a decision covers an unpinned object below one of its prefixes, whatever else is pinned.
func deletable(kind objectKind) bool { return kind == extentPart || kind == decisionRecord }

// addCopies does not wait for a pinned copy: it is decided again when the backup that names it is dropped.
func (x *execution) addCopies(unfinished []int32) error {
	if len(x.decision.Copies) == 0 {
		return nil
	}
	return remote.Each(x.Client, remote.Copies, func(o host.Object) error {
		if x.decision.namesCopy(o.Name, unfinished) && !x.pins.Has(o.Name) {
			return x.add(o)
		}
		return nil
	})
}

func (x *execution) add(o host.Object) error {
	x.tally.count(o)
	x.batch = append(x.batch, o.Name)
	if len(x.batch) < deletionBatch {
		return nil
	}
	return x.flush()
}

func (x *execution) flush() error {
	names := x.batch
	x.batch = nil
	return x.delete(x.decision, names)
}

// finish deletes the lists, then the topics' objects, which tell a restore that those are void, and then the decision.
func (x *execution) finish() error {
	for _, area := range []string{Lists, remote.Topics} {
		for _, o := range x.descriptions {
			if !strings.HasPrefix(o.Name, area) {
				continue
			}
			if err := x.add(o); err != nil {
				return err
			}
		}
		if err := x.flush(); err != nil {
			return err
		}
	}
	name := x.decision.name
	if strings.HasSuffix(name, "/") { // it was never recorded
		return nil
	}
	err := x.delete(x.decision, []string{name})
	x.finished[name] = err == nil
	return err
}
