package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
)

const (
	// deleteRetries is how long a deletion is retried. It covers a change of leader on Apache Kafka.
	deleteRetries = 20 * time.Second
	deleteBackoff = 250 * time.Millisecond
)

var (
	errTopicReplaced = errors.New("the topic was deleted after the command began")
	errEpochUnknown  = errors.New("its leader cannot tell whether the log was truncated after its end offset was read")
)

// deletion is a partition's new log start offset, or why it is not known to have one.
type deletion struct {
	logStart int64
	err      error
}

// mayRetry reports whether another attempt can have another result.
func (d deletion) mayRetry() bool {
	if code, ok := errors.AsType[*kerr.Error](d.err); ok {
		return code.Retriable
	}
	return d.err != nil && !errors.Is(d.err, errTopicReplaced)
}

// deleteBeforeEnds deletes the records before known ends. Each partition is either done or failed.
//
// DeleteRecords names only a topic and an offset. They refer to later records once the topic has been created again, or an
// unclean election has truncated the log. So each attempt checks both, and the client library's retries are not used.
func (k Client) deleteBeforeEnds(ctx context.Context, ends LogEnds) (done []DeletedRecords, failed map[TopicPartition]error) {
	if len(ends) == 0 {
		return []DeletedRecords{}, nil
	}
	pending, results := maps.Clone(ends), map[TopicPartition]deletion{}
	start := time.Now()
	// The limit is not the context's, so that it does not interrupt an attempt. The results say why a partition has failed.
	_ = ctxtime.Poll(ctx, deleteBackoff, func() (bool, error) {
		maps.Copy(results, k.attemptDeletion(ctx, pending))
		maps.DeleteFunc(pending, func(p TopicPartition, _ LogEnd) bool { return !results[p].mayRetry() })
		return len(pending) == 0 || time.Since(start) > deleteRetries, nil
	})
	done, failed = []DeletedRecords{}, map[TopicPartition]error{}
	for _, p := range sortedTopicPartitions(results) {
		if r := results[p]; r.err != nil {
			failed[p] = r.err
		} else {
			done = append(done, DeletedRecords{p.Topic, p.Partition, r.logStart})
		}
	}
	return done, failed
}

// attemptDeletion returns a result for each of the ends.
func (k Client) attemptDeletion(ctx context.Context, ends LogEnds) map[TopicPartition]deletion {
	topics := map[string]bool{}
	for p := range ends {
		topics[p.Topic] = true
	}
	led, ids, err := k.leadersOf(ctx, sortedKeys(topics))
	results := map[TopicPartition]deletion{}
	for p, end := range ends {
		id, listed := ids[p.Topic]
		switch {
		case err != nil:
			results[p] = deletion{err: fmt.Errorf("fetching topic metadata: %w", err)}
		case listed && id != end.TopicID:
			results[p] = deletion{err: errTopicReplaced}
		default:
			results[p] = deletion{err: TopicError{Topic: p.Topic, Err: kerr.LeaderNotAvailable}}
		}
	}
	requests := map[int32]LogEnds{}
	for leader, partitions := range led {
		for topic, indexes := range partitions {
			for _, index := range indexes {
				p := TopicPartition{topic, index}
				end, wanted := ends[p]
				if !wanted || end.TopicID != ids[topic] {
					continue
				}
				if requests[leader] == nil {
					requests[leader] = LogEnds{}
				}
				requests[leader][p] = end
			}
		}
	}
	for leader, r := range askEach(ctx, sortedPartitions(requests), func(ctx context.Context, id int32) (map[TopicPartition]deletion, error) {
		return k.deleteAtLeader(ctx, id, requests[id])
	}) {
		for p := range requests[leader] {
			results[p] = deletion{err: r.err}
		}
		maps.Copy(results, r.value)
	}
	return results
}

// deleteAtLeader sends one DeleteRecords request. Unless it fails, it returns a result for each of the ends.
func (k Client) deleteAtLeader(ctx context.Context, leader int32, ends LogEnds) (map[TopicPartition]deletion, error) {
	offsets, results, err := k.survivingEnds(ctx, leader, ends)
	if err != nil || len(offsets) == 0 {
		return results, err
	}
	q := kmsg.NewPtrDeleteRecordsRequest()
	q.TimeoutMillis = int32(optionalTimeout.Milliseconds())
	for _, p := range sortedTopicPartitions(offsets) {
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != p.Topic {
			q.Topics = append(q.Topics, kmsg.DeleteRecordsRequestTopic{Topic: p.Topic})
		}
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: p.Partition, Offset: offsets[p]})
		results[p] = deletion{err: fmt.Errorf("the record deletion response omits %v", p)}
	}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(leader)))
	if err != nil {
		return nil, err
	}
	for _, t := range a.Topics {
		for _, r := range t.Partitions {
			p := TopicPartition{t.Topic, r.Partition}
			switch offset, sent := offsets[p]; {
			case !sent:
			case r.ErrorCode != 0:
				results[p] = deletion{err: TopicError{Topic: t.Topic, Err: kerr.ErrorForCode(r.ErrorCode)}}
			case r.LowWatermark < offset:
				results[p] = deletion{err: fmt.Errorf("%v begins at offset %d instead of %d", p, r.LowWatermark, offset)}
			default:
				results[p] = deletion{logStart: r.LowWatermark}
			}
		}
	}
	return results, nil
}

// survivingEnds lowers each end to the first offset that a later leader epoch has written, as a consumer does to detect a
// truncation. Unless it fails, each partition has either an offset or a failure.
func (k Client) survivingEnds(ctx context.Context, leader int32, ends LogEnds) (map[TopicPartition]int64, map[TopicPartition]deletion, error) {
	offsets, failures := map[TopicPartition]int64{}, map[TopicPartition]deletion{}
	q := kmsg.NewPtrOffsetForLeaderEpochRequest()
	q.ReplicaID = -1
	for _, p := range sortedTopicPartitions(ends) {
		end := ends[p]
		// An empty log has nothing to lose, and a broker that reports no epoch cannot be asked.
		if end.Offset == 0 || end.LeaderEpoch < 0 {
			offsets[p] = end.Offset
			continue
		}
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != p.Topic {
			q.Topics = append(q.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: p.Topic})
		}
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: p.Partition, CurrentLeaderEpoch: -1, LeaderEpoch: end.LeaderEpoch,
		})
		failures[p] = deletion{err: errEpochUnknown}
	}
	if len(q.Topics) == 0 {
		return offsets, failures, nil
	}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(leader)))
	if err != nil {
		return nil, nil, err
	}
	for _, t := range a.Topics {
		for _, r := range t.Partitions {
			p := TopicPartition{t.Topic, r.Partition}
			switch _, asked := failures[p]; {
			case !asked:
			case r.ErrorCode != 0:
				failures[p] = deletion{err: TopicError{Topic: t.Topic, Err: kerr.ErrorForCode(r.ErrorCode)}}
			case r.EndOffset >= 0:
				offsets[p] = min(ends[p].Offset, r.EndOffset)
				delete(failures, p)
			}
		}
	}
	return offsets, failures, nil
}
