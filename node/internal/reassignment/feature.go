package reassignment

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// Service serves the reassignment APIs and runs the balancer.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker *core.Broker
	tasks  *tasks.Group
	// survey is the latest load survey. It is empty while another broker is the controller.
	survey *host.Snapshot[survey]
	// copying is the last sample of this broker's progress.
	copying *host.Snapshot[copying]
	// requested is the latest request to balance now; requests wakes the balancer task for it.
	requested *host.Snapshot[balanceRequest]
	requests  *host.Watchers

	// The remaining fields belong to the balancer task. The maps are read by key only.
	lastSeen map[int32]host.Instant
	meters   map[int32]*balance.Meters
	// empty records since when each shard has had no partitions.
	empty map[uint64]host.Instant
	// planned are the reassignments in progress at the last plan; more is set if their completion may allow others.
	planned ordered.Map[catalog.PartitionID, *catalog.Move]
	more    bool
}

// Peer call numbers.
const (
	callLoad     = store.FirstCall + 4 // returns an encoded balance.Load; see requestLoad
	callBalanced = store.FirstCall + 5 // balanceQuery to the controller; returns a BalanceStatus
)

// New returns the feature for a broker.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	s.Feature = core.Feature{
		Name: "reassignment",
		Routes: []core.Route{
			core.NewRoute(core.Needs(access.Cluster, access.Alter), s.alterReplicaLogDirs, 1, 2),
			core.NewRoute(core.Needs(access.Cluster, access.Alter), s.alterPartitionReassignments, 0, 1),
			core.NewRoute(core.Needs(access.Cluster, access.Describe), s.listPartitionReassignments, 0, 0),
		},
		PeerCalls: []core.PeerCall{
			{Number: callLoad, Serve: func(_ host.Instant, request []byte) ([]byte, error) {
				l := s.load(len(request) > 0)
				return l.Encode(), nil
			}},
			core.JSONCall(callBalanced, func(_ host.Instant, q *balanceQuery) adminapi.BalanceStatus { return s.status(q) }),
		},
		Problems: s.problems, OwnProblems: s.ownProblems,
		Start: s.start,
		Stop:  s.stop,
	}
	return s
}

func (s *Service) start() {
	h := s.broker.Host
	s.copying = host.NewSnapshot(h.Tasks, &copying{})
	s.tasks = tasks.NewGroup(h)
	s.survey, s.lastSeen, s.meters = host.NewSnapshot(h.Tasks, &survey{}), map[int32]host.Instant{}, map[int32]*balance.Meters{}
	s.requested, s.requests = host.NewSnapshot(h.Tasks, &balanceRequest{}), host.NewWatchers(h.Tasks)
	s.tasks.Go("node.balancer", s.run)
}

func (s *Service) stop() {
	s.tasks.Stop()
	s.tasks.Wait()
}
