package store

import (
	"bytes"
	"errors"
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
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// TestFilling produces and deletes records on three nodes, with long outages, power losses during repair, and corrupt
// segments. All replicas must end with identical bytes that match the acknowledged values.
func TestFilling(t *testing.T) {
	seeds := seedCount(*fillSeeds, 1)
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

// fillWorld is a cluster with one topic, and the values that were acknowledged for it.
type fillWorld struct {
	*clusterWorld
	d     *sim.Draws
	topic *catalog.Topic
	// acked are the values that were acknowledged, by partition.
	acked [][]string
	count int
}

func runFilling(seed uint64) error {
	c := newClusterWorld(seed, 3, 30*time.Minute)
	f := &fillWorld{clusterWorld: c, d: c.world.Draws("filling")}
	long := f.d.Chance(0.4) // use segments larger than fillWriteBytes
	c.options = func(_ int, o *Options) {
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
	return c.drive(func(h host.Host) error { return f.run(h) })
}

func (f *fillWorld) run(h host.Host) error {
	if err := f.up(h, 0, 1, 2); err != nil {
		return err
	}
	if err := f.makeTopic(h); err != nil {
		return err
	}
	for round := range 4 {
		away := int(f.d.Between(0, 2))
		f.crash(away, sim.Pick(f.d, sim.Kill, sim.Power))
		if f.d.Between(0, 2) == 0 { // the first read after the restart detects this corruption
			f.nodes[away].Rot(segments)
		}
		if err := f.load(h, f.d.Between(20, 120)); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if err := f.up(h, away); err != nil {
			return err
		}
		for f.d.Between(0, 2) == 0 { // another power loss, possibly during a repair
			h.Clock.Sleep(time.Duration(f.d.Between(0, int64(time.Second))))
			f.crash(away, sim.Power)
			if err := f.load(h, f.d.Between(1, 10)); err != nil {
				return err
			}
			if err := f.up(h, away); err != nil {
				return err
			}
		}
		if err := f.load(h, f.d.Between(1, 10)); err != nil {
			return err
		}
		if err := f.agree(h); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if f.d.Between(0, 1) == 0 {
			if err := f.corruptSegment(h); err != nil {
				return fmt.Errorf("round %d: %w", round, err)
			}
		}
	}
	return nil
}

func (f *fillWorld) makeTopic(h host.Host) error {
	create := catalog.CreateTopic{Name: "filled", Partitions: 3, Replication: 3}
	copy(create.ID[:], create.Name)
	var r catalog.Result
	if err := f.on(h, 0, func(h host.Host, s *Set) error {
		if err := until(h, 30*time.Second, "all brokers registered", func() bool {
			return s.Catalog().Brokers.Len() == 3
		}); err != nil {
			return err
		}
		r = s.Change(create, deadline(h))
		if r.Error != wire.ErrNone || !s.AwaitTopic(r.Topic, deadline(h)) {
			return fmt.Errorf("create the topic: %d %s", r.Error, r.Message)
		}
		return nil
	}); err != nil {
		return err
	}
	f.topic, f.acked = r.Topic, make([][]string, len(r.Topic.Partitions))
	return nil
}

// load appends batches, and deletes records now and then.
func (f *fillWorld) load(h host.Host, batches int64) error {
	for range batches {
		p := int(f.d.Between(0, int64(len(f.acked)-1)))
		value := strconv.Itoa(f.count) + strings.Repeat("x", int(f.d.Between(0, 20000)))
		f.count++
		i := f.anyNode()
		if err := f.on(h, i, func(h host.Host, s *Set) error { return f.produce(h, s, f.topic, p, value) }); err != nil {
			return err
		}
		f.acked[p] = append(f.acked[p], value)
		if f.d.Between(0, 30) == 0 {
			f.deleteSome(h, p)
		}
	}
	return nil
}

func (f *fillWorld) anyNode() int {
	for {
		if i := int(f.d.Between(0, int64(len(f.nodes)-1))); f.sets[i] != nil {
			return i
		}
	}
}

// deleteSome advances a partition's log start by a random amount, if it has a leader.
func (f *fillWorld) deleteSome(h host.Host, p int) {
	for i, s := range f.sets {
		if s == nil {
			continue
		}
		if at, code := s.Lookup(f.topic.ID, int32(p)); code == wire.ErrNone {
			v := at.Log.View()
			to := v.LogStart + f.d.Between(0, (v.End-v.LogStart)/3)
			// Ignore the result: after a leader change there may be none, even if the deletion takes effect.
			_ = f.on(h, i, func(h host.Host, _ *Set) error {
				at.Shard.DeleteRecords(at.ID, to).GetUntil(h.Clock.Now().Add(5 * time.Second))
				return nil
			})
		}
	}
}

// agree waits until every replica is complete and in sync, and compares them.
func (f *fillWorld) agree(h host.Host) error {
	err := until(h, 3*time.Minute, "all replicas are whole and in sync", func() bool {
		for p := range f.acked {
			node, _, isr, ok := f.sets[0].PartitionLeader(newest(f.sets[0], f.topic), p)
			if !ok || len(isr) != 3 || f.sets[node-1] == nil {
				return false
			}
			for i := range f.sets {
				l := f.log(i, p)
				if l == nil || !l.Whole() {
					return false
				}
				v, leader := l.View(), f.log(int(node)-1, p).View()
				if v.End != leader.End || v.LogStart != leader.LogStart {
					return false
				}
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, f.describe())
	}
	if err := f.compareAll(h, f.compare); err != nil {
		return err
	}
	return f.awaitNoLeftovers(h)
}

// compareAll applies a comparison of the replicas to each partition.
func (f *fillWorld) compareAll(h host.Host, compare func(host.Host, int) error) error {
	for p := range f.acked {
		err := compare(h, p)
		for n := 0; n < 5 && (errors.Is(err, partition.ErrCorrupt) || errors.Is(err, partition.ErrMissing)); n++ {
			h.Clock.Sleep(3 * time.Second) // the read hit corruption: wait for the repair
			err = compare(h, p)
		}
		if err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
	}
	return nil
}

func segments(path string) bool {
	return strings.HasSuffix(path, ".log") && strings.Contains(path, "partitions/")
}

// awaitNoLeftovers waits until no partition directory has unused segment files. One remains if a read or a repair leaks
// its reference.
func (f *fillWorld) awaitNoLeftovers(h host.Host) error {
	for i := range f.sets {
		for p := range f.acked {
			var left []string
			err := f.on(h, i, func(h host.Host, s *Set) error {
				if err := s.Checkpoint(); err != nil {
					return err
				}
				return until(h, 10*time.Second, "no unused segment files", func() bool {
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
	files, err := f.log(i, p).Files()
	if err != nil {
		return []string{err.Error()}
	}
	names, err := h.Disk.List(shard.PartitionsDir + "/" + partition.ID{Topic: f.topic.ID, Index: int32(p)}.String())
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

func (f *fillWorld) describe() string {
	var b strings.Builder
	for i, s := range f.sets {
		if s == nil {
			fmt.Fprintf(&b, "\nnode %d is down", i+1)
			continue
		}
		for id, shard := range s.shards.Load().All {
			fmt.Fprintf(&b, "\nnode %d shard %d: %+v", i+1, id, *shard.Status())
		}
		for p := range f.acked {
			if l := f.log(i, p); l != nil {
				v := l.View()
				fmt.Fprintf(&b, "\nnode %d partition %d: %d to %d, missing %v", i+1, p, v.LogStart, v.End, v.Holes())
			}
		}
	}
	return b.String()
}

func (f *fillWorld) log(i, p int) *partition.Log {
	if f.sets[i] == nil {
		return nil
	}
	shard, ok := f.sets[i].shardOf(partition.ID{Topic: f.topic.ID, Index: int32(p)})
	if !ok {
		return nil
	}
	place, ok := shard.Held(partition.ID{Topic: f.topic.ID, Index: int32(p)})
	if !ok {
		return nil
	}
	return place.Log
}

// compare checks that a partition has the same bytes on all nodes, and that they match the acknowledged values.
func (f *fillWorld) compare(h host.Host, p int) error {
	var first []byte
	var start int64
	for i := range f.sets {
		var all []byte
		var values []string
		var from int64
		err := f.on(h, i, func(_ host.Host, _ *Set) (err error) {
			all, values, from, err = readAll(f.log(i, p))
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
		if err := inOrder(f.acked[p], values); err != nil {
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
	i := f.anyNode()
	where := f.nodes[i].Rot(segments)
	if where == "" {
		return nil
	}
	h.Clock.Sleep(6 * time.Second)
	if err := f.agree(h); err != nil {
		return fmt.Errorf("after corruption on node %d in %s: %w", i+1, where, err)
	}
	return nil
}
