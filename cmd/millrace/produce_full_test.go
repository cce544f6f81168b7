package main

import (
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/node"
	"millrace/node/host/machine"
)

// TestProduceToFullDisk writes to a broker whose disk has less room than it wants to keep.
func TestProduceToFullDisk(t *testing.T) {
	t.Parallel()
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	b, err := node.Start(h, node.Config{Listen: "127.0.0.1:0", WALFileBytes: 1 << 20, WALFirstBytes: 1 << 20, WALMaxBytes: 16 << 20,
		ReserveHigh: 1 << 60, ReserveLow: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Close()
		wait()
	})
	eventually(t, "the broker has looked at its disk", func() bool {
		for _, c := range b.Conditions() {
			if c.Name == "room" {
				return !c.Met
			}
		}
		return false
	})
	at := "--brokers=" + b.Addr()
	millrace("", "topic", "create", "t", at).want(t, cli.ExitOK, "created topic t with 1 partition\n")
	untilTimeout("nearly full", "produce", "t", "x", at).wantError(t, cli.ExitRefused, "the disk of broker 1 is nearly full", "MiB are free", "free disk space")
}
