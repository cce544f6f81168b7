package buckets

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/recovery"
	"millrace/node/store"
	"millrace/partition/remote"
)

// callMayList asks a broker whether its replicas may still list any of some uploads.
const callMayList = store.FirstCall + 121

// uploadsPerCall limits the size of a request of callMayList.
const uploadsPerCall = 1000

func (s *Service) mayListCall() core.LeaderCall[[]string, bool] {
	return core.NewLeaderCall(s.broker, callMayList, func(prefixes *[]string) bool {
		return slices.ContainsFunc(*prefixes, s.mayList)
	})
}

// mayList reports whether the local replica of an upload's partition lists the upload, or is not open.
func (s *Service) mayList(prefix string) bool {
	id := PartitionOf(prefix)
	at, code := s.broker.Store.Follow(id.Topic, id.Index)
	if code != wire.ErrNone {
		return true
	}
	_, upload, _, _ := remote.ParseObject(prefix + "0")
	return at.Log.View().Remote.Has(upload)
}

// replicaCheck finds the decisions that must wait for a replica, in one pass of the collector.
//
// A replica that has missed a merge still lists the replaced uploads. If it becomes the only survivor, those are all
// that its partition knows of their records.
type replicaCheck struct {
	service *Service
	image   *catalog.Image
	// reachable has the brokers that run, and have not failed a call.
	reachable map[int32]bool
}

func (s *Service) newReplicaCheck(image *catalog.Image) *replicaCheck {
	r := &replicaCheck{service: s, image: image, reachable: map[int32]bool{}}
	for _, node := range s.broker.RunningBrokers(image) {
		r.reachable[node] = true
	}
	return r
}

// holds reports whether a replica may still list a replaced upload of a decision. A broker that is down counts
// even if the partition has been reassigned away from it, unless its disk is declared lost.
func (r *replicaCheck) holds(d *Decision) bool {
	if !d.Replaced {
		return false
	}
	byBroker := map[int32][]string{}
	for _, prefix := range d.Prefixes {
		id := PartitionOf(prefix)
		if _, p, exists := r.image.Partition(catalog.PartitionID{Topic: id.Topic, Index: id.Index}); exists {
			for _, node := range p.Replicas {
				byBroker[node] = append(byBroker[node], prefix)
			}
		}
	}
	return slices.ContainsFunc(recovery.CopyHolders(r.image), func(node int32) bool {
		return !r.reachable[node] || r.mayList(node, byBroker[node])
	})
}

// mayList reports whether a broker lists any of some uploads, or cannot say.
func (r *replicaCheck) mayList(node int32, prefixes []string) bool {
	for some := range slices.Chunk(prefixes, uploadsPerCall) {
		listed, err := r.service.mayListCall().To(node, &some, 5*time.Second)
		r.reachable[node] = err == nil
		if err != nil || listed {
			return true
		}
	}
	return false
}
