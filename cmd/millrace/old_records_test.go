package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

const (
	expiryRisk = "past its retention.ms=604800000"
	// tenDays has the values of aged(tenDaysOld...).
	tenDays = "9\n8\n7\n6\n5\n4\n3\n2\n1\n0\n"
)

// tenDaysOld are the ages in a topic with the default configs that has got a record each day.
var tenDaysOld = []int{9, 8, 7, 6, 5, 4, 3, 2, 1, 0}

// almostExpired returns a timestamp that the default retention keeps for another hour.
func almostExpired() int64 { return time.Now().Add(time.Hour - 7*24*time.Hour).UnixMilli() }

// pastRetention returns a timestamp that the default retention does not keep.
func pastRetention() int64 { return daysAgo(8) }

// daysAgo returns the timestamp of so many days and an hour ago.
func daysAgo(days int) int64 {
	return time.Now().Add(-time.Duration(24*days+1) * time.Hour).UnixMilli()
}

// aged returns JSON lines whose values are their ages in days.
func aged(days ...int) (lines string) {
	for _, age := range days {
		lines += fmt.Sprintf(`{"value":"%d","timestamp":%d}`+"\n", age, daysAgo(age))
	}
	return lines
}

// expireAll empties orders, as retention does after a week without writes.
func (b *ownBroker) expireAll(t *testing.T) {
	t.Helper()
	b.must(t, "topic delete-records orders --before end --yes")
}

func TestOldRecordsOfACopy(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.now = pastRetention()
	d.add("c1", "orders", "old")
	b := startBroker(t)
	b.must(t, "topic create orders -p 1", "topic create forever -c retention.ms=-1", "topic create busy -p 1",
		"produce busy new")
	restore := "recover copies restore c1 --yes --data " + d.path
	if r := b.ask(restore + " --to forever"); r.code != cli.ExitOK || strings.Contains(r.err, "retention") {
		t.Errorf("without retention: got exit code %d and %q, want 0 and no warning", r.code, r.err)
	}
	b.ask(restore+" --to busy").wantError(t, cli.ExitOK, "will soon delete")
	b.ask("consume busy"+wholeTopic).want(t, cli.ExitOK, "new\nold\n")
	accepted := b.consentTo(t, restore+" --to orders", expiryRisk)
	b.ask(readOrders).want(t, cli.ExitOK, "")
	b.must(t, accepted)
	b.ask(readOrders).want(t, cli.ExitOK, "old\n")
}

func TestOldRecordsOfAMirrorRestore(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1")
	from.must(t, fmt.Sprint("produce orders old --timestamp ", pastRetention()))
	to.must(t, "config alter topic orders --set retention.ms=7d", "mirror fetch-late m")
	if risks := to.dryRun(t, "mirror restore m").Risks; len(risks) > 0 {
		t.Errorf("after an unexpired record: got the risks %q, want none", risks)
	}
	to.expireAll(t)
	to.consentTo(t, "mirror restore m --yes", expiryRisk)
	to.must(t, "config alter topic orders --set retention.ms=-1", "mirror restore m")
	to.await(t, readCommitted, "old")
}

func TestOldRecordsOfCopyBack(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1")
	to.must(t, fmt.Sprint("produce orders old --timestamp ", pastRetention()))
	from.expireAll(t)
	accepted := to.consentTo(t, "mirror copy-back m --yes", expiryRisk)
	from.ask(readCommitted).want(t, cli.ExitOK, "")
	to.must(t, accepted)
	from.await(t, readCommitted, "old")
}

// A marker between the expired records and the first unexpired one would roll the segment.
func TestCopyBackKeepsExpiredRecordsWithTheirSegment(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1")
	large := fmt.Sprintf(`{"value":%q,"timestamp":%d}`+"\n", strings.Repeat("x", 600_000), daysAgo(9))
	to.produceJSON(t, "orders", strings.Repeat(large, 4)+aged(tenDaysOld...))
	from.expireAll(t)
	to.must(t, "mirror copy-back m")
	from.ask("topic explain orders:0 1 --json").wantOutput(t, `"endOffset":1[23],`)
}

