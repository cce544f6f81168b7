package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"plain, größer 日本": "plain, größer 日本", "a\x1b[31mb": `a\u001b[31mb`, "\u009b\x7f\r": `\u009b\u007f\u000d`,
		"a\x9b\xff": `a\x9b\xff`, "\u202eabc": `\u202eabc`, "a\n\tb": `a\u000a\u0009b`, "\ufffd": "\ufffd",
	} {
		if got := oneLine(text); got != want {
			t.Errorf("%q is printed as %q, want %q", text, got, want)
		}
	}
}

// TestNamesStayText gives a group, a user and a client id a name with escape codes and a line break.
func TestNamesStayText(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	name := newName(t) + "\x1b]0;title\a\u009b2J\nforged"
	millrace("", "produce", topic, "\x1b[31m", at)
	millrace("", "consume", topic, "--from-beginning", "--count=1", "--group", name, at).want(t, exitDone, "\x1b[31m\n")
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

func TestRecordsOnATerminal(t *testing.T) {
	record := &kgo.Record{Key: []byte("\a"), Value: []byte("a\x1b\nb"), Headers: []kgo.RecordHeader{{Key: "\r", Value: []byte("\b")}}}
	for format, want := range map[string]string{"text": `a\u001b` + "\nb\n", "%k %h": `\u0007 \u000d=\u0008` + "\n", "raw": "a\x1b\nb"} {
		var got strings.Builder
		w := bufio.NewWriter(&got)
		if err := errors.Join((&printOptions{format: format, terminal: true}).record(w, record), w.Flush()); err != nil || got.String() != want {
			t.Errorf("--format %s prints %q (%v), want %q", format, got.String(), err, want)
		}
	}
}
