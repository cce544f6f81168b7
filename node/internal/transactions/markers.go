package transactions

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
	"millrace/node/txn"
)

// markCall is the peer call that writes a marker to a partition.
type markCall struct {
	Topic            catalog.ID `json:"topic"`
	Index            int32      `json:"index"`
	ProducerID       int64      `json:"producerId"`
	Epoch            int16      `json:"epoch"`
	CoordinatorEpoch int32      `json:"coordinatorEpoch"`
	Commit           bool       `json:"commit"`
	Number           int64      `json:"number"`
	Raised           bool       `json:"raised,omitempty"`
}

// sendMarker sends a marker to the partition's leader. It returns true if no retry is needed.
func (s *Service) sendMarker(m txn.Mark, p txn.Partition) bool {
	b := s.broker
	deadline := b.Host.Clock.Now().Add(markerTimeout)
	topic, ok := b.Store.Catalog().Topic(p.Topic)
	if !ok || int(p.Index) >= len(topic.Partitions) {
		// Only the latest metadata proves a deletion. Trusting a stale image would leave a transaction hanging.
		image, code := b.Cluster.ReadCatalog(deadline)
		if code != wire.ErrNone {
			return false
		}
		topic, ok = image.Topic(p.Topic)
		return !ok || int(p.Index) >= len(topic.Partitions)
	}
	leader, _, _, ok := b.Cluster.PartitionLeader(topic, int(p.Index))
	if !ok {
		return false
	}
	q := markCall{topic.ID, p.Index, m.ProducerID, m.Epoch, m.CoordinatorEpoch, m.Commit, m.Number, m.Raised}
	var code wire.ErrorCode
	if leader == b.Config.NodeID {
		code = s.writeMarkerLocal(&q, deadline)
	} else if code, ok = core.CallPeer[wire.ErrorCode](b, leader, callEndTransaction, q, deadline); !ok {
		return false
	}
	switch code {
	case wire.ErrNone, wire.ErrInvalidProducerEpoch, wire.ErrTransactionCoordinatorFenced:
		return true // the partition has this marker or a later one
	}
	return false
}

// writeMarkerLocal ends a transaction in a partition that this broker leads. Markers for the offsets topic go through the group
// coordinator, which holds the pending offsets.
func (s *Service) writeMarkerLocal(q *markCall, deadline host.Instant) wire.ErrorCode {
	at, code := s.broker.Cluster.Lookup(q.Topic, q.Index)
	if code != wire.ErrNone {
		return code
	}
	m := shard.Marker{ProducerID: q.ProducerID, Epoch: q.Epoch, CoordinatorEpoch: q.CoordinatorEpoch, Commit: q.Commit, Number: q.Number,
		Raised: q.Raised}
	topic, ok := s.broker.Store.Catalog().TopicByID(q.Topic)
	if !ok {
		return wire.ErrNotLeaderOrFollower
	}
	if topic.Name == core.OffsetsTopic {
		offsets := s.groups.Current()
		if offsets.Len() == 0 || offsets.Topic() != q.Topic {
			return wire.ErrNotCoordinator // not started yet: it would miss a marker written directly to the shard
		}
		f := offsets.Ask(q.Index, &group.EndTransactionRequest{ProducerID: q.ProducerID, Commit: q.Commit, Marker: &m})
		a, ok := f.GetUntil(deadline)
		if !ok {
			return wire.ErrRequestTimedOut
		}
		return a.(*group.EndTransactionResponse).Error
	}
	r, ok := at.Shard.EndTransaction(at.ID, m).GetUntil(deadline)
	if !ok {
		return wire.ErrRequestTimedOut
	}
	return r.Error
}
