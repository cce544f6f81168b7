package share

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// script drives a Queue whose writes are applied at once. The log is one batch.
type script struct {
	t       *testing.T
	q       *Queue
	config  Config
	applied *queue.Queue
	end     int64
	now     host.Instant
}

func newScript(t *testing.T, records int64, change func(*Config)) *script {
	s := &script{t: t, end: records, config: Config{LockDuration: 30 * time.Second, DeliveryLimit: 5, MaxLocks: 2000, MaxBackoff: time.Hour, Renew: true}}
	if change != nil {
		change(&s.config)
	}
	s.applied = queue.Apply(nil, queue.Action{Kind: queue.Open, Group: "g", Epoch: queue.Epoch{Offset: 1}})
	s.elect()
	return s
}

func (s *script) elect() {
	s.q = NewQueue()
	s.q.Update(s.applied, s.config, s.now)
}

func (s *script) apply(w *Write) []Delivery {
	if w == nil {
		return nil
	}
	for _, a := range w.Actions {
		s.applied = queue.Apply(s.applied, a)
	}
	s.q.Update(s.applied, s.config, s.now)
	return s.q.Complete(w, true, s.now)
}

func (s *script) pass(d time.Duration) {
	s.now = s.now.Add(d)
	s.apply(s.q.Expire(s.now))
}

func (s *script) take(member string, records int64, exact bool, read Read) *Write {
	p := s.q.Pick(Want{Log: Span{0, s.end}, Records: records, Exact: exact}, s.now)
	read.End = s.end
	return s.q.Take(member, &p, &read)
}

// fetch acquires exactly so many records at most, and compares them with "first-last:count ...".
func (s *script) fetch(member string, records int64, want string) {
	s.t.Helper()
	s.expect(s.apply(s.take(member, records, true, Read{})), want)
}

func (s *script) expect(acquired []Delivery, want string) {
	s.t.Helper()
	var got []string
	for _, d := range acquired {
		got = append(got, fmt.Sprintf("%d-%d:%d", d.First, d.End-1, d.Count))
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("acquired %q, want %q", got, want)
	}
}

func (s *script) ack(member string, want wire.ErrorCode, acks ...Ack) {
	s.t.Helper()
	w, code := s.q.Acknowledge(member, acks, false, s.now)
	s.apply(w)
	if code != want {
		s.t.Fatalf("%s acknowledges %v: got %v, want %v", member, acks, code, want)
	}
}

func of(first, last int64, t AckType) Ack { return Ack{Span{first, last + 1}, t} }

func TestAcknowledgementsSucceedOrFailTogether(t *testing.T) {
	s := newScript(t, 10, nil)
	s.fetch("a", 4, "0-3:1")
	s.fetch("b", 4, "4-7:1")
	s.ack("a", wire.ErrInvalidRecordState, of(0, 1, Accept), of(4, 4, Accept))
	s.ack("b", wire.ErrInvalidRequest, of(4, 8, Accept))
	s.ack("a", wire.ErrNone, of(0, 0, Accept), of(1, 1, Release), of(2, 3, Reject))
	s.ack("b", wire.ErrNone, of(0, 0, Release)) // below the start
	s.ack("a", wire.ErrInvalidRecordState, of(2, 2, Reject))
	s.fetch("b", 10, "1-1:2 8-9:1")
}

func TestARefusalNamesItsCause(t *testing.T) {
	s := newScript(t, 10, nil)
	s.fetch("a", 4, "0-3:1")
	s.fetch("b", 2, "4-5:1")
	s.ack("a", wire.ErrNone, of(1, 1, Accept))
	for ack, want := range map[Ack]string{
		of(1, 1, Accept): "not in the acquired state", of(4, 4, Accept): "not the owner",
		of(5, 6, Accept): "last offset", of(6, 6, Accept): "first offset",
	} {
		if got := s.q.Refusal("a", []Ack{of(0, 0, Accept), ack}, s.now); !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q in it", ack, got, want)
		}
	}
}

func TestBatchModeGoesOnToTheEndOfTheBatch(t *testing.T) {
	s := newScript(t, 10, nil)
	s.expect(s.apply(s.take("a", 3, false, Read{})), "0-9:1")
}

