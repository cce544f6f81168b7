package txn

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const year = 365 * 24 * time.Hour

func (s *story) setClockBy(d time.Duration) { s.now.WallMillis += d.Milliseconds() }

func (s *story) advance(d time.Duration) {
	s.now.Instant = s.now.Instant.Add(d)
	s.setClockBy(d)
	s.do(s.c.Expire(s.now))
}

func TestTimeoutIgnoresTheWallClock(t *testing.T) {
	for name, c := range map[string]struct{ earlier, during time.Duration }{
		"a steady clock":                     {},
		"ahead in an earlier transaction":    {earlier: year},
		"set back during the transaction":    {during: -year},
		"set forward during the transaction": {during: year},
	} {
		if err := runTimeout(t, c.earlier, c.during); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// runTimeout adds a partition every 10 s to a transaction with a timeout of a minute. The clock was ahead by earlier in the previous
// transaction, and jumps by during in this one.
func runTimeout(t *testing.T, earlier, during time.Duration) error {
	s := newStory()
	s.setClockBy(50*year + earlier)
	a := s.begin(t)
	a = s.ask(&EndRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Commit: true, Client: 2})
	s.mark()
	s.setClockBy(time.Minute - earlier)
	join := func(partition int32) {
		s.ask(&JoinRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Partitions: []Partition{{"t", partition}}, Client: 2})
	}
	join(0)
	s.setClockBy(during)
	for i := range int32(5) {
		s.advance(10 * time.Second)
		join(i + 1)
	}
	s.advance(9 * time.Second)
	if len(s.ended) != 1 {
		return fmt.Errorf("after 59 s: got the endings %v, want the transaction to be open", s.ended)
	}
	want := s.now.WallMillis - 59_000 - max(during, 0).Milliseconds()
	described, oldest := s.ask(&DescribeRequest{ID: "id"}).Found[0].StartedMillis, s.ask(&ObserveRequest{}).Observed.Oldest
	if described != want || oldest != want {
		return fmt.Errorf("got the start time %d, and %d for the metric, want %d", described, oldest, want)
	}
	s.advance(time.Second)
	if want := []Ending{Committed, TimedOut}; !slices.Equal(s.ended, want) {
		return fmt.Errorf("after 60 s: got the endings %v, want %v", s.ended, want)
	}
	return nil
}

func TestIDExpiresAfterTheClockWasAhead(t *testing.T) {
	s := newStory()
	s.setClockBy(year)
	s.ask(&InitRequest{ID: "id", Timeout: time.Minute, ProducerID: -1, Epoch: -1})
	s.setClockBy(-year)
	s.advance(s.c.config.Sweep)
	s.advance(s.c.config.Expiration - s.c.config.Sweep)
	if s.c.known["id"] == nil {
		t.Error("the ID has expired before it was known to be idle for the expiration time, want it kept")
	}
	s.advance(s.c.config.Sweep)
	if s.c.known["id"] != nil || len(s.c.future) != 0 {
		t.Errorf("after the expiration time: got %+v and %d tracked IDs, want neither", s.c.known["id"], len(s.c.future))
	}
}
