package level

import "fmt"

// Level is a cluster feature level.
type Level int16

// The levels. Numbers are never reused; CONTRIBUTING.md names the first commit of each.
const (
	One      Level = 1
	Two      Level = 2
	Three    Level = 3
	Four     Level = 4
	Five     Level = 5
	Six      Level = 6
	Seven    Level = 7
	Eight    Level = 8
	Nine     Level = 9
	Ten      Level = 10
	Eleven   Level = 11
	Twelve   Level = 12
	Thirteen Level = 13
	Fourteen Level = 14
	// Newest is the highest level that this release can write.
	Newest = Fourteen
	// Oldest is the lowest level at which this release runs. The data of a lower one is migrated at the start.
	Oldest = Thirteen
)

// OldestRelease is the release whose highest level is Oldest.
const OldestRelease = "0.8.0"

// lastReleases has the last release that runs at each level below Oldest, from level 11 on. The first entry also runs
// at all lower levels.
var lastReleases = [Oldest - Eleven]string{"0.7.0", OldestRelease}

// LastRelease returns the last release that runs at a level below Oldest.
func LastRelease(at Level) string { return lastReleases[max(at, Eleven)-Eleven] }

// Feature is the name under which Kafka clients see the feature level.
const Feature = "millrace.version"

// Finish is the command that raises the level.
const Finish = "millrace cluster upgrade --finish"

// brings lists for each level above Oldest what operators and users get with it.
var brings = [Newest + 1][]string{
	Fourteen: {
		"concurrent requests of the old AlterConfigs API that leave one set of configs",
		"groups and transactional ids that stay charged to their creator when their coordinator changes",
	},
}

// Waiting lists the features that a cluster at a level gains when its upgrade to this release is finished.
func Waiting(at Level) []string {
	var list []string
	for l := max(at, One) + 1; l <= Newest; l++ {
		list = append(list, brings[l]...)
	}
	return list
}

// Refusal returns the error message for an operation that requires a higher level.
func Refusal(needs, at Level) string {
	return fmt.Sprintf("this requires feature level %d, but the cluster is at level %d: once every broker runs this release, finish the upgrade with `%s`", needs, at, Finish)
}
