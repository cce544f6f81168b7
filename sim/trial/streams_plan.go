package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
)

// StreamsPlan is a streams group. Its topology reads a source topic in subtopology 0, and a repartition topic in
// subtopology 1. Both have a changelog.
type StreamsPlan struct {
	// Partitions is the number of partitions of the source topic. Repartitions is that of the repartition topic, or 0
	// if the coordinator derives it.
	Partitions   int32
	Repartitions int32 `json:",omitempty"`
	Standbys     int
	// Session and Rebalance are the timeouts. Delay is the initial rebalance delay, Interval the assignment interval.
	Session, Rebalance, Delay, Interval time.Duration
	Members                             []StreamsMemberPlan
}

// StreamsMemberPlan is a stream thread.
type StreamsMemberPlan struct {
	Process int
	Static  bool `json:",omitempty"`
	// Slow is the longest time that it takes to revoke tasks.
	Slow time.Duration
	// Restless is the probability that the member leaves, crashes or stalls after a heartbeat. Drops is the probability
	// that it loses a response.
	Restless, Drops float64
}

// The names of the group and its topics.
const (
	streamsGroup       = "app"
	streamsInput       = "app-input"
	streamsRepartition = "app-repartition"
)

func streamsChangelog(subtopology string) string { return "app-" + subtopology + "-changelog" }

func addStreams(d *sim.Draws, p *Plan) {
	millis := func(low, high int64) time.Duration { return time.Duration(d.Skewed(low, high)) * time.Millisecond }
	x := &StreamsPlan{
		Partitions:   int32(d.Between(1, 3)),
		Repartitions: sim.Pick[int32](d, 0, 0, 2, 3),
		Standbys:     sim.Pick(d, 0, 1, 1, 1, 2),
		Session:      millis(1500, 4000),
		Rebalance:    millis(2500, 5000),
		Delay:        millis(1, 500),
		Interval:     millis(1, 500),
	}
	for process := range int(d.Between(2, 3)) {
		static := d.Chance(0.25)
		for range sim.Pick(d, 1, 2, 2) {
			x.Members = append(x.Members, StreamsMemberPlan{Process: process, Static: static, Slow: millis(100, 1200),
				Restless: float64(d.Between(10, 100)) / 1000, Drops: sim.Pick(d, 0, 0.05, 0.2)})
		}
	}
	p.Streams = x
}

func validateStreams(p *Plan) error {
	x := p.Streams
	if x != nil && (x.Partitions < 1 || x.Repartitions < 0 || x.Standbys < 0 || x.Standbys > 2 || len(x.Members) == 0 ||
		x.Session < time.Second) {
		return errors.New("a streams group needs a partition, a member, 0 to 2 standbys, and a session timeout of at least 1s")
	}
	return nil
}

// fewerStreams returns variants of p without the streams group, with one member fewer, and with single features
// disabled.
func fewerStreams(p *Plan) []*Plan {
	if p.Streams == nil {
		return nil
	}
	changes := []func(*Plan){func(c *Plan) { c.Streams = nil }}
	for i := range len(p.Streams.Members) - 1 {
		changes = append(changes, func(c *Plan) { c.Streams.Members = slices.Delete(c.Streams.Members, i+1, i+2) })
	}
	changes = append(changes,
		func(c *Plan) { c.Streams.Partitions, c.Streams.Repartitions = 1, 0 },
		func(c *Plan) { c.Streams.Standbys = 0 })
	for i := range p.Streams.Members {
		changes = append(changes,
			func(c *Plan) { c.Streams.Members[i].Restless = 0 },
			func(c *Plan) { c.Streams.Members[i].Drops = 0 },
			func(c *Plan) { c.Streams.Members[i].Static = false })
	}
	return variants(p, changes)
}

func describeStreams(p *Plan) []string {
	x := p.Streams
	if x == nil {
		return nil
	}
	return []string{fmt.Sprintf("a streams group with %s has %s, each with %s", plural(len(x.Members), "member"),
		plural(len(x.tasks()), "task"), plural(x.Standbys, "standby replica"))}
}

func (x *StreamsPlan) repartitions() int32 { return cmp.Or(x.Repartitions, x.Partitions) }

// tasks lists the tasks that the topology must have.
func (x *StreamsPlan) tasks() (list []client.Task) {
	for subtopology, count := range []int32{x.Partitions, x.repartitions()} {
		for p := range count {
			list = append(list, client.Task{Subtopology: fmt.Sprint(subtopology), Partition: p})
		}
	}
	return list
}

// inputOf returns the partition that a task reads.
func inputOf(task client.Task) client.TopicPartition {
	if task.Subtopology == "0" {
		return client.TopicPartition{Topic: streamsInput, Partition: task.Partition}
	}
	return client.TopicPartition{Topic: streamsRepartition, Partition: task.Partition}
}

func (x *StreamsPlan) topology(replicas int16) *wire.StreamsGroupHeartbeatRequestTopology {
	type topics = []wire.StreamsGroupHeartbeatRequestTopicInfo
	changelog := func(subtopology string) topics {
		return topics{{Name: streamsChangelog(subtopology), ReplicationFactor: replicas,
			TopicConfigs: []wire.StreamsGroupHeartbeatRequestKeyValue{{Key: "cleanup.policy", Value: "compact"}}}}
	}
	return &wire.StreamsGroupHeartbeatRequestTopology{Subtopologies: []wire.StreamsGroupHeartbeatRequestSubtopology{
		{
			SubtopologyId:         "0",
			SourceTopics:          []string{streamsInput},
			RepartitionSinkTopics: []string{streamsRepartition},
			StateChangelogTopics:  changelog("0"),
		},
		{
			SubtopologyId: "1",
			RepartitionSourceTopics: topics{
				{Name: streamsRepartition, Partitions: x.Repartitions, ReplicationFactor: replicas},
			},
			StateChangelogTopics: changelog("1"),
		},
	}}
}
