package level

import "fmt"

// Level is a level of the cluster.
type Level int16

// The levels. Numbers are never given twice; CONTRIBUTING.md names the first commit of each.
const (
	One   Level = 1
	Two   Level = 2
	Three Level = 3
	Four  Level = 4
	Five  Level = 5
	Six   Level = 6
	// Newest is the highest level that this program can write.
	Newest = Six
)

// Feature is the name under which the cluster's level is shown to Kafka's clients.
const Feature = "millrace.version"

// Finish is the command that raises the level.
const Finish = "millrace cluster upgrade --finish"

// brings lists for each level what operators and users get with it.
var brings = [Newest + 1][]string{
	Two: {
		"transactions",
		"producer ids that no other cluster gives",
		"checkpoints and manifests that leave room for what later releases add",
	},
	Three: {
		"users, access control lists and quotas",
	},
	Four: {
		"partitions that move to other brokers while they serve",
		"brokers that join, leave and are replaced",
	},
	Five: {
		"large batches that reach the disk once",
		"partitions that survive the loss of a shard's majority",
	},
	Six: {
		"replicas that catch up from snapshots of any size",
		"a limit on producer state",
		"balancing on request, and new topics whose replicas are spread evenly",
		"brokers that reach each other through a third one while their link is broken",
	},
}

// Waiting lists what a cluster at a level gets when its upgrade is finished with this program.
func Waiting(at Level) []string {
	var list []string
	for l := max(at, One) + 1; l <= Newest; l++ {
		list = append(list, brings[l]...)
	}
	return list
}

// Refusal words why something cannot be done yet that needs a later level.
func Refusal(needs, at Level) string {
	return fmt.Sprintf("this needs level %d of the cluster, which is at %d: once every broker runs this release, finish the upgrade with `%s`", needs, at, Finish)
}
