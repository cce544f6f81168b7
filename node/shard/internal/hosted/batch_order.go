package hosted

import (
	"slices"

	"millrace/internal/base/limits"
	"millrace/net/wire"
	"millrace/node/internal/batchorder"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// This file applies the rules of package batchorder, by which no batch overtakes an earlier one of its producer.

// overtakingBatch is the result of an unknown producer's batch that may not be the first to store.
var overtakingBatch = Result{
	Error:   wire.ErrNotLeaderOrFollower,
	Message: "the producer is unknown, and an earlier batch of it may await its retry",
}

// inquiryState is what the other brokers have replied to an inquiry: whether they have rejected an earlier batch of the
// same producer.
type inquiryState uint8

const (
	notAsked inquiryState = iota
	cleared
	notCleared
)

// orderedBatch returns the identity of a request's batch, if that is of an idempotent producer.
func (q *Request) orderedBatch() (batchorder.Batch, bool) {
	ordered := q.kind == entry.KindBatch && q.marker == nil && q.batch.Idempotent()
	return batchorder.Of(q.partition, &q.batch.Header), ordered
}

// noteRejection remembers a request that gets a retriable error, if it is an idempotent batch.
func (a *Admitter) noteRejection(q *Request) {
	if b, ok := q.orderedBatch(); ok {
		a.o.Rejections.Note(b)
	}
}

// noteExpired gives Options.Rejections the next sequences of the producers that have been idle since cutoff, before
// they are discarded. That covers those which the partition's own list of expired producers lacks, because it is
// limited. The limit keeps one partition with a flood of producers from displacing all others.
func (s *Partitions) noteExpired(p *hostedPartition, cutoff int64) {
	var next []batchorder.Batch
	for _, idle := range p.log.Producers().Idle(cutoff, limits.ExpiredProducers.On(s.host)) {
		if idle.LastSequence != batch.NoSequence {
			key := batchorder.Key{Partition: p.id, Producer: idle.ID, Epoch: idle.Epoch}
			next = append(next, batchorder.Batch{Key: key, Sequence: batch.AddSequence(idle.LastSequence, 1)})
		}
	}
	if len(next) > 0 {
		s.o.Rejections.NoteExpired(next)
	}
}

// admitsFirstBatch reports whether the batch of an unknown producer may be stored now. Otherwise it has rejected the
// request, or holds it while the other brokers are asked about it.
func (a *Admitter) admitsFirstBatch(q *Request, p *hostedPartition) bool {
	b, _ := q.orderedBatch()
	if q.next || q.inquiry == notCleared {
		a.noteRejection(q)
		q.answer(overtakingBatch)
		return false
	}
	if b.Sequence != 0 && p.log.Producers().ExpiredAt(b.Producer, b.Epoch, b.Sequence) {
		a.o.Rejections.Resume(b)
		return true
	}
	verdict := a.o.Rejections.Start(b, a.recentlyAcquired(p))
	switch {
	case verdict == batchorder.Reject:
		q.answer(overtakingBatch)
		return false
	case verdict == batchorder.Ask && q.inquiry == notAsked && q.inquire != nil:
		a.inquire(q, b)
		return false
	}
	return true
}

// inquire holds a request until the brokers have said whether they have rejected an earlier batch.
func (a *Admitter) inquire(q *Request, b batchorder.Batch) {
	if a.held == nil {
		a.held = map[batchorder.Key][]*Request{}
	}
	a.held[b.Key] = []*Request{q}
	inbox := a.partitions.handle.inbox
	q.inquire(batchorder.Inquiry{Batch: b, Reply: func(ok bool) { inbox.Post(inquiryEvent{b.Key, q, ok}.handle) }})
}

// holdBehindInquiry holds a request if an earlier batch of its producer is held, and reports whether it did.
func (a *Admitter) holdBehindInquiry(q *Request) bool {
	if len(a.held) == 0 {
		return false
	}
	b, ok := q.orderedBatch()
	if !ok || a.held[b.Key] == nil {
		return false
	}
	a.held[b.Key] = append(a.held[b.Key], q)
	return true
}

// releaseHeld returns all held requests to the backlog, for a caller that fails or drops all of it.
func (a *Admitter) releaseHeld() {
	if len(a.held) == 0 {
		return
	}
	var keys []batchorder.Key
	for key := range a.held {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, batchorder.Key.Compare)
	var released []*Request
	for _, key := range keys {
		released = append(released, a.held[key]...)
	}
	a.backlog, a.held = append(released, a.backlog...), nil
}

// inquiryEvent is the reply to the inquiry about the request first.
type inquiryEvent struct {
	key     batchorder.Key
	first   *Request
	cleared bool
}

// handle puts a producer's held requests before the backlog, which may have its later batches.
func (e inquiryEvent) handle(s *Partitions) {
	a := s.admitter
	held := a.held[e.key]
	if len(held) == 0 || held[0] != e.first { // the requests have failed meanwhile
		return
	}
	delete(a.held, e.key)
	e.first.inquiry = notCleared
	if e.cleared {
		e.first.inquiry = cleared
	}
	a.backlog = slices.Insert(a.backlog, 0, held...)
	s.replica.Wake()
}

// retryMayCloseGap reports whether an out-of-order batch is ahead of its producer's next sequence, and a retriable
// error for an earlier batch may have caused that gap.
func (a *Admitter) retryMayCloseGap(q *Request, p *hostedPartition, producers *partition.Producers) bool {
	b, _ := q.orderedBatch()
	next := int32(0)
	if producers.Knows(b.Producer, b.Epoch) {
		next = batch.AddSequence(producers.Of(b.Producer).LastSequence, 1)
	}
	if !batch.SequenceBefore(next, b.Sequence) {
		return false
	}
	// Metadata names only replicas as leaders, so a single replica has seen every rejection itself.
	unsure := a.quorum.Peers > 0 || a.recentlyAcquired(p)
	return a.o.Rejections.GapMayClose(b, next, unsure)
}

// recentlyAcquired reports whether this leader took over a partition within batchorder.Window, by election or
// migration. A batch may then still be in transit to the previous leader, or wait there for a commit that never comes.
// An election does not count in a shard with one replica, or at leader epoch 0.
func (a *Admitter) recentlyAcquired(p *hostedPartition) bool {
	since := p.settledAt
	if a.quorum.Peers > 0 && leaderEpoch(p.Base, a.term) > 0 {
		since = max(since, a.elected)
	}
	return since != 0 && a.host.Clock.Now().Sub(since) <= batchorder.Window
}
