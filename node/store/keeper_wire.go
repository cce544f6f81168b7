package store

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/recovery"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// askLiveLog asks a shard's leader for the offsets, epochs and history of a partition. It returns nil if that node does
// not serve the complete log that the reassignment has brought.
func (s *Set) askLiveLog(node int32, owner uint64, n catalog.Numbered) (*partition.Manifest, error) {
	request := reassign.EncodeQuery(owner, n)
	response, err := s.peers.Call(node, peercall.LiveLog, request, s.peers.Deadline(reassign.CallTimeout))
	if err != nil {
		return nil, err
	}
	defer response.Release()
	b := response.Bytes()
	if len(b) <= 1 || b[0] != peercall.Version {
		return nil, nil
	}
	live, err := partition.DecodeManifest(b[1:])
	if err != nil {
		return nil, err
	}
	live.Producers = nil // it points into the response
	return &live, nil
}

func (h handler) serveLiveLog(request []byte) ([]byte, error) {
	owner, n, err := reassign.DecodeQuery(request)
	if err != nil {
		return nil, err
	}
	id, response := partitionOf(n.ID), []byte{peercall.Version}
	local, runs := h.set.shards.Load().Get(ordered.Int(owner))
	if !runs || !local.Status().Serving {
		return response, nil
	}
	place, held := local.Held(id)
	if !held || !place.Lives() || place.Home > n.Number {
		return response, nil
	}
	view := place.Log.View()
	if !view.Whole {
		return response, nil
	}
	live := partition.Manifest{
		ID: id, LogStart: view.LogStart, End: view.End, LastStable: view.End, Epochs: view.Epochs,
		Producers: partition.NewProducers().Encode(nil), External: partition.External{Spans: view.History().Spans},
	}
	return live.Encode(response, level.Ten), nil
}

// CheckNewPartitions refuses to add partitions to a topic while a broker may have replicas of the same partitions that a
// recovery has made the metadata forget. The new ones would overwrite their directories.
func (s *Set) CheckNewPartitions(topic string) catalog.Result {
	image := s.metadata.published.Peek()
	t, exists := image.Topic(topic)
	// A recovery leaves no partition with Moved 0, so such a topic is newer.
	if !exists || !recovery.MayBeElsewhere(image, t.Partitions[0]) {
		return catalog.Result{}
	}
	first := catalog.Numbered{ID: catalog.PartitionID{Topic: t.ID, Index: int32(len(t.Partitions))}}
	request := reassign.EncodeQuery(0, first)
	refuse := func(format string, node int32) catalog.Result {
		return catalog.Result{Error: wire.ErrPolicyViolation, Message: fmt.Sprintf(format, node)}
	}
	for _, node := range recovery.CopyHolders(image) {
		if recovery.AbsentSinceRecovery(image, node) {
			return refuse("Broker %d has not returned since the metadata was recovered, and may have further "+
				"partitions of this topic: start it, or declare it lost with `millrace recover partitions`.", node)
		}
		if s.Alive(node) && s.hasSurplus(node, request) {
			return refuse("Broker %d has yet to set aside partitions of this topic that the recovered metadata "+
				"lacks: retry when `millrace cluster health` reports them.", node)
		}
	}
	return catalog.Result{}
}

func (s *Set) hasSurplus(node int32, request []byte) bool {
	response, err := s.peers.Call(node, peercall.Surplus, request, s.peers.Deadline(reassign.CallTimeout))
	if err != nil {
		return s.Catalog().Level() >= level.Ten // below it, the broker may run a release without this call
	}
	defer response.Release()
	return len(response.Bytes()) != 1 || response.Bytes()[0] != 0
}

// serveSurplus responds whether this node has a directory of the given partition, or of a later one of its topic.
func (h handler) serveSurplus(request []byte) ([]byte, error) {
	_, n, err := reassign.DecodeQuery(request)
	if err != nil {
		return nil, err
	}
	found, err := h.set.findReplicas(func(id partition.ID, _ uint64) bool {
		return id.Topic == n.ID.Topic && id.Index >= n.ID.Index
	})
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return []byte{0}, nil
	}
	h.set.checkpointer.requestDeferred() // the directory of a dropped partition stays until then
	return []byte{1}, nil
}
