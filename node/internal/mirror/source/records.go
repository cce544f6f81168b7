package source

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/batch"
)

// The timestamps of Offsets.
const (
	Latest   = -1
	Earliest = -2
	// Stable is not sent: it asks for Latest as a read_committed consumer.
	Stable = math.MinInt64
)

// ErrNoLeader is the error of a partition without a leader.
var ErrNoLeader = errors.New("the partition has no leader at the source")

type partitionKey struct {
	topic string
	id    [16]byte
	index int32
}

// Offsets returns the log starts, the high watermarks or the last stable offsets of partitions.
func (c *Client) Offsets(timestamp int64, partitions ...Partition) ([]int64, error) {
	requests, found := map[string]*wire.ListOffsetsRequest{}, map[partitionKey]int64{}
	isolation := int8(0)
	if timestamp == Stable {
		timestamp, isolation = Latest, 1
	}
	for _, p := range partitions {
		if p.Leader == "" {
			return nil, fmt.Errorf("%s-%d: %w", p.Topic, p.Index, ErrNoLeader)
		}
		q := cmp.Or(requests[p.Leader], &wire.ListOffsetsRequest{ReplicaId: -1, IsolationLevel: isolation})
		requests[p.Leader] = q
		if len(q.Topics) == 0 || q.Topics[len(q.Topics)-1].Name != p.Topic {
			q.Topics = append(q.Topics, wire.ListOffsetsRequestTopic{Name: p.Topic})
		}
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, wire.ListOffsetsRequestPartition{PartitionIndex: p.Index, CurrentLeaderEpoch: p.Epoch, Timestamp: timestamp})
	}
	for _, leader := range slices.Sorted(maps.Keys(requests)) {
		a, err := ask[*wire.ListOffsetsResponse](c, leader, requests[leader])
		if err != nil {
			return nil, err
		}
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				if err := Check(p.ErrorCode, "DESCRIBE on the topic"); err != nil {
					return nil, err
				}
				found[partitionKey{topic: t.Name, index: p.PartitionIndex}] = p.Offset
			}
		}
	}
	offsets := make([]int64, len(partitions))
	for i, p := range partitions {
		var ok bool
		if offsets[i], ok = found[partitionKey{topic: p.Topic, index: p.Index}]; !ok || offsets[i] < 0 {
			return nil, errOmitted
		}
	}
	return offsets, nil
}

// EpochEnd returns the source's last leader epoch up to a given one, and where it ends; -1 for an epoch that is in its future.
func (c *Client) EpochEnd(p Partition, epoch int32) (found int32, end int64, err error) {
	q := &wire.OffsetForLeaderEpochRequest{ReplicaId: -1, Topics: []wire.OffsetForLeaderEpochRequestOffsetForLeaderTopic{{
		Topic: p.Topic, Partitions: []wire.OffsetForLeaderEpochRequestOffsetForLeaderPartition{{Partition: p.Index, CurrentLeaderEpoch: p.Epoch, LeaderEpoch: epoch}},
	}}}
	a, err := ask[*wire.OffsetForLeaderEpochResponse](c, p.Leader, q)
	if err != nil || len(a.Topics) == 0 || len(a.Topics[0].Partitions) == 0 {
		return 0, 0, cmp.Or(err, errOmitted)
	}
	r := a.Topics[0].Partitions[0]
	if r.EndOffset == wire.OpenEpochEnd {
		return 0, 0, ErrNoLeader
	}
	return r.LeaderEpoch, r.EndOffset, Check(r.ErrorCode, "DESCRIBE on the topic, and before Kafka 2.3 CLUSTER_ACTION on the cluster")
}

// Position is where a fetch reads a partition. LastEpoch is that of the record before it, or -1.
type Position struct {
	Partition
	Offset    int64
	LastEpoch int32
}

// Limits are those of a fetch.
type Limits struct {
	Bytes, PartitionBytes int
	Wait                  time.Duration
}

// Fetched is a fetch response. The caller releases Frame.
type Fetched struct {
	// Partitions are parallel to the positions; nil for one that the response omits.
	Partitions []*wire.FetchResponsePartitionData
	Throttle   time.Duration
	Frame      *host.Buffer
}

// ChecksFetches reports whether a partition's connected leader compares the topic id and the last epoch in each fetch, as Kafka
// does from 3.1 on.
func (c *Client) ChecksFetches(p Partition) bool {
	return p.TopicID != [16]byte{} && c.speaks(p.Leader, wire.KeyFetch, 13)
}

// readAttempts limits the empty responses below the high watermark, which may also mean that compaction has left nothing there.
const readAttempts = 10

// Read returns a copy of some verified batches, from the one that holds an offset or the next one on. It is empty if there are none.
func (c *Client) Read(p Partition, offset int64, bytes int) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		f, err := c.Fetch(nil, Limits{bytes, bytes, 2 * time.Second}, Position{p, offset, -1})
		if err != nil {
			return nil, err
		}
		var batches []byte
		err = errOmitted
		if f.Partitions[0] != nil {
			batches, err = Whole(f.Partitions[0], offset)
			batches = slices.Clone(batches)
		}
		// A source returns nothing while it throttles, and while it downloads the records from its own remote storage.
		loading := err == nil && len(batches) == 0 && offset < f.Partitions[0].HighWatermark && attempt < readAttempts
		f.Frame.Release()
		if f.Throttle == 0 && !loading {
			return batches, err
		}
		running := c.group.Sleep(f.Throttle)
		if !running || len(batches) > 0 {
			return batches, err
		}
		bytes = bytes/4 + 1 // see Session.adapt
	}
}

// Whole returns the whole batches of a response that end at an offset or later, after checking their CRCs and their order. Those
// before an invalid one are returned without an error. Messages from before Kafka 0.11 are converted.
func Whole(d *wire.FetchResponsePartitionData, offset int64) ([]byte, error) {
	b, from, to, next := d.Records.Bytes(), 0, 0, int64(0)
	err := Check(d.ErrorCode, "READ on the topic")
	for err == nil && len(b)-to > magicAt {
		if b[to+magicAt] < batch.Magic {
			if from == to {
				return convert(b[to:], offset)
			}
			break
		}
		h, invalid := batch.Parse(b[to:])
		partial := invalid == nil && h.Size() > len(b)-to
		if len(b)-to < batch.HeaderSize || partial {
			break // Kafka truncates a response at its limit
		}
		if invalid != nil || h.BaseOffset < next || h.LastOffset()+1 <= h.BaseOffset || batch.CheckCRC(b[to:to+h.Size()]) != nil {
			err = fmt.Errorf("the source has a corrupt batch at offset %d", offset)
			break
		}
		if to, next = to+h.Size(), h.LastOffset()+1; next <= offset {
			from = to
		}
	}
	if from < to {
		return b[from:to], nil
	}
	return nil, err
}
