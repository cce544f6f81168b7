package main

import (
	"encoding/json"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/level"
	"millrace/internal/client/admin"
)

// TestDescribeCluster describes the broker of the tests, for people and for programs.
func TestDescribeCluster(t *testing.T) {
	addr := testBroker(t)
	if r := millrace("", "topic", "create", testTopic(t), "--partitions", "3", "--brokers", addr); r.code != cli.ExitOK {
		t.Fatalf("create: %+v", r)
	}
	r := millrace("", "cluster", "describe", "--brokers", addr, "--json")
	var d admin.Cluster
	if err := json.Unmarshal([]byte(r.out), &d); err != nil || r.code != cli.ExitOK {
		t.Fatalf("exit %d, %v: %q, errors %q", r.code, err, r.out, r.err)
	}
	if d.ID == "" || len(d.Brokers) < 1 || d.Brokers[0].Fenced || d.Brokers[0].Leads < 3/len(d.Brokers) || d.Partitions < 3 || d.Leaderless != 0 {
		t.Errorf("%+v", d)
	}
	if q := d.Quorum; q == nil || q.Committed < 1 || len(q.Voters) < 1 {
		t.Errorf("the quorum is %+v", q)
	}
	r = millrace("", "cluster", "describe", "--brokers", addr)
	for _, want := range []string{"cluster " + d.ID, "BROKER", "alive", "0 without a leader", "metadata led by", "now"} {
		if !strings.Contains(r.out, want) {
			t.Errorf("no %q in\n%s", want, r.out)
		}
	}
	millrace("", "cluster", "list").wantError(t, cli.ExitUsage, "unknown command")
}

// TestClusterUpgrade asks about the upgrade of a new cluster, which is finished.
func TestClusterUpgrade(t *testing.T) {
	addr := testBroker(t)
	r := millrace("", "cluster", "upgrade", "--brokers", addr, "--json")
	var l admin.FeatureLevel
	if err := json.Unmarshal([]byte(r.out), &l); err != nil || r.code != cli.ExitOK {
		t.Fatalf("exit %d, %v: %q, errors %q", r.code, err, r.out, r.err)
	}
	if newest := int16(level.Newest); l.Current != newest || l.Possible != newest || len(l.Waiting) != 0 || l.Programs[0].Knows != newest {
		t.Errorf("%+v", l)
	}
	r = millrace("", "cluster", "upgrade", "--finish", "--brokers", addr)
	if r.code != cli.ExitOK || !strings.Contains(r.out, "KNOWS LEVEL") {
		t.Errorf("a finish that has nothing to do: %+v", r)
	}
}
