//go:build unix

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace/chaos"
	"millrace/cmd/millrace/internal/cli"
)

func TestChaosRefusesBadCommandLines(t *testing.T) {
	input := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(input, []byte("\ufeff"+`{"key":"a","value":"{\"n\":1}"}`+"\r\n\r\n"+`{"key":"a","value":"{\"n\":1}"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	declared := "--at-least-once --from a --to b --input " + input
	for line, want := range map[string]string{
		"sh":                              "follows --",
		"--":                              "must follow --",
		"--restart":                       "--restart requires a program",
		"--minutes 1 -- sh":               "--minutes does not apply",
		"--exactly-once --from a -- sh":   "requires --from and --to",
		"--id value -- sh":                "key, header:NAME or value:FIELD",
		"--override no.such=1 -- sh":      "not a broker config",
		"-- ./no-such-program":            "cannot run",
		declared + " --id value:n -- sh":  `line 3: field n "1" is also in line 1`,
		declared + " --compare all -- sh": "must be records or last",
		declared + " --keys 3 -- sh":      "generated input",
		"--compare last -- sh":            "a comparison requires",
		"--faults kill -- sh":             `unknown fault "kill"`,
		"--instances 4 -- sh":             "at most --partitions",
		declared + " --id header:h -- sh": "line 1: the record has no header h",
	} {
		millrace("", strings.Fields("chaos "+line)...).wantError(t, cli.ExitUsage, want)
	}
}

// TestKilledLeaderLosesNothing runs three broker processes under load, kills a partition's leader, and restarts it.
// The clients' history must be linearizable, and have every acknowledged record.
func TestKilledLeaderLosesNothing(t *testing.T) {
	t.Parallel()
	r := millrace("", "chaos", "--json", "--lasting=kill", "--minutes=0.25", "--bulk=0", "--seed=1", "--dir", t.TempDir())
	var found chaos.Summary
	if err := json.Unmarshal([]byte(r.out), &found); err != nil || r.code != cli.ExitOK {
		t.Fatalf("got %+v and error %v, want a summary without violations", r, err)
	}
	if found.Faults["kill"] != 1 || found.Acknowledged == 0 || found.Operations == 0 {
		t.Errorf("got %+v, want one kill, acknowledged records and checked operations", found)
	}
}
