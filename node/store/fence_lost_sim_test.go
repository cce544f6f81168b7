package store

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/offline"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
	"millrace/wal"
)

// lostWorld is a cluster of five in which two of three replicas are lost.
type lostWorld struct {
	*clusterWorld
	topics []*catalog.Topic
	// slow throttles the repairs of node 3, so that its holes remain.
	slow bool
}

func runLost(seed uint64, script func(*lostWorld, host.Host) error) error {
	l := &lostWorld{clusterWorld: newClusterWorld(seed, 5, 30*time.Minute)}
	l.options = func(i int, o *Options) {
		shortTimeouts(i, o)
		o.WAL.MaxBytes = 1 << 20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 {
			if l.slow && i == 2 {
				return 1
			}
			return 0
		}
		o.Settings = func(_ *catalog.Image, t *catalog.Topic) shard.Settings {
			s := smallOptions().Settings(nil, nil)
			s.LossAllowed = strings.HasPrefix(t.Name, "loose")
			return s
		}
	}
	return l.drive(func(h host.Host) error { return script(l, h) })
}

// begin starts all nodes, creates topics on the first three, and produces some records.
func (l *lostWorld) begin(h host.Host, names ...string) error {
	if err := l.up(h, 0, 1, 2, 3, 4); err != nil {
		return err
	}
	for i, name := range names {
		r, err := l.change(h, 3, catalog.CreateTopic{
			ID: catalog.ID{byte(i + 1)}, Name: name, Assignments: [][]int32{{1, 2, 3}, {1, 2, 3}},
		})
		if err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("create: got %v, %w; want success", r, err)
		}
		l.topics = append(l.topics, r.Topic)
	}
	return l.load(h, "first", 20)
}

