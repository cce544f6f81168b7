package main

import (
	"encoding/json"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/benchcmd"
	"millrace/cmd/millrace/internal/cli"
)

func TestBench(t *testing.T) {
	addr := testBroker(t)
	var m benchcmd.Result
	run := func(args ...string) {
		t.Helper()
		r := millrace("", append(args, "--topic", "bench", "--brokers", addr, "--json")...)
		if r.code != 0 {
			t.Fatalf("%v: %+v", args, r)
		}
		m = benchcmd.Result{}
		if err := json.Unmarshal([]byte(r.out), &m); err != nil {
			t.Fatal(err)
		}
	}
	run("bench", "produce", "--records", "3000", "--size", "100", "--partitions", "2")
	if m.Records != 3000 || m.Failed != 0 || m.RecordsPerSecond <= 0 || m.Acknowledged == nil || m.Acknowledged.Max < m.Acknowledged.P50 {
		t.Errorf("produce: %+v", m)
	}
	run("bench", "consume", "--records", "3000")
	if m.Records < 3000 || m.MBPerSecond <= 0 {
		t.Errorf("consume: %+v", m)
	}
	run("bench", "latency", "--rate", "500", "--records", "200")
	if m.Records != 200 || m.Read == nil || m.Read.P50 <= 0 || m.Seconds < 0.39 {
		t.Errorf("latency: %+v", m)
	}
	var committed benchcmd.TransactionResult
	txn := millrace("", "bench", "txn", "--topic", "bench", "--records", "100", "--each", "5", "--producers", "2", "--brokers", addr, "--json")
	if err := json.Unmarshal([]byte(txn.out), &committed); err != nil || committed.Records < 100 || committed.Transactions*5 != committed.Records || committed.Commit.P50 <= 0 {
		t.Errorf("txn: %+v, %v", txn, err)
	}
	millrace("", "bench", "txn", "--each", "0", "--brokers", addr).wantError(t, cli.ExitUsage, "--each")
	r := millrace("", "bench", "produce", "--topic", "bench", "--records", "10", "--brokers", addr)
	if r.code != 0 || !strings.HasPrefix(r.out, "wrote 10 records in ") || !strings.Contains(r.out, "\nacknowledged after: mean ") {
		t.Errorf("for people: %+v", r)
	}
	millrace("", "bench", "latency", "--rate", "0", "--brokers", addr).wantError(t, cli.ExitUsage, "--rate")
	millrace("", "bench", "produce", "--records", "0", "--brokers", addr).wantError(t, cli.ExitUsage, "--records and --seconds")
	millrace("", "bench", "consume", "--topic", "no-such-topic", "--seconds", "1", "--brokers", addr)
}
