package clusteradmin

import (
	"fmt"
	"slices"

	"millrace/internal/api/health"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/recovery"
	"millrace/node/store"
)

// Short names for the types of package health. DescribeCluster returns a Health as JSON when the request has TellTag.
type (
	Health       = health.Report
	BrokerHealth = health.Broker
	Problem      = health.Problem
)

// describeHealth adds the health to a DescribeCluster response. It names topics, so it needs the same ACL as DescribeLogDirs.
func (s *Service) describeHealth(c *core.Request, a *wire.DescribeClusterResponse) {
	if a.ErrorCode = c.Authorize(core.OnCluster(access.Describe)); a.ErrorCode != wire.ErrNone {
		a.ErrorMessage = core.AuthorizationMessage(a.ErrorCode)
		return
	}
	image, failed := c.LinearizableCatalog(c.Now().Add(2 * c.Broker.ReadIndexTimeout()))
	if image == nil {
		image = s.broker.Store.Catalog()
	}
	h := s.checkReplication(image, failed.Error == wire.ErrNone)
	health.Add(&h.Report, s.broker.ClusterProblems(image)...)
	c.Blocked(func() { s.addOwnProblems(h, image) })
	if failed.Error == wire.ErrNone { // a stale image may lack a takeover or a declared loss
		c.Blocked(func() { s.explainOffline(h, image) })
	}
	h.ListOfflineOnce(func(p health.TopicPartition) []int32 {
		t, _ := image.Topic(p.Topic)
		return t.Partitions[p.Index].Replicas
	})
	h.Warnings = health.Shorten(slices.DeleteFunc(h.Warnings, func(p Problem) bool { return !visible(c, p.Subject) }))
	if s.FilterProblems != nil && !c.Unrestricted() {
		c.Blocked(func() { s.FilterProblems(c, h.Warnings) })
	}
	for i, p := range h.Warnings {
		if topic := p.Subject.Topic; topic != "" && !c.Allowed(core.OnTopic(access.Describe, topic)) {
			h.Warnings[i].Cause = "the cause may quote the topic's configs or records, so it needs DESCRIBE on the topic"
		}
	}
	for _, list := range [][]Problem{h.Problems, h.Warnings} {
		for i := range list {
			health.NameHolders(&list[i], c.Conceal)
		}
	}
	a.MillraceHealth, _ = health.Encode(h.Result())
}

// visible reports whether the principal may know of a group or a transaction. DESCRIBE on the cluster does not reveal their names.
func visible(c *core.Request, s health.Subject) bool {
	switch {
	case s.Group != "":
		return c.Allowed(core.OnGroup(access.Describe, s.Group)) && c.Allowed(core.OnTopic(access.Describe, s.Topic))
	case s.Transaction != "":
		return c.Allowed(core.OnTransactionalID(access.Describe, s.Transaction))
	}
	return true
}

// addOwnProblems asks the brokers concurrently, except those that are already reported as unusable.
func (s *Service) addOwnProblems(h *health.Check, image *catalog.Image) {
	found := make([][]Problem, len(h.Brokers))
	_ = tasks.NewGroup(s.broker.Host).Each("admin.problems", len(found), len(found), func(i int) error {
		if b := &h.Brokers[i]; slices.Contains(h.Usable, b.Broker) {
			found[i], b.Checked = s.broker.ProblemsOf(b.Broker)
		}
		return nil
	})
	for i, b := range h.Brokers {
		if !b.Checked && slices.Contains(h.Full, b.Broker) { // only the broker knows which of its volumes is full
			found[i] = append(found[i], fullDisk(image, b.Broker))
		}
	}
	health.Add(&h.Report, slices.Concat(found...)...)
}

