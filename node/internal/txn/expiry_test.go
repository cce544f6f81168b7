package txn

import (
	"fmt"
	"testing"
	"time"
)

func (s *story) initialize(id string) {
	s.ask(&InitRequest{ID: id, Timeout: time.Minute, ProducerID: -1, Epoch: -1})
}

// lowerExpiration lets ten minutes pass, and begins a sweep with an expiration of five.
func (s *story) lowerExpiration(t *testing.T) {
	t.Helper()
	s.advance(10 * time.Minute)
	s.c.SetExpiration(s.now, 5*time.Minute)
	if out := s.c.Expire(s.now); !out.Confirm || len(out.Appends) > 0 {
		t.Fatalf("got %+v, want only a request for a confirmation", out)
	}
}

func TestExpiryFollowsTheConfirmedConfig(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile        func(*story)
		current, expires bool
	}{
		"confirmed":     {func(*story) {}, true, true},
		"not confirmed": {func(*story) {}, false, false},
		"used again":    {func(s *story) { s.initialize("id") }, true, false},
		"raised":        {func(s *story) { s.c.SetExpiration(s.now, time.Hour) }, true, false},
		"due by the raised value only after the choice": {func(s *story) {
			s.c.SetExpiration(s.now, 11*time.Minute)
			s.advance(2 * time.Minute)
		}, true, false},
	} {
		s := newStory()
		s.initialize("id")
		s.lowerExpiration(t)
		c.meanwhile(s)
		s.do(s.c.Confirmed(s.now, c.current))
		if got := s.c.known["id"] == nil; got != c.expires {
			t.Errorf("%s: the id has expired: got %t, want %t", name, got, c.expires)
		}
	}
}

func TestManyIDsExpireWithFewOpenAppends(t *testing.T) {
	s := newStory()
	for i := range 3 * maxExpiring {
		s.initialize(fmt.Sprint("job-", i))
	}
	s.lowerExpiration(t)
	out := s.c.Confirmed(s.now, true)
	if len(out.Appends) != maxExpiring {
		t.Errorf("got %d appends at once, want %d", len(out.Appends), maxExpiring)
	}
	s.do(out)
	if len(s.c.known) != 0 {
		t.Errorf("got %d ids after the sweep, want none", len(s.c.known))
	}
}