func (l *lostWorld) load(h host.Host, what string, records int) error {
	for n := range records {
		for _, t := range l.topics {
			for p := range t.Partitions {
				if err := l.produce(h, l.sets[3], t, p, what+strconv.Itoa(n)+strings.Repeat("x", 5000)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// lose crashes nodes 1 and 2, and waits until nodes 4 and 5, which the tests ask, know that they are fenced.
func (l *lostWorld) lose(h host.Host) error {
	l.crash(0, sim.Power)
	l.crash(1, sim.Power)
	return until(h, 20*time.Second, "two brokers are fenced", func() bool {
		for _, n := range []int32{1, 2} {
			for _, s := range l.sets[3:] {
				if b, ok := s.Catalog().Broker(n); !ok || !b.Fenced {
					return false
				}
			}
		}
		return true
	})
}

// accept accepts the loss of records for all shards without a quorum, and returns those shards.
func (l *lostWorld) accept(h host.Host, allows catalog.Loss) (found []Judged, err error) {
	err = l.on(h, 4, func(h host.Host, s *Set) error {
		found = s.FindStranded(nil, deadline(h))
		for _, at := range found {
			if r := s.Change(s.AcceptLoss(at.Shard, allows, "a test"), deadline(h)); r.Error != wire.ErrNone {
				return fmt.Errorf("accept the loss: got %v, want success", r)
			}
		}
		return nil
	})
	return found, err
}

// read returns the values of a partition on node 3 without their padding of x's. It skips offset gaps.
func (l *lostWorld) read(t *catalog.Topic, p int) (all []string, err error) {
	at, code := l.sets[2].Lookup(t.ID, int32(p))
	if code != wire.ErrNone {
		return nil, fmt.Errorf("lookup: got error %d, want none", code)
	}
	return valuesOf(at.Log)
}

func valuesOf(log *partition.Log) (all []string, err error) {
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

// TestLossIsAccepted loses two of three replicas. The partitions stay offline until the loss is accepted. They then
// continue with the third replica's records, and skip its holes.
func TestLossIsAccepted(t *testing.T) {
	for seed := range seedCount(4, 1) {
		if err := runLost(seed, func(l *lostWorld, h host.Host) error { return l.acceptLoss(h, seed%2 == 1) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// awaitThirdAt waits until the logs of node 3 end at an offset.
func (l *lostWorld) awaitThirdAt(h host.Host, end int64, holes bool) error {
	return until(h, 30*time.Second, "node 3 has the end of the logs", func() bool {
		for p := range l.topics[0].Partitions {
			id := partition.ID{Topic: l.topics[0].ID, Index: int32(p)}
			s, ok := l.sets[2].shardOf(id)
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

func (l *lostWorld) acceptLoss(h host.Host, holes bool) error {
	if err := l.begin(h, "t"); err != nil {
		return err
	}
	end := int64(20)
	if holes {
		end += 150
		h.Clock.Sleep(100 * time.Millisecond) // so that node 3 has the first records too
		// Node 3 falls so far behind that it gets a snapshot, which leaves holes in its partitions.
		l.crash(2, sim.Kill)
		if err := l.load(h, "second", 150); err != nil {
			return err
		}
		l.slow = true
		if err := l.up(h, 2); err != nil {
			return err
		}
		if err := l.awaitThirdAt(h, end, holes); err != nil { // so that the next record is not in the hole
			return err
		}
	}
	if err := l.load(h, "third", 1); err != nil {
		return err
	}
	if err := l.awaitThirdAt(h, end+1, holes); err != nil {
		return err
	}
	if err := l.lose(h); err != nil {
		return err
	}
	h.Clock.Sleep(5 * time.Second)
	for _, listed := range l.sets[3].Catalog().Shards.All {
		if listed.Fence != nil {
			return fmt.Errorf("shard %d is fenced by itself, though its lost replicas may have acknowledged more: %+v",
				listed.ID, listed.Fence)
		}
	}
	found, err := l.accept(h, catalog.LoseAnywhere)
	if err != nil {
		return err
	}
	if len(found) != 2 || found[0].BestNode() != 3 || found[0].Clean || !slices.Equal(found[0].Missing, []int32{1, 2}) ||
		strings.Contains(found[0].Lost, "offsets") != holes {
		return fmt.Errorf("got %+v, want two unclean shards with survivor 3 that lack brokers 1 and 2", found)
	}
	l.slow = false
	if err := until(h, 2*time.Minute, "partitions have a leader", func() bool {
		for p := range l.topics[0].Partitions {
			if _, _, _, ok := l.sets[3].PartitionLeader(newest(l.sets[3], l.topics[0]), p); !ok {
				return false
			}
		}
		return true
	}); err != nil {
		return err
	}
	if err := l.load(h, "last", 1); err != nil {
		return err
	}
	for p := range l.topics[0].Partitions {
		got, err := l.read(l.topics[0], p)
		if err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
		if len(got) < 22 || got[0] != "first0" || got[len(got)-1] != "last0" || !slices.Contains(got, "third0") ||
			(!holes && len(got) != 22) {
			return fmt.Errorf("partition %d: got %v, want the survivor's values and then last0", p, got)
		}
	}
	reason := ""
	for _, r := range l.sets[3].Catalog().Reasons.All {
		reason = r.Text
	}
	if !strings.Contains(reason, "a test") || !strings.Contains(reason, "lost may be") {
		return fmt.Errorf("got reason %q, want it to name the requester and the possible loss", reason)
	}
	return nil
}

// TestLossWhereTopicsAllowIt loses two of three replicas of two topics in the same shards. The topic that allows loss
// resumes. The other stays offline, and has all its records once a broker returns.
func TestLossWhereTopicsAllowIt(t *testing.T) {
	for seed := range seedCount(3, 1) {
		if err := runLost(seed, (*lostWorld).acceptLossWhereAllowed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (l *lostWorld) acceptLossWhereAllowed(h host.Host) error {
	if err := l.begin(h, "loose", "strict"); err != nil {
		return err
	}
	loose, strict := l.topics[0], l.topics[1]
	l.crash(2, sim.Kill) // node 3 misses the next acknowledged records
	if err := l.load(h, "second", 5); err != nil {
		return err
	}
	l.crash(0, sim.Power)
	l.crash(1, sim.Power)
	if err := errors.Join(l.up(h, 2), l.lose(h)); err != nil {
		return err
	}
	if _, err := l.accept(h, catalog.LoseWhereAllowed); err != nil {
		return err
	}
	for p := range loose.Partitions {
		if err := l.produce(h, l.sets[3], loose, p, "last0"); err != nil {
			return err
		}
	}
	if err := l.findLeft(h, loose); err != nil {
		return err
	}
	h.Clock.Sleep(3 * time.Second)
	for p := range strict.Partitions {
		if _, _, _, ok := l.sets[3].PartitionLeader(newest(l.sets[3], strict), p); ok {
			return errors.New("got a leader for a topic that allows no loss, want none")
		}
	}
	if err := l.up(h, 0); err != nil {
		return err
	}
	for p := range strict.Partitions {
		if err := l.produce(h, l.sets[3], strict, p, "last0"); err != nil {
			return err
		}
		node, _, _, _ := l.sets[3].PartitionLeader(newest(l.sets[3], strict), p)
		got, err := values(l.sets[node-1], strict, int32(p))
		if err != nil || len(got) != 26 {
			return fmt.Errorf("partition %d: got %d records, %w; want 26", p, len(got), err)
		}
	}
	return nil
}

// findLeft checks that offline.ReadPartitions finds, in the directory of node 2, the five records of each partition
// that the cluster has lost.
func (l *lostWorld) findLeft(h host.Host, loose *catalog.Topic) error {
	var left []offline.Partition
	var err error
	done := false
	l.nodes[1].Boot(func(h host.Host) {
		_, left, err = offline.ReadPartitions(h, wal.Options{FileSize: 256 << 10, FirstFileSize: 64 << 10, MaxBytes: 1 << 20})
		done = true
	})
	if late := until(h, time.Minute, "the directory is read", func() bool { return done }); late != nil || err != nil {
		return errors.Join(late, err)
	}
	l.crash(1, sim.Kill)
	found := 0
	for i := range left {
		p := &left[i]
		if p.Name != loose.Name {
			continue
		}
		at, code := l.sets[2].Lookup(loose.ID, p.Index)
		if code != wire.ErrNone {
			return fmt.Errorf("lookup: got error %d, want none", code)
		}
		epoch, end := at.Log.View().EpochEnd(p.Epochs[len(p.Epochs)-1].Epoch)
		if from := p.Parted(epoch, end); from != 20 || p.End != 25 {
			return fmt.Errorf("got diverged offsets %d to %d of %+v, want 20 to 25; the cluster's epoch %d ends at %d",
				from, p.End, *p, epoch, end)
		}
		found++
	}
	if found != len(loose.Partitions) {
		return fmt.Errorf("got %d partitions in the directory, want 2", found)
	}
	return nil
}

func TestRemovalAfterRestart(t *testing.T) {
	if err := checkRemovalAfterRestart(); err != nil {
		t.Error(err)
	}
}

// checkRemovalAfterRestart starts a node whose stored catalog lists a shard that it has no replica of.
func checkRemovalAfterRestart() error {
	for _, c := range []struct {
		name               string
		catalog, directory uint64 // generations
		registered, want   bool
	}{
		{name: "never recovered", catalog: 1, directory: 1},
		{name: "recovered here", catalog: 2, directory: 2},
		{name: "recovered elsewhere", catalog: 2, directory: 1, want: true},
		{name: "registered since", catalog: 2, directory: 1, registered: true},
	} {
		own := &catalog.Broker{Node: 1, Epoch: recovery.EpochBeforeRecovery}
		if c.registered {
			own.Epoch = 100
		}
		image := *catalog.Empty()
		image.Generation = c.catalog
		image.Brokers = image.Brokers.Set(1, own)
		r := reconciler{started: catalog.Empty(), set: &Set{o: Options{Node: 1}, identity: datadir.Identity{Generation: c.directory}}}
		if got := r.mayHaveRemoved(&image, 1); got != c.want {
			return fmt.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
	return nil
}
