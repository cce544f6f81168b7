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
	if err := os.WriteFile(input, []byte("\ufeff"+`{"key":"a"}`+"\r\n\r\n"+`{"key":"a"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	declared := "--at-least-once --from a --to b --input " + input
	for line, want := range map[string]string{
		"sh":                              "follows --",
		"--":                              "must follow --",
		"--restart":                       "--restart requires a program",
		"--minutes 1 -- sh":               "--minutes does not apply",
		"--exactly-once --from a -- sh":   "requires --from and --to",
		"--id value -- sh":                "key or header:NAME",
		"--override no.such=1 -- sh":      "not a broker config",
		"-- ./no-such-program":            "cannot run",
		declared + " -- sh":               `line 3: key "a" is also in line 1`,
		declared + " --id header:h -- sh": "line 1: the record has no header h",
	} {
		millrace("", strings.Fields("chaos "+line)...).wantError(t, cli.ExitUsage, want)
	}
}
