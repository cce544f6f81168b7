package share

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// orderedScript is a script of an ordered queue.
type orderedScript struct {
	*script
	log keyedLog
	// pace measures the deliveries if it is set.
	pace *Pace
}

// newOrderedScript has one record for each letter, which is its key. A dash has none.
func newOrderedScript(t *testing.T, keys string, change func(*Config)) *orderedScript {
	s := &orderedScript{script: newScript(t, 0, change), log: keyedLog{opaque: -1, compacted: map[int64]bool{}}}
	s.config.Ordered = true
	for _, key := range []byte(keys) {
		if key == '-' {
			s.log.keys = append(s.log.keys, HashKey(nil))
		} else {
			s.log.keys = append(s.log.keys, HashKey([]byte{key}))
		}
	}
	s.elect()
	return s
}

// acquire takes turns until one delivers, or none is left.
func (s *orderedScript) acquire(member string, records int64) (acquired []Delivery) {
	s.q.Update(s.applied, s.config, s.now)
	for len(acquired) == 0 {
		p := s.q.Pick(Want{Log: s.log.span(), Records: records, Exact: true}, s.now)
		if p.Empty() {
			break
		}
		take := s.q.Take(member, &p, &Read{End: s.log.span().End})
		if take != nil {
			take.Load = s.pace.NewLoad()
		}
		s.apply(s.q.Learn(&p, s.log.readKeys(p.ReadKeys), s.now))
		acquired = s.apply(take)
	}
	return acquired
}

func (s *orderedScript) gets(want string) {
	s.t.Helper()
	s.expect(s.acquire("a", 100), want)
}

func (s *orderedScript) settle(t AckType, offsets ...int64) {
	s.t.Helper()
	for _, offset := range offsets {
		s.ack("a", wire.ErrNone, of(offset, offset, t))
	}
}

// change applies an action that the leader has not decided.
func (s *orderedScript) change(kind queue.Kind, offset int64) []queue.Span {
	spans := []queue.Span{{First: offset, End: offset + 1}}
	s.applied = queue.Apply(s.applied, queue.Action{Kind: kind, Epoch: s.applied.Epoch, Spans: spans})
	s.q.Update(s.applied, s.config, s.now)
	return spans
}

func (s *orderedScript) holds(want KeyHold, wantOffset int64) {
	s.t.Helper()
	if got, offset := s.q.KeyHold(s.log.start, s.now); got != want || offset != wantOffset {
		s.t.Fatalf("got the hold %d at offset %d, want %d at %d", got, offset, want, wantOffset)
	}
}

func TestAKeyWaitsThroughItsBackoffAndAnElection(t *testing.T) {
	s := newOrderedScript(t, "aab--ba", func(c *Config) { c.Backoff = time.Second })
	s.gets("0-0:1 2-4:1")
	s.settle(Release, 0)
	s.settle(Accept, 2)
	s.elect()
	s.gets("5-5:1")
	if before, current := s.q.Awaited(6); before != 1 || current != 0 || !slices.Equal(s.q.MostWaiting(5), []WaitingKey{{0, 2}}) {
		t.Errorf("offset 6 waits for %d and %d, and the keys are %v; want 1 and 0, and one key", before, current, s.q.MostWaiting(5))
	}
	s.pass(time.Second)
	s.gets("0-0:2")
	s.settle(Accept, 0)
	s.gets("1-1:1")
}

func TestAnEmptyKeyIsAKey(t *testing.T) {
	if got := HashKey([]byte{}); got == NoKey {
		t.Errorf("got %d for an empty key, want another hash than that of a null key", got)
	}
}

func TestAKeyWaitsForTheDeadLetter(t *testing.T) {
	s := newOrderedScript(t, "aa", func(c *Config) { c.DeadLetters = true })
	s.gets("0-0:1")
	s.settle(Reject, 0)
	s.gets("")
	s.change(queue.Archive, 0)
	s.gets("1-1:1")
}

func TestAReplayedRecordWaitsForTheLockAndThenComesFirst(t *testing.T) {
	s := newOrderedScript(t, "aaa", nil)
	s.gets("0-0:1")
	s.settle(Reject, 0)
	s.gets("1-1:1")
	s.q.Replayed(s.change(queue.Again, 0), s.now)
	s.gets("")
	s.settle(Release, 1)
	s.gets("0-0:1")
	s.settle(Accept, 0)
	s.gets("1-1:2")
}

func TestSwitchingTheOrderKeepsLocks(t *testing.T) {
	s := newOrderedScript(t, "aaaaa", nil)
	s.config.Ordered = false
	s.q.Update(s.applied, s.config, s.now)
	s.end = 2
	s.fetch("a", 2, "0-1:1")
	s.config.Ordered = true
	s.settle(Release, 0)
	s.gets("")
	s.settle(Accept, 1)
	s.gets("0-0:2")
	s.config.Ordered = false
	s.gets("2-4:1")
}

