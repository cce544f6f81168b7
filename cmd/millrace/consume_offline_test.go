package main

import (
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/millracetest"
)

func TestIdleConsumerReportsAnOfflinePartition(t *testing.T) {
	t.Parallel()
	cluster := millracetest.NewCluster(t, 3)
	run := func(line string) result {
		return millrace("", append(strings.Fields(line), "--brokers", cluster.Addrs()[0])...)
	}
	for _, line := range []string{
		"topic create orders --partitions 2 --replication-factor 1",
		"move start orders:0 --to 1 --exactly --wait",
		"move start orders:1 --to 3 --exactly --wait",
	} {
		if r := run(line); r.code != cli.ExitOK {
			t.Fatalf("%s: got %+v, want success", line, r)
		}
	}
	cluster.Kill(3)
	var idle result
	eventually(t, "an idle consumer fails once the controller has missed the broker", func() bool {
		idle = run("consume orders --timeout 500ms")
		return idle.code != cli.ExitOK
	})
	idle.wantError(t, cli.ExitInconclusive, "orders-1 has no leader")
	run("consume orders:0 --timeout 500ms").want(t, cli.ExitOK, "")
}

func TestConsumeUntilEndReportsUnreadRecords(t *testing.T) {
	t.Parallel()
	cluster := millracetest.NewCluster(t, 1)
	run := func(line string) result {
		return millrace("", append(strings.Fields(line), "--brokers", cluster.Addrs()[0])...)
	}
	if r := run("produce orders first"); r.code != cli.ExitOK {
		t.Fatalf("produce: got %+v, want success", r)
	}
	cluster.Inject(millracetest.Rule{API: "Fetch", Topic: "orders", Error: "KAFKA_STORAGE_ERROR"})
	run("consume orders --from-beginning --until-end --timeout 3s").
		wantError(t, cli.ExitInconclusive, "orders-0 was read only up to offset 0 of 1")
	cluster.ClearRules()
	run("consume orders --from-beginning --until-end --timeout 1m").want(t, cli.ExitOK, "first\n")
}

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
