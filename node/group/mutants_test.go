//go:build mutants

package group

import (
	"testing"

	"pgregory.net/rapid"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound plants those of this room's bugs one by one that its tests show sooner than whole runs (sim/trial); the
// model or the script must find each.
func TestMutantsAreFound(t *testing.T) {
	script := func(name string) func(testing.TB) {
		return func(t testing.TB) { runScript(t, "testdata/"+name+".txt") }
	}
	model := func(run func(*rapid.T)) func(testing.TB) {
		return func(t testing.TB) { rapid.Check(t, run) }
	}
	migration := script("consumer-migration")
	for name, test := range map[string]func(testing.TB){
		"group-assigned-before-released":  model(runConsumerModel),
		"group-migrated-without-claims":   migration,
		"group-migrated-with-old-target":  migration,
		"group-downgraded-with-timers":    model(runMigrationModel),
		"group-downgraded-with-target":    migration,
		"group-offsets-expire-while-used": script("consumer-expiry"),
		"group-static-member-locked-out":  script("consumer-static"),

		"streams-task-not-awaited":      model(runStreamsModel),
		"streams-standby-beside-active": model(runStreamsModel),

		"group-transaction-generation-ignored": script("transactions"),
		"group-missed-generation-accepted":     script("returns"),
	} {
		mutanttest.Search(t, name, 20, func(seed uint64) error { return mutanttest.PropertyFailure(seed, test) })
	}
}
