package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
)

// TestHelpFits prints the help of every command and measures its lines.
func TestHelpFits(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		path := strings.Fields(c.CommandPath())[1:]
		r := millrace("", append(path, "--help")...)
		if r.code != cli.ExitOK || !strings.Contains(r.out, "Usage:") {
			t.Errorf("%s --help: %+v", c.CommandPath(), r)
		}
		for _, line := range strings.Split(r.out, "\n") {
			if n := len([]rune(strings.ReplaceAll(line, "\t", "        "))); n > 80 {
				t.Errorf("%s --help has a line of %d columns: %s", c.CommandPath(), n, line)
			}
		}
		seen := map[string]bool{}
		for _, sub := range c.Commands() {
			if seen[sub.Name()] {
				t.Errorf("%s has the command %s twice", c.CommandPath(), sub.Name())
			}
			seen[sub.Name()] = true
			visit(sub)
		}
	}
	root := rootCommand(cli.NewSession(cli.Streams{}))
	root.InitDefaultCompletionCmd()
	visit(root)
}

// TestSuggestions mistypes commands, or uses the words of other tools.
func TestSuggestions(t *testing.T) {
	for typed, meant := range map[string]string{
		"topics":        "did you mean `millrace topic`?",
		"consum x":      "did you mean `millrace consume`?",
		"topic rm x":    "did you mean `millrace topic delete`?",
		"server":        "did you mean `millrace start`?",
		"bench prodcue": "did you mean `millrace bench produce`?",
		"describe x":    "`millrace topic describe`",
	} {
		millrace("", strings.Fields(typed)...).wantError(t, cli.ExitUsage, "there is no command", meant)
	}
	if r := millrace("", "xylophone"); strings.Contains(r.err, "mean") {
		t.Errorf("%+v", r)
	}
}
