package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// sharesPrefix, followed by a mirror's name, is the document with the start offsets that it has last given to share groups.
// A queue is reset only when the source's start offset changes, so a group that has moved keeps its progress.
const sharesPrefix = "mirror-shares/"

// shareStarts returns that document, by shareKey, and its version.
func shareStarts(image *catalog.Image, mirror string) (starts map[string]int64, version uint64) {
	starts = map[string]int64{}
	version = image.Document(sharesPrefix+mirror, &starts)
	return starts, version
}

func shareKey(id string, o group.SourceOffset) string {
	return fmt.Sprintf("%s %d %q", catalog.ID(o.TopicID), o.Partition, id)
}

// startOf returns the start offset that a share group gets here: the source's, as far as the records are copied.
func startOf(o group.SourceOffset) int64 { return min(o.Offset, o.Limit) }

// offsetFilter selects the offsets of a group in a topic.
type offsetFilter func(group, topic string) bool

func everything(string, string) bool { return true }

type position struct {
	group, topic string
	partition    int32
}

// offsetCopy is one call of copyOffsets.
type offsetCopy struct {
	*syncer
	image *catalog.Image
	at    *source.Cluster
	here  gathered
	// vanishing are owned here, and the source has not listed their counterparts. Its confirmation is only recorded.
	vanishing []ownedOffset
}

// copyOffsets gives the groups here the offsets that the source owns. groups must have only offsets that the filter selects.
func (s *syncer) copyOffsets(at *source.Cluster, groups []source.Group, here gathered, selects offsetFilter) error {
	s.differing, s.contested = nil, nil
	c := &offsetCopy{syncer: s, image: s.broker.Store.Catalog(), at: at, here: here}
	starts, version := shareStarts(c.image, s.link.Name)
	q := followRequest{DryRun: s.dryRun, Groups: c.translateAll(groups, starts)}
	r, err := s.askCoordinators(q)
	for _, g := range q.Groups {
		if !g.Share || !slices.Contains(r.Reset, g.Group) {
			continue
		}
		for _, o := range g.Offsets {
			starts[shareKey(g.Group, o)] = startOf(o)
			delete(starts, carriedPrefix+shareKey(g.Group, o))
		}
	}
	if len(r.Reset) > 0 {
		err = cmp.Or(s.change(catalog.NewDocument(sharesPrefix+s.link.Name, version, starts)), err)
	}
	copies := s.link.groupFilter()
	moved := map[string]bool{}
	for _, o := range r.Offsets {
		moved[o.Group] = moved[o.Group] || o.Owner > group.OwnerSource
		if !copies(o.Group) && o.Owner == group.OwnerSource && selects(o.Group, o.Topic) {
			s.notef("group %q is left out, but has offsets from an earlier copy, which may be outdated", o.Group)
		}
	}
	r.Offsets = slices.DeleteFunc(r.Offsets, func(o ownedOffset) bool { return !copies(o.Group) || !selects(o.Group, o.Topic) })
	s.local = r
	absent := c.compare(groups, r)
	if err != nil || s.dryRun {
		return err
	}
	// A group that has moved may never commit for a quiet partition, while its offsets expire at the source.
	maps.DeleteFunc(absent, func(id string, _ []source.Offset) bool { return moved[id] })
	for _, o := range c.vanishing {
		absent[o.Group] = append(absent[o.Group], source.Offset{Topic: o.Topic, Partition: o.Partition, Offset: -1})
	}
	return c.deleteAbsent(absent)
}

// translateAll returns the offsets to send to the coordinators. It leaves out the start offsets that share groups already have.
func (c *offsetCopy) translateAll(groups []source.Group, starts map[string]int64) (all []sourceOffsets) {
	c.Groups = 0
	for _, g := range groups {
		var offsets []group.SourceOffset
		for _, o := range g.Offsets {
			if translated, ok := c.translate(o); ok {
				offsets = append(offsets, translated)
			}
		}
		c.Groups += min(len(offsets), 1)
		if g.Share {
			offsets = slices.DeleteFunc(offsets, func(o group.SourceOffset) bool {
				was, known := starts[shareKey(g.ID, o)]
				return known && was == startOf(o)
			})
		}
		if len(offsets) > 0 {
			all = append(all, sourceOffsets{g.ID, g.Share, offsets})
		}
	}
	return all
}

// translate returns an offset for the coordinator, if its partition follows the source.
func (c *offsetCopy) translate(o source.Offset) (to group.SourceOffset, ok bool) {
	t, there := c.mirrored(c.image, o.Topic), c.at.Topic(o.Topic)
	if t == nil || o.Unstable || there.Err != nil || recreated(c.image.Importing(t.ID), there) {
		return to, false
	}
	p := c.here.partitions[partition.ID{Topic: t.ID, Index: o.Partition}]
	if p == nil || !p.Matched {
		c.skipped = c.skipped || awaitsMatch(p)
		return to, false
	}
	to = group.SourceOffset{Topic: t.Name, TopicID: t.ID, Partition: o.Partition, Offset: o.Offset, Limit: p.End, Metadata: o.Metadata}
	to.HandOver, to.Rolling, to.Assumed = c.handOver, c.link.rolls(), o.Assumed
	if slices.Contains(c.link.Failback, t.ID) {
		to.Failback = c.link.FailbackAt
	}
	return to, true
}