func TestALockedRecordThatWasCompactedHoldsANewLeader(t *testing.T) {
	s := newOrderedScript(t, "aa", nil)
	s.gets("0-0:1")
	s.log.compacted[0] = true
	s.elect()
	s.gets("")
	s.holds(HoldAbsent, 0)
	s.settle(Release, 0)
	s.gets("1-1:1")
}

func TestABarrierGoesOneByOne(t *testing.T) {
	s := newOrderedScript(t, "abcdefgh", nil)
	s.log.opaque = 1
	s.gets("0-2:1")
	s.holds(HoldBarrier, 3)
	s.settle(Accept, 0, 1)
	for offset, want := range []string{"3-3:1", "4-4:1", "5-5:1", "6-7:1"} {
		s.gets("")
		s.settle(Accept, int64(2+offset))
		s.gets(want)
	}
	s.holds(NoHold, 0)
}

func TestTheLimitIsReportedWhileAHotKeyMoves(t *testing.T) {
	s := newOrderedScript(t, "aaaaaaaaaaaab", func(c *Config) { c.MaxWaiting = 8 })
	s.gets("0-0:1")
	s.holds(HoldLimit, 9)
	s.settle(Accept, 0)
	s.holds(HoldLimit, 9)
	s.config.MaxWaiting = 20
	s.gets("1-1:1")
	s.gets("12-12:1")
	s.holds(NoHold, 0)
}

func TestMembersShareTheKeys(t *testing.T) {
	s := newOrderedScript(t, "abcdefghijkl", nil)
	s.acquire("a", 1)
	if got := s.q.FairShare(2, s.now); got != 3 {
		t.Errorf("got a share of %v of 12 keys for one of two members, want 3", got)
	}
}

func TestSessionsAreCountedByQueue(t *testing.T) {
	var all Sessions
	var cache MemberCount
	open := func(group, id string, index int32) *Session {
		s, _ := all.Open(Member{group, id}, Client{}, []Partition{{Index: index}}, 10)
		return s
	}
	a, b, _ := open("g", "a", 0), open("g", "b", 1), open("h", "c", 0)
	for i, change := range []func(){func() {}, func() { all.Change(b, []Partition{{}}, nil) }, func() { all.Close(a) }} {
		change()
		if got, want := all.Members(Key{Group: "g"}, &cache), []int{1, 2, 1}[i]; got != want {
			t.Errorf("after change %d: got %d members, want %d", i, got, want)
		}
	}
}

// TestMemoryOfRecordsBehindTheirKeys has one key, and pairs of records that each have another, which takes the most memory.
func TestMemoryOfRecordsBehindTheirKeys(t *testing.T) {
	const records = 200_000
	for _, c := range []struct{ keys, maxBytes int64 }{{1, 32}, {records / 2, 100}} {
		s := newOrderedScript(t, "", func(c *Config) { c.MaxLocks = records })
		for i := range int64(records) {
			s.log.keys = append(s.log.keys, KeyHash(1+i*c.keys/records))
		}
		before := liveHeap()
		for s.q.KeysKnown() < records {
			p := s.q.Pick(Want{Log: s.log.span()}, s.now)
			s.q.Learn(&p, s.log.readKeys(p.ReadKeys), s.now)
		}
		each := float64(liveHeap()-before) / records
		t.Logf("%d keys: %.1f bytes a record", c.keys, each)
		if got := s.q.BehindKey(s.now); got != records-c.keys || each > float64(c.maxBytes) {
			t.Errorf("got %d waiting, and %.1f bytes a record; want %d and at most %d", got, each, records-c.keys, c.maxBytes)
		}
	}
}

func TestAReadyBacklogIsNotIndexed(t *testing.T) {
	s := newOrderedScript(t, "", nil)
	for i := range 10 * keysPerRead {
		s.log.keys = append(s.log.keys, KeyHash(1+i))
	}
	for s.applied.Start < s.log.span().End {
		s.ack("a", wire.ErrNone, Ack{s.acquire("a", 500)[0].Span, Accept})
		if got := len(s.q.order.index.records); got > 3*keysPerRead {
			t.Fatalf("got %d records in the index, want at most %d", got, 3*keysPerRead)
		}
	}
}

func TestADelayedRecordKeepsItsTimestampBehindItsKey(t *testing.T) {
	s := newOrderedScript(t, "aaa", func(c *Config) { c.ByTimestamp = true })
	p := s.q.Pick(Want{Log: s.log.span(), Records: 1}, s.now)
	keys := s.log.readKeys(p.ReadKeys)
	keys.Records[1].Due = host.Instant(0).Add(time.Hour)
	s.q.Learn(&p, keys, s.now)
	s.q.WallClockJumped(59*time.Minute, s.now)
	s.gets("0-0:1")
	s.settle(Accept, 0)
	s.gets("")
	s.pass(time.Minute)
	s.gets("1-1:1")
}
