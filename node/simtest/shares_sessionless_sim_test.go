package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/sim"
)

func TestAnotherUsersMemberIDIsRefused(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, _ *shareMember, leader int) error {
		id := httpmember.New(httpmember.Nonce{}, "User:ann", "g")
		response, err := a.c.Do(x.listens[leader], &wire.ShareAcknowledgeRequest{GroupId: new("g"), MemberId: &id})
		if err != nil {
			return err
		}
		if code := response.(*wire.ShareAcknowledgeResponse).ErrorCode; code != wire.ErrGroupAuthorizationFailed {
			return fmt.Errorf("got %v, want GROUP_AUTHORIZATION_FAILED", code)
		}
		return nil
	})
}

// simReceipt is one delivery to a member without a session.
type simReceipt struct {
	member string
	offset int64
	// stale is set once the delivery is known to have ended.
	stale bool
}

// receiptWorkload sends the requests of queues over HTTP, and keeps using old receipts.
type receiptWorkload struct {
	*shareMember
	draws    *sim.Draws
	fetches  int
	receipts []*simReceipt
	// accepted is true for an offset whose accept was confirmed, and false if its outcome is unknown.
	accepted map[int64]bool
	counts   map[int64]int
	refused  int
}

// TestReceiptsThroughCrashes checks that a stale receipt never succeeds, that an accepted job never comes again, and
// that every other job does.
func TestReceiptsThroughCrashes(t *testing.T) {
	const jobs, deliveryLimit = 40, 5
	withLockedRecords(t, func(x *simBrokers, _, b *shareMember, _ int) error {
		w := &receiptWorkload{shareMember: b, draws: x.world.Draws("receipts")}
		w.accepted, w.counts = map[int64]bool{}, map[int64]int{}
		if err := x.produceMany(jobs - 6); err != nil {
			return err
		}
		for range 200 {
			if err := w.step(); err != nil {
				return err
			}
		}
		x.h.Clock.Sleep(time.Minute)
		if err := w.drain(); err != nil {
			return err
		}
		for offset := range int64(jobs) {
			if _, sent := w.accepted[offset]; !sent && w.counts[offset] < deliveryLimit {
				return fmt.Errorf("offset %d is gone after %d deliveries, want another", offset, w.counts[offset])
			}
		}
		if w.refused == 0 {
			return errors.New("no stale receipt was refused, want some")
		}
		return nil
	})
}

func (w *receiptWorkload) step() error {
	x := w.x
	switch leader := slices.Index(x.listens, x.c.Leader("t", 0)); {
	case len(w.receipts) == 0 || w.draws.Chance(0.3):
		_, err := w.receive(0)
		return err
	case w.draws.Chance(0.02):
		x.h.Clock.Sleep(20 * time.Second)
	case leader >= 0 && w.draws.Chance(0.03):
		x.brokers[leader].Crash(sim.Power)
		x.h.Clock.Sleep(100 * time.Millisecond)
		x.boot(leader)
	}
	recent := w.receipts[max(len(w.receipts)-8, 0):]
	return w.settle(sim.Pick(w.draws, recent...), sim.Pick(w.draws, ackAccept, ackRelease, ackRenew))
}

// receive fetches one job under a new member ID, after a wait for work. It returns nil if there is none.
func (w *receiptWorkload) receive(wait time.Duration) (*simReceipt, error) {
	w.fetches++
	w.id = httpmember.New(httpmember.Nonce{byte(w.fetches), byte(w.fetches >> 8)}, access.Anonymous, "g")
	if err := w.gets(0, wait, ""); err != nil {
		return nil, err
	}
	got, err := w.fetch(1, 2*time.Second)
	if err != nil || got == "" {
		return nil, err
	}
	r, count := &simReceipt{member: w.id}, 0
	if _, err := fmt.Sscanf(got, "%d-%d:%d", &r.offset, new(int), &count); err != nil {
		return nil, err
	}
	if w.accepted[r.offset] {
		return nil, fmt.Errorf("got offset %d after it was accepted, want it finished", r.offset)
	}
	delete(w.accepted, r.offset)
	for _, old := range w.receipts {
		old.stale = old.stale || old.offset == r.offset
	}
	w.receipts, w.counts[r.offset] = append(w.receipts, r), count
	return r, nil
}

// settle sends an acknowledgement to any broker.
func (w *receiptWorkload) settle(r *simReceipt, kind int8) error {
	batches := []wire.ShareAcknowledgeRequestAcknowledgementBatch{
		{FirstOffset: r.offset, LastOffset: r.offset, AcknowledgeTypes: []int8{kind}},
	}
	partitions := []wire.ShareAcknowledgeRequestAcknowledgePartition{{AcknowledgementBatches: batches}}
	response, _ := w.c.Do(sim.Pick(w.draws, w.x.listens...), &wire.ShareAcknowledgeRequest{
		GroupId: new("g"), MemberId: &r.member, IsRenewAck: kind == ackRenew,
		Topics: []wire.ShareAcknowledgeRequestAcknowledgeTopic{{TopicId: w.x.c.Topic("t").ID, Partitions: partitions}},
	})
	code := wire.ErrRequestTimedOut
	if a, ok := response.(*wire.ShareAcknowledgeResponse); ok && len(a.Responses) > 0 {
		code = a.Responses[0].Partitions[0].ErrorCode
	}
	switch {
	case code == wire.ErrNone && r.stale:
		return fmt.Errorf("type %d for the stale receipt %+v: got success, want a refusal", kind, r)
	case code == wire.ErrInvalidRecordState:
		w.refused++
	case kind == ackAccept && !r.stale:
		w.accepted[r.offset] = code == wire.ErrNone
	}
	r.stale = r.stale || (code == wire.ErrNone && kind != ackRenew)
	return nil
}

// drain accepts jobs until none has come for longer than a lock lasts.
func (w *receiptWorkload) drain() error {
	for {
		r, err := w.receive(35 * time.Second)
		if r == nil {
			return err
		}
		if err := w.settle(r, ackAccept); err != nil {
			return err
		}
	}
}
