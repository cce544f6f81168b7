package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/completion"
)

// TestCompletion asks as the scripts of `millrace completion` do.
func TestCompletion(t *testing.T) {
	at, topic := testBroker(t), testTopic(t)
	t.Setenv(cli.BrokersVariable, at)
	millrace("", "topic", "create", topic)
	for _, c := range []struct{ line, want string }{
		{"consume |" + topic[:12], topic},
		{"topic delete |", topic},
		{"group reset-offsets g --topic |", topic},
		{"config describe topic |", topic},
		{"config describe |t", "topic"},
		{"produce x --compression |z", "zstd"},
		{"consume x --format |", "raw"},
		{"start --override |log.retention.m", "log.retention.ms="},
		{"config alter topic x --set |retention.m", "retention.ms="},
		{"topic |d", "delete-records"},
	} {
		before, typed, _ := strings.Cut(c.line, "|")
		r := millrace("", append(append([]string{cobra.ShellCompNoDescRequestCmd}, strings.Fields(before)...), typed)...)
		if !slices.Contains(strings.Split(r.out, "\n"), c.want) {
			t.Errorf("%s: no %q in %+v", c.line, c.want, r)
		}
	}
	if r := millrace("", cobra.ShellCompNoDescRequestCmd, "consume", topic, topic[:5]); strings.Contains(r.out, topic) {
		t.Errorf("a topic that is there already: %+v", r)
	}
	t.Setenv(cli.BrokersVariable, "127.0.0.1:1")
	if r := millrace("", cobra.ShellCompNoDescRequestCmd, "consume", ""); r.out != ":4\n" {
		t.Errorf("without a broker: %+v", r)
	}
}

// TestCompletionsHaveCommands checks that the completion table names only commands and flags that exist.
func TestCompletionsHaveCommands(t *testing.T) {
	root := rootCommand(cli.NewSession(cli.Streams{}))
	for _, name := range completion.Keys() {
		path, flag, isFlag := strings.Cut(name, "--")
		c, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			t.Errorf("%s: there is no such command", name)
		} else if isFlag && path != "" && c.Flags().Lookup(flag) == nil {
			t.Errorf("%s: there is no such flag", name)
		}
	}
}
