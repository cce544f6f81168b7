package storetest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
)

// MovingWorld is a cluster whose partitions move.
type MovingWorld struct {
	*Cluster
	Crashes bool
	Draws   interface{ Uint64() uint64 }
	Topic   *catalog.Topic
	// Written are the values of each partition that were acknowledged.
	Written [][]string
	Moved   int
	// Linked counts the bytes that were hard-linked instead of copied.
	Linked  int64
	Ended   bool
	Writers int
}

// Write writes values until the run ends.
func (m *MovingWorld) Write(h host.Host, p int) error {
	for n := 0; !m.Ended; n++ {
		set := m.Any()
		if set == nil {
			h.Clock.Sleep(10 * time.Millisecond)
			continue
		}
		v := strconv.Itoa(n)
		if err := m.Produce(h, set, m.Topic, p, v); err != nil {
			return fmt.Errorf("%w%s", err, m.Describe(p))
		}
		m.Written[p] = append(m.Written[p], v)
		h.Clock.Sleep(time.Duration(m.Draws.Uint64()%20) * time.Millisecond)
	}
	return nil
}

// Change proposes a catalog command through any running node.
func (m *MovingWorld) Change(h host.Host, command catalog.Command) (r catalog.Result, err error) {
	i := slices.Index(m.Sets, m.Any())
	err = m.On(h, i, func(h host.Host, s *store.Set) error {
		r = s.Change(command, Deadline(h))
		return nil
	})
	return r, err
}

// Describe formats a partition's state on every running node, for failure messages.
func (m *MovingWorld) Describe(p int) string {
	var out strings.Builder
	id := catalog.PartitionID{Topic: m.Topic.ID, Index: int32(p)}
	for i, set := range m.Sets {
		if set == nil {
			continue
		}
		move, _ := set.Catalog().Moves.Get(id)
		fmt.Fprintf(&out, "\nnode %d: %+v, %+v", i+1, Newest(set, m.Topic).Partitions[p], move)
		for at, s := range set.Moves.Shards.Load().All {
			if place, ok := s.Held(PartitionOf(id)); ok {
				fmt.Fprintf(&out, "\n  shard %d, serving %v, term %d: "+
					"%+v, end %d, complete %v",
					at, s.Status().Serving, s.Status().Term, place.Passage, place.Log.View().End, place.Log.Whole())
			}
		}
	}
	return out.String()
}

// Settle waits until all moves have ended and empty shards are removed, and checks that all acknowledged values are
// present.
func (m *MovingWorld) Settle(h host.Host) error {
	set := m.Sets[0]
	if err := Until(h, time.Minute, "all moves end", func() bool {
		return set.Catalog().Moves.Len() == 0
	}); err != nil {
		for id, move := range set.Catalog().Moves.All {
			err = fmt.Errorf("%w; partition %d: %+v, in %+v", err, id.Index, *move,
				Newest(set, m.Topic).Partitions[id.Index])
		}
		return err
	}
	if err := Until(h, time.Minute, "partitions are where the catalog says", m.placed); err != nil {
		return err
	}
	var empty catalog.RemoveShards
	for id := range set.Catalog().Shards.All {
		empty.Shards = append(empty.Shards, uint64(id)) // the catalog removes only the empty ones
	}
	if r, err := m.Change(h, empty); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("remove empty shards: %v, %w", r, err)
	}
	if err := Until(h, time.Minute, "nothing is left of empty shards", m.pruned); err != nil {
		return err
	}
	for _, s := range m.Sets {
		m.Linked += s.Metrics().Linked.Load()
	}
	for p := range m.Written {
		node, _, _, ok := set.PartitionLeader(Newest(set, m.Topic), p)
		if !ok {
			return fmt.Errorf("partition %d has no leader", p)
		}
		got, err := Values(m.Sets[node-1], m.Topic, int32(p))
		if err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
		next := 0
		for _, v := range got {
			if next < len(m.Written[p]) && v == m.Written[p][next] {
				next++
			}
		}
		if next < len(m.Written[p]) {
			return fmt.Errorf("partition %d lacks value %d of %d: it has %d", p, next, len(m.Written[p]), len(got))
		}
		if !m.Crashes && len(got) != next {
			return fmt.Errorf("partition %d has %d values, %d were written", p, len(got), next)
		}
	}
	return nil
}

// pruned reports whether each node runs only shards that the catalog lists, and has one directory for each hosted
// partition.
func (m *MovingWorld) pruned() bool {
	for i, set := range m.Sets {
		dirs := 0
		for id, s := range set.Moves.Shards.Load().All {
			if _, listed := set.Catalog().Shard(uint64(id)); id != 0 && !listed {
				return false
			}
			for range s.Places() {
				dirs++
			}
		}
		if names, err := m.Hosts[i].Disk.List(shard.PartitionsDir); err != nil || len(names) != dirs {
			return false
		}
	}
	return true
}

// placed reports whether each node hosts exactly its assigned partitions, open and complete.
func (m *MovingWorld) placed() bool {
	for i, set := range m.Sets {
		for p, current := range Newest(set, m.Topic).Partitions {
			held := 0
			for id, s := range set.Moves.Shards.Load().All {
				place, ok := s.Held(PartitionOf(catalog.PartitionID{Topic: m.Topic.ID, Index: int32(p)}))
				switch {
				case !ok:
				case uint64(id) != current.Shard || place.Stage != shard.Open || !place.Log.Whole():
					return false
				default:
					held++
				}
			}
			if want := slices.Contains(current.Replicas, int32(i+1)); (held == 1) != want {
				return false
			}
		}
	}
	return true
}

// FencedWorld is a cluster whose shards lose their majority while values are written.
type FencedWorld struct{ MovingWorld }

// NewFencedWorld returns a FencedWorld whose nodes are down.
func NewFencedWorld(seed uint64, nodes int) *FencedWorld {
	f := &FencedWorld{MovingWorld{Cluster: NewCluster(seed, nodes, Limit), Crashes: true}}
	f.Draws = f.World.Draws("fences")
	return f
}

// Begin starts the nodes, creates a topic, and starts a writer for each partition.
func (f *FencedWorld) Begin(h host.Host, assignments ...[]int32) error {
	var all []int
	for i := range f.Nodes {
		all = append(all, i)
	}
	if err := f.Up(h, all...); err != nil {
		return err
	}
	r, err := f.Change(h, catalog.CreateTopic{ID: catalog.ID{1}, Name: "fenced", Assignments: assignments})
	if r.Error != wire.ErrNone || err != nil {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	f.Topic, f.Written = r.Topic, make([][]string, len(assignments))
	for p := range f.Written {
		f.Writers++
		h.Tasks.Go("writer", func() {
			if err := f.Write(h, p); err != nil {
				f.World.Fail(err)
			}
			f.Writers--
		})
	}
	h.Clock.Sleep(time.Duration(500+f.Draws.Uint64()%2000) * time.Millisecond)
	return nil
}

// End stops the writers, and checks that all acknowledged values are present.
func (f *FencedWorld) End(h host.Host) error {
	f.Ended = true
	return errors.Join(Until(h, time.Minute, "the writers end", func() bool { return f.Writers == 0 }), f.Settle(h))
}
