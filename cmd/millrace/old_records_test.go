package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

const expiryRisk = "past its retention.ms=604800000"

// almostExpired returns a timestamp that the default retention keeps for another hour.
func almostExpired() int64 { return time.Now().Add(time.Hour - 7*24*time.Hour).UnixMilli() }

// pastRetention returns a timestamp that the default retention does not keep.
func pastRetention() int64 { return time.Now().Add(-8 * 24 * time.Hour).UnixMilli() }

func TestOldRecordsOfACopy(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.now = pastRetention()
	d.add("c1", "orders", "old")
	b := startBroker(t)
	b.must(t, "topic create orders -p 1", "produce orders new", "topic create forever -c retention.ms=-1")
	restore := "recover copies restore c1 --yes --data " + d.path
	if r := b.ask(restore + " --to forever"); r.code != cli.ExitOK || strings.Contains(r.err, "retention") {
		t.Errorf("without retention: got exit code %d and %q, want 0 and no warning", r.code, r.err)
	}
	accepted := b.consentTo(t, restore+" --to orders", expiryRisk)
	b.ask(readOrders).want(t, cli.ExitOK, "new\n")
	b.must(t, accepted)
	b.ask(readOrders).want(t, cli.ExitOK, "new\nold\n")
}

func TestOldRecordsOfAMirrorRestore(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1")
	from.must(t, fmt.Sprint("produce orders old --accept-expired --timestamp ", pastRetention()))
	to.must(t, "config alter topic orders --set retention.ms=7d", "mirror fetch-late m")
	to.consentTo(t, "mirror restore m --yes", expiryRisk)
	to.must(t, "config alter topic orders --set retention.ms=-1", "mirror restore m")
	to.await(t, readCommitted, "old")
}

func TestOldRecordsOfCopyBack(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1")
	to.must(t, fmt.Sprint("produce orders old --accept-expired --timestamp ", pastRetention()))
	accepted := to.consentTo(t, "mirror copy-back m --yes", expiryRisk)
	from.ask(readCommitted).want(t, cli.ExitOK, "first\n")
	to.must(t, accepted)
	from.await(t, readCommitted, "old")
}

func TestOldRecordsOfProduce(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=log.retention.hours=720")
	b.must(t, "topic create orders -p 1 -c retention.ms=7d")
	old := fmt.Sprint(" old --timestamp ", pastRetention())
	b.ask("produce orders"+old).wantError(t, cli.ExitRefused, expiryRisk, "--accept-expired")
	lines := `{"value":"new"}` + "\n" + `{"value":"old","timestamp":"2020-01-01T00:00:00Z"}` + "\n" + `{"value":"last"}`
	b.ask("produce orders --format json --file "+writeProperties(t, lines)).
		wantError(t, cli.ExitFailed, "line 2", "--accept-expired", "nothing was written")
	millrace(lines, "produce", "orders", "--format=json", "--brokers", b.Listen).
		wantError(t, cli.ExitRefused, "--accept-expired", "line 2")
	b.ask(fmt.Sprint("produce orders near --timestamp ", almostExpired())).wantError(t, cli.ExitOK, "near its")
	b.must(t, "produce orders --accept-expired"+old)
	b.ask(readOrders).want(t, cli.ExitOK, "new\nnear\nold\n")

	// A topic that the records create has the broker's retention.
	b.must(t, "produce created"+old)
	b.ask("produce refused old --timestamp 1000").wantError(t, cli.ExitRefused, "retention.ms=2592000000")
	b.ask("topic describe refused").wantError(t, cli.ExitNotFound)
}
