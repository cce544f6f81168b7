package storetest

import (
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
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// LostWorld is a cluster of five in which two of three replicas are lost.
type LostWorld struct {
	*Cluster
	Topics []*catalog.Topic
	// Slow throttles the repairs of node 3, so that its holes remain.
	Slow bool
}

// RunLost runs a script on a LostWorld whose nodes are down. Topics whose names begin with "loose" allow a loss.
func RunLost(seed uint64, script func(*LostWorld, host.Host) error) error {
	l := &LostWorld{Cluster: NewCluster(seed, 5, 30*time.Minute)}
	l.Options = func(i int, o *store.Options) {
		ShortTimeouts(i, o)
		o.WAL.MaxBytes = 1 << 20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 {
			if l.Slow && i == 2 {
				return 1
			}
			return 0
		}
		o.Settings = func(_ *catalog.Image, t *catalog.Topic) shard.Settings {
			s := SmallOptions().Settings(nil, nil)
			s.LossAllowed = strings.HasPrefix(t.Name, "loose")
			return s
		}
	}
	return l.Drive(func(h host.Host) error { return script(l, h) })
}

// Begin starts all nodes, creates topics on the first three, and produces some records.
func (l *LostWorld) Begin(h host.Host, names ...string) error {
	if err := l.Up(h, 0, 1, 2, 3, 4); err != nil {
		return err
	}
	for i, name := range names {
		r, err := l.Change(h, 3, catalog.CreateTopic{
			ID: catalog.ID{byte(i + 1)}, Name: name, Assignments: [][]int32{{1, 2, 3}, {1, 2, 3}},
		})
		if err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("create: got %v, %w; want success", r, err)
		}
		l.Topics = append(l.Topics, r.Topic)
	}
	return l.Load(h, "first", 20)
}

