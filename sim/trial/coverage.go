package trial

import (
	"slices"
	"strings"

	"millrace/node/shard"
)

// Kinds lists the keys of Result.Fired that a large range of seeds is expected to cover.
func Kinds() []string {
	return []string{
		"crash/power", "crash/kill", "crash loop", "pause", "node lost for good", "restart in order",
		"start with other options", "point/yield", "point/send", "point/write", "point/sync", "point/synced",
		"point/name", "point/removed", "lost/write", "lost/torn", "lost/name", "lost/orphan", "sync failed",
		"durable write failed", "write failed", "no space", "disk nearly full", "slow/disk.write", "slow/disk.sync",
		"stuck disk", "bit rot", "rot on read", "bad sector", "bad sector read", "stale read", "misdirected write",
		"misdirected write to the log", "acknowledged write gone after a power cut", "priority change",
		"disk replaced", "disk restored", "refused", "reset", "reset of a pair", "half-open", "cut", "clog",
		"clog one way", "slow link", "slow chunk", "reader stands still", "repeated after a lost answer",
		"wall clock forward", "wall clock back", "drift", "leader transfer", "topic created", "topic deleted",
		"partition added", "nearly full disk under groups", "nearly full follower", "repairing leader",
		"majority lost", "move asked for", "move cancelled", lastingLink, lastingOneWay, lastingIsolated, lastingDead,
		lastingDistant, lastingHungDisk, lastingSlowDisk, lastingSlowDisks, lastingSlowNames,
		"slow look-up", "failed look-up", "stale look-up", "new address", "swapped addresses",
	}
}

// Keys of Result.Reached that are the evidence of a feature.
const (
	reachedBrokerLost       = "(brokers) lost"
	reachedAutomaticMove    = "(balance) partition reassigned by the cluster"
	reachedMembershipChange = "(membership) change begun"
)

// Features lists the features and families of faults that default seeds draw.
func Features() (names []string) {
	for _, f := range features {
		if f.chance > 0 {
			names = append(names, f.name)
		}
	}
	return names
}

// Pairs returns each pair of the named features that is not excluded, as "a + b" in alphabetical order.
func Pairs(names []string) (pairs []string) {
	names = slices.Sorted(slices.Values(names))
	for i, a := range names {
		for _, b := range names[i+1:] {
			if whyExcluded(a, b) == "" {
				pairs = append(pairs, a+" + "+b)
			}
		}
	}
	return pairs
}

// Exercised lists the features of the plan that took effect. A fault that was due after the load did not, for example.
func (r *Result) Exercised() (names []string) {
	for _, f := range r.Plan.features() {
		if slices.ContainsFunc(f.evidence, func(key string) bool { return r.Fired[key]+r.Reached[key] > 0 }) {
			names = append(names, f.name)
		}
	}
	return names
}

// reached builds Result.Reached from the brokers' log messages and the counters of the oracle and the workloads.
func (t *trial) reached() map[string]int {
	r := make(map[string]int)
	for message, n := range t.world.Reached() {
		id, rest, ok := strings.Cut(message, " ")
		isHex := ok && strings.Trim(id, "0123456789abcdef") == ""
		isArticle := id == "a" && !strings.HasPrefix(rest, "stepped")
		if isHex && !isArticle {
			message = "replica " + rest // Raft messages start with a replica id; drop it to count them together
		}
		r[message] += n
	}
	r["(records) acknowledged"], r["(records) read"] = t.oracle.acked, t.oracle.reads
	r["(segments) rolled"], r["(checkpoints) taken"] = t.rolls(), t.checkpoints()
	r[reachedBrokerLost] = len(t.brokers) - len(t.liveBrokers())
	for _, b := range t.brokers {
		for _, name := range b.node.Created() {
			if strings.HasPrefix(name, shard.SparesDir) {
				r["(segments) deleted, their files kept for others"]++
			}
		}
	}
	r["(acknowledgements) compared with what a power cut would leave"] = t.durability.compared
	if t.durability != nil && t.durability.externalTails > 0 {
		r["(logs) seen to end with a batch that lies in a segment"] = t.durability.externalTails
	}
	for _, w := range t.workloads {
		w.coverage(r)
	}
	epochs := make(map[partitionKey]int)
	for k := range t.oracle.leaders {
		epochs[partitionKey{k.topic, k.partition}]++
	}
	for _, n := range epochs {
		r["(leadership) moved to another epoch"] += n - 1
	}
	for _, l := range t.partitions() {
		if l.start > 0 {
			r["(log start) moved"]++
		}
	}
	return r
}
