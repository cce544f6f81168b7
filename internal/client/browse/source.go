package browse

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
)

// source sends the requests for one topic.
type source struct {
	client    *kgo.Client
	topic     string
	committed bool

	id [16]byte
	// leaders has every partition, with -1 if it has no leader.
	leaders map[int32]int32
}

// The timestamps by which ListOffsets asks for the ends of a log.
const (
	logEnd   = -1
	logStart = -2
)

const (
	// responseBytes and partitionBytes limit a Fetch response, and a partition's share of it.
	responseBytes  = 8 << 20
	partitionBytes = 1 << 20
	// decompressedBytes limits what is decompressed of that share.
	decompressedBytes = 8 << 20
	// requestTimeout keeps one broker that does not respond from holding up the partitions of the others.
	requestTimeout = 5 * time.Second
)

// The isolation levels of requests.
const (
	readUncommitted = 0
	readCommitted   = 1
)

func (s *source) isolation() int8 {
	if s.committed {
		return readCommitted
	}
	return readUncommitted
}

// locate looks up the partitions and their leaders.
func (s *source) locate(ctx context.Context) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &s.topic}}
	a, err := q.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	if len(a.Topics) != 1 {
		return errors.New("the metadata response does not name the topic")
	}
	t := &a.Topics[0]
	if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
		return admin.TopicError{Topic: s.topic, Err: err}
	}
	if s.leaders != nil && s.id != t.TopicID {
		return s.errReplaced()
	}
	s.id, s.leaders = t.TopicID, map[int32]int32{}
	for _, p := range t.Partitions {
		s.leaders[p.Partition] = p.Leader
	}
	return nil
}

func (s *source) errReplaced() error {
	return &admin.Error{Kind: admin.NotFound, Message: "topic " + s.topic + " was deleted and created again",
		Hint: "start the search again"}
}

// offsets returns each partition's first offset at or after a timestamp, or -1. It omits partitions that are unavailable.
func (s *source) offsets(ctx context.Context, partitions []int32, timestamp int64) (map[int32]int64, error) {
	asked, found := kmsg.ListOffsetsRequestTopic{Topic: s.topic}, map[int32]int64{}
	for _, partition := range partitions {
		if s.leaders[partition] >= 0 {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = partition, timestamp
			asked.Partitions = append(asked.Partitions, p)
		}
	}
	if len(asked.Partitions) == 0 {
		return found, nil
	}
	q := kmsg.NewPtrListOffsetsRequest()
	q.IsolationLevel, q.Topics = s.isolation(), []kmsg.ListOffsetsRequestTopic{asked}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for _, shard := range s.client.RequestSharded(limited, q) {
		if shard.Err != nil {
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err == nil {
					found[p.Partition] = p.Offset
				} else if !kerr.IsRetriable(err) {
					return nil, admin.TopicError{Topic: s.topic, Err: err}
				}
			}
		}
	}
	return found, ctx.Err()
}

// fetched is a partition's part of a Fetch response.
type fetched struct {
	// data is nil if the leader did not respond.
	data *kmsg.FetchResponseTopicPartition
	// exhausted means that the broker had no records for any partition of the request, and was not throttling.
	exhausted bool
	// heldBack means that an open transaction holds back all records of the response.
	heldBack bool
}

// stalled reports whether the fetch has to be repeated after a pause. An empty response is no evidence that the offsets
// have no records: compaction keeps the last batch. The leader may be catching up, or still downloading tiered records.
func (f fetched) stalled() bool { return f.data == nil || (f.data.ErrorCode == 0 && f.exhausted) }

// fetch sends one request to each leader, for the windows of the scans.
func (s *source) fetch(ctx context.Context, scans []*scan, recordBytes int64) map[int32]fetched {
	return s.fetchWith(ctx, scans, recordBytes, s.isolation())
}

func (s *source) fetchWith(ctx context.Context, scans []*scan, recordBytes int64, isolation int8) map[int32]fetched {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	asked := map[int32][]kmsg.FetchRequestTopicPartition{}
	for _, c := range scans {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset = c.partition, c.next
		p.PartitionMaxBytes = int32(min(min(c.to-c.next, partitionBytes)*recordBytes+1024, partitionBytes))
		if leader := s.leaders[c.partition]; leader >= 0 {
			asked[leader] = append(asked[leader], p)
		}
	}
	var mu sync.Mutex
	var requests sync.WaitGroup
	all := map[int32]fetched{}
	for leader, partitions := range asked {
		requests.Go(func() {
			q := admin.NewFetchRequest(ctx)
			q.MinBytes = 1 // so that the broker waits for a download of tiered records
			q.MaxBytes, q.IsolationLevel = responseBytes, isolation
			q.Topics = []kmsg.FetchRequestTopic{{Topic: s.topic, TopicID: s.id, Partitions: partitions}}
			a, err := q.RequestWith(ctx, s.client.Broker(int(leader)))
			if err != nil || len(a.Topics) != 1 {
				return // the scans count a failure and try again
			}
			parts, exhausted := a.Topics[0].Partitions, a.ThrottleMillis == 0
			for i := range parts {
				exhausted = exhausted && len(parts[i].RecordBatches) == 0
			}
			mu.Lock()
			defer mu.Unlock()
			for i := range parts {
				all[parts[i].Partition] = fetched{data: &parts[i], exhausted: exhausted}
			}
		})
	}
	requests.Wait()
	return all
}

// records decodes a response from an offset on. next is past transaction markers and batches that compaction has emptied.
func (s *source) records(data *kmsg.FetchResponseTopicPartition, offset int64) (records []*kgo.Record, next int64, err error) {
	o := kgo.ProcessFetchPartitionOpts{Offset: offset}
	if s.committed {
		o.IsolationLevel = kgo.ReadCommitted()
	}
	return s.decode(data, o)
}

func (s *source) decode(
	data *kmsg.FetchResponseTopicPartition, o kgo.ProcessFetchPartitionOpts,
) (records []*kgo.Record, next int64, err error) {
	o.Topic, o.Partition = s.topic, data.Partition
	p, next := kgo.ProcessFetchPartition(o, data, serde.LimitDecompression(s.client, decompressedBytes), nil)
	if errors.Is(p.Err, serde.ErrEnough) {
		return p.Records, next, nil
	}
	return p.Records, next, p.Err
}
