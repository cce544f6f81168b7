package main

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

const expiryRisk = "near or past its retention.ms=604800000"

// almostExpired returns a timestamp that the default retention keeps for another hour.
func almostExpired() int64 { return time.Now().Add(time.Hour - 7*24*time.Hour).UnixMilli() }

// acceptExpiry runs a command that must be refused until its risk is accepted.
func (b *ownBroker) acceptExpiry(t *testing.T, command string) {
	t.Helper()
	b.ask(command).wantError(t, cli.ExitRefused, expiryRisk)
	preview := b.ask(command + " --dry-run")
	preview.wantOutput(t, "risk: .*"+expiryRisk)
	b.must(t, command+" "+regexp.MustCompile(`--accept\S* \w+`).FindString(preview.out))
}

func TestOldRecordsOfACopy(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.now = almostExpired()
	d.add("c1", "orders", "old")
	b := startBroker(t)
	b.must(t, "topic create orders", "topic create forever -c retention.ms=-1")
	restore := "recover copies restore c1 --data " + d.path
	b.must(t, restore+" --to forever")
	b.acceptExpiry(t, restore+" --to orders")
	b.ask(readOrders).want(t, cli.ExitOK, "old\n")
	b.must(t, restore+" --to orders") // a repeated run appends nothing, so it has no risk
}

func TestOldRecordsOfAMirrorRestore(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, fmt.Sprint("produce orders old --timestamp ", almostExpired()))
	to.must(t, "mirror fetch-late m")
	to.acceptExpiry(t, "mirror restore m")
	to.await(t, readCommitted, "old")
}

func TestOldRecordsOfProduceAndCopyBack(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	to.ask(fmt.Sprint("produce orders old --timestamp ", almostExpired())).wantError(t, cli.ExitOK, expiryRisk)
	to.acceptExpiry(t, "mirror copy-back m")
	from.await(t, readCommitted, "old")
}
