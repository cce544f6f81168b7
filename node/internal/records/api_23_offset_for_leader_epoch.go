package records

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// offsetForLeaderEpoch returns the largest leader epoch up to the requested one and the offset at which the next begins, so that
// a client can detect truncation (KIP-320). A leader that may be deposed returns an error, since the client would mistake a stale
// end for a truncation. Without a leader, no epoch has an end.
//
// Versions: 3 adds the replica id; 4 tagged fields.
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
			e.ErrorCode = denied[i]
			if denied[i] != wire.ErrNone {
				continue
			}
			at, code := b.Cluster.LeaderPartition(image, t.Topic, p.Partition, p.CurrentLeaderEpoch)
			if topic, ok := image.Topic(t.Topic); ok && code == wire.ErrNotLeaderOrFollower && p.LeaderEpoch >= 0 {
				if _, leaderless := b.Cluster.LeaderlessReplica(topic.ID, p.Partition); leaderless {
					e.LeaderEpoch, e.EndOffset = p.LeaderEpoch, wire.OpenEpochEnd
					continue
				}
			}
			if code == wire.ErrNone && !asked.Passed(at.Shard) {
				code = wire.ErrNotLeaderOrFollower // leadership is unconfirmed
			}
			e.ErrorCode = code
			if code == wire.ErrNone && p.LeaderEpoch >= 0 {
				e.LeaderEpoch, e.EndOffset = epochEnd(at, p.LeaderEpoch)
			}
		}
		a.Topics = append(a.Topics, wire.OffsetForLeaderEpochResponseOffsetForLeaderTopicResult{Topic: t.Topic, Partitions: ends})
	}
	a.Topics = core.MoveToFront(a.Topics, seen) // as in Kafka
	return a
}

// epochEnd returns the end of a leader epoch for OffsetForLeaderEpoch. Unlike the log, it also knows the current epoch before
// that has records: it starts at the log end.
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
