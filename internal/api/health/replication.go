package health

import (
	"fmt"
	"slices"
	"strings"
)

// MaxExamples limits the partitions that a problem names.
const MaxExamples = 5

// Redundancy is the state of the replicas of a partition, or of the controller quorum's voters.
type Redundancy struct {
	// Members is the number of replicas, including lost ones. A write needs a majority of them.
	Members int
	// Running are the reachable members. InSync are those of them that count for a write.
	Running, InSync []int32
	// Led is set if there is a reachable leader.
	Led bool
	// OneSuffices is set if either of two in-sync replicas can continue alone.
	OneSuffices bool
}

// BrokerState is what a check needs to know about a broker.
type BrokerState struct {
	// Up means that the broker is reachable and not fenced, Stopping that it is shutting down, and Full that it rejects
	// produce requests for lack of disk space.
	Up, Stopping, Full bool
	// These are the broker's verdict on its own disk and metadata, as in store.DiskCondition.
	Stalled, Slow, Demoted, Withdrawn bool
	DiskDetail                        string
	// Unjoined, if not nil, is why the broker is not up although it runs.
	Unjoined *Unjoined
}

// Check derives the problems of replication, and which brokers can stop. Add the brokers first.
type Check struct {
	Report
	// Full are the brokers whose disks reject produces.
	Full []int32
	// Usable are the brokers that are up, and neither stopping nor withdrawn.
	Usable []int32
	// leaderless are the partitions that AddPartition has found offline.
	leaderless []TopicPartition
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic string
	Index int
}

// Result completes the report.
func (h *Check) Result() Report {
	for _, p := range slices.Clone(h.Problems) {
		if ReplicaDiverged.Is(p) { // metadata from another history also counts as stale, but waiting does not help
			h.Problems = slices.DeleteFunc(h.Problems, func(q Problem) bool {
				return MetadataStale.Is(q) && IsAbout(q, *p.Subject.Broker)
			})
		}
	}
	h.Healthy = len(h.Problems) == 0
	ExplainReplication(&h.Report)
	for i := range h.Brokers {
		h.Brokers[i].CanStop = len(h.Brokers[i].Blockers) == 0
	}
	return h.Report
}

// AddBroker checks a broker.
func (h *Check) AddBroker(node int32, state BrokerState) {
	h.Brokers = append(h.Brokers, Broker{Broker: node, Up: state.Up, Blockers: []Problem{}})
	if state.Demoted {
		h.Brokers[len(h.Brokers)-1].Demoted = "disk"
	}
	add := func(k *Kind, format string, args ...any) {
		h.Problems = append(h.Problems, k.Problem(OnBroker(node), fmt.Sprintf(format, args...)))
	}
	if state.Slow {
		add(DiskSlow, "the disk of broker %d is slow: %s", node, state.DiskDetail)
	}
	switch {
	case state.Stalled:
		add(DiskStalled, "the disk of broker %d is stalled: %s", node, state.DiskDetail)
	case state.Withdrawn:
		add(MetadataStale, "broker %d refuses clients until its metadata is current", node)
	case state.Unjoined != nil:
		h.Problems = append(h.Problems, state.Unjoined.Problem())
	case !state.Up:
		add(BrokerDown, "broker %d is down or fenced", node)
	case state.Stopping:
		add(BrokerStopping, "broker %d is shutting down", node)
	default:
		h.Usable = append(h.Usable, node)
		if state.Full {
			h.Full = append(h.Full, node)
		}
	}
}

// AddQuorum checks the controller quorum. changing is set while its voters change.
func (h *Check) AddQuorum(r Redundancy, changing bool) {
	add := func(message string) {
		h.Problems = append(h.Problems, MetadataQuorum.Problem(Subject{}, message))
	}
	if !r.Led { // then this broker's view is unreliable
		const message = "the controller quorum has no leader"
		add(message)
		for i := range h.Brokers {
			h.Brokers[i].Blockers = append(h.Brokers[i].Blockers, AsBlocker(MetadataQuorum, message))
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
			p := AsBlocker(MetadataQuorum, message)
			p.Unavoidable = len(r.InSync) == r.Members && !changing
			b.Blockers = append(b.Blockers, p)
		}
	}
}

