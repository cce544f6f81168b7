package simcmd

import (
	"runtime"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func TestLargePlansAreRefusedInBoundedMemory(t *testing.T) {
	const maxAllocated = 300 << 20
	for _, c := range []struct{ text, want string }{
		{"rehearse: [" + strings.Repeat("a,", 2<<20) + "]", "too large for a plan"},
		{`{"faults":[` + strings.Repeat("{},", 1<<20) + "{}]}", "too large for a plan"},
		{"rehearse: [" + strings.Repeat("a,", maxPlanBytes/2-10) + "]", "unknown scenario"},
		{"{rehearse: calm, " + strings.Repeat("a,", 4000) + "}", "unknown field"},
	} {
		file := save(t, c.text)[0]
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		code, _, got := execute(t, false, "--plan", file)
		runtime.ReadMemStats(&after)
		if code != cli.ExitFailed || !strings.Contains(got, c.want) {
			t.Errorf("%.20s: got exit code %d and %.200q, want %d and %q", c.text, code, got, cli.ExitFailed, c.want)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > maxAllocated {
			t.Errorf("%.20s: got %d bytes allocated, want at most %d", c.text, allocated, maxAllocated)
		}
	}
}