// compare records how the offsets here differ from the source's, and returns the copies that the source has not listed.
func (c *offsetCopy) compare(groups []source.Group, r followResponse) (absent map[string][]source.Offset) {
	there := map[position]int64{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			there[position{g.ID, o.Topic, o.Partition}] = o.Offset
		}
	}
	absent = map[string][]source.Offset{}
	c.InUse = slices.Clone(r.InUse)
	c.contested = r.InUse
	guarded := c.link.rolls()
	for _, o := range r.Offsets {
		offset, listed := there[position{o.Group, o.Topic, o.Partition}]
		if !listed {
			offset = -1
		}
		kept := o.Owner != group.OwnerSource
		if offset != o.Offset && (kept || o.Replaced || c.dryRun) {
			c.differing = append(c.differing, adminapi.MirrorOffset{
				Group: o.Group, Topic: o.Topic, Partition: o.Partition, Source: offset, Here: o.Offset, Kept: kept,
			})
		}
		hadCounterpart := o.Owner > group.OwnerSource && o.AtSource == group.SourcePresent
		if guarded && hadCounterpart && !listed {
			c.vanishing = append(c.vanishing, o)
		}
		switch offsetStateOf(o.OwnedOffset, listed, c.dryRun) {
		case offsetContested:
			if guarded { // waiting would change nothing, and the survey reports it
				c.InUse = append(c.InUse, o.Group)
			} else {
				c.contested = append(c.contested, o.Group)
			}
		case offsetInUse:
			c.InUse = append(c.InUse, o.Group)
		case offsetAbsent:
			absent[o.Group] = append(absent[o.Group], source.Offset{Topic: o.Topic, Partition: o.Partition, Offset: -1})
		case offsetReplaced:
			c.broker.Host.Log.Info("a mirror has replaced a group's offset with the source's later commit", "mirror", c.link.Name,
				"group", o.Group, "topic", o.Topic, "partition", o.Partition, "from", o.Offset, "to", offset)
		}
	}
	c.InUse = slices.Compact(c.InUse)
	c.contested = slices.Compact(c.contested)
	for _, id := range c.contested {
		c.notef("%s", contestedText(id))
	}
	return absent
}

// offsetState is what a round has found of a group's offset here.
type offsetState int

const (
	offsetSettled offsetState = iota
	// offsetContested means that the group has committed in both clusters, and has members here.
	offsetContested
	// offsetInUse means that this cluster owns an offset which the source has too.
	offsetInUse
	// offsetAbsent is a copy of an offset that the source has not listed.
	offsetAbsent
	// offsetReplaced means that the round has replaced a commit here with a later one of the source.
	offsetReplaced
)

func offsetStateOf(o group.OwnedOffset, listedAtSource, dryRun bool) offsetState {
	switch {
	case o.Owner == group.OwnerBoth:
		return offsetContested
	case o.Owner > group.OwnerSource && listedAtSource:
		return offsetInUse
	case o.Owner == group.OwnerSource && !listedAtSource:
		return offsetAbsent
	case o.Replaced && !dryRun:
		return offsetReplaced
	}
	return offsetSettled
}

// hasAnyPartition reports whether one of the offsets is in the partition of one of the others.
func hasAnyPartition(offsets, others []source.Offset) bool {
	return slices.ContainsFunc(offsets, func(o source.Offset) bool {
		return slices.ContainsFunc(others, func(other source.Offset) bool {
			return o.Topic == other.Topic && o.Partition == other.Partition
		})
	})
}

func contestedText(id string) string {
	return fmt.Sprintf("group %q has consumers here, and has committed at the source since: stop them to take the source's "+
		"offsets, or keep those here with `millrace mirror alter --exclude-groups`", id)
}

// deleteAbsent deletes copies once their coordinator at the source confirms that they are gone, and their topics are not.
func (c *offsetCopy) deleteAbsent(absent map[string][]source.Offset) (failure error) {
	var gone []source.Group
	for _, id := range slices.Sorted(maps.Keys(absent)) {
		assumed, _ := c.openStarts(c.image, source.Group{ID: id})
		offsets := slices.DeleteFunc(absent[id], func(o source.Offset) bool {
			_, follows := c.translate(o)
			return !follows || hasAnyPartition(assumed, []source.Offset{o})
		})
		if len(offsets) == 0 {
			continue
		}
		present, err := c.client.OffsetsOf(c.at, id)
		if err == nil && hasAnyPartition(present, offsets) {
			err = fmt.Errorf("the source has not listed the offsets of group %q", id)
		}
		if err == nil {
			gone = append(gone, source.Group{ID: id, Offsets: offsets})
		}
		failure = cmp.Or(failure, err)
	}
	if len(gone) == 0 {
		return failure
	}
	at, err := c.client.Metadata(nil)
	if err == nil {
		again := &offsetCopy{syncer: c.newSyncer(c.link), image: c.image, at: at, here: c.here}
		_, err = c.askCoordinators(followRequest{Groups: again.translateAll(gone, nil)})
	}
	return cmp.Or(failure, err)
}
