//go:build unix

package main

import (
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/millracetest"
)

func TestGroupConsumerRejoinsAfterAnOutage(t *testing.T) {
	t.Parallel()
	cluster := millracetest.NewCluster(t, 1)
	at := "--brokers=" + cluster.Addrs()[0]
	produce := func(value string) {
		t.Helper()
		eventually(t, "the record is written", func() bool { return millrace("", "produce", "t", value, at).code == 0 })
	}
	millrace("", "topic", "create", "t", "-p", "1", at).want(t, cli.ExitOK, "created topic t with 1 partition\n")
	produce("one")
	p := startProcess(t, nil, "consume", "t", "--group", "g", "--from-beginning", at)
	eventually(t, "the first record is read", func() bool { return p.out.String() == "one\n" })
	outage := func(n int) {
		cluster.Kill(1)
		eventually(t, "the consumer notices the outage", func() bool {
			return strings.Count(p.err.String(), "rejoining group g") == n
		})
	}
	outage(1)
	cluster.Restart(1)
	produce("two")
	eventually(t, "the second record is read", func() bool { return strings.HasSuffix(p.out.String(), "two\n") })
	outage(2)
	p.endsBy(t, syscall.SIGINT, cli.ExitInterrupted, "interrupted")
}

func TestGroupConsumerExitsIfARejoinCouldSkipOrMiscountRecords(t *testing.T) {
	t.Parallel()
	cluster := millracetest.NewCluster(t, 1)
	cluster.Topic("t", 1)
	at := "--brokers=" + cluster.Addrs()[0]
	members := []*process{
		startProcess(t, nil, "consume", "t", "--group", "end", at),
		startProcess(t, nil, "consume", "t", "--group", "counted", "--from-beginning", "--count", "1000000", at),
	}
	eventually(t, "both members read", func() bool {
		millrace("", "produce", "t", "value", at)
		return members[0].out.String() != "" && members[1].out.String() != ""
	})
	cluster.Kill(1)
	for _, p := range members {
		_ = p.Wait() // its error is the exit code again
		if got := p.ProcessState.ExitCode(); got != cli.ExitNoBroker || strings.Contains(p.err.String(), "rejoining") {
			t.Errorf("%q: got exit code %d and %q, want %d and no rejoin", p.Args[1:], got, p.err.String(), cli.ExitNoBroker)
		}
	}
}
