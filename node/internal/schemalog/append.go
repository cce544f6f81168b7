package schemalog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/schemas"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// writeHeader names the header with the random id of a write. Every record has it, since compaction may keep any of them.
const writeHeader = "mr-write"

// errLostRace says that another write has the offset, and this one never will.
var errLostRace = errors.New("another write came first")

type appendRequest struct {
	History history
	Offset  int64
	Batch   []byte
	Timeout time.Duration
}

// appendResult is the response to an appendRequest. After REQUEST_TIMED_OUT the batch may still be appended.
type appendResult struct {
	Error   wire.ErrorCode
	Message string
	// Refusals is how many appends have lost a race at this leader.
	Refusals int64
}

func (s *Service) serveAppend(received host.Instant, q *appendRequest) appendResult {
	b := s.broker
	at, code := b.Cluster.Lookup(q.History.Topic, 0)
	image := b.Store.Catalog()
	t, h := historyOf(image)
	if code != wire.ErrNone || t == nil || h != q.History {
		return appendResult{Error: wire.ErrNotLeaderOrFollower}
	}
	settings := b.TopicConfig(image, t)
	info, err := batch.Validate(bytes.Clone(q.Batch), batch.Options{
		Topic: t.Name, Now: b.Host.Clock.Wall().UnixMilli(), MaxBytes: max(settings.MaxMessageBytes, 1), Compacted: true,
		LogAppendTime: settings.LogAppendTime, Compression: batch.Producer,
	})
	if refused := (*batch.Error)(nil); errors.As(err, &refused) {
		return appendResult{Error: wire.ErrorCode(refused.Code), Message: refused.Message}
	}
	result, ok := at.Shard.AppendAt(at.ID, info, nil, -1, shard.Condition{Offset: q.Offset}).GetUntil(received.Add(q.Timeout))
	switch {
	case !ok:
		return appendResult{Error: wire.ErrRequestTimedOut}
	case result.Error == shard.OffsetConflict:
		s.refusals.Add(1)
	}
	return appendResult{result.Error, result.Message, s.refusals.Load()}
}

// encode returns the batch of a write, and its id.
func (s *Service) encode(records []schemas.Record) (encoded, id []byte, err error) {
	id = make([]byte, 16)
	if _, err := io.ReadFull(s.broker.Host.Secure, id); err != nil {
		return nil, nil, err
	}
	now, headers := s.broker.Host.Clock.Wall().UnixMilli(), []batch.RecordHeader{{Key: []byte(writeHeader), Value: id}}
	list := make([]batch.Record, len(records))
	for i, r := range records {
		list[i] = batch.Record{Timestamp: now, Key: r.Key, Value: r.Value, Headers: headers}
	}
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	encoded, err = batch.Encode(nil, h, list, nil)
	return encoded, id, err
}

// append writes records at a position, or returns errLostRace. The caller has the turn.
func (s *Service) append(at position, records []schemas.Record, deadline host.Instant) error {
	encoded, id, err := s.encode(records)
	if err != nil {
		return fmt.Errorf("%w: %v", schemas.ErrUnavailable, err)
	}
	uncertain := false // an earlier attempt may have been appended
	for failures := 0; ; failures++ {
		t, h := historyOf(s.broker.Store.Catalog())
		switch {
		case s.stopping():
			return errStopping
		case h != at.History && uncertain:
			return errUnknownOutcome
		case h != at.History:
			return errLostRace
		}
		timeout := min(attemptTimeout(failures), deadline.Sub(s.now()))
		result := s.send(s.leader(t), &appendRequest{h, at.Next, encoded, timeout})
		switch result.Error {
		case wire.ErrNone:
			s.writer.sawRefusals(result.Refusals)
			return nil
		case shard.OffsetConflict:
			if !uncertain {
				return errLostRace
			}
			if resolved, err := s.resolve(s.leader(t), at, id, timeout); resolved {
				return err
			}
		case wire.ErrRequestTimedOut, wire.ErrNotEnoughReplicasAfterAppend:
			uncertain = true
		case wire.ErrNotLeaderOrFollower, wire.ErrUnknownTopicOrPartition:
		default:
			if !uncertain {
				return fmt.Errorf("%w: %s", schemas.ErrUnavailable, cmp.Or(result.Message, result.Error.String()))
			}
		}
		switch {
		case s.now().Add(retryPause) < deadline:
			s.broker.Host.Clock.Sleep(retryPause)
		case uncertain:
			return errUnknownOutcome
		default:
			return fmt.Errorf("%w: %s", schemas.ErrTimeout, noLeader)
		}
	}
}

var errUnknownOutcome = fmt.Errorf("%w: the change may or may not have been made", schemas.ErrTimeout)

// send makes one attempt at a broker, which may be this one or -1 for none.
func (s *Service) send(node int32, q *appendRequest) (result appendResult) {
	switch {
	case node < 0 || q.Timeout <= 0:
		return appendResult{Error: wire.ErrNotLeaderOrFollower}
	case node == s.broker.Config.NodeID:
		return s.serveAppend(s.now(), q)
	case !s.callBulk(node, callAppend, q, &result, q.Timeout):
		return appendResult{Error: wire.ErrRequestTimedOut}
	}
	return result
}

// resolve finds out whether the batch at a position is the write with this id. If resolved is false, the caller tries again.
func (s *Service) resolve(node int32, at position, id []byte, timeout time.Duration) (resolved bool, outcome error) {
	c := s.read(node, &readRequest{at, true, timeout})
	if c.err() != nil || (!c.Diverged && c.Next <= at.Next) {
		return false, nil
	}
	ours, taken := false, false
	err := c.records(func(r *batch.Record, _ bool) {
		taken = taken || r.Offset == at.Next
		ours = ours || (len(r.Headers) == 1 && bytes.Equal(r.Headers[0].Value, id))
	})
	switch {
	case ours:
		return true, nil
	case taken && err == nil:
		return true, errLostRace
	}
	return true, errUnknownOutcome // compaction has removed the evidence
}
