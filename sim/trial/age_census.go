package trial

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/census"
	"millrace/sim/internal/checks"
)

const (
	// cycleItems is how many topics, groups, producers and transactional ids a cycle creates.
	cycleItems = 12
	// censusCycles is the number of cycles. The first also creates what a cluster keeps for good.
	censusCycles = 4
)

// censusBounds are the collections that a broker limits by their size and not by age, with the most that all brokers
// may hold (decision 93). They grow in every cycle until they are full.
var censusBounds = map[string]int{
	"batchorder.expired.newer":     oldBrokers * 8 * oldExpired,
	"batchorder.expired.older":     oldBrokers * 8 * oldExpired,
	"batchorder.table.entries":     oldBrokers * 32_768,
	"batchorder.table.forgottenAt": oldBrokers * 32_768,
}

// runCycles creates, uses and deletes state, and waits for its expiry, several times without a restart (R3).
func (x *oldCluster) runCycles() {
	if !x.plan.Cycles {
		return
	}
	var counts []map[string]int
	for cycle := range censusCycles {
		x.runCycle(cycle)
		counts = append(counts, x.takeCensus())
	}
	if leaks := findLeaks(counts, censusBounds); len(leaks) > 0 {
		x.violate(checks.R3, "got growth in each cycle, want none: %s", strings.Join(leaks, "; "))
	}
}

// findLeaks describes what has grown in every cycle after the first, and beyond its bound if it has one. Queues and
// caches vary with the timing, so a single increase is no leak.
func findLeaks(counts []map[string]int, bounds map[string]int) (leaks []string) {
	for _, name := range slices.Sorted(maps.Keys(counts[censusCycles-1])) {
		sizes, grows := []int{counts[0][name]}, true
		for i, c := range counts[1:] {
			sizes = append(sizes, c[name])
			grows = grows && c[name] >= sizes[i]+cycleItems
		}
		if grows && slices.Max(sizes) > bounds[name] {
			leaks = append(leaks, fmt.Sprint(name, " ", sizes))
		}
	}
	return leaks
}

func (x *oldCluster) runCycle(cycle int) {
	const firstID, producers = 1 << 42, 80 // enough for a checkpoint with parts
	var topics []*oldPartition
	for i := range cycleItems {
		p := x.createPartition(x.cycleName(cycle, i), x.ballast.configs...)
		batches := make([]oldBatch, producers)
		for j := range batches {
			batches[j] = x.encode(batch.Header{LeaderEpoch: -1, ProducerID: firstID + int64(j)}, fmt.Sprint(j), 1)
		}
		x.produce(p, batches...)
		x.atLeader(p, "fetch", func(*broker) error { return x.fetchOne(p, 0) })
		x.commit(p.topic, x.busy)
		x.initTransactor(p.topic)
		topics = append(topics, p)
	}
	x.skip(time.Minute) // for a checkpoint, and for uploads
	x.deleteTopics(topics[:cycleItems/2])
	x.skip(day + time.Hour) // the producers of the other topics expire first
	x.deleteTopics(topics[cycleItems/2:])
	// Expiry, the grace period of the bucket and that of tombstones follow one another.
	for _, d := range []time.Duration{8 * day, 2 * day, 2 * day} {
		x.skip(d)
	}
}

func (x *oldCluster) deleteTopics(topics []*oldPartition) {
	for _, p := range topics {
		x.ask("delete "+p.topic, func() error {
			if err := x.c.DeleteTopic(p.topic); !client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
				return err
			}
			return nil
		})
	}
}

// cycleName returns a new name. The metadata records the deletions of topics in a fixed number of slots, which a few
// cycles would not fill, so later cycles choose names from the slots of the first.
func (x *oldCluster) cycleName(cycle, item int) string {
	for n := 0; ; n++ {
		name := fmt.Sprint("cycle-", cycle, "-", item, "-", n)
		if cycle == 0 || x.ended() || node.Newest(x.site.own[0].running).LastDeletion(name) != 0 {
			return name
		}
	}
}

// takeCensus returns the sizes of the brokers' collections, and the numbers of their series, files and objects.
func (x *oldCluster) takeCensus() map[string]int {
	counts := map[string]int{}
	for _, b := range x.site.own {
		x.await("take a census", func() error {
			return b.call("harness: census", func(running *node.Broker) error {
				for _, m := range running.Metrics() {
					counts["series of "+m.Name] += len(m.Samples)
				}
				census.Add(counts, running)
				return nil
			})
		})
		for _, name := range b.node.Files() {
			directory, _, _ := strings.Cut(name, "/")
			counts["files in "+directory]++
		}
	}
	if x.bucket != nil {
		for name := range x.bucket.objects.All {
			prefix, _, _ := strings.Cut(string(name), "/")
			counts["objects in "+prefix]++
		}
	}
	// The cache of topic configs is emptied at twice the topics plus 64 entries, which takes more cycles than these.
	maps.DeleteFunc(counts, func(name string, _ int) bool { return strings.Contains(name, "core.cachedTopicConfig") })
	x.t.host.Log.Debug("age: census", "counts", counts)
	return counts
}
