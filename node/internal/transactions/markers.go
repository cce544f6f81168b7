package transactions

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/node/shard"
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
	// Former says that the transaction knows the topic by a name that it no longer has, if at all.
	Former bool `json:"former,omitempty"`
	// Name is the topic's name in the sender's metadata, if it has had another one.
	Name string `json:"name,omitempty"`
}

// markResponse is the response of callEndWithReceipt.
type markResponse struct {
	Error    wire.ErrorCode
	Position txn.Position
}

// delivery is one attempt to deliver a marker.
type delivery struct {
	*Service
	// comparer is nil if the coordinator had no receipts at its election.
	comparer *comparer
	receipts []txn.Receipt
}

// sendMarker sends a marker to the partition's leader. It returns true if no retry is needed.
func (d *delivery) sendMarker(m txn.Mark, p txn.Partition) bool {
	b := d.broker
	image := b.Store.Catalog()
	q := markCall{Index: p.Index, ProducerID: m.ProducerID, Epoch: m.Epoch, CoordinatorEpoch: m.CoordinatorEpoch, Commit: m.Commit, Number: m.Number, Raised: m.Raised}
	topic, ok := image.Topic(p.Topic)
	if !ok || int(p.Index) >= len(topic.Partitions) {
		// Only the latest metadata proves a deletion. Trusting a stale image would leave a transaction hanging.
		var code wire.ErrorCode
		if image, code = b.Cluster.ReadCatalog(b.Host.Clock.Now().Add(markerTimeout)); code != wire.ErrNone {
			return false
		}
		if topic, ok = image.Topic(p.Topic); ok && int(p.Index) < len(topic.Partitions) {
			return false
		}
	} else if !d.markPartition(image, topic, q) {
		return false
	}
	// The transaction may have written to a topic that was deleted since, and would hang there once that is restored.
	q.Former = true
	for _, former := range image.FormerlyNamed(p.Topic) {
		if int(p.Index) < len(former.Partitions) && !d.markPartition(image, former, q) {
			return false
		}
	}
	return true
}

// markPartition sends a marker to the leader of a partition of one topic. It returns true if no retry is needed.
func (d *delivery) markPartition(image *catalog.Image, topic *catalog.Topic, q markCall) bool {
	b, place := d.broker, txn.Place{Topic: topic.ID, Index: q.Index}
	leader, _, _, ok := b.Cluster.PartitionLeader(topic, int(q.Index))
	if !ok || !d.comparer.ensureCompared(place) {
		return false
	}
	q.Topic = topic.ID
	if image.HasFormerNames(topic.ID) {
		q.Name = topic.Name
	}
	deadline := b.Host.Clock.Now().Add(markerTimeout)
	var r markResponse
	if leader == b.Config.NodeID {
		r = d.writeMarkerWithReceipt(&q, deadline)
	} else {
		r, ok = core.CallPeer[markResponse](b, leader, callEndWithReceipt, q, deadline)
	}
	if !ok || !hasMarker(r.Error) {
		return false
	}
	d.receipts = append(d.receipts, txn.Receipt{Place: place, Position: r.Position})
	return true
}

// hasMarker reports whether the result of a marker means that the partition has this one or a later one.
func hasMarker(code wire.ErrorCode) bool {
	return code == wire.ErrNone || code == wire.ErrInvalidProducerEpoch || code == wire.ErrTransactionCoordinatorFenced
}

// writeMarkerWithReceipt is writeMarkerLocal that also returns the end of the log afterwards.
func (s *Service) writeMarkerWithReceipt(q *markCall, deadline host.Instant) markResponse {
	code := s.writeMarkerLocal(q, deadline)
	if !hasMarker(code) {
		return markResponse{Error: code}
	}
	// The metadata is read before the log. If an import begins in between, the receipt is void rather than wrong.
	number := s.broker.Store.Catalog().ImportOf(q.Topic).Number
	at, missing := s.broker.Store.LookupStored(q.Topic, q.Index)
	if missing != wire.ErrNone {
		return markResponse{Error: missing}
	}
	return markResponse{Error: code, Position: positionOf(at.Log.View(), number)}
}

// writeMarkerLocal ends a transaction in a partition that this broker leads. Markers for the offsets topic go through the group
// coordinator, which holds the pending offsets.
func (s *Service) writeMarkerLocal(q *markCall, deadline host.Instant) wire.ErrorCode {
	lookup := s.broker.Cluster.Lookup
	if q.Former {
		lookup = s.broker.Store.LookupStored
	}
	at, code := lookup(q.Topic, q.Index)
	if code != wire.ErrNone {
		return code
	}
	m := shard.Marker{ProducerID: q.ProducerID, Epoch: q.Epoch, CoordinatorEpoch: q.CoordinatorEpoch, Commit: q.Commit, Number: q.Number,
		Raised: q.Raised, IfOpen: q.Former}
	image := s.broker.Store.Catalog()
	topic, ok := image.StoredTopic(q.Topic)
	if !ok || (image.HasFormerNames(q.Topic) && topic.Name != q.Name) { // a sender with stale metadata may miss the name's new owner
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
