package buckets

import (
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/recovery"
	"millrace/node/store"
	"millrace/partition/remote"
)

// callAsideObjects asks a broker which objects its set-aside copies need.
const callAsideObjects = store.FirstCall + 120

// asideObjects is the response to callAsideObjects.
type asideObjects struct {
	core.Outcome
	// Prefixes are those of the copies' uploads, and of the partitions whose replicas may yet be set aside.
	Prefixes []string
	// Incomplete means that the description of a copy is unreadable.
	Incomplete bool
}

func (s *Service) asideCall() core.LeaderCall[struct{}, asideObjects] {
	return core.NewLeaderCall(s.broker, callAsideObjects, func(*struct{}) asideObjects {
		a, err := s.ownAsideObjects()
		a.Outcome = core.OutcomeOf(err)
		return a
	})
}

// ownAsideObjects reads the disk, because a broker that has just returned has not set its replicas aside yet.
func (s *Service) ownAsideObjects() (a asideObjects, _ error) {
	image, err := s.broker.Latest()
	if err != nil {
		return a, err
	}
	unlisted, err := s.broker.Store.UnlistedReplicas(image)
	if err != nil {
		return a, err
	}
	for _, id := range unlisted {
		a.Prefixes = append(a.Prefixes, id.RemoteDir())
	}
	copies, err := aside.List(s.broker.Host.Disk)
	for _, c := range copies {
		a.Incomplete = a.Incomplete || c.Unreadable != nil
		for _, e := range c.Log.Remote.All() {
			a.Prefixes = append(a.Prefixes, e.Prefix(c.Log.ID.RemoteDir()))
		}
	}
	return a, err
}

// asidePins are the objects that the set-aside copies of all brokers need.
type asidePins struct {
	prefixes map[string]bool
	// unknown are the brokers that may need others.
	unknown []int32
}

// readAsidePins asks all brokers, unless the cluster has had neither a recovery nor a loss.
func (k *Bucket) readAsidePins(image *catalog.Image) (p asidePins) {
	if k != k.service.Tier || !recovery.HasOccurred(image) {
		return p
	}
	p.prefixes = map[string]bool{}
	running := k.broker.RunningBrokers(image)
	for _, node := range recovery.CopyHolders(image) {
		if !slices.Contains(running, node) {
			p.unknown = append(p.unknown, node)
			continue
		}
		a, err := k.service.asideCall().To(node, &struct{}{}, 5*time.Second)
		if err != nil || a.Err() != nil || a.Incomplete {
			p.unknown = append(p.unknown, node)
		}
		for _, prefix := range a.Prefixes {
			p.prefixes[prefix] = true
		}
	}
	return p
}

// has reports whether a copy needs an object.
func (p asidePins) has(name string) bool {
	dir, u, _, ok := remote.ParseObject(name)
	return ok && (p.prefixes[dir] || p.prefixes[u.Prefix(dir)])
}

// mayNeed reports whether an unknown copy may have its only records in an object that is deleted for a reason. The
// other reasons concern records that the cluster has had, so a broker that is down does not delay their deletion.
func (p asidePins) mayNeed(name string, why Reason) bool {
	neverListed := why == Abandoned || why == Operator
	return len(p.unknown) > 0 && neverListed && strings.HasPrefix(name, remote.Topics)
}

func (p asidePins) equal(q asidePins) bool {
	return maps.Equal(p.prefixes, q.prefixes) && slices.Equal(p.unknown, q.unknown)
}
