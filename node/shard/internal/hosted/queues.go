package hosted

import (
	"fmt"
	"iter"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/queue"
)

// queueSets maps a partition to its queues. Partitions without queues are absent.
type queueSets = ordered.Map[partition.ID, *queue.Set]

// queues is the share groups' state in a shard's partitions.
type queues struct {
	// applied is the current state, published what readers see, and saved the state at the last checkpoint or snapshot
	// installation.
	applied, published, saved queueSets
	// bytes and archiving are the sums of Set.Size and Set.Archiving over applied.
	bytes     int
	archiving int64
	// moreArchiving is set if more records have started to wait for dead-lettering since the last publication.
	moreArchiving bool
}

func (s *queues) of(id partition.ID) *queue.Set {
	set, _ := s.applied.Get(id)
	return set
}

// set replaces the queues of a partition.
func (s *queues) set(id partition.ID, current *queue.Set) {
	previous := s.of(id)
	switch {
	case current == previous:
		return
	case current == nil:
		s.applied = s.applied.Delete(id)
	default:
		s.applied = s.applied.Set(id, current)
	}
	s.bytes += current.Size() - previous.Size()
	s.archiving += current.Archiving() - previous.Archiving()
	s.moreArchiving = s.moreArchiving || current.Archiving() > previous.Archiving()
}

// trimQueues discards a partition's queue state below its new log start, and reports the unfinished records in it.
// Every replica logs those records, since none may be serving.
func (s *Partitions) trimQueues(id partition.ID, logStart int64) {
	s.queues.set(id, s.queues.of(id).Map(func(q *queue.Queue) *queue.Queue {
		trimmed := queue.Trim(q, logStart)
		if removed := q.Lag(trimmed.Next) - trimmed.Lag(trimmed.Next); removed > 0 {
			s.host.Log.Warn("records were removed before a share group finished them",
				"group", q.Group, "partition", id, "records", removed, "log start", logStart)
			if s.serving() && s.o.QueueTrimmed != nil {
				s.o.QueueTrimmed(id, q.Group, removed)
			}
		}
		return trimmed
	}))
}

// Queue changes queues of a partition. The actions take effect in order, all or none. The Pending completes like an
// acks=all append, without min.insync.replicas. An action that queue.Apply ignores is no error. A start beyond the end
// of the log becomes that end, and records before the log start are archived (never delivered again). The definite
// errors are:
//
//	NOT_LEADER_OR_FOLLOWER      also once the partition is sealed: look up its leader again, and retry
//	UNKNOWN_TOPIC_OR_PARTITION  the partition was deleted, or has left this shard
//	KAFKA_STORAGE_ERROR         the disk is full, or the queues are at their size limit; never for
//	                            Resolve, Renew, Archive or Close alone
//	OFFSET_OUT_OF_RANGE         a span of Take or Resolve ends beyond the log
//	INVALID_REQUEST             an action is not valid, or they take more than a mebibyte
func (h *Handle) Queue(id partition.ID, actions ...queue.Action) *Pending {
	q := &Request{kind: entry.KindQueue, partition: id, command: queue.EncodeActions(make([]byte, 0, 128), actions)}
	for i := range actions {
		if !actions[i].Valid() {
			q.command = nil // admitQueue rejects this with INVALID_REQUEST
		}
	}
	return h.request(q)
}

// Queues returns the applied queues of a partition, on any replica. They are current before the Pending of a change
// completes.
func (h *Handle) Queues(id partition.ID) *queue.Set {
	set, _ := h.queueSets.Load().Get(id)
	return set
}

// AllQueues returns the partitions that have queues, in a deterministic order.
func (h *Handle) AllQueues() iter.Seq2[partition.ID, *queue.Set] { return h.queueSets.Load().All }

// WatchQueues wakes w after every change of a queue in the shard, until UnwatchQueues.
func (h *Handle) WatchQueues(w host.Waiter) { h.queueChanges.Add(w) }

// UnwatchQueues ends WatchQueues.
func (h *Handle) UnwatchQueues(w host.Waiter) { h.queueChanges.Remove(w) }

// publishQueues publishes the applied queues and wakes their watchers, if they have changed. It calls reportArchiving
// if more records wait for a dead letter topic.
func (s *Partitions) publishQueues() {
	q := &s.queues
	if q.published == q.applied {
		return
	}
	shown := q.applied
	q.published = shown
	s.handle.queueSets.Store(&shown)
	s.handle.queueChanges.Wake()
	if q.moreArchiving {
		q.moreArchiving = false
		s.reportArchiving()
	}
}

