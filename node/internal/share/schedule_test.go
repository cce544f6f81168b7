package share

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

func TestScheduleMatchesArray(t *testing.T) {
	const offsets = 5000
	r := rand.New(rand.NewPCG(1, 2))
	var s schedule
	var model [offsets]wait // 0 is absent
	for now := host.Instant(1); now < 60_000; now++ {
		first := r.Int64N(offsets)
		span, w := Span{first, min(first+1+r.Int64N(3), offsets)}, timestampAt(now+host.Instant(r.IntN(5000)))
		if now%1500 == 0 {
			span.End = min(first+1500, offsets)
		}
		if r.IntN(10) < int(now/3000%10) {
			w = 0
			s.clear(span)
		} else {
			s.set(span, w)
		}
		for o := span.First; o < span.End; o++ {
			model[o] = w
		}
		if now%100 != 0 {
			continue
		}
		var due [offsets]bool
		for piece := range s.due(Span{0, offsets}, now) {
			for o := piece.First; o < piece.End; o++ {
				due[o] = true
			}
		}
		wantDelayed, wantNext := int64(0), host.Never
		for o, w := range model {
			if due[o] != (w != 0 && w.due() <= now) {
				t.Fatalf("at %d, offset %d with the wait %d: due is %v", now, o, w, due[o])
			}
			if w.due() > now {
				wantDelayed, wantNext = wantDelayed+1, min(wantNext, w.due())
			}
		}
		pending := s.pending(now)
		delayed, next := pending.delayed, pending.next
		if entries := len(s.slice(Span{0, offsets})); delayed != wantDelayed || next != wantNext || s.entries != entries {
			t.Fatalf("at %d: got %d delayed until %d in %d entries, want %d, %d and %d", now, delayed, next, s.entries, wantDelayed, wantNext, entries)
		}
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestMemoryOfWaitingRecords delays every record, and every second one, which takes the most memory.
func TestMemoryOfWaitingRecords(t *testing.T) {
	const waiting = 200_000
	for _, c := range []struct{ every, maxBytes int64 }{{1, 26}, {2, 35}} {
		before, s := liveHeap(), newScript(t, 0, nil)
		for s.end < waiting*c.every {
			var read Read
			for range 100 {
				read.Delay(Span{s.end, s.end + 1}, s.now.Add(time.Hour-time.Duration(s.end)*time.Millisecond))
				s.end += c.every
			}
			var acks []Ack
			for _, d := range s.apply(s.take("a", 200, true, read)) {
				acks = append(acks, Ack{d.Span, Accept})
			}
			s.ack("a", wire.ErrNone, acks...)
		}
		each := float64(liveHeap()-before) / waiting
		t.Logf("one in %d waits: %.1f bytes each", c.every, each)
		if delayed, lag := s.q.Delayed(s.now), s.applied.Lag(s.end); delayed != waiting || lag != waiting || each > float64(c.maxBytes) {
			t.Errorf("got %d delayed of %d unfinished in %.1f bytes each, want %d in at most %d", delayed, lag, each, waiting, c.maxBytes)
		}
	}
}

func TestTheLastDeliveryIsAloneAtEveryLimit(t *testing.T) {
	for limit := int16(2); limit <= 10; limit++ {
		s := newScript(t, 2000, func(c *Config) { c.DeliveryLimit = limit })
		var last []Delivery
		for range limit {
			last = s.apply(s.take("a", 2000, false, Read{}))
			s.ack("a", wire.ErrNone, Ack{last[0].Span, Release})
		}
		if len(last) != 1 || last[0] != (Delivery{Span{0, 1}, limit}) {
			t.Errorf("limit %d: the last delivery is %+v, want offset 0 alone", limit, last)
		}
	}
}

func TestDueTimesFollowTheWallClock(t *testing.T) {
	s := newScript(t, 1, nil)
	var read Read
	read.Delay(Span{0, 1}, s.now.Add(time.Hour))
	s.apply(s.take("a", 1, true, read))
	s.q.WallClockJumped(59*time.Minute, s.now)
	s.fetch("a", 1, "")
	s.pass(time.Minute)
	s.fetch("a", 1, "0-0:1")
}

func TestReplayedRecordsAreScheduled(t *testing.T) {
	s := newScript(t, 3, nil)
	s.fetch("a", 3, "0-2:1")
	s.ack("a", wire.ErrNone, of(0, 2, Reject))
	again := queue.Action{Kind: queue.Again, Epoch: s.applied.Epoch, Spans: []queue.Span{{First: 1, End: 2}}}
	s.applied = queue.Apply(s.applied, again)
	s.q.Update(s.applied, s.config, s.now)
	s.q.Replayed(again.Spans, s.now)
	s.fetch("a", 3, "1-1:1")
}
