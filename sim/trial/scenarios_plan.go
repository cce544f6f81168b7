package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim"
)

// The values of Plan.Scenarios.
const (
	scenarioIdle     = "idle"
	scenarioFailover = "controller-failover"
	scenarioRackLoss = "rack-loss"
	scenarioRolling  = "rolling-restart"
	scenarioDoubling = "doubling"
)

// Scenarios lists the cluster scenarios, in the order in which a run executes those of its plan.
func Scenarios() []string {
	return []string{scenarioIdle, scenarioFailover, scenarioRackLoss, scenarioRolling, scenarioDoubling}
}

// minRacks is the smallest number of racks of which one can fail without taking a majority along.
const minRacks = 3

// scenarioFeatures may be combined with scenarios. They inject no faults and leave the placement to the cluster.
var scenarioFeatures = []string{Transactions}

// Spec is what a generated plan must have. The seed chooses whatever is zero.
type Spec struct {
	Nodes, Racks        int
	Features, Scenarios []string
}

// Check returns the reason why no plan satisfies s, or nil.
func (s Spec) Check() error {
	if err := CheckNodes(cmp.Or(s.Nodes, 1)); err != nil {
		return err
	}
	if (s.Racks != 0 || len(s.Scenarios) > 0) && s.Nodes < 3 {
		return errors.New("racks and scenarios need a cluster size of 3 or more")
	}
	if s.Racks < 0 || s.Racks > s.Nodes {
		return fmt.Errorf("%d brokers can be in 1 to %d racks", s.Nodes, s.Nodes)
	}
	for _, name := range s.Scenarios {
		if !slices.Contains(Scenarios(), name) {
			return fmt.Errorf("there is no scenario %q; there are %s", name, strings.Join(Scenarios(), ", "))
		}
		if name == scenarioRackLoss && cmp.Or(s.Racks, minRacks) < minRacks {
			return fmt.Errorf("%s needs at least %d racks", name, minRacks)
		}
	}
	for _, name := range s.Features {
		if len(s.Scenarios) > 0 && !slices.Contains(scenarioFeatures, name) {
			return fmt.Errorf("scenarios cannot be combined with %s: their checks expect no other faults or operators", name)
		}
	}
	return CheckFeatures(s.Nodes, s.Features...)
}

// Generate returns the plan of a seed. s must pass Check.
func (s Spec) Generate(seed uint64) *Plan {
	if len(s.Scenarios) > 0 {
		return s.scenarioPlan(seed)
	}
	p := Generate(seed, s.Nodes, s.Features...)
	for _, b := range p.brokers() {
		b.Racks = cmp.Or(s.Racks, b.Racks)
	}
	return p
}

// scenarioPlan returns a plan with three replicas per broker and a light load. Its options are the same for every seed
// and size, so that costs are comparable. The seed chooses the crashes, the placement and all timing.
func (s Spec) scenarioPlan(seed uint64) *Plan {
	const pause = 10 * time.Millisecond
	p := &Plan{
		Seed: seed, Nodes: s.Nodes, Target: minAcked, Scenarios: s.Scenarios,
		World: WorldPlan{Keep: 0.95, DiskTimes: 1},
		Broker: BrokerPlan{
			Lanes: 1, Racks: cmp.Or(s.Racks, minRacks), OffsetsPartitions: 3,
			WALFileBytes: 512 << 10, WALFirstBytes: 64 << 10, WALMaxBytes: 8 << 20,
			CheckpointBytes: 256 << 10, CheckpointInterval: 5 * time.Second,
			CacheBytes: 64 << 10, SmallestChunkBytes: 4096, LargestChunkBytes: 16 << 10,
			IndexInterval: 512, SegmentBytes: 2048, RetentionInterval: time.Minute,
			ReserveHigh: 8 << 20, ReserveLow: 4 << 20, FillRate: -1, ScrubRate: -1, ScrubInterval: time.Hour,
			SessionTimeout: 4 * time.Second, PreferredInterval: 5 * time.Second,
		},
		Topics: []TopicPlan{{Name: "t0", Partitions: int32(s.Nodes), Replicas: 3}},
		Actors: []ActorPlan{
			{Kind: "producer", Idempotent: true, Acks: -1, Depth: 3, Records: 3, Bytes: 400, Pause: pause, Epochs: true},
			{Kind: "producer", Idempotent: true, Acks: -1, Depth: 3, Records: 3, Bytes: 400, Pause: pause, Sticky: true, First: 1},
			{Kind: "consumer", Sessions: true, Epochs: true, Bytes: 1 << 20, Pause: pause, First: 2},
		},
	}
	d := sim.NewDraws(seed, "plan/crashes")
	p.Crashes = drawCrashes(d, p.Target)[:minCrashes]
	for i := range p.Crashes {
		p.Crashes[i].Node = p.drawTarget(d)[0]
	}
	p.balance()
	for _, f := range features {
		if slices.Contains(s.Features, f.name) {
			f.add(sim.NewDraws(seed, "plan/"+f.name), p)
		}
	}
	return p
}

func validateScenarios(p *Plan) error {
	if len(p.Scenarios) == 0 {
		return nil
	}
	if len(p.Topics) == 0 || slices.ContainsFunc(p.Topics, func(t TopicPlan) bool { return t.Replicas < 3 }) {
		return errors.New("scenarios need topics with at least 3 replicas")
	}
	if slices.Contains(p.Scenarios, scenarioDoubling) && !p.balances() {
		return fmt.Errorf("%s needs %s=true", scenarioDoubling, balanceConfig)
	}
	s := Spec{Nodes: p.Nodes, Racks: max(1, p.Broker.Racks), Scenarios: p.Scenarios}
	for _, f := range p.features() {
		if f.name != featureBalancing {
			s.Features = append(s.Features, f.name)
		}
	}
	return s.Check()
}

func fewerScenarios(p *Plan) []*Plan {
	return without(p, len(p.Scenarios), func(c *Plan, from, to int) { c.Scenarios = slices.Delete(c.Scenarios, from, to) })
}

func describeScenarios(p *Plan) (lines []string) {
	for _, name := range p.Scenarios {
		lines = append(lines, "the cluster goes through the scenario "+name)
	}
	return lines
}
