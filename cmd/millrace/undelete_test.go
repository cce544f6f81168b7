//go:build unix

package main

import (
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// TestProcedureUndelete runs docs/deleting-topics.md.
func TestProcedureUndelete(t *testing.T) {
	t.Parallel()
	const page = "docs/deleting-topics.md"
	p := newProcedure(t)
	p.cluster(3, "")
	p.sh("millrace topic create orders --partitions 3")
	fails := func(command, want string) {
		t.Helper()
		if out, err := p.try(command); err == nil || !strings.Contains(out, want) {
			t.Fatalf("%s: got %q (%v), want a failure with %q", command, out, err, want)
		}
	}
	first := p.produce("orders")
	p.follow(page, "Protecting a topic from deletion")
	fails("millrace topic delete orders", "protected from deletion")
	first.advance(5)
	p.quoted(page, "Protecting a topic from deletion", "millrace config alter topic orders --delete millrace.deletion.protection")

	p.follow(page, "Keeping deleted topics")
	p.sh("millrace topic delete orders")
	fails("millrace topic describe orders", "does not exist")
	p.follow(page, "Restoring a deleted topic")
	second := p.produce("orders")
	second.advance(5)
	if lost := first.missing(); len(lost) > 0 {
		t.Fatalf("the restored topic lacks %d acknowledged records, want none", len(lost))
	}

	p.sh("millrace topic delete orders")
	second.stop()
	p.sh("millrace topic create orders")
	fails("millrace topic undelete orders", "--as")
	p.follow(page, "Restoring when the name is taken")
	for _, w := range []*producer{first, second} {
		w.topic = "orders-restored"
		if lost := w.missing(); len(lost) > 0 {
			t.Fatalf("the topic restored under another name lacks %d acknowledged records, want none", len(lost))
		}
	}

	third := p.produce("orders-restored")
	p.sh("millrace produce orders one && millrace topic delete orders")
	p.follow(page, "Freeing the disk space now")
	fails("millrace topic undelete orders", "there is no deleted topic orders")
	third.verify()
}

func TestDeletedTopicsOfOneName(t *testing.T) {
	at, name := "--brokers="+testBroker(t), testTopic(t)
	for _, value := range []string{"first", "second"} {
		millrace("", "topic", "create", name, "--config", "millrace.undelete.window.ms=3600000", at).wantError(t, 0)
		millrace("", "produce", name, value, at).wantError(t, 0)
		millrace("", "topic", "delete", name, at).wantError(t, 0)
	}
	var ids []string
	for line := range strings.Lines(millrace("", "topic", "list-deleted", at).out) {
		if fields := strings.Fields(line); fields[0] == name {
			ids = append(ids, fields[1])
		}
	}
	if len(ids) != 2 {
		t.Fatalf("got the deleted topics %q, want two", ids)
	}
	millrace("", "topic", "undelete", name, at).wantError(t, cli.ExitUsage, "2 deleted topics", "--id")
	millrace("", "topic", "purge", name, at).wantError(t, cli.ExitUsage, "2 deleted topics", "--id")
	millrace("", "topic", "purge", name, "--id", "other", at).wantError(t, cli.ExitNotFound, "with ID other")
	millrace("", "topic", "undelete", name, "--id", ids[0], "--as", "a b", at).wantError(t, cli.ExitRefused, "invalid")
	millrace("", "topic", "undelete", name, "--id", ids[0], at).want(t, 0, "restored topic "+name+" with 1 partition\n")
	millrace("", "topic", "purge", name, at).want(t, 0, "purged the deleted topic "+name+"\n")
	millrace("", "consume", name, "--offset", "earliest", "--count", "1", at).want(t, 0, "first\n")
}
