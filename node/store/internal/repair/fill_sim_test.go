package repair_test

import (
	"bytes"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// TestFilling produces and deletes records on three nodes, with long outages, power losses during repair, and corrupt
// segments. All replicas must end with identical bytes that match the acknowledged values.
func TestFilling(t *testing.T) {
	seeds := storetest.SeedCount(testing.Short(), *fillSeeds, 1)
	for seed := *fillFirst; seed < *fillFirst+seeds; seed++ {
		if err := runFilling(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

var (
	fillFirst = flag.Uint64("fill.first", 0, "the first seed of TestFilling")
	fillSeeds = flag.Uint64("fill.seeds", 6, "the number of seeds of TestFilling")
)

// fillWorld writes numbered values to its topic.
type fillWorld struct {
	*storetest.TopicCluster
	count int
}

func runFilling(seed uint64) error {
	f := &fillWorld{TopicCluster: storetest.NewTopicCluster(seed, 30*time.Minute)}
	long := f.Draws.Chance(0.4) // use segments larger than fillWriteBytes
	f.Options = func(_ int, o *store.Options) {
		o.WAL.MaxBytes = 1 << 20
		o.ScrubEvery, o.ScrubRate = 2*time.Second, 1<<20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return 2 << 20 }
		settings := o.Settings
		if long {
			o.Settings = func(image *catalog.Image, t *catalog.Topic) shard.Settings {
				s := settings(image, t)
				s.Roll.SegmentBytes = 1 << 20
				return s
			}
		}
	}
	return f.Drive(func(h host.Host) error { return f.run(h) })
}

func (f *fillWorld) run(h host.Host) error {
	if err := f.Up(h, 0, 1, 2); err != nil {
		return err
	}
	if err := f.CreateTopic(h); err != nil {
		return err
	}
	for round := range 4 {
		away := int(f.Draws.Between(0, 2))
		f.Crash(away, sim.Pick(f.Draws, sim.Kill, sim.Power))
		if f.Draws.Between(0, 2) == 0 { // the first read after the restart detects this corruption
			f.Nodes[away].Rot(storetest.IsSegment)
		}
		if err := f.load(h, f.Draws.Between(20, 120)); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if err := f.Up(h, away); err != nil {
			return err
		}
		for f.Draws.Between(0, 2) == 0 { // another power loss, possibly during a repair
			h.Clock.Sleep(time.Duration(f.Draws.Between(0, int64(time.Second))))
			f.Crash(away, sim.Power)
			if err := f.load(h, f.Draws.Between(1, 10)); err != nil {
				return err
			}
			if err := f.Up(h, away); err != nil {
				return err
			}
		}
		if err := f.load(h, f.Draws.Between(1, 10)); err != nil {
			return err
		}
		if err := f.agree(h); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if f.Draws.Between(0, 1) == 0 {
			if err := f.corruptSegment(h); err != nil {
				return fmt.Errorf("round %d: %w", round, err)
			}
		}
	}
	return nil
}

// load appends batches, and deletes records now and then.
func (f *fillWorld) load(h host.Host, batches int64) error {
	for range batches {
		p := int(f.Draws.Between(0, int64(len(f.Acked)-1)))
		value := strconv.Itoa(f.count) + strings.Repeat("x", int(f.Draws.Between(0, 20000)))
		f.count++
		i := f.AnyNode()
		if err := f.On(h, i, func(h host.Host, s *store.Set) error {
			return f.Produce(h, s, f.Topic, p, value)
		}); err != nil {
			return err
		}
		f.Acked[p] = append(f.Acked[p], value)
		if f.Draws.Between(0, 30) == 0 {
			f.deleteSome(h, p)
		}
	}
	return nil
}

// deleteSome advances a partition's log start by a random amount, if it has a leader.
func (f *fillWorld) deleteSome(h host.Host, p int) {
	for i, s := range f.Sets {
		if s == nil {
			continue
		}
		if at, code := s.Lookup(f.Topic.ID, int32(p)); code == wire.ErrNone {
			v := at.Log.View()
			to := v.LogStart + f.Draws.Between(0, (v.End-v.LogStart)/3)
			// Ignore the result: after a leader change there may be none, even if the deletion takes effect.
			_ = f.On(h, i, func(h host.Host, _ *store.Set) error {
				at.Shard.DeleteRecords(at.ID, to).GetUntil(h.Clock.Now().Add(5 * time.Second))
				return nil
			})
		}
	}
}

// agree waits until every replica is complete and in sync, and compares them.
func (f *fillWorld) agree(h host.Host) error {
	err := storetest.Until(h, 3*time.Minute, "all replicas are whole and in sync", func() bool {
		for p := range f.Acked {
			node, _, isr, ok := f.Sets[0].PartitionLeader(storetest.Newest(f.Sets[0], f.Topic), p)
			if !ok || len(isr) != 3 || f.Sets[node-1] == nil {
				return false
			}
			for i := range f.Sets {
				l := f.Log(i, p)
				if l == nil || !l.Whole() {
					return false
				}
				v, leader := l.View(), f.Log(int(node)-1, p).View()
				if v.End != leader.End || v.LogStart != leader.LogStart {
					return false
				}
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, f.Describe())
	}
	if err := f.CompareAll(h, f.compare); err != nil {
		return err
	}
	return f.awaitNoLeftovers(h)
}

// awaitNoLeftovers waits until no partition directory has unused segment files. One remains if a read or a repair leaks
// its reference.
func (f *fillWorld) awaitNoLeftovers(h host.Host) error {
	for i := range f.Sets {
		for p := range f.Acked {
			var left []string
			err := f.On(h, i, func(h host.Host, s *store.Set) error {
				if err := s.Checkpoint(); err != nil {
					return err
				}
				return storetest.Until(h, 10*time.Second, "no unused segment files", func() bool {
					left = f.leftovers(h, i, p)
					return len(left) == 0
				})
			})
			if err != nil {
				return fmt.Errorf("node %d, partition %d, files %v: %w", i+1, p, left, err)
			}
		}
	}
	return nil
}

// leftovers returns the segment files in a replica's directory that its log does not list.
func (f *fillWorld) leftovers(h host.Host, i, p int) []string {
	files, err := f.Log(i, p).Files()
	if err != nil {
		return []string{err.Error()}
	}
	names, err := h.Disk.List(shard.PartitionsDir + "/" + partition.ID{Topic: f.Topic.ID, Index: int32(p)}.String())
	if err != nil {
		return []string{err.Error()}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasSuffix(name, ".log") || slices.ContainsFunc(files, func(s partition.SegmentInfo) bool {
			return (name == fmt.Sprintf("%020d.log", s.Base) && s.Generation == 0) ||
				name == fmt.Sprintf("%020d-%d.log", s.Base, s.Generation)
		})
	})
}

// compare checks that a partition has the same bytes on all nodes, and that they match the acknowledged values.
func (f *fillWorld) compare(h host.Host, p int) error {
	var first []byte
	var start int64
	for i := range f.Sets {
		var all []byte
		var values []string
		var from int64
		err := f.On(h, i, func(_ host.Host, _ *store.Set) (err error) {
			all, values, from, err = readAll(f.Log(i, p))
			return err
		})
		if err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
		if i == 0 {
			first, start = all, from
		}
		if from != start || !bytes.Equal(all, first) {
			return fmt.Errorf("node %d holds %d bytes from %d on, node 1 %d bytes from %d on",
				i+1, len(all), from, len(first), start)
		}
		if err := inOrder(f.Acked[p], values); err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
	}
	return nil
}

// inOrder returns an error unless values is a suffix of acked. It ignores adjacent duplicates, which retries can cause.
func inOrder(acked, values []string) error {
	values = slices.Compact(values)
	if len(values) > len(acked) || !slices.Equal(values, acked[len(acked)-len(values):]) {
		return fmt.Errorf("got %d values, want a suffix of the %d acknowledged ones", len(values), len(acked))
	}
	return nil
}

// readAll reads a log from its start.
func readAll(l *partition.Log) (all []byte, out []string, start int64, err error) {
	v := l.View()
	for next := v.LogStart; next < v.End; {
		r, err := l.Read(next, 64<<10, true)
		if err != nil {
			return nil, nil, 0, err
		}
		b, err := partitiontest.Bytes(r)
		next = r.Next
		r.Release()
		if err != nil {
			return nil, nil, 0, err
		}
		all = append(all, b...)
		for len(b) > 0 {
			h, err := batch.Parse(b)
			if err == nil {
				err = batch.CheckCRC(b[:h.Size()])
			}
			if err != nil {
				return nil, nil, 0, err
			}
			records, err := batch.Read(b[:h.Size()], nil, 1<<20)
			if err != nil {
				return nil, nil, 0, err
			}
			var record batch.Record
			for records.Next(&record) {
				out = append(out, string(record.Value))
			}
			b = b[h.Size():]
		}
	}
	return all, out, v.LogStart, nil
}

// corruptSegment flips a bit in a segment of one node, waits for the scrub, and checks that the replicas agree again.
func (f *fillWorld) corruptSegment(h host.Host) error {
	i := f.AnyNode()
	where := f.Nodes[i].Rot(storetest.IsSegment)
	if where == "" {
		return nil
	}
	h.Clock.Sleep(6 * time.Second)
	if err := f.agree(h); err != nil {
		return fmt.Errorf("after corruption on node %d in %s: %w", i+1, where, err)
	}
	return nil
}
