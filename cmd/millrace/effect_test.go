package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
)

// allCommands returns c and the commands below it, including hidden ones.
func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

func TestEveryCommandDeclaresItsEffect(t *testing.T) {
	for _, c := range allCommands(rootCommand(cli.NewSession(cli.Streams{}))) {
		isFamily := c.HasSubCommands() && cli.DeclaresEffect(c)
		if !isFamily && cli.DescribeEffect(c) == "" {
			t.Errorf("%s: got no effect, want Annotations with cli.Reads or cli.Changes, or a call of Session.Destroys", c.CommandPath())
		}
	}
}

func TestHelpShowsTheEffect(t *testing.T) {
	for command, want := range map[string]string{
		"topic list":   "Effect: reads. Usage:",
		"topic create": "Effect: changes. Usage:",
		"remote check": "Effect: reads; destroys with --repair. On a terminal",
		"schema check": "Effect: reads; changes with --repair. Usage:",
		"topic delete": "Effect: destroys. On a terminal it asks before it destroys. Usage:",
		"acl import":   "Effect: changes; destroys with --replace. On a terminal",
	} {
		r := millrace("", strings.Fields(command+" --help")...)
		if got := strings.Join(strings.Fields(r.out), " "); !strings.Contains(got, want) {
			t.Errorf("%s --help: got %q, want it to contain %q", command, got, want)
		}
	}
}