// CheckStops reports for a caller in this process which brokers can stop. current reports whether the controller quorum has
// confirmed the metadata.
func (s *Service) CheckStops() (brokers []BrokerHealth, current bool) {
	b := s.broker
	if b.Standalone() {
		return s.checkReplication(b.Store.Catalog(), true).Result().Brokers, true
	}
	image, code := b.Cluster.ReadCatalog(b.Host.Clock.Now().Add(2 * b.ReadIndexTimeout()))
	current = code == wire.ErrNone
	if !current {
		image = b.Store.Catalog()
	}
	return s.checkReplication(image, current).Result().Brokers, current
}

// upgradeProblems compares the cluster's feature level with the highest that this broker supports.
func (s *Service) upgradeProblems(image *catalog.Image) []Problem {
	supported := s.broker.Store.SupportedLevel(s.broker.Config.NodeID, 0)
	if image.Level() >= supported {
		return nil
	}
	message := fmt.Sprintf("the upgrade is unfinished: the cluster uses feature level %d of %d", image.Level(), supported)
	return []Problem{health.UpgradeUnfinished.Problem(health.Subject{}, message)}
}

// checkReplication checks all brokers and partitions. current is set if the controller quorum has confirmed the image.
func (s *Service) checkReplication(image *catalog.Image, current bool) *health.Check {
	b := s.broker
	h := &health.Check{Controller: b.Store.Controller(), Moving: image.Moves.Len(), Problems: []Problem{}}
	for _, r := range image.Brokers.All {
		state := stateForCheck(b.Store.BrokerState(r))
		if u, ok := b.Store.Unjoined(image, r.Node); ok {
			state.Unjoined = &u
		}
		h.AddBroker(r.Node, state)
		if image.DeclaredLost(r.Directory) {
			adviseEmptyStart(h.Problems, r.Node)
		}
		if image.HasDocument(store.DemotionKey(r)) {
			h.Brokers[len(h.Brokers)-1].Demoted = "operator"
		}
		h.Warnings = append(h.Warnings, health.OfDemotion(h.Brokers[len(h.Brokers)-1])...)
	}
	quorum := b.Store.ShardRedundancy(image, 0)
	quorum.Led = quorum.Led && current
	h.AddQuorum(health.Redundancy(quorum), b.Store.VotersChanging(image))
	shards := map[uint64]store.Redundancy{} // read by key only
	for _, t := range image.Topics.All {
		minInSync := b.TopicConfig(image, t).MinInsyncReplicas
		for i, p := range t.Partitions {
			r, ok := shards[p.Shard]
			if !ok {
				r = b.Store.ShardRedundancy(image, p.Shard)
				shards[p.Shard] = r
			}
			r.Led = r.Led && !p.Unborn // a new partition has no leader until its epoch is registered
			id := catalog.PartitionID{Topic: t.ID, Index: int32(i)}
			if _, moving := image.Moves.Get(id); moving {
				r.InSync = slices.DeleteFunc(slices.Clone(r.InSync), func(node int32) bool {
					registered, _ := image.Broker(node)
					return recovery.Refilling(image, id, registered)
				})
			}
			name := health.TopicPartition{Topic: t.Name, Index: i}
			h.AddPartition(name, health.Redundancy(r), max(r.Members, int(p.Wants)), minInSync)
		}
	}
	return h
}

// adviseEmptyStart corrects the problem of a broker that is down, and whose directory the cluster no longer accepts.
func adviseEmptyStart(problems []Problem, node int32) {
	for i := range problems {
		if p := &problems[i]; health.BrokerDown.Is(*p) && *p.Subject.Broker == node {
			p.Cause = "its disk was declared lost, and it has not returned with a new one"
			p.Action = "start it with an empty data directory; if it will not return, decommission it (docs/scaling.md)"
		}
	}
}

func stateForCheck(s store.BrokerState) health.BrokerState {
	return health.BrokerState{
		Up: s.Up, Stopping: s.Stopping, Full: s.Full,
		Stalled: s.Disk.Stalled, Slow: s.Disk.Slow, Demoted: s.Disk.Demoted, Withdrawn: s.Disk.Withdrawn,
		DiskDetail: s.Disk.Detail,
	}
}
