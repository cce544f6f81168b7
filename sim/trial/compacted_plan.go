package trial

import (
	"fmt"
	"time"

	"millrace/sim"
)

// CompactedPlan describes a compacted topic with its producers and consumers.
type CompactedPlan struct {
	Name       string
	Partitions int32
	// Replicas is the replication factor; 0 selects that of the plan's first topic.
	Replicas int16
	// DeleteRetention is delete.retention.ms. Configs are additional topic configs, as alternating names and values.
	DeleteRetention time.Duration
	Configs         []string `json:",omitempty"`
	// Deletes selects cleanup.policy=compact,delete.
	Deletes bool `json:",omitempty"`
	// Keepers are the producers. Rebuilders are consumers that repeatedly read a partition from start to end.
	Keepers, Rebuilders []ActorPlan
	// Keys is the maximum number of distinct keys per producer.
	Keys int64
}

// addCompacted adds a compacted topic.
func addCompacted(d *sim.Draws, p *Plan) {
	c := CompactedPlan{Name: "compacted", Partitions: int32(d.Between(1, 2)), Keys: d.Skewed(1, 60)}
	c.DeleteRetention = time.Duration(sim.Pick(d, 0, d.Skewed(1, 1000), d.Skewed(500, 20_000), 60_000)) * time.Millisecond
	c.Configs = []string{"min.cleanable.dirty.ratio", sim.Pick(d, "0", "0.1", "0.5")}
	if d.Chance(0.3) {
		c.Configs = append(c.Configs, "max.compaction.lag.ms", fmt.Sprint(d.Skewed(1, 5000)))
	} else if d.Chance(0.3) {
		c.Configs = append(c.Configs, "min.compaction.lag.ms", fmt.Sprint(d.Skewed(1, 1000)))
	}
	c.Deletes = d.Chance(0.2)
	if c.Deletes {
		c.Configs = append(c.Configs, "retention.bytes", fmt.Sprint(d.Skewed(2000, 50_000)))
	}
	for range d.Between(1, 2) {
		c.Keepers = append(c.Keepers, ActorPlan{
			Idempotent: d.Chance(0.8),
			Acks:       -1,
			Depth:      int(d.Between(1, 4)),
			Records:    d.Skewed(1, 12),
			Bytes:      d.Skewed(20, 800),
			Pause:      time.Duration(d.Skewed(300, 30_000)) * time.Microsecond,
			OldVersion: d.Chance(0.3),
			Codec:      int(sim.Pick(d, 0, 0, 0, d.Between(1, 4))),
			First:      int(d.Below(int64(p.Nodes))),
		})
	}
	for range d.Between(1, 2) {
		c.Rebuilders = append(c.Rebuilders, ActorPlan{
			Pause:      time.Duration(d.Skewed(1000, 300_000)) * time.Microsecond,
			Sessions:   d.Chance(0.5),
			Bytes:      d.Skewed(500, 1<<20),
			OldVersion: d.Chance(0.3),
			First:      int(d.Below(int64(p.Nodes))),
		})
	}
	p.Compacted = append(p.Compacted, c)
	for _, b := range p.brokers() {
		b.CleanInterval = time.Duration(d.Skewed(100, 3000)) * time.Millisecond
		b.CleanMemory = sim.Pick(d, int64(0), d.Skewed(1, 5000))
	}
}

// configs returns all configs of the topic, as alternating names and values.
func (c *CompactedPlan) configs() []string {
	policy := "compact"
	if c.Deletes {
		policy = "compact,delete"
	}
	return append([]string{
		"cleanup.policy", policy, "delete.retention.ms", fmt.Sprint(c.DeleteRetention.Milliseconds()),
	}, c.Configs...)
}

// wallClockJumps reports whether the plan makes wall clocks jump. Deadlines such as tombstone expiry are then
// unpredictable.
func (p *Plan) wallClockJumps() bool { return p.World.WallJumps > 0 || p.hasFault(faultWall) }

// fewerCompacted returns variants of p with some compacted topics removed.
func fewerCompacted(p *Plan) []*Plan {
	return without(p, len(p.Compacted), func(c *Plan, from, to int) {
		c.Compacted = append(c.Compacted[:from], c.Compacted[to:]...)
	})
}

// workloadReplicas returns the replication factor for the topics of workloads. It is that of the first topic, so it
// varies between seeds and suits the plan's faults.
func (p *Plan) workloadReplicas() int16 { return max(1, p.Topics[0].Replicas) }
