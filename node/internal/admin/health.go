package admin

import (
	"fmt"
	"slices"

	"millrace/internal/health"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/node/tasks"
)

// Short names for the types of package health. DescribeCluster returns a Health as JSON when the request has TellTag.
type (
	Health       = health.Report
	BrokerHealth = health.Broker
	Problem      = health.Problem
)

// maxExamples limits the partitions that a problem names.
const maxExamples = 5

// describeHealth adds the health to a DescribeCluster response. It names topics, so it needs the same ACL as DescribeLogDirs.
func (s *Service) describeHealth(c *core.Request, a *wire.DescribeClusterResponse) {
	if a.ErrorCode = c.Authorize(core.OnCluster(access.Describe)); a.ErrorCode != wire.ErrNone {
		a.ErrorMessage = core.AuthorizationMessage(a.ErrorCode)
		return
	}
	image, failed := c.LinearizableCatalog(c.Now().Add(2 * core.ReadIndexTimeout))
	if image == nil {
		image = s.broker.Store.Catalog()
	}
	h := s.checkReplication(image, failed.Error == wire.ErrNone)
	health.Add(&h.Health, s.broker.ClusterProblems(image)...)
	c.Blocked(func() { s.addOwnProblems(h, image) })
	h.Warnings = health.Shorten(slices.DeleteFunc(h.Warnings, func(p Problem) bool { return !visible(c, p.Subject) }))
	for i, p := range h.Warnings {
		if topic := p.Subject.Topic; topic != "" && !c.Allowed(core.OnTopic(access.Describe, topic)) {
			h.Warnings[i].Cause = "the cause may quote the topic's configs or records, so it needs DESCRIBE on the topic"
		}
	}
	a.MillraceHealth, _ = health.Encode(h.result())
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
func (s *Service) addOwnProblems(h *healthCheck, image *catalog.Image) {
	found := make([][]Problem, len(h.Brokers))
	_ = tasks.NewGroup(s.broker.Host).Each("admin.problems", len(found), len(found), func(i int) error {
		if b := &h.Brokers[i]; slices.Contains(h.usable, b.Broker) {
			found[i], b.Checked = s.broker.ProblemsOf(image, b.Broker)
		}
		return nil
	})
	for i, b := range h.Brokers {
		if !b.Checked && slices.Contains(h.full, b.Broker) { // only the broker knows which of its volumes is full
			found[i] = append(found[i], fullDisk(image, b.Broker))
		}
	}
	health.Add(&h.Health, slices.Concat(found...)...)
}

// CheckStops reports for a caller in this process which brokers can stop. current reports whether the controller quorum has
// confirmed the metadata.
func (s *Service) CheckStops() (brokers []BrokerHealth, current bool) {
	b := s.broker
	if b.Standalone() {
		return s.checkReplication(b.Store.Catalog(), true).result().Brokers, true
	}
	image, code := b.Cluster.ReadCatalog(b.Host.Clock.Now().Add(2 * core.ReadIndexTimeout))
	current = code == wire.ErrNone
	if !current {
		image = b.Store.Catalog()
	}
	return s.checkReplication(image, current).result().Brokers, current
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
func (s *Service) checkReplication(image *catalog.Image, current bool) *healthCheck {
	b := s.broker
	h := &healthCheck{Health: Health{Controller: b.Store.Controller(), Moving: image.Moves.Len(), Problems: []Problem{}}}
	for _, r := range image.Brokers.All {
		h.addBroker(r.Node, b.Store.BrokerState(r))
		if image.HasDocument(store.DemotionKey(r)) {
			h.Brokers[len(h.Brokers)-1].Demoted = "operator"
		}
		h.Warnings = append(h.Warnings, health.OfDemotion(h.Brokers[len(h.Brokers)-1])...)
	}
	quorum := b.Store.ShardRedundancy(image, 0)
	quorum.Led = quorum.Led && current
	h.addQuorum(quorum, b.Store.VotersChanging(image))
	shards := map[uint64]store.Redundancy{} // read by key only
	for _, t := range image.Topics.All {
		minInSync := b.TopicConfig(image, t).MinInsyncReplicas
		for i, p := range t.Partitions {
			r, ok := shards[p.Shard]
			if !ok {
				r = b.Store.ShardRedundancy(image, p.Shard)
				shards[p.Shard] = r
			}
			id := catalog.PartitionID{Topic: t.ID, Index: int32(i)}
			if _, moving := image.Moves.Get(id); moving {
				r.InSync = slices.DeleteFunc(slices.Clone(r.InSync), func(node int32) bool {
					registered, _ := image.Broker(node)
					return store.Refilling(image, id, registered)
				})
			}
			h.addPartition(topicPartition{t.Name, i}, r, max(r.Members, int(p.Wants)), minInSync)
		}
	}
	return h
}

// healthCheck collects a Health.
type healthCheck struct {
	Health
	// full are the brokers whose disks reject produces.
	full []int32
	// usable are the brokers that are up, and neither stopping nor withdrawn.
	usable []int32
}

type topicPartition struct {
	topic string
	index int
}

func (h *healthCheck) result() Health {
	for _, p := range slices.Clone(h.Problems) {
		if health.ReplicaDiverged.Is(p) { // metadata from another history also counts as stale, but waiting does not help
			h.Problems = slices.DeleteFunc(h.Problems, func(q Problem) bool {
				return health.MetadataStale.Is(q) && health.IsAbout(q, *p.Subject.Broker)
			})
		}
	}
	h.Healthy = len(h.Problems) == 0
	health.ExplainReplication(&h.Health)
	for i := range h.Brokers {
		h.Brokers[i].CanStop = len(h.Brokers[i].Blockers) == 0
	}
	return h.Health
}

func (h *healthCheck) addBroker(node int32, state store.BrokerState) {
	h.Brokers = append(h.Brokers, BrokerHealth{Broker: node, Up: state.Up, Blockers: []Problem{}})
	if state.Disk.Demoted {
		h.Brokers[len(h.Brokers)-1].Demoted = "disk"
	}
	add := func(k *health.Kind, format string, args ...any) {
		h.Problems = append(h.Problems, k.Problem(health.OnBroker(node), fmt.Sprintf(format, args...)))
	}
	if state.Disk.Slow {
		add(health.DiskSlow, "the disk of broker %d is slow: %s", node, state.Disk.Detail)
	}
	switch {
	case state.Disk.Stalled:
		add(health.DiskStalled, "the disk of broker %d is stalled: %s", node, state.Disk.Detail)
	case state.Disk.Withdrawn:
		add(health.MetadataStale, "broker %d refuses clients until its metadata is current", node)
	case !state.Up:
		add(health.BrokerDown, "broker %d is down or fenced", node)
	case state.Stopping:
		add(health.BrokerStopping, "broker %d is shutting down", node)
	default:
		h.usable = append(h.usable, node)
		if state.Full {
			h.full = append(h.full, node)
		}
	}
}

func (h *healthCheck) addQuorum(r store.Redundancy, changing bool) {
	add := func(message string) {
		h.Problems = append(h.Problems, health.MetadataQuorum.Problem(health.Subject{}, message))
	}
	if !r.Led { // then this broker's view is unreliable
		const message = "the controller quorum has no leader"
		add(message)
		for i := range h.Brokers {
			h.Brokers[i].Blockers = append(h.Brokers[i].Blockers, health.AsBlocker(health.MetadataQuorum, message))
		}
		return
	}
	switch {
	case len(r.InSync) < r.Members:
		add(fmt.Sprintf("%d of %d controller quorum voters are in sync", len(r.InSync), r.Members))
	case changing:
		add("the controller quorum voters are changing")
	}
	for i := range h.Brokers {
		b := &h.Brokers[i]
		if left := countOthers(r.InSync, b.Broker, nil); slices.Contains(r.Running, b.Broker) && left <= r.Members/2 {
			message := fmt.Sprintf("the controller quorum would have %d of %d voters in sync, and needs %d", left, r.Members, r.Members/2+1)
			p := health.AsBlocker(health.MetadataQuorum, message)
			p.Unavoidable = len(r.InSync) == r.Members && !changing
			b.Blockers = append(b.Blockers, p)
		}
	}
}

// The problems of partitions are built once, since a check may add them for every partition and broker.
var (
	offline         = health.Offline.Problem(health.Subject{}, "no leader")
	underMinISR     = health.UnderMinISR.Problem(health.Subject{}, "fewer replicas in sync than min.insync.replicas")
	underReplicated = health.UnderReplicated.Problem(health.Subject{}, "replicas are not in sync")

	onlyReplica         = health.AsBlocker(health.SingleReplica, "the only replica is on this broker")
	noMajority          = health.AsBlocker(health.Majority, "no majority of the replicas would be in sync")
	noMajorityWithSpace = health.AsBlocker(health.DiskFull, "no majority of the replicas would have free disk space")
	belowMinISR         = health.AsBlocker(health.MinISR, "fewer replicas than min.insync.replicas would be in sync")
)

// addPartition checks a partition that should have so many replicas.
func (h *healthCheck) addPartition(name topicPartition, r store.Redundancy, replicas, minInSync int) {
	h.Partitions++
	minInSync = min(minInSync, replicas) // as produce applies it
	switch {
	case !r.Led:
		name.addTo(&h.Problems, offline)
	case len(r.InSync) < minInSync:
		name.addTo(&h.Problems, underMinISR)
	case len(r.InSync) < replicas:
		name.addTo(&h.Problems, underReplicated)
	}
	for i := range h.Brokers {
		b := &h.Brokers[i]
		if !slices.Contains(r.Running, b.Broker) {
			continue
		}
		var p Problem
		switch left := countOthers(r.InSync, b.Broker, nil); {
		case r.Members == 1:
			p = onlyReplica
		case left <= r.Members/2:
			p = noMajority
		case countOthers(r.InSync, b.Broker, h.full) <= r.Members/2 && !slices.Contains(h.full, b.Broker):
			p = noMajorityWithSpace
		case left < minInSync && left < len(r.InSync):
			p = belowMinISR
		default:
			continue
		}
		p.Unavoidable = len(r.InSync) == replicas && !health.DiskFull.Is(p)
		name.addTo(&b.Blockers, p)
	}
}

// countOthers counts the nodes that are neither the given one nor excluded.
func countOthers(nodes []int32, node int32, excluded []int32) int {
	n := 0
	for _, other := range nodes {
		if other != node && !slices.Contains(excluded, other) {
			n++
		}
	}
	return n
}

// addTo counts the partition for a problem, which is added to the list if it is new.
func (name topicPartition) addTo(list *[]Problem, p Problem) {
	i := slices.IndexFunc(*list, func(q Problem) bool { return q.Message == p.Message && q.Unavoidable == p.Unavoidable })
	if i < 0 {
		i, *list = len(*list), append(*list, p)
	}
	at := &(*list)[i]
	at.Partitions++
	if len(at.Examples) < maxExamples {
		at.Examples = append(at.Examples, fmt.Sprintf("%s-%d", name.topic, name.index))
	}
}
