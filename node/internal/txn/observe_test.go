package txn

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// story is a coordinator whose appends are applied at once.
type story struct {
	c     *Coordinator
	now   Now
	ended []Ending
	last  Response
}

func newStory() *story {
	s := &story{c: New(DefaultConfig(), func() int64 { return 7 }), now: Now{Instant: host.Instant(time.Hour), WallMillis: 1_000_000}}
	s.do(s.c.Elect(s.now, 1))
	return s
}

func (s *story) do(out Output) {
	s.ended = append(s.ended, out.Ended...)
	for _, r := range out.Replies {
		s.last = r.Response
	}
	for _, a := range out.Appends {
		s.do(s.c.Committed(s.now, a.Token))
	}
	if out.Confirm {
		s.do(s.c.Confirmed(s.now, true))
	}
}

func (s *story) ask(r Request) Response {
	s.last = Response{Error: waits}
	s.do(s.c.Step(s.now, 1, r))
	return s.last
}

// begin opens a transaction of one partition in a new epoch.
func (s *story) begin(t *testing.T) Response {
	t.Helper()
	a := s.ask(&InitRequest{ID: "id", Timeout: time.Minute, ProducerID: -1, Epoch: -1})
	if joined := s.ask(&JoinRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Partitions: []Partition{{"t", 0}}, Client: 2}); joined.Error != wire.ErrNone {
		t.Fatalf("%+v, then %+v", a, joined)
	}
	return a
}

// mark has the partition take its marker.
func (s *story) mark() {
	r := s.c.known["id"]
	s.do(s.c.Marked(s.now, Mark{ID: "id", ProducerID: r.producer, Epoch: r.epoch, Number: r.startedMilli, CoordinatorEpoch: 1}, Partition{"t", 0}))
}

// TestObserve counts what is under way, and how each transaction ended.
func TestObserve(t *testing.T) {
	s := newStory()
	end := func(a Response, commit bool) {
		s.ask(&EndRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Commit: commit, Client: 2})
	}
	a := s.begin(t)
	if o := s.ask(&ObserveRequest{}).Observed; o == nil || o.States[Ongoing] != 1 || o.Oldest != 1_000_000 || o.Unmarked != 0 {
		t.Errorf("open: %+v", o)
	}
	end(a, true)
	if o := s.ask(&ObserveRequest{}).Observed; o == nil || o.States[PrepareCommit] != 1 || o.Oldest != -1 || o.Unmarked != 1 {
		t.Errorf("decided: %+v", o)
	}
	s.mark()
	if o := s.ask(&ObserveRequest{}).Observed; o == nil || o.States[CompleteCommit] != 1 || o.Unmarked != 0 {
		t.Errorf("ended: %+v", o)
	}
	end(s.begin(t), false)
	s.mark()
	s.begin(t)
	s.ask(&InitRequest{ID: "id", Timeout: time.Minute, ProducerID: -1, Epoch: -1})
	s.mark()
	s.begin(t)
	s.now.Instant, s.now.WallMillis = s.now.Instant.Add(time.Minute), s.now.WallMillis+60_000
	s.do(s.c.Expire(s.now))
	s.mark()
	a = s.ask(&InitRequest{ID: "id", Timeout: time.Minute, ProducerID: -1, Epoch: -1})
	end(a, false) // nothing had begun
	if want := []Ending{Committed, Aborted, Fenced, TimedOut}; !slices.Equal(s.ended, want) {
		t.Errorf("ended: %v, want %v", s.ended, want)
	}
}

// TestNoTransactionalID refuses requests without one, as Kafka does.
func TestNoTransactionalID(t *testing.T) {
	s := newStory()
	for _, r := range []Request{&JoinRequest{ProducerID: 7, Partitions: []Partition{{"t", 0}}}, &EndRequest{ProducerID: 7}} {
		if a := s.ask(r); a.Error != wire.ErrInvalidRequest {
			t.Errorf("%T: %v", r, a.Error)
		}
	}
}

