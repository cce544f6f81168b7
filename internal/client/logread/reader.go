package logread

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// The timestamps by which ListOffsets asks for the ends of a log.
const (
	LogEnd   = -1
	LogStart = -2
)

const (
	// ResponseBytes is the usual limit of a Fetch response.
	ResponseBytes = 8 << 20
	// PartitionBytes is the usual limit of a partition's share of it.
	PartitionBytes = 1 << 20
	// DecompressedBytes is the usual limit on what is decompressed of that share.
	DecompressedBytes = 8 << 20
	// RequestTimeout keeps one broker that does not respond from holding up the partitions of the others.
	RequestTimeout = 5 * time.Second
)

// ErrReplaced means that a topic has another id than at the start of the read.
var ErrReplaced = errors.New("the topic was deleted and created again")

// Reader sends the requests for one topic, through a client whose ACLs and quotas apply.
type Reader struct {
	Client *kgo.Client
	Topic  string
	// Committed selects the isolation level read_committed.
	Committed bool

	// ID and Leaders are set by Locate, or by a caller that has the metadata. Leaders has every partition, with -1 if
	// it has no leader.
	ID      [16]byte
	Leaders map[int32]int32
}

type inspectionKey struct{}

// Inspecting returns a context whose fetches only look at topics, so that brokers do not record them as reads.
func Inspecting(ctx context.Context) context.Context {
	return context.WithValue(ctx, inspectionKey{}, true)
}

func (r *Reader) isolation() int8 {
	if r.Committed {
		return 1
	}
	return 0
}

// Locate looks up the partitions and their leaders.
func (r *Reader) Locate(ctx context.Context) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.Topic}}
	a, err := q.RequestWith(ctx, r.Client)
	if err != nil {
		return err
	}
	if len(a.Topics) != 1 {
		return errors.New("the metadata response does not name the topic")
	}
	t := &a.Topics[0]
	if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
		return err
	}
	if r.Leaders != nil && r.ID != t.TopicID {
		return ErrReplaced
	}
	r.ID, r.Leaders = t.TopicID, map[int32]int32{}
	for _, p := range t.Partitions {
		r.Leaders[p.Partition] = p.Leader
	}
	return nil
}

// leaderOf returns -1 for a partition that is unknown.
func (r *Reader) leaderOf(partition int32) int32 {
	if leader, known := r.Leaders[partition]; known {
		return leader
	}
	return -1
}

// Offsets returns each partition's first offset at or after a timestamp, or -1. It omits partitions that are
// unavailable.
func (r *Reader) Offsets(ctx context.Context, partitions []int32, timestamp int64) (map[int32]int64, error) {
	asked, found := kmsg.ListOffsetsRequestTopic{Topic: r.Topic}, map[int32]int64{}
	for _, partition := range partitions {
		if r.leaderOf(partition) >= 0 {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = partition, timestamp
			asked.Partitions = append(asked.Partitions, p)
		}
	}
	if len(asked.Partitions) == 0 {
		return found, nil
	}
	q := kmsg.NewPtrListOffsetsRequest()
	q.IsolationLevel, q.Topics = r.isolation(), []kmsg.ListOffsetsRequestTopic{asked}
	limited, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	for _, shard := range r.Client.RequestSharded(limited, q) {
		if shard.Err != nil {
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err == nil {
					found[p.Partition] = p.Offset
				} else if !kerr.IsRetriable(err) {
					return nil, err
				}
			}
		}
	}
	return found, ctx.Err()
}

// Position is where a fetch reads a partition. MaxBytes limits its share of the response, except for the first batch.
type Position struct {
	Partition int32
	Offset    int64
	MaxBytes  int32
}

// Request is a fetch from one leader.
type Request struct {
	Leader    int32
	Positions []Position
	// MaxBytes limits the response, except for its first batch.
	MaxBytes int32
	// Wait is how long the leader waits if it has no records.
	Wait time.Duration
}

// Response is a leader's response. Under a quota it may lack partitions, or their records.
type Response struct {
	Partitions []kmsg.FetchResponseTopicPartition
	Throttle   time.Duration
}

