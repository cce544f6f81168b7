package txn

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
)

// playReturns lets the log return to earlier moments while the clients keep running. No two instances may ever hold the same producer
// ID and epoch: neither would be fenced, and each could commit or deduplicate the records of the other.
func playReturns(seed uint64) error {
	type pair struct {
		producer int64
		epoch    int16
	}
	holders := map[pair]*client{}
	w := newWorld(seed)
	w.start()
	for range 300 {
		c := w.clients[w.between(0, len(w.clients)-1)]
		switch step := w.between(0, 39); {
		case step < 2:
			w.start()
		case step < 4:
			w.log, w.pending = slices.Clone(w.log[:w.between(0, len(w.log))]), nil
			w.elect()
		case step < 5:
			w.pass(11 * time.Second)
		case step < 7 && !c.dead && !c.waits:
			w.init(c)
		case step < 18:
			w.store()
		case step < 24:
			w.deliver(false)
		default:
			w.act(c)
		}
		for _, c := range w.clients {
			held := pair{c.producer, c.epoch}
			if other := holders[held]; c.producer >= 0 && other != nil && other != c {
				return fmt.Errorf("seed %d: got %+v for both %s and %s, want it issued once", seed, held, other.name, c.name)
			}
			holders[held] = c
		}
	}
	return nil
}

func TestNoEpochIsIssuedTwiceAfterReturns(t *testing.T) {
	for seed := range uint64(500) {
		if err := playReturns(seed); err != nil {
			t.Fatal(err)
		}
	}
}

// restartedStory has an instance with producer ID 1 and epoch 0, whose coordinator has been elected again.
func restartedStory() *story {
	var last int64
	s := newStory()
	s.c.newID = func() int64 {
		last++
		return last
	}
	s.ask(&InitRequest{ID: "id", ProducerID: -1, Epoch: -1, Timeout: time.Minute})
	s.do(s.c.Resign(s.now))
	s.do(s.c.Elect(s.now, 2))
	return s
}

func wantProducer(t *testing.T, what string, got Response, producer int64, epoch int16) {
	t.Helper()
	if got.Error != wire.ErrNone || got.ProducerID != producer || got.Epoch != epoch {
		t.Fatalf("%s: got %+v, want producer %d with epoch %d", what, got, producer, epoch)
	}
}

func TestRunningProducerChangesItsIDOncePerElection(t *testing.T) {
	s := restartedStory()
	end := &EndRequest{ID: "id", ProducerID: 1, Client: 2}
	wantProducer(t, "the first end", s.ask(end), 2, 0)
	wantProducer(t, "its retry", s.ask(end), 2, 0)
	wantProducer(t, "the second end", s.ask(&EndRequest{ID: "id", ProducerID: 2, Client: 2}), 2, 1)
}

// Applications stop on PRODUCER_FENCED, so the change of the ID must not turn it into another error.
func TestReplacedProducerIDIsFenced(t *testing.T) {
	s := restartedStory()
	wantProducer(t, "the new instance", s.ask(&InitRequest{ID: "id", ProducerID: -1, Epoch: -1, Timeout: time.Minute}), 2, 1)
	for _, q := range []Request{
		&InitRequest{ID: "id", ProducerID: 1, Timeout: time.Minute},
		&JoinRequest{ID: "id", ProducerID: 1, Partitions: []Partition{{"t", 0}}, Client: 1},
		&EndRequest{ID: "id", ProducerID: 1, Client: 2},
	} {
		if got := s.ask(q).Error; got != wire.ErrProducerFenced {
			t.Errorf("%T of the old instance: got %v, want PRODUCER_FENCED", q, got)
		}
	}
}
