package groups

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/internal/statememory"
	"millrace/node/store"
)

// Service runs the group coordinators of a broker, serves the group APIs and measures consumer lag.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker       *core.Broker
	coordinators *coordinator.Service[group.Request, group.Response]
	budget       *statememory.Account
	leaders      share.Leaders
	createTopic  TopicCreator
	holder       Holder
	// stopping is set at shutdown, metered when the lag task has exited.
	stopping *host.Future[struct{}]
	metered  *host.Future[struct{}]
	// report is the latest lag measurement of the groups that this broker coordinates.
	report *host.Snapshot[LagReport]
	// rebalances counts started rebalances by the index in groupTypes; commits counts committed offsets.
	rebalances [len(groupTypes)]*host.Counter
	commits    *host.Counter
}

// KeyType is the FindCoordinator key type of groups.
const KeyType int8 = 0

// callSubscription is the peer call that sends a subscriptionCall to a share group's coordinator.
const callSubscription = store.FirstCall + 32

// callTopics sends it a topicsCall.
const callTopics = store.FirstCall + 33

// groupTypes are the types of groups, as ListGroups and the metrics name them.
var groupTypes = [...]string{"classic", "consumer", "share", "streams"}

// New returns the feature for a broker.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	read, describe, remove := core.Needs(access.Group, access.Read), core.Needs(access.Group, access.Describe), core.Needs(access.Group, access.Delete)
	s.Feature = core.Feature{
		Name: "groups",
		Routes: []core.Route{
			core.NewRoute(read.And(access.Topic, access.Read), s.offsetCommit, 2, 10),
			core.NewRoute(describe.And(access.Topic, access.Describe), s.offsetFetch, 1, 10),
			core.NewRoute(read, s.joinGroup, 0, 9),
			core.NewRoute(read, s.heartbeat, 0, 4),
			core.NewRoute(read, s.leaveGroup, 0, 5),
			core.NewRoute(read, s.syncGroup, 0, 5),
			core.NewRoute(describe, s.describeGroups, 0, 6),
			core.NewRoute(core.Needs(access.Cluster, access.Describe).Or(access.Group, access.Describe), s.listGroups, 0, 5),
			core.NewRoute(remove, s.deleteGroups, 0, 3),
			core.NewRoute(remove.And(access.Topic, access.Read), s.offsetDelete, 0, 0),
			core.NewRoute(read.And(access.Topic, access.Describe), s.consumerGroupHeartbeat, 0, 1),
			core.NewRoute(describe.And(access.Topic, access.Describe), s.consumerGroupDescribe, 0, 1),
			core.NewRoute(read.And(access.Topic, access.Describe), s.shareGroupHeartbeat, 1, 1),
			core.NewRoute(describe.And(access.Topic, access.Describe), s.shareGroupDescribe, 1, 1),
			core.NewRoute(read.And(access.Topic, access.Describe).And(access.Topic, access.Create).Or(access.Cluster, access.Create),
				s.streamsGroupHeartbeat, 0, 1),
			core.NewRoute(describe.And(access.Topic, access.Describe), s.streamsGroupDescribe, 0, 1),
			core.NewRoute(describe.And(access.Topic, access.Describe), s.describeShareGroupOffsets, 0, 1),
			core.NewRoute(read.And(access.Topic, access.Read), s.alterShareGroupOffsets, 0, 0),
			core.NewRoute(remove.And(access.Topic, access.Read), s.deleteShareGroupOffsets, 0, 0),
			core.NewRoute(read, s.updateTopologyDescription, 0, 0),
		},
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallQueueSubscribe, read.And(access.Topic, access.Read), s.subscribeQueue),
			core.AdminPerResource(adminapi.CallQueueFind, read.And(access.Topic, access.Read), s.findQueue),
			core.AdminPerResource(adminapi.CallQueueUnlock, read.And(access.Topic, access.Read), s.unlockQueues),
		},
		PeerCalls: []core.PeerCall{
			core.JSONCall(callSubscription, s.serveSubscription),
			core.JSONCall(callTopics, s.serveTopics),
		},
		Coordinators: []core.CoordinatorType{{
			KeyType: KeyType, Resource: access.Group, Topic: core.OffsetsTopic,
			Prepare: s.prepareCoordinators, Partitions: s.Partitions, PartitionOf: group.PartitionOf,
		}},
		Start:   s.start,
		Stop:    s.stop,
		Metrics: s.metrics,
		OwnProblems: func(*catalog.Image) []health.Problem {
			filling := b.CoordinatorProblems(s.budget, core.OffsetsTopic, "groups")
			return append(filling, s.report.Peek().beyondProblems()...)
		},
	}
	return s
}

func (s *Service) start() {
	b, tasks := s.broker, s.broker.Host.Tasks
	s.stopping, s.metered = host.NewFuture[struct{}](tasks), host.NewFuture[struct{}](tasks)
	s.report, s.commits = host.NewSnapshot(tasks, &LagReport{}), host.NewCounter(tasks)
	for i := range s.rebalances {
		s.rebalances[i] = host.NewCounter(tasks)
	}
	s.budget = b.Store.StateMemory().Account(statememory.Groups)
	s.coordinators = coordinator.Start(b.Host, b.Store, coordinator.Kind[group.Request, group.Response]{
		Name: "group", Topic: core.OffsetsTopic, New: s.newMachine, Refusal: group.ErrorResponse, MaxMessageBytes: b.MaxMessageBytes,
		Budget: s.budget, ClockLead: b.Store.ClockLead,
	})
	tasks.Go("node.group-lag", func() {
		defer s.metered.Set(struct{}{})
		s.NewLagMeter().run()
	})
}

func (s *Service) stop() {
	s.stopping.Set(struct{}{})
	s.coordinators.Stop()
	s.metered.Get()
}
