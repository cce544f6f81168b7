//go:build unix

package harness

import (
	"math/rand/v2"
	"time"
)

// kind is a kind of fault. The names appear in JSON.
type kind string

const (
	loseProduceResponse kind = "lose-produce-response"
	loseCommitResponse  kind = "lose-commit-response"
	failProduce         kind = "fail-produce"
	failCommit          kind = "fail-commit"
	moveLeader          kind = "move-leader"
	moveCoordinator     kind = "move-coordinator"
	killBroker          kind = "kill-broker"
	powerOffBroker      kind = "power-off-broker"
	stopBroker          kind = "stop-broker"
	pauseBroker         kind = "pause-broker"
	isolateBroker       kind = "isolate-broker"
	resetConnections    kind = "reset-connections"
	killBeforeOutput    kind = "kill-before-output"
	killBeforeCommit    kind = "kill-before-commit"
)

// step is one fault of a plan.
type step struct {
	kind kind
	// pick selects the partition, broker or error code.
	pick int32
	// gap precedes the fault. A broker fault lasts for length.
	gap, length time.Duration
}

// plan returns the faults of a run. Each round has every class of fault, so the seed does not decide whether a bug can show.
func plan(o *Options) []step {
	random := rand.New(rand.NewPCG(o.Seed, 0))
	oneOf := func(kinds ...kind) kind { return kinds[random.IntN(len(kinds))] }
	millis := func(from, to int) time.Duration { return time.Duration(from+random.IntN(to-from)) * time.Millisecond }
	var steps []step
	for range o.Rounds {
		kinds := []kind{loseProduceResponse, loseProduceResponse, loseCommitResponse, failProduce, failCommit,
			oneOf(killBroker, powerOffBroker, stopBroker), oneOf(pauseBroker, isolateBroker, resetConnections)}
		if o.Nodes > 1 {
			kinds = append(kinds, moveLeader, moveCoordinator)
		}
		if o.Restart {
			kinds = append(kinds, killBeforeOutput, killBeforeCommit)
		}
		random.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
		for _, k := range kinds {
			steps = append(steps, step{k, random.Int32(), millis(200, 500), millis(300, 1200)})
		}
	}
	return steps
}
