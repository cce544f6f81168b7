package tiering

import (
	"errors"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/remote"
)

// replicaQuery is the request of callLocalStart.
type replicaQuery struct {
	Shard uint64
	ID    partition.ID
}

// deletesRemoteRecords reports whether the partition's topic is no longer tiered, and may lose its remote records.
func (w *worker) deletesRemoteRecords(p store.DeletionPolicy) bool {
	t, allowed := p.Topic(w.id.Topic)
	if _, visible := p.Image.TopicByID(w.id.Topic); !visible || !allowed {
		return false
	}
	configs := w.broker.TopicConfig(p.Image, t).Tiering
	return !configs.Enabled && configs.DeleteOnDisable
}

// turnOff takes a step toward clearing the remote list of a partition whose topic is no longer tiered. The log will then start
// where the leader and a majority of the replicas have their local records. The list is frozen first, so that this stays true.
func (w *worker) turnOff(at led) error {
	confirmed, err := w.broker.Store.Policies.Confirm()
	if err != nil || !w.deletesRemoteRecords(confirmed) {
		return err
	}
	if !at.view.Remote.Frozen {
		return w.change(at, remote.Change{Kind: remote.Freeze})
	}
	q, members := replicaQuery{at.Shard.ID(), at.ID}, at.Shard.Members()
	starts := []int64{at.view.LocalStart}
	for _, m := range members {
		if len(members) == 1 || m.Node == w.broker.Config.NodeID {
			continue
		}
		if start, ok := core.CallPeer[int64](w.broker, m.Node, callLocalStart, q, w.now().Add(2*time.Second)); ok && start >= 0 {
			starts = append(starts, start)
		}
	}
	start, known := startOnMajority(starts, len(members))
	if !known && at.Shard.Status().Pair.Alone {
		start, known = at.view.LocalStart, true // the other of two replicas copies what it lacks when it returns
	}
	if !known {
		return errors.New("turning remote storage off waits for a majority of the partition's replicas")
	}
	return w.change(at, remote.Change{Kind: remote.Clear, LogStart: start})
}

// startOnMajority returns the lowest offset from which the leader and a majority of the replicas have all records
// locally. starts has the local starts of the replicas that responded, the leader's first.
func startOnMajority(starts []int64, replicas int) (start int64, known bool) {
	if len(starts) <= replicas/2 {
		return 0, false
	}
	return max(starts[0], slices.Sorted(slices.Values(starts))[replicas/2]), true
}

// localStart serves callLocalStart. It returns -1 unless the replica is current and its list is frozen.
func (s *Service) localStart(received host.Instant, q *replicaQuery) int64 {
	at, code := s.broker.Store.Follow(q.ID.Topic, q.ID.Index)
	if code != wire.ErrNone || at.Shard.ID() != q.Shard {
		return -1
	}
	r, ok := at.Shard.ReadIndex().GetUntil(received.Add(time.Second))
	if v := at.Log.View(); ok && r.Error == wire.ErrNone && v.Remote != nil && v.Remote.Frozen {
		return v.LocalStart
	}
	return -1
}
