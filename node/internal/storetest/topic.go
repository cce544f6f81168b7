package storetest

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// TopicCluster is a cluster of three nodes with one topic, and the values that were acknowledged for it.
type TopicCluster struct {
	*Cluster
	Draws *sim.Draws
	Topic *catalog.Topic
	// Acked are the values that were acknowledged, by partition.
	Acked [][]string
}

// NewTopicCluster returns a cluster whose nodes are down.
func NewTopicCluster(seed uint64, limit time.Duration) *TopicCluster {
	c := NewCluster(seed, 3, limit)
	return &TopicCluster{Cluster: c, Draws: c.World.Draws("filling")}
}

// Log returns the log of partition p of Topic on node i, or nil.
func (f *TopicCluster) Log(i, p int) *partition.Log { return f.LogOf(i, f.Topic, p) }

// LogOf returns a partition's log on node i, in the shard that owns it according to that node's image, or nil.
func (c *Cluster) LogOf(i int, t *catalog.Topic, p int) *partition.Log {
	if c.Sets[i] == nil {
		return nil
	}
	local, ok := c.Sets[i].Moves.Shards.Load().Get(ordered.Int(Newest(c.Sets[i], t).Partitions[p].Shard))
	if !ok {
		return nil
	}
	place, ok := local.Held(partition.ID{Topic: t.ID, Index: int32(p)})
	if !ok {
		return nil
	}
	return place.Log
}

// CreateTopic creates Topic, with three partitions and three replicas.
func (f *TopicCluster) CreateTopic(h host.Host) error {
	create := catalog.CreateTopic{Name: "filled", Partitions: 3, Replication: 3}
	copy(create.ID[:], create.Name)
	var r catalog.Result
	if err := f.On(h, 0, func(h host.Host, s *store.Set) error {
		if err := Until(h, 30*time.Second, "all brokers registered", func() bool {
			return s.Catalog().Brokers.Len() == 3
		}); err != nil {
			return err
		}
		r = s.Change(create, Deadline(h))
		if r.Error != wire.ErrNone || !s.AwaitTopic(r.Topic, Deadline(h)) {
			return fmt.Errorf("create the topic: %d %s", r.Error, r.Message)
		}
		return nil
	}); err != nil {
		return err
	}
	f.Topic, f.Acked = r.Topic, make([][]string, len(r.Topic.Partitions))
	return nil
}

// AnyNode draws a running node.
func (f *TopicCluster) AnyNode() int {
	for {
		if i := int(f.Draws.Between(0, int64(len(f.Nodes)-1))); f.Sets[i] != nil {
			return i
		}
	}
}

// CompareAll applies a comparison of the replicas to each partition.
func (f *TopicCluster) CompareAll(h host.Host, compare func(host.Host, int) error) error {
	for p := range f.Acked {
		err := compare(h, p)
		for n := 0; n < 5 && (errors.Is(err, partition.ErrCorrupt) || errors.Is(err, partition.ErrMissing)); n++ {
			h.Clock.Sleep(3 * time.Second) // the read hit corruption: wait for the repair
			err = compare(h, p)
		}
		if err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
	}
	return nil
}

// Describe lists the shards and logs of all nodes, for a failure message.
func (f *TopicCluster) Describe() string {
	var b strings.Builder
	for i, s := range f.Sets {
		if s == nil {
			fmt.Fprintf(&b, "\nnode %d is down", i+1)
			continue
		}
		for id, local := range s.Moves.Shards.Load().All {
			fmt.Fprintf(&b, "\nnode %d shard %d: %+v", i+1, id, *local.Status())
		}
		for p := range f.Acked {
			if l := f.Log(i, p); l != nil {
				v := l.View()
				fmt.Fprintf(&b, "\nnode %d partition %d: %d to %d, missing %v", i+1, p, v.LogStart, v.End, v.Holes())
			}
		}
	}
	return b.String()
}

// IsSegment reports whether a path is that of a segment file.
func IsSegment(path string) bool {
	return strings.HasSuffix(path, ".log") && strings.Contains(path, "partitions/")
}

// ReadKeys reads a log, and stores the last value of each key in into. It fails if a record differs from the one that
// known has for its offset.
func ReadKeys(l *partition.Log, known map[int64]string, into map[string]string) error {
	v, last := l.View(), int64(-1)
	for next := v.LogStart; next < v.End; {
		r, err := l.Read(next, 64<<10, true)
		if err != nil {
			return err
		}
		var b []byte
		if r.Bytes > 0 {
			b, err = partitiontest.Bytes(r)
		}
		next = r.Next
		r.Release()
		if err != nil {
			return err
		}
		err = batch.Batches(b, func(h *batch.Header, one []byte) error {
			if err := batch.CheckCRC(one); err != nil {
				return err
			}
			records, err := batch.Read(one, nil, 1<<20)
			if err != nil {
				return err
			}
			var record batch.Record
			for records.Next(&record) {
				as := fmt.Sprintf("%d %d %s=%s", h.LeaderEpoch, record.Timestamp, record.Key, record.Value)
				if previous, ok := known[record.Offset]; (ok && previous != as) || record.Offset <= last {
					return fmt.Errorf("offset %d, after %d, is %.60s, elsewhere it is %.60s",
						record.Offset, last, as, previous)
				}
				known[record.Offset], last = as, record.Offset
				into[string(record.Key)] = string(record.Value)
				if record.Value == nil {
					delete(into, string(record.Key))
				}
			}
			return records.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}
