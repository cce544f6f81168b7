package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// retryWindow is for how long after an error or an election a producer's batches may arrive out of order.
	retryWindow = 10 * time.Second
	// blockedLimit is how long batches wait for a source that cannot take them. Later responses wait too.
	blockedLimit = 5 * time.Second
	// errNotForwarded is the error of a batch that the source has not written. Every client retries it.
	errNotForwarded = wire.ErrNotEnoughReplicas
)

var (
	overtaken = shard.Result{
		Error: wire.ErrNotLeaderOrFollower, Message: "an earlier batch of this producer may still await its retry",
	}
	errDeposed   = errors.New("this broker no longer leads the partition")
	errExpired   = errors.New("the request has timed out")
	errNotCopied = errors.New("the batch was written there, but is not at its offset here")
)

// lane has one connection's batches for one partition. It makes one round trip to the source at a time, with as many
// batches as no failure can reorder; see nextWrites.
type lane struct {
	*forwarder
	id  partition.ID
	log *partition.Log
	// queued wait for their turn, and sending for the source's response. written are at the source and await their
	// import, or have gone to the shard.
	queued, sending, written []*forwardedBatch
	// accepted follows the last batch, if the source has accepted that.
	accepted  nextSequence
	waitNoted host.Instant
	// blockedSince is when the source became unable to take the first batch, or 0. retryAt delays the next request.
	blockedSince, retryAt host.Instant
}

// watch has the forwarder woken by the imports into a log, which may be nil.
func (l *lane) watch(log *partition.Log) {
	if log == l.log {
		return
	}
	if l.log != nil {
		l.log.Unwatch(l.waiter)
	}
	l.log = log
	if log != nil {
		log.Watch(l.waiter)
	}
}

func (l *lane) advance(image *catalog.Image, stopping bool) {
	at, code := l.broker.Cluster.Lookup(l.id.Topic, l.id.Index)
	leads := code == wire.ErrNone && !stopping
	if leads {
		l.watch(at.Log)
		l.noteWait(image)
	}
	for len(l.written) > 0 && l.settle(l.written[0], leads) {
		l.written = l.written[1:]
	}
	for len(l.sending) == 0 && len(l.queued) > 0 {
		switch b := l.queued[0]; {
		case !leads:
			l.failQueued(wire.ErrNotLeaderOrFollower, errDeposed)
		case l.givenUp(b):
			l.failQueued(wire.ErrRequestTimedOut, errExpired)
		case !l.start(image, at):
			return
		}
	}
}

// givenUp reports whether the client no longer waits for a batch, which could then follow its own retry.
func (l *lane) givenUp(b *forwardedBatch) bool {
	now := l.now()
	if now >= b.deadline {
		return true
	}
	// A client may end its own side of the stream, and still read the responses.
	disconnected := now.Sub(b.arrived) >= time.Second && l.closing()
	return !b.Unanswered && (disconnected || b.Origin.Abandoned())
}

func (l *lane) pop() *forwardedBatch {
	b := l.queued[0]
	l.queued = l.queued[1:]
	return b
}

// failQueued fails all waiting batches, so that the client retries them in their order.
func (l *lane) failQueued(code wire.ErrorCode, why error) {
	for len(l.queued) > 0 {
		l.fail(l.pop(), code, why)
	}
}

// block delays the waiting batches, and fails them once that has lasted for blockedLimit.
func (l *lane) block(why error) {
	now := l.now()
	l.blockedSince = cmp.Or(l.blockedSince, now)
	l.retryAt = now.Add(planEvery / 2)
	if now.Sub(l.blockedSince) >= blockedLimit {
		l.failQueued(errNotForwarded, why)
	}
}