// Exhausted reports whether the leader had no records for any partition, and was not throttling. That is no evidence
// that the offsets have no records, since compaction keeps the last batch: the leader may be catching up, or still
// downloading tiered records.
func (a Response) Exhausted() bool {
	for i := range a.Partitions {
		if len(a.Partitions[i].RecordBatches) > 0 {
			return false
		}
	}
	return a.Throttle == 0
}

// FetchFrom sends one request. It does not use the field Leaders.
func (r *Reader) FetchFrom(ctx context.Context, request Request) (Response, error) {
	if request.Leader < 0 {
		return Response{}, kerr.LeaderNotAvailable
	}
	t := kmsg.FetchRequestTopic{Topic: r.Topic, TopicID: r.ID}
	for _, at := range request.Positions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = at.Partition, at.Offset, at.MaxBytes
		t.Partitions = append(t.Partitions, p)
	}
	q := kmsg.NewPtrFetchRequest()
	if ctx.Value(inspectionKey{}) != nil {
		q.ReplicaID, q.ReplicaState.ID = adminapi.InspectorReplicaID, adminapi.InspectorReplicaID
	}
	q.MinBytes = 1 // so that the broker waits for a download of tiered records
	q.MaxBytes, q.MaxWaitMillis = request.MaxBytes, int32(request.Wait.Milliseconds())
	q.IsolationLevel, q.Topics = r.isolation(), []kmsg.FetchRequestTopic{t}
	a, err := q.RequestWith(ctx, r.Client.Broker(int(request.Leader)))
	if err != nil {
		return Response{}, err
	}
	response := Response{Throttle: time.Duration(a.ThrottleMillis) * time.Millisecond}
	for _, t := range a.Topics {
		response.Partitions = append(response.Partitions, t.Partitions...)
	}
	return response, kerr.ErrorForCode(a.ErrorCode)
}

// Fetched is a partition's part of a response.
type Fetched struct {
	// Data is nil if the leader did not respond.
	Data *kmsg.FetchResponseTopicPartition
	// Exhausted is that of the whole Response.
	Exhausted bool
}

// Stalled reports whether the fetch has to be repeated after a pause.
func (f Fetched) Stalled() bool { return f.Data == nil || (f.Data.ErrorCode == 0 && f.Exhausted) }

// Fetch sends one request to each leader of some partitions, all at once, and waits up to RequestTimeout.
func (r *Reader) Fetch(ctx context.Context, positions []Position) map[int32]Fetched {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	asked := map[int32][]Position{}
	for _, at := range positions {
		leader := r.leaderOf(at.Partition)
		asked[leader] = append(asked[leader], at)
	}
	var mu sync.Mutex
	var requests sync.WaitGroup
	all := map[int32]Fetched{}
	for leader, positions := range asked {
		requests.Go(func() {
			a, err := r.FetchFrom(ctx, Request{Leader: leader, Positions: positions, MaxBytes: ResponseBytes})
			if err != nil {
				return // the caller counts a failure and tries again
			}
			exhausted := a.Exhausted()
			mu.Lock()
			defer mu.Unlock()
			for i := range a.Partitions {
				all[a.Partitions[i].Partition] = Fetched{Data: &a.Partitions[i], Exhausted: exhausted}
			}
		})
	}
	requests.Wait()
	return all
}

// Next fetches once, and returns some records of a partition from an offset on, and the offset after them. That is the
// same offset if the fetch was throttled, or found nothing.
func (r *Reader) Next(ctx context.Context, partition int32, offset int64) ([]*kgo.Record, int64, error) {
	a, err := r.FetchFrom(ctx, Request{Leader: r.leaderOf(partition), MaxBytes: ResponseBytes, Wait: rangeWait,
		Positions: []Position{{partition, offset, PartitionBytes}}})
	if err != nil || len(a.Partitions) == 0 {
		return nil, offset, err
	}
	d := NewDecoder(ctx, r.Client, DecompressedBytes)
	defer d.Release()
	return d.Decode(&a.Partitions[0], Selection{Topic: r.Topic, Offset: offset, Committed: r.Committed})
}
