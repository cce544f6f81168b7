package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

const expiryRisk = "near or past its retention.ms=604800000"

// almostExpired returns a timestamp that the default retention keeps for another hour.
func almostExpired() int64 { return time.Now().Add(time.Hour - 7*24*time.Hour).UnixMilli() }

// wantExpiryWarning runs a command that must warn of the retention, first as a dry run.
func (b *ownBroker) wantExpiryWarning(t *testing.T, command string) {
	t.Helper()
	b.ask(command+" --dry-run").wantError(t, cli.ExitOK, expiryRisk)
	b.ask(command).wantError(t, cli.ExitOK, expiryRisk)
}

func TestOldRecordsOfACopy(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.now = almostExpired()
	d.add("c1", "orders", "old")
	b := startBroker(t)
	b.must(t, "topic create orders", "topic create forever -c retention.ms=-1")
	restore := "recover copies restore c1 --data " + d.path
	if r := b.ask(restore + " --to forever"); r.code != cli.ExitOK || strings.Contains(r.err, "retention") {
		t.Errorf("without retention: got exit code %d and %q, want 0 and no warning", r.code, r.err)
	}
	b.wantExpiryWarning(t, restore+" --to orders")
	b.ask(readOrders).want(t, cli.ExitOK, "old\n")
}

func TestOldRecordsOfAMirrorRestore(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, fmt.Sprint("produce orders old --timestamp ", almostExpired()))
	to.must(t, "mirror fetch-late m")
	to.wantExpiryWarning(t, "mirror restore m")
	to.await(t, readCommitted, "old")
}

func TestOldRecordsOfProduceAndCopyBack(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	to.ask(fmt.Sprint("produce orders old --timestamp ", almostExpired())).wantError(t, cli.ExitOK, expiryRisk)
	to.wantExpiryWarning(t, "mirror copy-back m")
	from.await(t, readCommitted, "old")
	to.ask(fmt.Sprint("produce created old --timestamp ", almostExpired())).wantError(t, cli.ExitOK, expiryRisk)
}
