package main

import (
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// TestMoveCommands runs the commands against a broker that is alone: everything is where it shall be.
func TestMoveCommands(t *testing.T) {
	addr := testBroker(t)
	at := func(args ...string) result {
		return millrace("", append(append([]string{"move"}, args...), "--brokers", addr)...)
	}
	if r := millrace("", "topic", "create", "moving", "--partitions", "2", "--brokers", addr); r.code != cli.ExitOK {
		t.Fatalf("%+v", r)
	}
	at("plan", "moving").want(t, cli.ExitOK, "no reassignment is needed\n")
	at("plan", "moving", "--json").want(t, cli.ExitOK, "{\"version\":1,\"partitions\":[]}\n")
	at("start", "moving", "--wait").want(t, cli.ExitOK, "no reassignment is needed\n")
	at("list", "--json").want(t, cli.ExitOK, "{\"moves\":[]}\n")
	at("throttle", "off").want(t, cli.ExitOK, "reassignment throttle removed\n")
	at("cancel", "--all").wantError(t, cli.ExitRefused, "no reassignment can be cancelled")
	at("plan", "moving", "--replication-factor", "2").wantError(t, cli.ExitRefused, "moving-0 to have 2 replicas")
	at("plan", "moving", "--to", "77").wantError(t, cli.ExitRefused, "broker 77 does not exist")
	at("plan", "moving:5").wantError(t, cli.ExitNotFound, "has no partition 5")
	at("start", "no-such-topic").wantError(t, cli.ExitNotFound, "does not exist")
	at("explain", "moving", "7").wantError(t, cli.ExitNotFound, "has no partition 7")
	for _, args := range [][]string{{"start"}, {"cancel"}, {"cancel", "t", "--all"}, {"start", "t", "--file", "f"}, {"start", "t", "--throttle", "x"},
		{"plan", "t", "--exactly"}, {"plan", "t", "--to", "1,1"}, {"plan", "t", "--to", "1", "--replication-factor", "2"}, {"throttle", "fast"}} {
		if r := at(args...); r.code != cli.ExitUsage {
			t.Errorf("%v: %+v", args, r)
		}
	}
}
