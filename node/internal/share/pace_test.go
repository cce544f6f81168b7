package share

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// pacedFetches returns the sizes of a member's fetches, each of which asks for 500 records and takes a time.
func pacedFetches(t *testing.T, ordered bool, fetches int, takes func(records int64) time.Duration) (sizes []int64) {
	s := newOrderedScript(t, "", func(c *Config) { c.Backoff = time.Hour }) // expired records stay away
	s.log.keys = make([]KeyHash, 5000)
	s.config.Ordered = ordered
	s.pace = new(Pace)
	for range fetches {
		limit, limited := s.pace.Limit(&s.config, s.now)
		if !limited {
			limit = 500
		}
		var acks []Ack
		var records int64
		for _, d := range s.acquire("a", min(limit, 500)) {
			acks = append(acks, Ack{d.Span, Accept})
			records += d.Len()
		}
		sizes = append(sizes, records)
		s.pass(takes(records))
		if takes(records) < s.config.LockDuration {
			s.ack("a", wire.ErrNone, acks...)
		}
	}
	return sizes
}

func TestFetchesFollowThePace(t *testing.T) {
	each := func(d time.Duration) func(int64) time.Duration {
		return func(records int64) time.Duration { return time.Millisecond + time.Duration(records)*d }
	}
	for name, c := range map[string]struct {
		ordered bool
		takes   func(int64) time.Duration
		want    []int64
	}{
		"short jobs":          {true, each(0), []int64{1, 2, 4, 8, 16, 32, 64, 128, 256, 500}},
		"jobs of 100 ms":      {true, each(100 * time.Millisecond), []int64{1, 2, 4, 4, 4}},
		"jobs of 5 s":         {true, each(5 * time.Second), []int64{1, 1, 1}},
		"a thread pool":       {true, func(int64) time.Duration { return 2 * time.Second }, []int64{1, 2, 4, 8}},
		"unordered, in time":  {false, each(50 * time.Millisecond), []int64{500, 500}},
		"unordered, too slow": {false, each(100 * time.Millisecond), []int64{500, 149, 224, 224}},
		"unordered, 5 s":      {false, each(5 * time.Second), []int64{500, 2, 4, 4}},
	} {
		if got := pacedFetches(t, c.ordered, len(c.want), c.takes); !slices.Equal(got, c.want) {
			t.Errorf("%s: got fetches of %v records, want %v", name, got, c.want)
		}
	}
}

func TestAnExpiredDeliveryGoesToOtherMembersInParts(t *testing.T) {
	s := newScript(t, 500, nil)
	s.fetch("a", 500, "0-499:1")
	s.pass(s.config.LockDuration)
	s.expect(s.apply(s.take("b", 500, false, Read{})), "0-61:2")
	s.pass(s.config.LockDuration)
	s.fetch("c", 500, "0-6:3")
}

func TestQuickFailuresDoNotRaiseTheLimit(t *testing.T) {
	s := newOrderedScript(t, "a", nil)
	s.pace = new(Pace)
	s.gets("0-0:1")
	s.settle(Reject, 0)
	if got, _ := s.pace.Limit(&s.config, s.now); got != 1 {
		t.Errorf("got a limit of %d after a rejection, want 1", got)
	}
}

func TestALaterBrokerDeliversOnlyToAMemberThatAsksAgain(t *testing.T) {
	var p Pace
	at := func(ms time.Duration) host.Instant { return host.Instant(0).Add(ms * time.Millisecond) }
	for _, c := range []struct {
		what              string
		rank              int
		began, now, until time.Duration
	}{
		{"the first broker", 0, 1000, 1000, 0},
		{"the third broker", 2, 2000, 2000, 2200},
		{"a prompt repetition", 2, 2210, 2210, 0},
		{"a repetition after a job", 2, 7000, 7000, 7200},
		{"a fetch that has waited", 0, 9000, 9300, 9300},
	} {
		until, deliver := p.Stagger(c.rank, at(c.began), at(c.began+500), at(c.now))
		if until != at(c.until) || deliver != (c.until == 0) {
			t.Errorf("%s: got %v and %v, want to wait until %v", c.what, until, deliver, at(c.until))
		}
	}
}

func TestReceiversCountAfterTheirWait(t *testing.T) {
	var r Receivers
	now := host.Instant(1)
	r.Join()
	r.Join()
	r.Leave(now)
	r.Leave(now)
	if soon, later := r.Count(now), r.Count(now.Add(receiversKept)); soon != 2 || later != 0 {
		t.Errorf("got %d receivers after their wait and %d later, want 2 and 0", soon, later)
	}
}
