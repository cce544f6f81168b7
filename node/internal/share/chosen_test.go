package share

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition/queue"
)

// setWall gives the leader a wall clock that is off by skew.
func (s *script) setWall(skew time.Duration) {
	s.q.SetWall(time.Unix(1e9, 0).Add(s.now.Sub(0)+skew), s.now)
}

// electFromCheckpoint starts a leader that has only the encoded state.
func (s *script) electFromCheckpoint(skew time.Duration) {
	var err error
	if s.applied, err = queue.Decode(s.applied.Encode(nil)); err != nil {
		s.t.Fatal(err)
	}
	s.q = NewQueue()
	s.setWall(skew)
	s.q.Update(s.applied, s.config, s.now)
}

// chooseTimes makes offsets 0, 1 and 2 come again after 1, 2 and 3 hours: by a lock, a renewal and a delay.
func chooseTimes(t *testing.T) *script {
	s := newScript(t, 3, nil)
	s.setWall(0)
	w := s.take("a", 3, true, Read{})
	s.q.ChooseLock(w, time.Hour)
	s.apply(w)
	for _, ack := range []Ack{of(1, 1, Renew), of(2, 2, Release)} {
		w, _ = s.q.AcknowledgeSessionless("a", []Ack{ack}, Times{2 * time.Hour, new(3 * time.Hour)}, s.now)
		s.apply(w)
	}
	return s
}

func checkChosenTimes(t *testing.T) error {
	for _, failover := range []bool{false, true} {
		s := chooseTimes(t)
		s.config.LockDuration = 24 * time.Hour
		for offset := range int64(3) {
			s.pass(time.Duration(offset+1)*time.Hour - s.now.Sub(0) - time.Minute)
			if failover {
				s.electFromCheckpoint(0)
			}
			s.pass(time.Minute - time.Millisecond)
			if got := s.apply(s.take("b", 3, true, Read{})); got != nil {
				return fmt.Errorf("failover %v: got %v after %v, want nothing", failover, got, s.now.Sub(0))
			}
			s.pass(2 * inheritMargin)
			if got := s.apply(s.take("b", 3, true, Read{})); len(got) != 1 || got[0].Span != (Span{offset, offset + 1}) {
				return fmt.Errorf("failover %v: got %v after %v, want offset %d", failover, got, s.now.Sub(0), offset)
			}
		}
	}
	return nil
}

func TestChosenTimesKeepTheirEnd(t *testing.T) {
	if err := checkChosenTimes(t); err != nil {
		t.Fatal(err)
	}
}

func TestAWrongClockHoldsAJobNoLongerThanItsTimer(t *testing.T) {
	s := chooseTimes(t)
	s.electFromCheckpoint(-1000 * time.Hour)
	s.pass(3 * time.Hour)
	s.fetch("b", 3, "0-2:2")
}

func TestAnAcceptWaitsForARenewal(t *testing.T) {
	s := chooseTimes(t)
	renewal, _ := s.q.AcknowledgeSessionless("a", []Ack{of(0, 0, Renew)}, Times{}, s.now)
	for _, want := range []wire.ErrorCode{wire.ErrLeaderNotAvailable, wire.ErrNone} {
		if _, got := s.q.AcknowledgeSessionless("a", []Ack{of(0, 0, Accept)}, Times{}, s.now); got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
		s.apply(renewal)
		renewal = nil
	}
}
