package simcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// storedPlan has one broker and transactions.
const storedPlan = "--plan testdata/transactions.plan"

func TestFlagsAreHonouredOrRefused(t *testing.T) {
	for args, want := range map[string]string{
		"--beyond --mirror":                  "recovered cluster",
		storedPlan + " --tiering":            "has no tiered storage",
		storedPlan + " --nodes 3":            "has 1",
		"why 1 --nodes 2":                    "1 broker, or 3 to 1000",
		"--nodes 1001":                       "1 broker, or 3 to 1000",
		"--nodes 7 --beyond":                 "needs 3 or 5 brokers",
		"--racks 3":                          "cluster size of 3 or more",
		"--nodes 4 --racks 5":                "1 to 4 racks",
		"--nodes 9 --scenario all,flood":     `no scenario "flood"`,
		"--nodes 9 --scenario all --racks 2": "at least 3 racks",
		"--nodes 9 --scenario idle --moves":  "cannot be combined",
		"--seeds 4-5 --seed 1 --print-plan":  "--seed has no effect with --seeds",
		"--moves --nodes 1":                  "--moves has no effect with --nodes 1",
		"--beyond --nodes 1 --print-plan":    "--beyond has no effect with --nodes 1",
		"--twice --print-plan":               "--twice has no effect with --print-plan",
	} {
		if code, _, got := execute(t, false, strings.Fields(args)...); code != cli.ExitUsage || !strings.Contains(got, want) {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", args, code, got, cli.ExitUsage, want)
		}
	}
	for args, fields := range map[string]string{
		"--beyond --transactions --queues":        "Beyond Transactions Queues",
		"--nodes 8 --racks 4 --queues":            "Racks Queues",
		"--nodes 8 --scenario all --transactions": "Racks Scenarios Transactions",
		"--beyond --moves":                        "Beyond Moves",
		"--tables --tiering":                      "Tables Tiering",
		"--moves --tiering --mirror":              "Moves Builds Tiering Mirror",
	} {
		_, plan, errs := execute(t, false, strings.Fields(args+" --print-plan")...)
		for field := range strings.FieldsSeq(fields) {
			if !strings.Contains(plan, `"`+field+`":`) {
				t.Errorf("%s: got %s%s, want a plan with %s", args, plan, errs, field)
			}
		}
	}
}

func TestFlagsCombine(t *testing.T) {
	t.Setenv("MILLRACE_TEST_MAIN", "1")
	log := filepath.Join(t.TempDir(), "log")
	for args, want := range map[string]string{
		"--seed 1 --nodes 1 --twice":                      "the same trace hash",
		storedPlan + " --nodes 1 --transactions --twice":  "the same trace hash",
		storedPlan + " --seed 77 --print-plan":            `"Seed": 77,`,
		storedPlan + " --seeds 4-5 --shrink --log " + log: "2 passed",
		"--seeds 4-5 --print-plan":                        `"Seed": 5,`,
	} {
		if code, out, errs := execute(t, false, strings.Fields(args)...); code != 0 || !strings.Contains(out+errs, want) {
			t.Errorf("%s: got exit code %d and %s%s, want 0 and %q", args, code, out, errs, want)
		}
	}
	if text, err := os.ReadFile(log); len(text) == 0 {
		t.Errorf("got no log (%v), want that of the range's first seed", err)
	}
}