func TestAHeldRecordDoesNotStopThePartition(t *testing.T) {
	s := newScript(t, 1000, func(c *Config) { c.MaxLocks = 101 })
	s.fetch("slow", 1, "0-0:1")
	for first := int64(1); first < 900; first += 100 {
		s.fetch("a", 500, fmt.Sprintf("%d-%d:1", first, first+99))
		s.fetch("b", 500, "")
		s.ack("a", wire.ErrNone, of(first, first+99, Accept))
	}
}

// TestSmallerPartsNearTheLimit has the sizes of Kafka's deliveries.
func TestSmallerPartsNearTheLimit(t *testing.T) {
	s := newScript(t, 512, func(c *Config) { c.DeliveryLimit = 10 })
	for i, last := range []int64{511, 511, 511, 511, 511, 255, 127, 63, 31, 0} {
		s.fetch("a", 512, fmt.Sprintf("0-%d:%d", last, i+1))
		s.ack("a", wire.ErrNone, of(0, last, Release))
	}
	s.fetch("a", 512, "1-1:10")
}

func TestLocksExpireAndAreRenewed(t *testing.T) {
	s := newScript(t, 2, func(c *Config) { c.DeliveryLimit, c.DeadLetters = 2, true })
	s.fetch("a", 2, "0-1:1")
	s.pass(20 * time.Second)
	s.ack("a", wire.ErrNone, of(0, 0, Renew))
	s.pass(20 * time.Second)
	s.ack("a", wire.ErrInvalidRecordState, of(1, 1, Accept))
	s.fetch("b", 2, "1-1:2")
	s.ack("a", wire.ErrNone, of(0, 0, Accept))
	s.pass(30 * time.Second)
	want := []queue.Range{{First: 1, End: 2, State: queue.Archiving, Cause: queue.Exhausted, Count: 2}}
	if !slices.Equal(s.applied.Ranges, want) {
		t.Errorf("got %+v, want %+v", s.applied.Ranges, want)
	}
}

func TestANewLeaderKeepsLocksAndBackoff(t *testing.T) {
	s := newScript(t, 2, func(c *Config) { c.DeliveryLimit, c.Backoff = 2, 10*time.Second })
	s.fetch("a", 1, "0-0:1")
	s.ack("a", wire.ErrNone, of(0, 0, Release))
	s.pass(10 * time.Second)
	s.fetch("a", 2, "0-0:2")
	s.fetch("a", 2, "1-1:1")
	s.ack("a", wire.ErrNone, of(1, 1, Release))
	s.elect()
	s.pass(9 * time.Second)
	s.fetch("b", 2, "")
	s.pass(time.Second)
	s.fetch("b", 2, "1-1:2")
	s.ack("b", wire.ErrNone, of(1, 1, Accept))
	s.pass(20 * time.Second) // the inherited lock ends at the limit, and the second back-off begins
	s.pass(19 * time.Second)
	s.fetch("b", 2, "")
	s.pass(time.Second)
	s.fetch("b", 2, "0-0:3")
}

func TestARepeatedAcknowledgementSucceeds(t *testing.T) {
	s := newScript(t, 3, nil)
	s.fetch("a", 3, "0-2:1")
	s.ack("a", wire.ErrNone, of(1, 1, Accept))
	s.elect()
	for ack, want := range map[Ack]wire.ErrorCode{of(1, 1, Accept): wire.ErrNone, of(1, 1, Release): wire.ErrInvalidRecordState} {
		if _, got := s.q.Acknowledge("a", []Ack{ack}, true, s.now); got != want {
			t.Errorf("%v again: got %v, want %v", ack, got, want)
		}
	}
}

func TestAnUnsentDeliveryDoesNotCount(t *testing.T) {
	s := newScript(t, 2, func(c *Config) { c.Backoff = time.Minute })
	w := s.take("a", 2, true, Read{})
	s.apply(w)
	s.q.Abandon(w, s.now)
	s.pass(0)
	w = s.take("a", 2, true, Read{})
	s.q.Release("a", s.now)
	s.expect(s.apply(w), "")
	s.pass(0)
	s.fetch("b", 2, "0-1:1")
}

