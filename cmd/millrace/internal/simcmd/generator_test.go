package simcmd

import (
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func TestFlagsAreHonouredOrRefused(t *testing.T) {
	for args, want := range map[string]string{
		"--beyond --moves":      "which brokers hold the replicas",
		"--beyond --mirror":     "recovered cluster",
		"--beyond --nodes 1":    "needs 3 or 5 brokers",
		"--moves --nodes 1":     "needs 3 or 5 brokers",
		"--plan p --tiering":    "whole plan from a file",
		"--seeds 1-2 --trace t": "runs many seeds",
		"--seed 1 --twice":      "needs --seeds",
	} {
		if code, _, got := execute(t, false, strings.Fields(args)...); code != cli.ExitUsage || !strings.Contains(got, want) {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", args, code, got, cli.ExitUsage, want)
		}
	}
	for args, fields := range map[string]string{
		"--beyond --transactions --queues": "Beyond Transactions Queues",
		"--moves --tiering --mirror":       "Moves Builds Tiering Mirror",
	} {
		_, plan, errs := execute(t, false, strings.Fields(args+" --print-plan")...)
		for field := range strings.FieldsSeq(fields) {
			if !strings.Contains(plan, `"`+field+`":`) {
				t.Errorf("%s: got %s%s, want a plan with %s", args, plan, errs, field)
			}
		}
	}
}
