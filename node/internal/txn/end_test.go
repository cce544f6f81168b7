package txn

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// waits says that a request has no answer yet: it waits for the markers.
const waits = wire.ErrorCode(-100)

// TestEndInEveryState asks for the end of a transaction in each state, with each epoch and by clients of both versions. The
// answers are Kafka's with KAFKA-20785, but for what waits here, where Kafka says CONCURRENT_TRANSACTIONS.
func TestEndInEveryState(t *testing.T) {
	const (
		none    = wire.ErrNone
		invalid = wire.ErrInvalidTxnState
		fenced  = wire.ErrProducerFenced
	)
	// For each state: what a commit and an abort are answered, first with the epoch of the record, then with the one before.
	first := map[State][4]wire.ErrorCode{
		Empty:          {invalid, invalid, fenced, fenced},
		Ongoing:        {none, none, fenced, fenced},
		PrepareCommit:  {waits, invalid, fenced, fenced},
		PrepareAbort:   {invalid, waits, fenced, fenced},
		CompleteCommit: {none, invalid, fenced, fenced},
		CompleteAbort:  {invalid, none, fenced, fenced},
	}
	second := map[State][4]wire.ErrorCode{
		Empty:          {invalid, none, fenced, fenced},
		Ongoing:        {none, none, fenced, fenced},
		PrepareCommit:  {waits, waits, waits, invalid},
		PrepareAbort:   {waits, waits, fenced, waits},
		CompleteCommit: {invalid, none, none, invalid},
		CompleteAbort:  {invalid, none, fenced, none},
	}
	for client, table := range map[int16]map[State][4]wire.ErrorCode{1: first, 2: second} {
		for state, want := range table {
			for i, code := range want {
				commit, epoch := i%2 == 0, int16(5-i/2)
				if got := endIn(t, state, client, epoch, commit); got != code {
					t.Errorf("version %d, %v, commit %v with epoch %d of 5: %v, want %v", client, state, commit, epoch, got, code)
				}
			}
		}
	}
}

func endIn(t *testing.T, state State, client, epoch int16, commit bool) wire.ErrorCode {
	t.Helper()
	replies := askIn(t, state, &EndRequest{ID: "id", ProducerID: 7, Epoch: epoch, Commit: commit, Client: client})
	if len(replies) == 0 {
		return waits
	}
	a := replies[0].Response
	if a.Error == wire.ErrNone && client == 2 {
		// The client goes on with the epoch that the answer tells, the same when it asks once more.
		if want := map[bool]int16{true: 6, false: 5}[state == Ongoing || state == Empty || epoch == 5]; a.ProducerID != 7 || a.Epoch != want {
			t.Errorf("%v with epoch %d: the producer goes on as %s", state, epoch, fmt.Sprint(a.ProducerID, " ", a.Epoch))
		}
	}
	return a.Error
}

// TestCommitAfterATimeoutIsFenced commits while the markers of the abort are under way, and after them. A new
// coordinator changes the producer ID with its first abort.
func TestCommitAfterATimeoutIsFenced(t *testing.T) {
	for _, client := range []int16{1, 2} {
		for _, newCoordinator := range []bool{false, true} {
			s := newStory()
			a := s.begin(t)
			if newCoordinator {
				clear(s.c.generated)
				s.c.newID = func() int64 { return a.ProducerID + 1 }
			}
			s.advance(time.Hour)
			for _, state := range []State{PrepareAbort, CompleteAbort} {
				found := s.ask(&DescribeRequest{ID: "id"}).Found[0]
				if found.State != state {
					t.Fatalf("got the state %v, want %v", found.State, state)
				}
				if changed := found.ProducerID != a.ProducerID; state == CompleteAbort && changed != newCoordinator {
					t.Fatalf("the producer ID has changed: got %v, want %v", changed, newCoordinator)
				}
				commit := &EndRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Commit: true, Client: client}
				if got := s.ask(commit).Error; got != wire.ErrProducerFenced {
					t.Errorf("version %d, new coordinator %v, %v: got %v, want PRODUCER_FENCED",
						client, newCoordinator, state, got)
				}
				s.mark()
			}
		}
	}
}

// TestOthersWhileItEnds asks for anything else while the markers of a decided transaction are under way. Who is the present producer
// waits, where Kafka says CONCURRENT_TRANSACTIONS, and everybody else is refused at once, as by Kafka.
func TestOthersWhileItEnds(t *testing.T) {
	const (
		fenced  = wire.ErrProducerFenced
		unknown = wire.ErrInvalidProducerIdMapping
	)
	for _, state := range []State{PrepareCommit, PrepareAbort} {
		for _, x := range []struct {
			producer   int64
			epoch      int16
			init, join wire.ErrorCode
		}{
			{7, 5, waits, waits},
			{7, 3, fenced, fenced},
			{7, 6, fenced, fenced},
			{8, 5, fenced, unknown},
		} {
			join := JoinRequest{ID: "id", ProducerID: x.producer, Epoch: x.epoch, Partitions: []Partition{{"t", 1}}, Client: 1}
			verify := join
			verify.Verify = true
			for name, ask := range map[string]struct {
				request Request
				want    wire.ErrorCode
			}{
				"a new instance":             {&InitRequest{ID: "id", ProducerID: -1, Epoch: -1, Timeout: time.Minute}, waits},
				"InitProducerId":             {&InitRequest{ID: "id", ProducerID: x.producer, Epoch: x.epoch, Timeout: time.Minute}, x.init},
				"AddPartitionsToTxn":         {&join, x.join},
				"AddPartitionsToTxn, verify": {&verify, x.join},
			} {
				got := waits
				if replies := askIn(t, state, ask.request); len(replies) > 0 {
					got = replies[0].Response.Error
				}
				if got != ask.want {
					t.Errorf("%v, %s by producer %d with epoch %d: %v, want %v", state, name, x.producer, x.epoch, got, ask.want)
				}
			}
		}
	}
}

// askIn sends a request while the transactional id is in a state, with producer 7 and epoch 5, and returns the answers.
func askIn(t *testing.T, state State, request Request) []Reply {
	t.Helper()
	r := &record{producer: 7, epoch: 5, lastEpoch: 4, previous: -1, next: -1, timeout: 60_000, state: state, startedMilli: 1}
	if state != Empty && state < CompleteCommit {
		r.partitions = []Partition{{"t", 0}}
	}
	stored, err := r.encode("id")
	if err != nil {
		t.Fatal(err)
	}
	c := New(DefaultConfig(), func() int64 { return 9 })
	if err := c.Apply(stored.Key, stored.Value, ""); err != nil {
		t.Fatal(err)
	}
	now := Now{Instant: host.Instant(1), WallMillis: 1}
	c.Elect(now, 1)
	c.generated["id"] = generatedID{producer: 7, replaced: -1}
	out := c.Step(now, 9, request)
	for _, a := range out.Appends {
		out = c.Committed(now, a.Token)
	}
	return out.Replies
}