// The problems of partitions are built once, since a check may add them for every partition and broker.
var (
	offline         = Offline.Problem(Subject{}, "no leader")
	underMinISR     = UnderMinISR.Problem(Subject{}, "fewer replicas in sync than min.insync.replicas")
	underReplicated = UnderReplicated.Problem(Subject{}, "replicas are not in sync")

	onlyReplica         = AsBlocker(SingleReplica, "the only replica is on this broker")
	noMajority          = AsBlocker(Majority, "no majority of the replicas would be in sync")
	noMajorityWithSpace = AsBlocker(DiskFull, "no majority of the replicas would have free disk space")
	belowMinISR         = AsBlocker(MinISR, "fewer replicas than min.insync.replicas would be in sync")
)

// AddPartition checks a partition that should have so many replicas.
func (h *Check) AddPartition(name TopicPartition, r Redundancy, replicas, minInSync int) {
	h.Partitions++
	minInSync = min(minInSync, replicas) // as produce applies it
	switch {
	case !r.Led:
		name.AddTo(&h.Problems, offline)
		h.leaderless = append(h.leaderless, name)
	case len(r.InSync) < minInSync:
		name.AddTo(&h.Problems, underMinISR)
	case len(r.InSync) < replicas:
		name.AddTo(&h.Problems, underReplicated)
	}
	needed := r.Members/2 + 1
	if r.OneSuffices {
		needed = 1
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
		case left < needed:
			p = noMajority
		case countOthers(r.InSync, b.Broker, h.Full) < needed && !slices.Contains(h.Full, b.Broker):
			p = noMajorityWithSpace
		case left < minInSync && left < len(r.InSync):
			p = belowMinISR
		default:
			continue
		}
		p.Unavoidable = len(r.InSync) == replicas && !DiskFull.Is(p)
		name.AddTo(&b.Blockers, p)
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

// AddTo counts the partition for a problem, which is added to the list if it is new.
func (name TopicPartition) AddTo(list *[]Problem, p Problem) {
	i := slices.IndexFunc(*list, func(q Problem) bool { return q.Message == p.Message && q.Unavoidable == p.Unavoidable })
	if i < 0 {
		i, *list = len(*list), append(*list, p)
	}
	at := &(*list)[i]
	at.Partitions++
	if len(at.Examples) == MaxExamples {
		at.Examples = name.makeSpace(at.Examples)
	}
	if len(at.Examples) < MaxExamples {
		at.Examples = append(at.Examples, name.label())
	}
}

// makeSpace removes an example if the partition tells an operator more: it is the first of a user's topic, and the
// example repeats a topic or is internal. The 50 partitions of __consumer_offsets would otherwise hide all others.
func (name TopicPartition) makeSpace(examples []string) []string {
	isInternal := func(topic string) bool { return strings.HasPrefix(topic, "__") }
	isOfTopic := func(example string) bool { return ExampleTopic(example) == name.Topic }
	if isInternal(name.Topic) || slices.ContainsFunc(examples, isOfTopic) {
		return examples
	}
	for i, example := range slices.Backward(examples) {
		repeats := i > 0 && ExampleTopic(examples[i-1]) == ExampleTopic(example)
		if repeats {
			return slices.Delete(examples, i, i+1)
		}
	}
	if i := slices.IndexFunc(examples, isInternal); i >= 0 {
		return slices.Delete(examples, i, i+1)
	}
	return examples
}

// ExampleTopic returns the topic of one of Problem.Examples.
func ExampleTopic(example string) string {
	topic, _, _ := strings.CutLast(example, "-")
	return topic
}

func (name TopicPartition) label() string { return fmt.Sprintf("%s-%d", name.Topic, name.Index) }