func TestOldRecordsOfProduce(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=log.retention.hours=720")
	b.must(t, "topic create orders -p 1 -c retention.ms=7d")
	old := fmt.Sprint(" old --timestamp ", pastRetention())
	b.ask("produce orders"+old).wantError(t, cli.ExitRefused, expiryRisk, "--accept-expired")
	for _, lines := range []string{aged(9, 8), aged(20, 0), aged(20, 9, 6)} {
		lines = "\n" + lines
		b.ask("produce orders --format json --file "+saved(t, lines)).
			wantError(t, cli.ExitRefused, "line 2", "--accept-expired", "nothing was written")
		millrace(lines, "produce", "orders", "--format=json", "--brokers", b.Listen).
			wantError(t, cli.ExitRefused, "--accept-expired", "line 2", "nothing was written")
	}
	b.must(t, "produce orders --accept-expired"+old)
	b.ask(fmt.Sprint("produce orders near --timestamp ", almostExpired())).wantError(t, cli.ExitOK, "near its")
	b.must(t, "produce orders older --timestamp 1000")
	b.ask(readOrders).want(t, cli.ExitOK, "old\nnear\nolder\n")

	// A topic that the records create has the broker's retention.
	b.must(t, "produce created"+old)
	b.ask("produce refused old --timestamp 1000").wantError(t, cli.ExitRefused, "retention.ms=2592000000")
	b.ask("topic describe refused").wantError(t, cli.ExitNotFound)
}

func TestProduceKeepsExpiredRecordsWithTheirSegment(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create file -p 1", "topic create pipe -p 1", "topic create spread -p 8")
	b.must(t, "produce file -f json --file "+saved(t, aged(tenDaysOld...)))
	for _, topic := range []string{"pipe", "created", "spread"} {
		b.produceJSON(t, topic, aged(tenDaysOld...))
	}
	for _, topic := range []string{"file", "pipe", "created", "spread"} {
		first := b.ask("consume " + topic + wholeTopic + " --contains 9 -f %p").out
		// The segment has all records within segment.ms of the first, whatever the producer's batches are.
		b.ask("topic explain "+topic+":"+strings.TrimSpace(first)+" 0 --json").wantOutput(t, `"endOffset":([789]|10),`)
	}
}

func TestProduceKnowsEachReasonToRoll(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=remote.storage.url=file://"+t.TempDir())
	large := fmt.Sprintf(`{"value":%q,"timestamp":%d}`+"\n", strings.Repeat("x", 600_000), daysAgo(9))
	for i, c := range []struct{ configs, tail, lines string }{
		{"-c segment.ms=1d", "", ""},
		{"-c segment.bytes=1048576", "", large + large},
		{"-c segment.bytes=1048576", large, large},
		{"-c cleanup.policy=compact,delete -c max.compaction.lag.ms=1d", "", ""},
		{"-c remote.storage.enable=true -c local.retention.bytes=0", "", ""},
		{"", aged(15), ""},
	} {
		topic := fmt.Sprint("t", i)
		b.must(t, "topic create "+topic+" -p 1 "+c.configs)
		if c.tail != "" {
			b.must(t, "produce "+topic+" -f json --accept-expired --file "+saved(t, c.tail))
		}
		b.ask("produce "+topic+" -f json --file "+saved(t, c.lines+aged(tenDaysOld...))).
			wantError(t, cli.ExitRefused, expiryRisk)
	}
	// The first record itself rolls this tail.
	b.must(t, "topic create old -p 1", "produce old -f json --accept-expired --file "+saved(t, aged(30)))
	b.produceJSON(t, "old", aged(tenDaysOld...))
}

func TestCopyFailsIfItsExpiredRecordsAreGone(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create orders -p 1")
	input, lines := io.Pipe()
	done := make(chan result)
	go func() {
		var out, errs strings.Builder
		args := []string{"produce", "orders", "-f", "json", "-b", b.Listen}
		code := run(t.Context(), args, cli.Streams{In: input, Out: &out, Err: &errs})
		done <- result{code, out.String(), errs.String()}
	}()
	_, err := io.WriteString(lines, aged(tenDaysOld...))
	noError(t, err)
	b.await(t, readOrders, "^"+tenDays)
	b.must(t, "topic delete-records orders --before 2 --yes")
	noError(t, lines.Close())
	(<-done).wantError(t, cli.ExitFailed, "already deleted offsets 0 to 1 of partition 0")
}
