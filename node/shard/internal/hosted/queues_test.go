package hosted

import (
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
	"millrace/partition/partitiontest"
	"millrace/partition/queue"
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

// withRecords is inReplica with ten records in the first partition.
func withRecords(t testing.TB, test func(r *fakeReplica)) {
	t.Helper()
	inReplica(t, func(r *fakeReplica) {
		r.do(r.produce(partitiontest.Producer{}, strings.Split("0123456789", "")...))
		test(r)
	})
}

func (r *fakeReplica) expect(want wire.ErrorCode, actions ...queue.Action) {
	r.t.Helper()
	r.want("queue actions", r.Queue(first, actions...), want)
}

// records takes a checkpoint, and counts the queues that it writes and deletes, and the partitions that it writes.
func (r *fakeReplica) records() (written, deleted, partitions int) {
	c, deletions := r.partitions.Capture()
	all, err := c.Collect(deletions)
	r.noError(err)
	for _, state := range all {
		switch {
		case !entry.IsQueueRecord(state):
			partitions++
		case state.Value == nil:
			deleted++
		default:
			written++
		}
	}
	r.partitions.Checkpointed(c)
	return written, deleted, partitions
}

func TestQueuesStayWithinTheLog(t *testing.T) {
	withRecords(t, func(r *fakeReplica) {
		r.expect(wire.ErrNone, openQueue("a", 0), openQueue("late", 99), takeRecords("a", 0, 4), resolveRecord("a",
			1, queue.Archiving))
		if got := r.Queues(first).Get("late").Start; got != 10 {
			t.Errorf("a queue opened beyond the end starts at %d, want 10", got)
		}
		before := r.Queues(first)
		r.expect(wire.ErrOffsetOutOfRange, resolveRecord("a", 0, queue.Acknowledged), takeRecords("a", 9, 11))
		r.expect(wire.ErrInvalidRequest, resolveRecord("a", 0, 8))
		if r.Queues(first) != before {
			t.Error("refused actions changed the queues")
		}
		r.do(r.DeleteRecords(first, 6))
		if a := r.Queues(first).Get("a"); a.Start != 1 || a.Next != 6 || a.Lag(10) != 5 {
			t.Errorf("got %+v after the log start moved to 6, want only the dead letter at offset 1 open", a)
		}
		r.expect(wire.ErrNone, queue.Action{
			Kind: queue.Archive, Group: "a", Spans: []queue.Span{{First: 1, End: 2}},
		}, openQueue("early", 0))
		if set := r.Queues(first); set.Get("a").Start != 6 || set.Get("early").Start != 6 {
			t.Errorf("got %+v and %+v, want both to start at 6", set.Get("a"), set.Get("early"))
		}
	})
}

func TestQueueSizeLimits(t *testing.T) {
	id := first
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
	withRecords(t, func(r *fakeReplica) {
		r.expect(wire.ErrNone, openQueue("a", 0), takeRecords("a", 0, 4))
		r.partitions.o.Space.Store(&Space{})
		r.expect(wire.ErrKafkaStorageError, takeRecords("a", 4, 5))
		r.expect(wire.ErrNone, resolveRecord("a", 0, queue.Acknowledged), queue.Action{Kind: queue.Close, Group: "a"})
	})
}

func TestCheckpointsHaveOnlyChangedQueues(t *testing.T) {
	withRecords(t, func(r *fakeReplica) {
		check := func(after string, want [3]int) {
			t.Helper()
			if written, deleted, partitions := r.records(); [3]int{written, deleted, partitions} != want {
				t.Errorf("after %s: got %d queues, %d deletions and %d partitions, want %v",
					after, written, deleted, partitions, want)
			}
		}
		r.expect(wire.ErrNone, openQueue("a", 0), openQueue("b", 0), openQueue("c", 0))
		check("the start", [3]int{3, 0, 2})
		r.expect(wire.ErrNone, takeRecords("a", 0, 1), queue.Action{Kind: queue.Close, Group: "b"})
		check("a delivery and a close", [3]int{1, 1, 0})

		r.do(r.Seal(first, 1))
		r.expect(wire.ErrNotLeaderOrFollower, resolveRecord("a", 0, queue.Acknowledged))
		sealing, _ := r.Sealing(first)
		m := sealing.Get().Manifest
		r.do(r.Leave(first, 1))
		check("the partition left", [3]int{0, 2, 1})
		r.do(r.Prepare(&m, 2, true))
		check("the partition returned", [3]int{2, 0, 1})
	})
}
