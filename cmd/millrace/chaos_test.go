//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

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