// reportArchiving tells a serving replica if records wait to be written to a dead letter topic.
func (s *Partitions) reportArchiving() {
	if s.serving() && s.queues.archiving > 0 {
		s.replica.RequestArchiving()
	}
}

// admitQueue adds queue actions to an entry, or rejects them. Offsets are checked against the log end now and not in
// apply, where the end may differ between replicas: a pending snapshot can advance it past the applied entry.
func (a *Admitter) admitQueue(q *Request, into *Proposal) {
	actions, err := queue.DecodeActions(q.command)
	if err != nil || len(q.command) > queue.MaxPartitionBytes {
		q.answer(Result{Error: wire.ErrInvalidRequest, Message: "the queue actions are invalid or too large"})
		return
	}
	p, clamped := a.partitions.byID[q.partition], false
	for i := range actions {
		action := &actions[i]
		if refusal := a.refuseAction(p, action); refusal.Error != wire.ErrNone {
			q.answer(refusal)
			return
		}
		if action.Start > p.log.End() {
			action.Start, clamped = p.log.End(), true
		}
	}
	if clamped {
		q.command = queue.EncodeActions(nil, actions)
	}
	into.add(&entry.Record{Kind: entry.KindQueue, Partition: q.partition, Number: p.Home, Body: q.command}, q)
}

// refuseAction checks an action against the applied state, and returns a zero Result if it is allowed. Actions that
// finish records or queues, or renew locks, are exempt from the disk and size limits.
func (a *Admitter) refuseAction(p *hostedPartition, action *queue.Action) Result {
	end := int64(0)
	for _, s := range action.Spans {
		end = max(end, s.End)
	}
	switch kind := action.Kind; {
	case (kind == queue.Take || kind == queue.Resolve) && end > p.log.End():
		return Result{Error: wire.ErrOffsetOutOfRange, Message: fmt.Sprintf("offset %d is beyond the end of the log", end-1)}
	case kind == queue.Resolve || kind == queue.Archive || kind == queue.Close || kind == queue.Renew:
	case !a.space.Coordinate:
		return a.space.refusal()
	case a.partitions.queues.tooLarge(p.id, action, end):
		return Result{Error: wire.ErrKafkaStorageError, Message: queuesTooLarge}
	case a.partitions.queues.grows(p.id, action, end):
		refusal, _ := a.stateRefusal(p, QueueState)
		return refusal
	}
	return Result{}
}

const queuesTooLarge = "the state of the share groups is at its size limit: " +

	"finish open records, or delete unused share groups"

// The limits on the size of all queues.
const (
	maxPartitionQueueBytes = 64 << 20
	maxShardQueueBytes     = 128 << 20
)

// tooLarge reports whether the size limits forbid an action whose spans reach up to end. Large queues stop growing
// first, which leaves space for new and small ones. In an existing queue only queue.Again and queue.Take are limited. A
// Take is exempt if it only redelivers or the queue has no open records, so that the state can always shrink again.
func (s *queues) tooLarge(id partition.ID, action *queue.Action, end int64) bool {
	set := s.of(id)
	q := set.Get(action.Group)
	eighths := 8
	switch {
	case q == nil:
		eighths = 7
	case q.Full():
		eighths = 6
	}
	exceeds := set.Size() >= maxPartitionQueueBytes/8*eighths || s.bytes >= maxShardQueueBytes/8*eighths
	switch {
	case q == nil:
		return exceeds
	case action.Kind == queue.Again:
		return exceeds
	case action.Kind == queue.Take:
		return exceeds && end > q.Next && q.Len() > 0
	}
	return false
}

// applyQueue applies the actions of a record. The partition's own checkpoint record does not change.
func (s *Partitions) applyQueue(rec *entry.Record, result *Result) error {
	actions, err := queue.DecodeActions(rec.Body)
	if err != nil {
		return err
	}
	p := s.byID[rec.Partition]
	if p == nil || p.Home != rec.Number { // dropped, or replaced by a later migration's copy from a pending snapshot
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return nil
	}
	set, logStart := s.queues.of(p.id), p.log.View().LogStart
	for _, action := range actions {
		set = set.With(action.Group, queue.Trim(queue.Apply(set.Get(action.Group), action), logStart))
	}
	s.queues.set(p.id, set)
	s.chargeState(p)
	return nil
}
