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
	var idle result
	eventually(t, "an idle consumer fails once the controller has missed the broker", func() bool {
		idle = run("consume orders --timeout 500ms")
		return idle.code != cli.ExitOK
	})
	idle.wantError(t, cli.ExitInconclusive, "orders-1 has no leader")
	run("consume orders:0 --timeout 500ms").want(t, cli.ExitOK, "")
}
