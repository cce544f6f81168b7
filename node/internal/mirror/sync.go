package mirror

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

// syncStatus is the result of a round that copies everything but records.
type syncStatus struct {
	// Problems concern the whole mirror, and Topics single topics, which may not exist here.
	Problems []string
	Topics   map[string]string
	// Groups is the number of groups with copied offsets, and GroupsAt when all of them were last copied.
	Groups   int
	GroupsAt time.Time
	// InUse are the groups whose offsets were not copied, because they have members here.
	InUse []string
}

// syncer copies topics, configs, ACLs and group offsets. It belongs to one task.
type syncer struct {
	*Service
	link   *Link
	client *source.Client
	syncStatus
	// copied are the source's offsets as of the last complete round.
	copied map[offsetKey]int64
	// skipped is set when offsets are left out because their partition is about to follow its source.
	skipped bool
}

func (s *syncer) problem(what string, err error) {
	if err != nil {
		s.Problems = append(s.Problems, what+err.Error())
	}
}

// sync is the task that runs rounds while this broker is the active controller.
func (r *runner) sync() {
	s, due := &syncer{Service: r.Service, client: r.client(r.group, r.link.Load().Source)}, r.now()
	for pause := time.Duration(0); r.group.Sleep(pause); pause = planEvery {
		link, began := r.link.Load(), r.now()
		if r.broker.Store.Controller() != r.broker.Config.NodeID {
			r.synced.Store(nil)
			s.client.Close()
			s.copied, due = nil, began
			continue
		}
		if began < due && link.version == s.link.version {
			continue
		}
		s.link = link
		if at, err := s.definitions(); err == nil {
			groups, err := s.sourceGroups(at, false)
			err = cmp.Or(s.copyOffsets(groups, s.gather(r.name)), err)
			if s.problem("group offsets: ", err); err == nil && !s.skipped {
				s.GroupsAt = r.broker.Host.Clock.Wall()
			}
		}
		r.synced.Store(new(s.syncStatus))
		if due = r.now().Add(refreshEvery); len(s.Problems) > 0 || s.skipped {
			s.client.Rotate()
			due = r.now().Add(2 * time.Second)
		}
	}
}

// definitions begins a round. It copies topics, configs and ACLs, and returns the source's metadata.
func (s *syncer) definitions() (*source.Cluster, error) {
	s.Problems, s.Topics, s.skipped = nil, map[string]string{}, false
	at, err := s.client.Metadata(nil)
	if s.problem("", err); err != nil {
		return nil, err
	}
	selects, _ := s.link.Selector()
	image := s.broker.Store.Catalog()
	var names []string
	for _, t := range at.Topics {
		if !t.Internal && selects(t.Name) || s.mirrored(image, t.Name) != nil {
			names = append(names, t.Name)
		}
	}
	if !s.link.SkipACLs { // first, so that a new topic is never open to everyone
		s.problem("ACLs: ", s.copyACLs(names))
	}
	for some := range slices.Chunk(names, 500) {
		configs, err := s.client.Configs(some)
		if s.problem("topic configs: ", err); err != nil {
			return nil, err
		}
		for _, name := range some {
			if err := s.copyTopic(at.Topic(name), configs[name]); err != nil {
				s.Topics[name] = err.Error()
			}
		}
	}
	return at, nil
}

// mirrored returns the topic of a name if the mirror is copying it.
func (s *syncer) mirrored(image *catalog.Image, name string) *catalog.Topic {
	if t, ok := image.Topic(name); ok {
		if x := image.Importing(t.ID); x != nil && x.Kind == catalog.Mirrored && x.Mirror == s.link.Name {
			return t
		}
	}
	return nil
}

// copyACLs adds the source's ACLs, and removes those that it has added and the source no longer has. A mirror of some topics
// leaves out the ACLs of the cluster and of other topics.
func (s *syncer) copyACLs(topics []string) error {
	entries, ok, err := s.client.ACLs()
	if err != nil || !ok {
		return err
	}
	// An ACL's ID shows which mirror has added it.
	idOf := func(e access.Entry) catalog.ID {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %d %q %q %q %d %t", s.link.Name, e.Resource, e.Pattern, e.Name, e.Principal, e.Host, e.Operation, e.Allow))
		return catalog.ID(sum[:16])
	}
	image, there := s.broker.Store.Catalog(), map[access.Entry]bool{}
	var c catalog.SetACLs
	for _, e := range entries {
		there[e] = true
		other := e.Resource == access.Cluster || e.Resource == access.Topic && !covers(e, topics)
		if image.Entries.Has(e) || other && (s.link.Topics != "" || covers(e, s.link.FailedOver)) {
			continue
		}
		if invalid := e.Check(); invalid != nil {
			err = fmt.Errorf("%v: %w", e, invalid)
		} else {
			c.Add = append(c.Add, catalog.ACL{ID: idOf(e), Entry: e})
		}
	}
	for id, a := range image.ACLs.All {
		if !there[a.Entry] && id == idOf(a.Entry) && (covers(a.Entry, topics) || !covers(a.Entry, s.link.FailedOver)) {
			c.Remove = append(c.Remove, id)
		}
	}
	if len(c.Add)+len(c.Remove) == 0 {
		return err
	}
	failed := s.broker.Change(c)
	if failed == nil {
		s.broker.Host.Log.Info("a mirror has changed ACLs", "mirror", s.link.Name, "added", len(c.Add), "removed", len(c.Remove))
	}
	return cmp.Or(failed, err)
}

// covers reports whether an ACL concerns one of some sorted topics.
func covers(e access.Entry, topics []string) bool {
	i, exact := slices.BinarySearch(topics, e.Name)
	prefixed := e.Pattern == access.Prefixed && i < len(topics) && strings.HasPrefix(topics[i], e.Name)
	return e.Resource == access.Topic && (exact || prefixed || e.Name == "*" && len(topics) > 0)
}
