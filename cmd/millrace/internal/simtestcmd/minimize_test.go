package simtestcmd

import (
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func TestMinimizeHasAFreshGuestForEachAttempt(t *testing.T) {
	t.Parallel()
	const replay = "--run '^TestNeedsOneFault$' --seed 1 --env 'MILLRACE_CHAOS_FAULTS=d'"
	expect(t, command(t, "--run", "NeedsOneFault", "--minimize"), cli.ExitFailed,
		"seed 1 minimized: 1 of 5 faults: d\n", replay, "1 run: 0 passed, 1 failed")
	expect(t, command(t, "--run", "NeedsOneFault", "--minimize", "--json", "--env", "MILLRACE_CHAOS_FAULTS=c,d"),
		cli.ExitFailed, `"minimized"`, "attempt 1 of this guest lost a record with d", replay)
	expect(t, command(t, "--run", "Subtests/bad", "--minimize"), cli.ExitFailed, "no faults of millracetest.Chaos")
}
