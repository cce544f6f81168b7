package queues

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

const replayTimeout = 5 * time.Second

func validReplay(r *Replay) bool {
	for i, l := range r.Letters {
		if l.Offset < 0 || (i > 0 && l.Offset <= r.Letters[i-1].Offset) {
			return false
		}
	}
	return len(r.Letters) <= adminapi.MaxQueueLetters
}

func (s *Service) replay(c *core.Request, q *adminapi.QueueReplayRequest, r *Report) wire.ErrorCode {
	if code := c.Authorize(core.OnTopic(access.Read, q.Replay.From)); code != wire.ErrNone {
		return code
	}
	t, code := authorize(c, q.QueueID, access.Read)
	if code != wire.ErrNone {
		return code
	}
	if !validReplay(&q.Replay) {
		return wire.ErrInvalidRequest
	}
	at, code := s.broker.Cluster.Lookup(t.ID, q.Partition)
	if code != wire.ErrNone {
		return code
	}
	deadline := c.Now().Add(replayTimeout)
	var barrier core.ReadBarrier
	barrier.Add(at.Shard)
	c.AwaitBarrier(barrier, deadline)
	if !barrier.Passed(at.Shard) {
		return wire.ErrNotLeaderOrFollower
	}
	state, code := at.Queue(string(q.Group))
	if code != wire.ErrNone {
		return code
	}
	if state == nil {
		r.Outcomes = slices.Repeat([]Outcome{adminapi.QueueMissing}, len(q.Replay.Letters))
		return wire.ErrNone
	}
	key := share.Key{Group: state.Group, Topic: t.ID, Partition: q.Partition}
	led, code := s.shares.Describe(key)
	if code != wire.ErrNone {
		return code
	}
	// Compaction may have removed records before the policy was changed.
	r.Compacted = s.broker.TopicConfig(s.broker.Store.Catalog(), t).Compact || at.Log.View().CompactionReach() > at.Log.View().LogStart
	again, outcomes := s.plan(at, state, q.Replay.Letters, r)
	if len(again.Spans) > 0 && queue.Apply(state, again).Len() >= led.Config.MaxRanges {
		r.Refusal, r.Retry = "it has too many scattered unfinished records, which its consumers must process first", true
	}
	if r.Refusal != "" {
		return wire.ErrNone
	}
	if len(again.Spans) > 0 && !q.Replay.DryRun {
		// The line precedes the write, whose outcome may remain unknown.
		c.AuditChange(core.OnGroup(access.Read, state.Group), fmt.Sprintf("dead letters replayed from %s: %d of %s-%d, between offsets %d and %d",
			q.Replay.From, len(again.Spans), t.Name, q.Partition, again.Spans[0].First, again.Spans[len(again.Spans)-1].First))
		c.Blocked(func() { code = s.shares.Replay(key, again, c.Now().Add(replayTimeout)) })
		if code != wire.ErrNone {
			return code
		}
	}
	r.Outcomes = outcomes
	return wire.ErrNone
}

// plan returns the action for the letters and the outcome of each, or sets the report's refusal.
func (s *Service) plan(at store.Partition, state *queue.Queue, letters []Letter, r *Report) (again queue.Action, outcomes []Outcome) {
	again = queue.Action{Kind: queue.Again, Group: state.Group, Epoch: state.Epoch}
	present, err := s.present(at.Log, letters)
	if err != nil {
		r.Refusal = "its records cannot be read: " + err.Error()
		return again, nil
	}
	for i, l := range letters {
		switch is := state.At(l.Offset); {
		case !present[i]:
			outcomes = append(outcomes, adminapi.QueueRemoved)
		case is == queue.Archiving: // its letter is written just before it is archived
			r.Refusal, r.Retry = fmt.Sprintf("offset %d still waits for a dead letter to be written", l.Offset), true
		case is.Finished():
			outcomes, again.Spans = append(outcomes, adminapi.QueueReplayed), append(again.Spans, queue.Span{First: l.Offset, End: l.Offset + 1})
		default:
			outcomes = append(outcomes, adminapi.QueueUnfinished)
		}
	}
	return again, outcomes
}

// present reports for each letter whether the log has its record.
func (s *Service) present(log *partition.Log, letters []Letter) ([]bool, error) {
	found, coders := make([]bool, len(letters)), batch.NewCoders()
	for i := 0; i < len(letters); {
		b, next, err := log.ReadBatch(letters[i].Offset)
		if err != nil && !errors.Is(err, partition.ErrOffsetOutOfRange) {
			return nil, err
		}
		end := i + 1
		if err == nil {
			for end < len(letters) && letters[end].Offset < next {
				end++
			}
			s.broker.Host.Tasks.Compute("queues.replay", len(b), func() { findRecords(b, coders, letters[i:end], found[i:end]) })
		}
		i = end
	}
	return found, nil
}

// findRecords marks the letters whose records are in a batch.
func findRecords(b []byte, coders *batch.Coders, letters []Letter, found []bool) {
	if h, err := batch.Parse(b); err != nil || h.Control() || h.Count == 0 {
		return
	}
	records, err := batch.Read(b, coders, 0)
	for i, r := 0, new(batch.Record); err == nil && i < len(letters) && records.Next(r); {
		for ; i < len(letters) && letters[i].Offset <= r.Offset; i++ {
			found[i] = letters[i].Offset == r.Offset && (letters[i].Timestamp == nil || *letters[i].Timestamp == r.Timestamp)
		}
	}
}
