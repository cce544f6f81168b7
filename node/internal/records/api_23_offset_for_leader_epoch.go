package records

import (
	"math"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// offsetForLeaderEpoch answers where a leader epoch ends, so that a client can tell whether the log it has read is still
// this one (KIP-320): the largest epoch at most as large as asked for, and the offset at which the next one begins. A
// leader that may have been deposed does not answer, since the client would take its end for a truncation. Without a leader
// no epoch has an end.
//
// Versions: 3 names the replica that asks; 4 has tagged fields.
func (s *Service) offsetForLeaderEpoch(c *core.Request, q *wire.OffsetForLeaderEpochRequest) wire.Message {
	b := s.broker
	a := wire.NewOffsetForLeaderEpochResponse()
	image := b.Store.Catalog()
	var asked core.ReadBarrier
	denied, seen := make([]wire.ErrorCode, len(q.Topics)), make([]bool, len(q.Topics))
	for i := range q.Topics {
		if denied[i] = c.Authorize(core.OnCluster(access.ClusterAction), core.OnTopic(access.Describe, q.Topics[i].Topic)); denied[i] != wire.ErrNone {
			continue
		}
		seen[i] = true
		for _, p := range q.Topics[i].Partitions {
			if at, code := b.Cluster.LeaderPartition(image, q.Topics[i].Topic, p.Partition, p.CurrentLeaderEpoch); code == wire.ErrNone {
				asked.Add(at.Shard)
			}
		}
	}
	c.AwaitBarrier(asked, c.Now().Add(readTimeout(0, false)))
	for i := range q.Topics {
		t := &q.Topics[i]
		ends := make([]wire.OffsetForLeaderEpochResponseEpochEndOffset, len(t.Partitions))
		for j, p := range t.Partitions {
			e := &ends[j]
			e.SetDefaults()
			e.Partition, e.LeaderEpoch, e.EndOffset = p.Partition, -1, -1
			if e.ErrorCode = denied[i]; denied[i] != wire.ErrNone {
				continue
			}
			at, code := b.Cluster.LeaderPartition(image, t.Topic, p.Partition, p.CurrentLeaderEpoch)
			if topic, ok := image.Topic(t.Topic); ok && code == wire.ErrNotLeaderOrFollower && p.LeaderEpoch >= 0 {
				if _, leaderless := b.Cluster.LeaderlessReplica(topic.ID, p.Partition); leaderless {
					e.LeaderEpoch, e.EndOffset = p.LeaderEpoch, openEpochEnd
					continue
				}
			}
			if code == wire.ErrNone && !asked.Passed(at.Shard) {
				code = wire.ErrNotLeaderOrFollower // or so it seems
			}
			if e.ErrorCode = code; code == wire.ErrNone && p.LeaderEpoch >= 0 {
				e.LeaderEpoch, e.EndOffset = epochEnd(at, p.LeaderEpoch)
			}
		}
		a.Topics = append(a.Topics, wire.OffsetForLeaderEpochResponseOffsetForLeaderTopicResult{Topic: t.Topic, Partitions: ends})
	}
	a.Topics = core.MoveToFront(a.Topics, seen) // as in Kafka
	return a
}

// openEpochEnd is the end of a leader epoch of which nothing was cut off as far as anybody can tell.
const openEpochEnd = math.MaxInt64

// epochEnd answers where a leader epoch ends, as OffsetForLeaderEpoch wants it. Unlike the log it knows the present epoch
// also while that has no records: it begins where the log ends.
func epochEnd(at store.Partition, epoch int32) (int32, int64) {
	v := at.Log.View()
	found, end := v.EpochEnd(epoch)
	switch {
	case epoch < 0 || epoch > at.LeaderEpoch || end >= 0:
		return found, end
	case epoch == at.LeaderEpoch || len(v.Epochs) == 0:
		return epoch, v.End
	}
	return v.Epochs[len(v.Epochs)-1].Epoch, v.End // between the last epoch with records and the present one
}
