package main

import (
	"strings"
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
	// On a busy machine, half a second may not suffice to connect.
	consume := func(what string) (r result) {
		eventually(t, "a consumer starts in time", func() bool {
			r = run("consume " + what + " --timeout 500ms")
			return r.code != cli.ExitTimeout
		})
		return r
	}
	var idle result
	eventually(t, "an idle consumer fails once the controller has missed the broker", func() bool {
		idle = consume("orders")
		return idle.code != cli.ExitOK
	})
	idle.wantError(t, cli.ExitInconclusive, "orders-1 has no leader")
	consume("orders:0").want(t, cli.ExitOK, "")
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