// Load writes so many padded records to each partition of Topics.
func (l *LostWorld) Load(h host.Host, what string, records int) error {
	for n := range records {
		for _, t := range l.Topics {
			for p := range t.Partitions {
				if err := l.Produce(h, l.Sets[3], t, p, what+strconv.Itoa(n)+strings.Repeat("x", 5000)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Lose crashes nodes 1 and 2, and waits until nodes 4 and 5, which the tests ask, know that they are fenced.
func (l *LostWorld) Lose(h host.Host) error {
	l.Crash(0, sim.Power)
	l.Crash(1, sim.Power)
	return Until(h, 20*time.Second, "two brokers are fenced", func() bool {
		for _, n := range []int32{1, 2} {
			for _, s := range l.Sets[3:] {
				if b, ok := s.Catalog().Broker(n); !ok || !b.Fenced {
					return false
				}
			}
		}
		return true
	})
}

// Accept accepts the loss of records for all shards without a quorum, and returns those shards.
func (l *LostWorld) Accept(h host.Host, allows catalog.Loss) (found []store.Judged, err error) {
	err = l.On(h, 4, func(h host.Host, s *store.Set) error {
		found = s.FindStranded(nil, Deadline(h))
		for _, at := range found {
			if r := s.Change(s.AcceptLoss(at.Shard, allows, "a test"), Deadline(h)); r.Error != wire.ErrNone {
				return fmt.Errorf("accept the loss: got %v, want success", r)
			}
		}
		return nil
	})
	return found, err
}

// read returns the values of a partition on node 3 without their padding of x's. It skips offset gaps.
func (l *LostWorld) read(t *catalog.Topic, p int) (all []string, err error) {
	at, code := l.Sets[2].Lookup(t.ID, int32(p))
	if code != wire.ErrNone {
		return nil, fmt.Errorf("lookup: got error %d, want none", code)
	}
	return ValuesOf(at.Log)
}

// ValuesOf returns the values of a log without their padding of x's.
func ValuesOf(log *partition.Log) (all []string, err error) {
	for next, end := int64(0), log.View().End; next < end; {
		r, err := log.Read(next, 64<<10, true)
		if err != nil {
			return all, err
		}
		b, err := partitiontest.Bytes(r)
		r.Release()
		if err != nil || len(b) == 0 {
			return all, err
		}
		for len(b) > 0 {
			h, err := batch.Parse(b)
			if err != nil {
				return all, err
			}
			records, err := batch.Read(b[:h.Size()], nil, 1<<20)
			if err != nil {
				return all, err
			}
			var record batch.Record
			for records.Next(&record) {
				value, _, _ := strings.Cut(string(record.Value), "x")
				all = append(all, value)
			}
			next, b = h.LastOffset()+1, b[h.Size():]
		}
	}
	return all, nil
}

// awaitThirdAt waits until the logs of node 3 end at an offset.
func (l *LostWorld) awaitThirdAt(h host.Host, end int64, holes bool) error {
	return Until(h, 30*time.Second, "node 3 has the end of the logs", func() bool {
		for p := range l.Topics[0].Partitions {
			id := partition.ID{Topic: l.Topics[0].ID, Index: int32(p)}
			s, ok := shardOf(l.Sets[2], id)
			if !ok {
				return false
			}
			place, ok := s.Held(id)
			if !ok || place.Log.View().End != end || place.Log.Whole() == holes {
				return false
			}
		}
		return true
	})
}

// AcceptLoss loses nodes 1 and 2, accepts the loss, and checks that the partitions continue with the records of node 3.
// With holes, that node lacks some older records.
func (l *LostWorld) AcceptLoss(h host.Host, holes bool) error {
	if err := l.Begin(h, "t"); err != nil {
		return err
	}
	end := int64(20)
	if holes {
		end += 150
		h.Clock.Sleep(100 * time.Millisecond) // so that node 3 has the first records too
		// Node 3 falls so far behind that it gets a snapshot, which leaves holes in its partitions.
		l.Crash(2, sim.Kill)
		if err := l.Load(h, "second", 150); err != nil {
			return err
		}
		l.Slow = true
		if err := l.Up(h, 2); err != nil {
			return err
		}
		if err := l.awaitThirdAt(h, end, holes); err != nil { // so that the next record is not in the hole
			return err
		}
	}
	if err := l.Load(h, "third", 1); err != nil {
		return err
	}
	if err := l.awaitThirdAt(h, end+1, holes); err != nil {
		return err
	}
	if err := l.Lose(h); err != nil {
		return err
	}
	h.Clock.Sleep(5 * time.Second)
	for _, listed := range l.Sets[3].Catalog().Shards.All {
		if listed.Fence != nil {
			return fmt.Errorf("shard %d is fenced by itself, though its lost replicas may have acknowledged more: %+v",
				listed.ID, listed.Fence)
		}
	}
	found, err := l.Accept(h, catalog.LoseAnywhere)
	if err != nil {
		return err
	}
	if len(found) != 2 || found[0].BestNode() != 3 || found[0].Clean || !slices.Equal(found[0].Missing, []int32{1, 2}) ||
		strings.Contains(found[0].Lost, "offsets") != holes {
		return fmt.Errorf("got %+v, want two unclean shards with survivor 3 that lack brokers 1 and 2", found)
	}
	l.Slow = false
	return l.checkResumed(h, holes)
}

// checkResumed checks that the first topic accepts writes again, behind the records that node 3 had.
func (l *LostWorld) checkResumed(h host.Host, holes bool) error {
	if err := Until(h, 2*time.Minute, "partitions have a leader", func() bool {
		for p := range l.Topics[0].Partitions {
			if _, _, _, ok := l.Sets[3].PartitionLeader(Newest(l.Sets[3], l.Topics[0]), p); !ok {
				return false
			}
		}
		return true
	}); err != nil {
		return err
	}
	if err := l.Load(h, "last", 1); err != nil {
		return err
	}
	for p := range l.Topics[0].Partitions {
		got, err := l.read(l.Topics[0], p)
		if err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
		if len(got) < 22 || got[0] != "first0" || got[len(got)-1] != "last0" || !slices.Contains(got, "third0") ||
			(!holes && len(got) != 22) {
			return fmt.Errorf("partition %d: got %v, want the survivor's values and then last0", p, got)
		}
	}
	return nil
}

// LastReason returns the newest reason for a change in the catalog of node 4.
func (l *LostWorld) LastReason() (reason string) {
	for _, r := range l.Sets[3].Catalog().Reasons.All {
		reason = r.Text
	}
	return reason
}