// TestNextTransactionInTheSameBatch has a producer go on while its last transaction is being ended.
func TestNextTransactionInTheSameBatch(t *testing.T) {
	s := newStory()
	a := s.begin(t)
	a = s.ask(&EndRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Commit: true, Client: 2})
	join := &JoinRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Partitions: []Partition{{"t", 1}}, Client: 2}
	if got := s.ask(join); got.Error != waits {
		t.Fatalf("the markers are on their way: %+v", got)
	}
	r := s.c.known["id"]
	out := s.c.Marked(s.now, Mark{ID: "id", ProducerID: r.producer, Epoch: r.epoch, Number: r.startedMilli, CoordinatorEpoch: 1}, Partition{"t", 0})
	var states []State
	for _, b := range out.Appends {
		for _, one := range b.Records {
			stored, err := decodeValue(one.Value)
			if err != nil {
				t.Fatal(err)
			}
			states = append(states, stored.state)
		}
	}
	if len(out.Appends) != 1 || len(out.Replies) != 0 || !slices.Equal(states, []State{CompleteCommit, Ongoing}) {
		t.Fatalf("%d batches with %v, %d replies", len(out.Appends), states, len(out.Replies))
	}
	// The batch is lost: both are written again.
	out = s.c.Failed(s.now, out.Appends[0].Token, wire.ErrRequestTimedOut)
	if len(out.Replies) != 1 || len(out.Appends) != 1 || len(out.Appends[0].Records) != 1 {
		t.Fatalf("after a loss: %+v", out)
	}
	s.do(out)
	if got := s.ask(join); got.Error != wire.ErrNone || s.c.known["id"].state != Ongoing || !slices.Equal(s.c.known["id"].partitions, join.Partitions) {
		t.Errorf("%+v, %+v", got, s.c.known["id"])
	}
}

// TestRefusedByTheLog has the log refuse what the coordinator does by itself. It tries again after a pause, not at once: a log
// that lacks replicas refuses without waiting, and each try would wake the next one.
func TestRefusedByTheLog(t *testing.T) {
	decided := func(s *story) Output {
		a := s.begin(t)
		s.ask(&EndRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Commit: true, Client: 2})
		r := s.c.known["id"]
		return s.c.Marked(s.now, Mark{ID: "id", ProducerID: r.producer, Epoch: r.epoch, Number: r.startedMilli, CoordinatorEpoch: 1}, Partition{"t", 0})
	}
	for name, c := range map[string]struct {
		until func(*story) Output
		state State
	}{
		"the end of a decided transaction": {decided, CompleteCommit},
		"an abort for another instance": {func(s *story) Output {
			s.begin(t)
			return s.c.Step(s.now, 2, &InitRequest{ID: "id", Timeout: time.Minute, ProducerID: -1, Epoch: -1})
		}, PrepareAbort},
		"an abort for an administrator": {func(s *story) Output {
			a := s.begin(t)
			return s.c.Step(s.now, 2, &AbortRequest{id: "id", ProducerID: a.ProducerID, Epoch: a.Epoch})
		}, PrepareAbort},
		"an abort after the timeout": {func(s *story) Output {
			s.begin(t)
			s.now.Instant, s.now.WallMillis = s.now.Instant.Add(time.Minute), s.now.WallMillis+60_000
			return s.c.Expire(s.now)
		}, PrepareAbort},
	} {
		s := newStory()
		out := c.until(s)
		for range 3 {
			if len(out.Appends) != 1 {
				t.Fatalf("%s: %d appends", name, len(out.Appends))
			}
			if out = s.c.Failed(s.now, out.Appends[0].Token, wire.ErrNotEnoughReplicas); len(out.Appends) > 0 {
				t.Fatalf("%s: it is tried again at once", name)
			}
			next := s.c.Deadline()
			if next <= s.now.Instant || next > s.now.Instant.Add(time.Second) {
				t.Fatalf("%s: it is tried again in %v", name, next.Sub(s.now.Instant))
			}
			s.now.Instant = next
			out = s.c.Expire(s.now)
		}
		s.do(Output{Appends: out.Appends})
		if s.c.known["id"].state != c.state {
			t.Errorf("%s: the state is %v after the log has taken it", name, s.c.known["id"].state)
		}
	}
}
