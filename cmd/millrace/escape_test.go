package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// TestNamesStayText gives a group, a user and a client id a name with escape codes and a line break.
func TestNamesStayText(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	name := newName(t) + "\x1b]0;title\a\u009b2J\nforged"
	millrace("", "produce", topic, "\x1b[31m", at)
	millrace("", "consume", topic, "--from-beginning", "--count=1", "--group", name, at).want(t, cli.ExitOK, "\x1b[31m\n")
	for _, args := range [][]string{
		{"user", "add", name}, {"acl", "allow", name, "consume", topic, "--group", name}, {"quota", "set", "--client-id", name, "--produce", "1MB"},
		{"group", "list"}, {"group", "describe", name}, {"group", "explain", name}, {"user", "list"}, {"acl", "list"}, {"quota", "list"},
		{"group", "list", "--json"}, {"quota", "remove", "--client-id", name}, {"acl", "remove", name, "--all"}, {"user", "delete", name},
		{"group", "delete", name}, {"group", "describe", name},
	} {
		r := millrace("", append(args, at)...)
		if all := r.out + r.err; strings.ContainsAny(all, "\x1b\a\u009b") || strings.Contains(all, "\nforged") || !strings.Contains(all, "forged") {
			t.Errorf("%q prints %q, want the name with its control characters escaped", args, all)
		}
		if args[len(args)-1] != "--json" {
			continue
		}
		var listed struct{ Groups []struct{ Group string } }
		if err := json.Unmarshal([]byte(r.out), &listed); err != nil || !slices.Contains(listed.Groups, struct{ Group string }{name}) {
			t.Errorf("the JSON %s (%v) lacks the exact name", r.out, err)
		}
	}
}
