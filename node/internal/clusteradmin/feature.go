package clusteradmin

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/loglimit"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/reassignment"
	"millrace/node/store"
)

// Service serves the APIs for discovery, topics, configs and cluster administration.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature
	// CheckMirrored refuses a change of a topic's configs that a mirror would undo. It must be set before the start.
	CheckMirrored func(before, after *catalog.Image, topic string) error
	// CheckNewTopic refuses a topic that a rolling mirror leaves to its source. It must be set before the start.
	CheckNewTopic func(c *core.Request, image *catalog.Image, topic string, configs catalog.Configs) catalog.Result
	// FilterProblems removes from problems what a client may not know of tables. It may wait, and may be nil.
	FilterProblems func(c *core.Request, problems []Problem)

	broker       *core.Broker
	groups       *groups.Service
	reassignment *reassignment.Service
	registry     *host.Snapshot[adminapi.RegistryAddress]
	applyFailure *host.Snapshot[string]
	warnings     *loglimit.Log
	// listed is published by the store's reconciler, to which lastListed belongs.
	listed     *host.Snapshot[listedUntil]
	lastListed listedUntil
}

// New returns the feature for a broker. Metadata creates the offsets topic through g; r checks drains and reports the balance.
func New(b *core.Broker, g *groups.Service, r *reassignment.Service) *Service {
	s := &Service{broker: b, groups: g, reassignment: r}
	g.SetTopicCreator(s.createStreamsTopic)
	describe, alter := core.Needs(access.Cluster, access.Describe), core.Needs(access.Cluster, access.Alter)
	s.Feature = core.Feature{
		Name: "admin", Init: s.init, Reconciled: s.noteStoppedBrokers,
		AdminCalls: []core.AdminCall{
			demoteCall(), core.Admin(adminapi.CallPartitionVerdicts, core.OnCluster(access.Describe), partitionVerdicts),
			core.AdminPerResource(adminapi.CallConfirmMetadata, core.NoRequirements, confirmMetadata),
		},
		Metrics:  func(o *store.Overview) []core.Metric { return append(s.deletedMetrics(o), s.healthMetrics()...) },
		Problems: s.upgradeProblems, OwnProblems: s.ownProblems,
		Routes: []core.Route{
			core.NewRoute(core.Needs(access.Topic, access.Describe).And(access.Topic, access.Create).Or(access.Cluster, access.Create), s.metadata, 0, 13),
			core.NewRoute(core.Needs(access.Group, access.Describe).And(access.TransactionalID, access.Describe), s.findCoordinator, 0, 6),
			core.NewRoute(core.NoRequirements, s.apiVersions, 0, 5),
			core.NewRoute(core.Needs(access.Cluster, access.Create).Or(access.Topic, access.Create), s.createTopics, 2, 7),
			core.NewRoute(core.Needs(access.Cluster, access.Delete).Or(access.Topic, access.Delete), s.deleteTopics, 1, 6),
			core.NewRoute(core.NeedsOnConfigs(access.DescribeConfigs), s.describeConfigs, 1, 4),
			core.NewRoute(core.NeedsOnConfigs(access.AlterConfigs), s.alterConfigs, 0, 2),
			core.NewRoute(describe, s.describeLogDirs, 1, 5),
			core.NewRoute(core.Needs(access.Topic, access.Alter), s.createPartitions, 0, 3),
			core.NewRoute(alter, s.electLeaders, 0, 2),
			core.NewRoute(core.NeedsOnConfigs(access.AlterConfigs), s.incrementalAlterConfigs, 0, 1),
			core.NewRoute(describe, s.describeQuorum, 0, 2),
			core.NewRoute(alter, s.updateFeatures, 0, 2),
			core.NewRoute(core.NoRequirements, s.describeCluster, 0, 2),
			core.NewRoute(alter, s.unregisterBroker, 0, 0),
			core.NewRoute(core.Needs(access.Cluster, access.DescribeConfigs), s.listConfigResources, 0, 1),
			core.NewRoute(core.Needs(access.Topic, access.Describe), s.describeTopicPartitions, 0, 0),
			core.NewRoute(alter, s.addRaftVoter, 0, 1),
			core.NewRoute(alter, s.removeRaftVoter, 0, 0),
			core.NewRoute(alter, s.unregisterController, 0, 0),
		},
	}
	return s
}

func (s *Service) init() error {
	s.registry = host.NewSnapshot[adminapi.RegistryAddress](s.broker.Host.Tasks, nil)
	s.applyFailure = host.NewSnapshot(s.broker.Host.Tasks, new(string))
	s.listed = host.NewSnapshot(s.broker.Host.Tasks, &listedUntil{})
	s.warnings = loglimit.New(s.broker.Host)
	return nil
}
