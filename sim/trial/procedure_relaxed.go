package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "relaxed configs" makes topics keep more records while some of their replicas cannot learn of it. All
// records are written after that change, so none may be deleted (P6). It has a cluster of its own, with five brokers:
// two of them are a majority of each partition's replicas, but no controller quorum.

// relaxation has configs that delete records, and a change that keeps them, as alternating names and values.
type relaxation struct{ strict, relaxed []string }

var relaxations = []relaxation{
	{[]string{"retention.ms", "1000"}, []string{"retention.ms", "604800000"}},
	{[]string{"retention.bytes", "1"}, []string{"retention.bytes", "-1"}},
	{[]string{"cleanup.policy", "compact"}, []string{"cleanup.policy", "delete"}},
	{
		[]string{"cleanup.policy", "compact", "min.compaction.lag.ms", "0"},
		[]string{"min.compaction.lag.ms", "604800000"},
	},
}

// relaxedConfigs is the state of that procedure. Its partitions correspond to the relaxations.
type relaxedConfigs struct {
	outages
	// replicas is the assignment of all partitions. The preferred leader always misses the change.
	replicas []int32
}

func relaxConfigs(r *round) {
	x := &relaxedConfigs{t: r.t, d: r.d, session: sim.Pick(r.d, defaultSession, 3*time.Second)}
	r.err = x.inCluster("relaxed-", 5, x.configure, x.run)
}

func (x *relaxedConfigs) configure(b *broker, c *node.Config, nodes int) {
	x.outages.configure(b, c, nodes)
	c.RetentionInterval, c.CleanInterval = 500*time.Millisecond, 500*time.Millisecond
}

func (x *relaxedConfigs) run() {
	x.settle()
	x.replicas = pickSome(x.d, x.ids, 3)
	for _, r := range relaxations {
		p := x.createPartitionOn(x.replicas, 1)
		p.key = []byte("account")
		x.alter(p, r.strict)
	}
	x.sleep(time.Second) // until all replicas have the strict configs

	sim.Pick(x.d, x.writeToStaleLeader, x.catchUpStaleFollower)()
	x.sleep(time.Duration(x.d.Between(2000, 8000)) * time.Millisecond)
	x.split(x.ids)
	x.sleep(3 * time.Second) // until the waiting deletions are decided
	for _, p := range x.partitions {
		x.await(checks.P1, func() error {
			got, err := p.describe(x.c, x.anyAddr())
			return cmp.Or(err, differs("the leader", got.LeaderId, x.replicas[0]))
		})
		x.await(checks.P6, func() error { return x.readBack(p, checks.P6) })
	}
	x.expectDeletions()
}

// writeToStaleLeader relaxes the configs on one side of a network partition, and writes on the other.
func (x *relaxedConfigs) writeToStaleLeader() {
	pair := x.replicas[:2]
	x.log("a leader misses relaxed configs", "brokers", pair)
	x.split(x.except(pair), pair)
	x.relax()
	x.split(pair, x.except(pair))
	x.writeSegments()
}

// catchUpStaleFollower lets a replica get the records, but not the change of the configs that preceded them.
func (x *relaxedConfigs) catchUpStaleFollower() {
	stale, pair := x.replicas[:1], x.replicas[:2]
	x.log("a follower misses relaxed configs", "brokers", stale)
	x.split(x.except(stale))
	x.relax()
	x.writeSegments()
	x.split(x.except(pair))
	x.sleep(2 * time.Second) // until neither of the pair is the controller
	x.split(pair, x.except(pair))
}

// expectDeletions checks that the strict configs delete the records once they apply again.
func (x *relaxedConfigs) expectDeletions() {
	for i, p := range x.partitions {
		x.alter(p, relaxations[i].strict)
	}
	for _, p := range x.partitions {
		x.await(checks.P6, func() error {
			missing, err := x.countMissing(p)
			return cmp.Or(err, differs(fmt.Sprint(p, " has deleted records"), missing > 0, true))
		})
	}
}

// split leaves links only within each group of brokers. Clients use the first group.
func (x *relaxedConfigs) split(groups ...[]int32) {
	for _, from := range x.ids {
		x.brokers[from].absent = !slices.Contains(groups[0], from)
		for _, to := range x.ids {
			hasBoth := func(group []int32) bool { return slices.Contains(group, from) && slices.Contains(group, to) }
			if from == to || slices.ContainsFunc(groups, hasBoth) {
				x.t.world.Heal(x.brokers[from].node, x.brokers[to].node)
			} else {
				x.t.world.Cut(x.brokers[from].node, x.brokers[to].node)
			}
		}
	}
}

func (x *relaxedConfigs) except(ids []int32) []int32 {
	return filter(x.ids, func(id int32) bool { return !slices.Contains(ids, id) })
}

func (x *relaxedConfigs) relax() {
	for i, p := range x.partitions {
		x.alter(p, relaxations[i].relaxed)
	}
}

func (x *relaxedConfigs) alter(p *outagePartition, configs []string) {
	x.await(checks.P1, func() error {
		c := client.New(x.t.host, client.Options{Name: "relaxed-admin", Brokers: []string{x.anyAddr()}})
		defer c.Close()
		return alterConfigs(c, catalog.ResourceTopic, p.topic, configs...)
	})
}

// writeSegments closes at least two segments of each partition.
func (x *relaxedConfigs) writeSegments() {
	for _, p := range x.partitions {
		for i := range 2*outageSegmentBytes/oldRecordBytes + 1 {
			x.await(checks.P1, func() error { return x.write(x.c, p, fmt.Sprintf("%*d", oldRecordBytes, i)) })
		}
	}
}
