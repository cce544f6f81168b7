package repair

import (
	"fmt"
	"strings"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// AskLiveLog asks a shard's leader for the offsets, epochs and history of a partition. It returns nil if that node does
// not serve the complete log that the reassignment has brought.
func (k *Keeper) AskLiveLog(node int32, owner uint64, n catalog.Numbered) (*partition.Manifest, error) {
	request := reassign.EncodeQuery(owner, n)
	response, err := k.o.Peers.Call(node, peercall.LiveLog, request, k.o.Peers.Deadline(reassign.CallTimeout))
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

// ServeLiveLog responds to AskLiveLog.
func (k *Keeper) ServeLiveLog(request []byte) ([]byte, error) {
	owner, n, err := reassign.DecodeQuery(request)
	if err != nil {
		return nil, err
	}
	id, response := partition.ID{Topic: n.ID.Topic, Index: n.ID.Index}, []byte{peercall.Version}
	local, runs := k.o.Shards.Load().Get(ordered.Int(owner))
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
		Producers: partition.NewProducers().Encode(nil), Spans: view.History().Spans,
	}
	return live.Encode(response), nil
}

// CheckNewPartitions refuses to add partitions to a topic while a broker may have replicas of the same partitions that a
// recovery has made the metadata forget. The new ones would overwrite their directories.
func (k *Keeper) CheckNewPartitions(topic string) catalog.Result {
	image := k.o.Node.PeekCatalog()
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
		if k.o.Node.Alive(node) && k.hasSurplus(node, request) {
			return refuse("Broker %d has yet to set aside partitions of this topic that the recovered metadata "+
				"lacks: retry when `millrace cluster health` reports them.", node)
		}
	}
	return catalog.Result{}
}

func (k *Keeper) hasSurplus(node int32, request []byte) bool {
	response, err := k.o.Peers.Call(node, peercall.Surplus, request, k.o.Peers.Deadline(reassign.CallTimeout))
	if err != nil {
		return true
	}
	defer response.Release()
	return len(response.Bytes()) != 1 || response.Bytes()[0] != 0
}

// ServeSurplus responds whether this node has a directory of the given partition, or of a later one of its topic.
func (k *Keeper) ServeSurplus(request []byte) ([]byte, error) {
	_, n, err := reassign.DecodeQuery(request)
	if err != nil {
		return nil, err
	}
	found, err := k.FindReplicas(func(id partition.ID, _ uint64) bool {
		return id.Topic == n.ID.Topic && id.Index >= n.ID.Index
	})
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return []byte{0}, nil
	}
	k.o.Node.RequestDeferredCheckpoint() // the directory of a dropped partition stays until then
	return []byte{1}, nil
}

// FindReplicas returns the partitions of the replica directories that match.
func (k *Keeper) FindReplicas(match func(id partition.ID, home uint64) bool) (ids []partition.ID, _ error) {
	names, err := k.o.Host.Disk.List(shard.PartitionsDir)
	for _, name := range names {
		dir := strings.TrimSuffix(name, "/")
		if shard.PartitionsDir+"/"+dir == shard.SparesDir {
			continue // it is named like a replica
		}
		if id, home, isReplica := shard.ParseDirectory(dir); isReplica && match(id, home) {
			ids = append(ids, id)
		}
	}
	return ids, err
}