// start deals with the first waiting batch, and returns false if that must wait.
func (l *lane) start(image *catalog.Image, at store.Partition) bool {
	b := l.queued[0]
	b.guarded = b.FollowsRejected || l.retriesUntil != 0
	if image.Importing(l.id.Topic) == nil {
		return l.appendHere(image, at)
	}
	t, exists := image.TopicByID(l.id.Topic)
	switch {
	case !exists:
		l.finish(l.pop(), shard.Result{Error: wire.ErrUnknownTopicOrPartition})
	case !l.Forwards(image, t) || b.Conditional || b.Batch.Transactional():
		l.finish(l.pop(), shard.Result{Error: wire.ErrPolicyViolation, Message: image.ReadOnly(t)})
	default:
		return l.now() >= l.retryAt && l.forward(l.rollingOf(image, t.ID), t, at)
	}
	return true
}

// appendHere is start after a failover.
func (l *lane) appendHere(image *catalog.Image, at store.Partition) bool {
	if l.rollingOf(image, l.id.Topic) != nil && !l.writable(image, at.Log) {
		return false
	}
	if len(l.written) > 0 && l.written[0].appended == nil {
		return false // a forwarded batch may still fail
	}
	b := l.pop()
	if b.guarded && b.Batch.BaseSequence > 0 {
		b.FollowsRejected = true
	}
	b.appended = at.Shard.AppendFrom(&b.ClientBatch)
	b.appended.Watch(l.waiter)
	l.ordering.Add(-1)
	l.written = append(l.written, b)
	return true
}

// forward is start before a failover. It adds the first batches to the next request for the source's leader.
func (l *lane) forward(link *rollingLink, t *catalog.Topic, at store.Partition) bool {
	if link.parks(t.Name) {
		l.blockedSince = 0
		return false
	}
	r, err := l.runnerOf(link.Link)
	if err != nil {
		l.block(err)
		return false
	}
	route := r.routeOf(at)
	switch {
	case route.paused:
		l.failQueued(errNotForwarded, route.err)
		return true
	case route.err != nil:
		l.block(route.err)
		return false
	}
	b, q := l.queued[0], l.requestFor(r, route.to.Leader)
	if q == nil {
		return false
	}
	placed := t.Partitions[l.id.Index]
	hadOtherLeader := len(placed.Replicas) > 1 || placed.Moved != 0
	b.guarded = b.guarded || (hadOtherLeader && l.now().Sub(route.ledSince) < retryWindow)
	if b.guarded && l.overtakes(&b.Batch.Header) {
		l.finish(l.pop(), overtaken)
		return true
	}
	settings := l.broker.TopicConfig(l.broker.Store.Catalog(), t)
	writes := l.nextWrites(min(settings.MaxMessageBytes, int(settings.SegmentBytes), maxMergedBytes))
	if !r.beginFlight(l.id, writes, t) {
		return false
	}
	l.sending = partsOf(writes)
	l.queued = l.queued[len(l.sending):]
	for _, sent := range l.sending {
		sent.guarded = b.guarded || sent.FollowsRejected
		sent.confirmed = route.confirmed
	}
	q.add(l, writes, route.to)
	return true
}

// overtakes reports whether the source might accept a batch before an earlier one. It checks the sequences only of the
// producers that it knows.
func (l *lane) overtakes(h *batch.Header) bool {
	if !h.Idempotent() || h.BaseSequence == 0 || l.awaitsImportOf(h) {
		return false
	}
	known, _ := l.producerOf(l.id, keyOf(h))
	return !known
}

// awaitsImportOf reports whether the source has taken a batch of a header's producer that is not here yet.
func (l *lane) awaitsImportOf(h *batch.Header) bool {
	return slices.ContainsFunc(l.written, func(b *forwardedBatch) bool {
		return b.Batch.ProducerID == h.ProducerID && b.Batch.ProducerEpoch == h.ProducerEpoch
	})
}