func TestWithheldRecords(t *testing.T) {
	s := newScript(t, 6, nil)
	var read Read
	read.Delay(Span{0, 1}, s.now.Add(time.Second))
	read.Skip(Span{2, 4}, queue.Aborted)
	read.Delay(Span{5, 6}, s.now.Add(2*time.Second))
	s.expect(s.apply(s.take("a", 6, true, read)), "1-1:1 4-4:1")
	ranges := slices.Collect(s.q.Ranges(Span{0, s.end}, s.now))
	if last := ranges[len(ranges)-1]; s.q.Delayed(s.now) != 2 || last.First != 5 || last.DueIn != 2*time.Second || !last.ByTimestamp {
		t.Errorf("got %d delayed in %+v, want 2, the last at offset 5 for 2s", s.q.Delayed(s.now), ranges)
	}
	s.fetch("a", 6, "")
	s.pass(time.Second)
	s.fetch("a", 6, "0-0:1")
	s.pass(time.Second)
	s.fetch("a", 6, "5-5:1")
}

func TestParseAcks(t *testing.T) {
	b := func(first, last int64, types ...int8) Batch {
		return Batch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
	}
	for name, batches := range map[string][]Batch{
		"reversed": {b(2, 1, 1)}, "negative": {b(-1, 1, 1)}, "overflow": {b(0, math.MaxInt64, 1)}, "no types": {b(0, 1)},
		"too few types": {b(0, 2, 1, 1)}, "unknown type": {b(0, 0, 5)}, "renewal": {b(0, 0, 4)}, "descending": {b(5, 6, 1), b(0, 1, 1)},
	} {
		if _, got := ParseAcks(batches, false); got != wire.ErrInvalidRequest {
			t.Errorf("%s: got %v, want INVALID_REQUEST", name, got)
		}
	}
	got, code := ParseAcks([]Batch{b(0, 2, 1, 1, 4), b(3, 1<<60, 4)}, true)
	if want := []Ack{of(0, 1, Accept), of(2, 1<<60, Renew)}; !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, code, want)
	}
}

func TestSessions(t *testing.T) {
	var all Sessions
	a, alice := Member{"g", "a"}, Client{Connection: 1, User: "alice"}
	check := func(what string, want wire.ErrorCode) func(*Session, wire.ErrorCode) {
		return func(_ *Session, got wire.ErrorCode) {
			if got != want {
				t.Errorf("%s: got %v, want %v", what, got, want)
			}
		}
	}
	check("no session", wire.ErrShareSessionNotFound)(all.Continue(a, "alice", 1))
	first, _ := all.Open(a, alice, nil, 1)
	check("a second member", wire.ErrShareSessionLimitReached)(all.Open(Member{"g", "b"}, alice, nil, 1))
	check("another user opens", wire.ErrGroupAuthorizationFailed)(all.Open(a, Client{User: "bob"}, nil, 1))
	check("another user continues", wire.ErrShareSessionNotFound)(all.Continue(a, "bob", 1))
	check("epoch 1", wire.ErrNone)(all.Continue(a, "alice", 1))
	check("epoch 1 again", wire.ErrInvalidShareSessionEpoch)(all.Continue(a, "alice", 1))
	first.epoch = math.MaxInt32
	check("the last epoch", wire.ErrNone)(all.Continue(a, "alice", math.MaxInt32))
	check("after the last epoch", wire.ErrNone)(all.Continue(a, "alice", 1))
	second, _ := all.Open(a, Client{Connection: 2, User: "alice"}, []Partition{{Index: 0}, {Index: 1}}, 1)
	if !first.Ended || len(all.OfConnection(1)) != 0 {
		t.Errorf("the replaced session is %+v, want it ended and gone from its connection", first)
	}
	all.Change(second, []Partition{{Index: 1}, {Index: 2}}, []Partition{{Index: 0}})
	if want := []Partition{{Index: 1}, {Index: 2}}; !slices.Equal(second.Partitions, want) || all.partitions != 2 {
		t.Errorf("got %v, %d in all; want %v", second.Partitions, all.partitions, want)
	}
}
