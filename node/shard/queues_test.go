package shard

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/partition/queue"
	"millrace/sim"
)

func openQueue(group string, start int64) queue.Action {
	return queue.Action{Kind: queue.Open, Group: group, Start: start}
}

func takeRecords(group string, first, end int64) queue.Action {
	return queue.Action{Kind: queue.Take, Group: group, Owner: "member", Spans: []queue.Span{{First: first, End: end}}}
}

func resolveRecord(group string, offset int64, state queue.State) queue.Action {
	return queue.Action{
		Kind: queue.Resolve, Group: group, Spans: []queue.Span{{First: offset, End: offset + 1, State: state}},
	}
}

// queued is a shard of one replica with a partition of ten records.
type queued struct {
	t     *testing.T
	h     host.Host
	s     *Shard
	space *host.Snapshot[Space]
	id    partition.ID
}

func startQueued(t *testing.T) *queued {
	q := &queued{t: t, id: groupPartition(0)}
	q.h, q.s, q.space = startAlone(t)
	q.space.Store(&Space{Produce: true, Coordinate: true, Grow: true})
	done(t, q.h, q.s.Adopt(q.id, -1))
	b, err := partitiontest.Batch(partitiontest.Producer{}, strings.Split("0123456789", "")...)
	if err != nil {
		t.Fatal(err)
	}
	done(t, q.h, q.s.Append(q.id, b, nil, -1))
	return q
}

func (q *queued) expect(want wire.ErrorCode, actions ...queue.Action) {
	q.t.Helper()
	if r, ok := q.s.Queue(q.id, actions...).GetUntil(q.h.Clock.Now().Add(30 * time.Second)); !ok || r.Error != want {
		q.t.Fatalf("got %v %q (answered: %v), want %v", r.Error, r.Message, ok, want)
	}
}

// records takes a checkpoint, and counts the queues that it writes and deletes, and the partitions that it writes.
func (q *queued) records() (written, deleted, partitions int) {
	q.t.Helper()
	capture, _ := q.s.Capture()
	c := capture.Get()
	if err := c.Collect(); err != nil {
		q.t.Fatal(err)
	}
	for _, state := range c.state {
		switch {
		case !strings.HasPrefix(state.Key, stateQueue):
			partitions++
		case state.Value == nil:
			deleted++
		default:
			written++
		}
	}
	c.Install().Get()
	return written, deleted, partitions
}

func TestQueuesStayWithinTheLog(t *testing.T) {
	q := startQueued(t)
	q.expect(wire.ErrNone, openQueue("a", 0), openQueue("late", 99), takeRecords("a", 0, 4), resolveRecord("a",
		1, queue.Archiving))
	if got := q.s.Queues(q.id).Get("late").Start; got != 10 {
		t.Errorf("a queue opened beyond the end starts at %d, want 10", got)
	}
	before := q.s.Queues(q.id)
	q.expect(wire.ErrOffsetOutOfRange, resolveRecord("a", 0, queue.Acknowledged), takeRecords("a", 9, 11))
	q.expect(wire.ErrInvalidRequest, resolveRecord("a", 0, 8))
	if q.s.Queues(q.id) != before {
		t.Error("refused actions changed the queues")
	}
	done(t, q.h, q.s.DeleteRecords(q.id, 6))
	if a := q.s.Queues(q.id).Get("a"); a.Start != 1 || a.Next != 6 || a.Lag(10) != 5 {
		t.Errorf("got %+v after the log start moved to 6, want only the dead letter at offset 1 open", a)
	}
	q.expect(wire.ErrNone, queue.Action{
		Kind: queue.Archive, Group: "a", Spans: []queue.Span{{First: 1, End: 2}},
	}, openQueue("early", 0))
	if set := q.s.Queues(q.id); set.Get("a").Start != 6 || set.Get("early").Start != 6 {
		t.Errorf("got %+v and %+v, want both to start at 6", set.Get("a"), set.Get("early"))
	}
}

func TestQueueSizeLimits(t *testing.T) {
	id := groupPartition(0)
	small := queue.Apply(queue.Apply(nil, openQueue("small", 0)), takeRecords("small", 0, 2))
	scatter := takeRecords("large", 0, 1)
	for o := int64(2); o <= queue.MaxRanges; o += 2 {
		scatter.Spans = append(scatter.Spans, queue.Span{First: o, End: o + 1})
	}
	large := queue.Apply(queue.Apply(nil, openQueue("large", 0)), scatter)
	filler := strings.Repeat("x", maxPartitionQueueBytes)
	for _, c := range []struct {
		others  int
		refused string
	}{
		{47 << 20, ""},
		{48 << 20, "large"},
		{56 << 20, "large new"},
		{64 << 20, "large new small"},
	} {
		var s queues
		s.set(id, queue.NewSet([]*queue.Queue{small, large, {Group: filler[:c.others]}}))
		var refused []string
		for _, a := range []queue.Action{takeRecords("large", 0, 1e6), openQueue("new", 0), takeRecords("small", 0, 1e6)} {
			if s.tooLarge(id, &a, 1e6) {
				refused = append(refused, a.Group)
			}
		}
		if again := takeRecords("large", 1, 2); s.tooLarge(id, &again, 2) {
			refused = append(refused, "redelivery")
		}
		if got := strings.Join(refused, " "); got != c.refused {
			t.Errorf("with %d bytes: refused %q, want %q", c.others, got, c.refused)
		}
	}
}

