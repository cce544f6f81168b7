package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
)

// TestHelpFits prints the help of every command and measures its lines.
func TestHelpFits(t *testing.T) {
	skipTextCheck(t)
	t.Parallel()
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		path := strings.Fields(c.CommandPath())[1:]
		r := millrace("", append(path, "--help")...)
		if r.code != cli.ExitOK || !strings.Contains(r.out, "Usage:") {
			t.Errorf("%s --help: %+v", c.CommandPath(), r)
		}
		if strings.Contains(r.out, "[=true|false]") {
			t.Errorf("%s --help: got %s, want switches without their values", c.CommandPath(), r.out)
		}
		for line := range strings.SplitSeq(r.out, "\n") {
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
		"broker list":   "did you mean `millrace cluster describe`?",
		"describe x":    "`millrace topic describe`",
	} {
		millrace("", strings.Fields(typed)...).wantError(t, cli.ExitUsage, "unknown command", meant)
	}
	for typed, meant := range map[string]string{
		"topic creat x --brokers 127.0.0.1:1": "did you mean `millrace topic create`?",
		"topc create x --partitions 3":        "did you mean `millrace topic`?",
	} {
		millrace("", strings.Fields(typed)...).wantError(t, cli.ExitUsage, "unknown command", meant)
	}
	millrace("", "topic", "--brokerz", "x").wantError(t, cli.ExitUsage, "unknown flag: --brokerz")
	if r := millrace("", "xylophone"); strings.Contains(r.err, "mean") {
		t.Errorf("%+v", r)
	}
}

// TestAliases checks that the words of Kafka's tools and of rpk reach the right commands.
func TestAliases(t *testing.T) {
	for alias, want := range map[string]string{
		"broker decommission": "broker drain", "broker unregister": "broker remove", "reassign": "move", "reassign list": "move list",
		"reassign-partitions generate": "move plan", "reassign execute": "move start", "balancer status": "balance status",
		"txn list": "transaction list", "acl delete": "acl remove", "quota delete": "quota remove", "user create": "user add",
		"topic add-partitions": "topic alter", "group lag": "group describe",
	} {
		c, rest, err := rootCommand(cli.NewSession(cli.Streams{})).Find(strings.Fields(alias))
		if err != nil || len(rest) > 0 || c.CommandPath() != "millrace "+want {
			t.Errorf("%s: got %s with %q and error %v, want %s", alias, c.CommandPath(), rest, err, want)
		}
	}
	millrace("", "decommission").wantError(t, cli.ExitUsage, "did you mean `millrace broker drain`?")
	millrace("", "broker", "decomission").wantError(t, cli.ExitUsage, "did you mean `millrace broker decommission`?")
}
