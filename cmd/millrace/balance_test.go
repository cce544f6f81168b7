package main

import (
	"encoding/json"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
)

// TestBalance asks a broker that is alone in its cluster, which has nothing to balance and cannot be drained.
func TestBalance(t *testing.T) {
	addr, topic := testBroker(t), testTopic(t)
	if r := millrace("", "topic", "create", topic, "--brokers", addr); r.code != cli.ExitOK {
		t.Fatalf("create: %+v", r)
	}
	r := millrace("", "balance", "status", "--brokers", addr, "--json")
	var told adminapi.BalanceStatus
	if err := json.Unmarshal([]byte(r.out), &told); err != nil || r.code != cli.ExitOK {
		t.Fatalf("exit %d, %v: %q, errors %q", r.code, err, r.out, r.err)
	}
	alone := told.Off == "there is only one broker"
	if told.Moving != 0 || (!alone && len(told.Brokers) < 2) {
		t.Errorf("%+v", told)
	}
	if r := millrace("", "balance", "status", "--brokers", addr); r.code != cli.ExitOK || !strings.Contains(r.out, "0 reassignments in progress") {
		t.Errorf("%+v", r)
	}
	if r := millrace("", "balance", "explain", topic+"-0", "--brokers", addr); r.code != cli.ExitOK || !strings.Contains(r.out, "has no recorded reassignments") {
		t.Errorf("%+v", r)
	}
	millrace("", "balance", "explain", topic+"-7", "--brokers", addr).wantError(t, cli.ExitNotFound, "no partition 7")
	millrace("", "balance", "explain", "orders", "--brokers", addr).wantError(t, cli.ExitUsage, "is not a partition")
	for _, c := range [][2]string{{"pause", `{"dryRun":false,"paused":true}`}, {"resume", `{"dryRun":false,"paused":false}`}} {
		if r := millrace("", "balance", c[0], "--brokers", addr, "--json"); r.code != cli.ExitOK || strings.TrimSpace(r.out) != c[1] {
			t.Errorf("%s: %+v", c[0], r)
		}
	}
	millrace("", "broker", "drain", "x", "--brokers", addr).wantError(t, cli.ExitUsage, "is not a broker ID")
	if alone {
		millrace("", "broker", "drain", "1", "--brokers", addr).wantError(t, cli.ExitRefused, "there is no other broker")
	}
}