// doubtsRejection reports whether a batch whose sequence the source has just refused may be valid here.
func (l *lane) doubtsRejection(b *forwardedBatch) bool {
	h := &b.Batch.Header
	previous := keyOf(h)
	previous.Sequence = batch.AddSequence(h.BaseSequence, -1)
	_, follows := l.producerOf(l.id, previous)
	_, repeats := l.producerOf(l.id, keyOf(h))
	return l.awaitsImportOf(h) || b.noteRejection(l.now(), follows, repeats)
}

// noteRejection reports whether a truncation of the source may explain the rejection. follows and repeats say whether
// this cluster has the previous sequence and the batch's own. A repeated batch is either too old to be recognized, or a
// retry whose original the source has lost; only a fetch after the rejection can tell.
func (b *forwardedBatch) noteRejection(now host.Instant, follows, repeats bool) bool {
	b.rejected = cmp.Or(b.rejected, now)
	if repeats {
		return b.confirmed <= b.rejected
	}
	return follows
}

// settle gives a written batch its result, if that is known by now.
func (l *lane) settle(b *forwardedBatch, leads bool) bool {
	var failure error
	if b.appended != nil {
		if result, done := b.appended.Try(); done {
			l.finish(b, result)
			return true
		}
	} else if v := l.log.View(); v.End > b.answer.BaseOffset || !v.Import.Active {
		b.write.imported = b.write.imported || l.imported(b.write)
		if b.write.imported {
			b.answer.LogStart = v.LogStart
			l.finish(b, b.answer)
			return true
		}
		failure = errNotCopied
	}
	switch {
	case failure != nil:
	case !leads:
		failure = errDeposed
	case l.now() >= b.deadline:
		failure = errExpired
	default:
		return false
	}
	l.fail(b, wire.ErrRequestTimedOut, failure)
	return true
}

// imported reports whether a batch is committed here, at the offset that the source has given it. That offset has
// another batch if the source was truncated, or if the topic has failed over meanwhile.
func (l *lane) imported(w *sourceWrite) bool {
	offset := w.offset
	stored, _, _ := l.log.ReadBatch(offset) // an error leaves it empty
	h, err := batch.Parse(stored)
	if err == nil && h.BaseOffset <= offset {
		return h.BaseOffset == offset && sameWrite(&w.Info, &h, stored)
	}
	// Compaction or retention may have removed the original of a retry.
	_, passed := l.producerOf(l.id, keyOf(&w.Header))
	return passed && l.log.View().Import.Active
}

// sameWrite reports whether a stored batch is the one that was sent. The source may have set its timestamp, or
// compressed it again.
func sameWrite(sent *batch.Info, h *batch.Header, stored []byte) bool {
	switch {
	case keyOf(h) != keyOf(&sent.Header):
		return false
	case h.Idempotent(), bytes.Equal(sent.Bytes[batch.HeaderSize:], stored[batch.HeaderSize:]):
		return true
	}
	ours, err := batch.Read(sent.Bytes, nil, 0)
	theirs, invalid := batch.Read(stored, nil, 0)
	if err != nil || invalid != nil {
		return false
	}
	var a, b batch.Record
	for ours.Next(&a) {
		if !theirs.Next(&b) || !bytes.Equal(a.Key, b.Key) || !bytes.Equal(a.Value, b.Value) {
			return false
		}
	}
	return ours.Err() == nil
}

// producerOf reports whether a led partition knows the producer of a batch in that epoch, and has passed its sequence.
func (s *Service) producerOf(id partition.ID, key batchKey) (known, passed bool) {
	at, code := s.broker.Cluster.Lookup(id.Topic, id.Index)
	if code != wire.ErrNone {
		return false, false
	}
	found, _ := tasks.Await(s.tasks.Tasks(), at.Shard.ProducersAmong(id, []int64{key.Producer}), time.Second)
	if len(found) == 0 || found[0].Epoch != key.Epoch {
		return false, false
	}
	ahead := batch.AddSequence(found[0].LastSequence, -key.Sequence) // sequences wrap around
	return true, ahead < math.MaxInt32/2
}