func TestQueuesOnAFullDisk(t *testing.T) {
	q := startQueued(t)
	q.expect(wire.ErrNone, openQueue("a", 0), takeRecords("a", 0, 4))
	q.space.Store(&Space{})
	q.expect(wire.ErrKafkaStorageError, takeRecords("a", 4, 5))
	q.expect(wire.ErrNone, resolveRecord("a", 0, queue.Acknowledged), queue.Action{Kind: queue.Close, Group: "a"})
}

func TestCheckpointsHaveOnlyChangedQueues(t *testing.T) {
	q := startQueued(t)
	check := func(after string, want [3]int) {
		t.Helper()
		if written, deleted, partitions := q.records(); [3]int{written, deleted, partitions} != want {
			t.Fatalf("after %s: got %d queues, %d deletions and %d partitions, want %v",
				after, written, deleted, partitions, want)
		}
	}
	q.expect(wire.ErrNone, openQueue("a", 0), openQueue("b", 0), openQueue("c", 0))
	check("the start", [3]int{3, 0, 1})
	q.expect(wire.ErrNone, takeRecords("a", 0, 1), queue.Action{Kind: queue.Close, Group: "b"})
	check("a delivery and a close", [3]int{1, 1, 0})

	done(t, q.h, q.s.Seal(q.id, 1))
	q.expect(wire.ErrNotLeaderOrFollower, resolveRecord("a", 0, queue.Acknowledged))
	sealing, _ := q.s.Sealing(q.id)
	m := sealing.Get().Manifest
	done(t, q.h, q.s.Leave(q.id, 1))
	check("the partition left", [3]int{0, 2, 1})
	done(t, q.h, q.s.Prepare(&m, 2, true))
	check("the partition returned", [3]int{2, 0, 1})
}

func (s *scripted) queue(actions ...queue.Action) wire.ErrorCode {
	return s.ask(s.leader(), time.Second, func(shard *Shard) *Pending { return shard.Queue(groupPartition(1), actions...) })
}

// awaitQueues waits until all replicas have these queues.
func (s *scripted) awaitQueues(want *queue.Set) error {
	return s.await("the same queues everywhere", 30*time.Second, func() error {
		for _, n := range s.nodes {
			if n.shard == nil {
				return fmt.Errorf("node %d is down", n.index+1)
			}
			if got := n.shard.Queues(groupPartition(1)).Encode(nil); !bytes.Equal(got, want.Encode(nil)) {
				return fmt.Errorf("node %d has %q, want %q", n.index+1, got, want.Encode(nil))
			}
		}
		return nil
	})
}

// TestQueuesSurviveSnapshotsAndCrashes changes queues while a replica is away, so that it needs a snapshot, and then
// cuts the power of all.
func TestQueuesSurviveSnapshotsAndCrashes(t *testing.T) {
	inGroup(t, smallLog, func(s *scripted) error {
		var want *queue.Set
		apply := func(actions ...queue.Action) error {
			_ = s.await("a record", time.Second, func() error {
				return s.want("a produce", s.append(s.leader(), -1, time.Second), wire.ErrNone)
			})
			for _, a := range actions {
				want = want.With(a.Group, queue.Apply(want.Get(a.Group), a))
			}
			return s.want("queue actions", s.queue(actions...), wire.ErrNone)
		}
		if err := apply(openQueue("a", 0), openQueue("closed", 0), takeRecords("a", 0, 1)); err != nil {
			return err
		}
		s.h.Clock.Sleep(time.Second) // wait for checkpoints
		away := s.follower(nil)
		s.isolate(away, true)
		if err := apply(queue.Action{Kind: queue.Close, Group: "closed"}, takeRecords("a", 1, 2), openQueue("b",
			1)); err != nil {
			return err
		}
		if err := s.leaveBehind(away); err != nil {
			return err
		}
		s.heal()
		if err := s.awaitQueues(want); err != nil {
			return err
		}
		if err := s.sentSnapshots(1)(); err != nil {
			return err
		}
		if err := apply(resolveRecord("a", 1, queue.Archiving)); err != nil {
			return err
		}
		for _, n := range s.nodes {
			n.crash(sim.Power)
		}
		for _, n := range s.nodes {
			n.boot()
		}
		return s.awaitQueues(want)
	})
}
