package main

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

// failBack makes a broker a mirror of another one, and fails it over again. The mirror is named back.
func (b *ownBroker) failBack(t *testing.T, source *ownBroker) {
	t.Helper()
	b.must(t, "mirror create back --failback --source "+source.Listen, "mirror status back --wait", "mirror failover back --planned")
}

func TestRestoreFindsCopiesBelowTheLostOffsets(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, "produce orders expired", "produce orders expired", "produce orders late", "topic delete-records orders --before 3")
	to.ask("mirror fetch-late m").wantError(t, cli.ExitFailed, "has deleted offsets 1 to 2")
	to.must(t, "mirror restore m")
	from.failBack(t, to)
	from.ask("mirror restore back").wantOutput(t, "already has 1 record")
	from.ask(readCommitted).want(t, cli.ExitOK, "first\nlate\n")
}

func TestRestoreSkipsWhatWasCopiedBack(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	to.must(t, "produce orders same same", "mirror copy-back m", "mirror unfence")
	from.must(t, "produce orders same")
	to.must(t, "mirror fetch-late m")
	to.ask("mirror restore m").wantOutput(t, "already has 2 records")
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nsame\nsame\nsame\n")
}

func TestRestoreSkipsTheOriginalsOfWhatWasCopiedBack(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	to.must(t, "produce orders second", "mirror copy-back m", "mirror delete m")
	to.failBack(t, from)
	to.ask("mirror restore back").wantOutput(t, "already has 1 record")
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nsecond\n")
}

func TestRestoreOfARecordInTwoLostTopics(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, "produce orders late")
	behind := startBroker(t)
	behind.must(t, "mirror create m --source "+to.Listen, "mirror status m --wait", "mirror failover m --yes")
	to.must(t, "mirror fetch-late m")
	for _, source := range []*ownBroker{from, behind} { // the first brings the late write, and the second sets it aside
		to.must(t, "mirror delete m", "mirror create m --failback --force --source "+source.Listen,
			"mirror status m --wait", "mirror failover m --yes")
	}
	to.ask("mirror restore m").wantOutput(t, "already has 1 record")
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nlate\n")
}

func TestRestoreNamesPossibleCopiesWithoutAHeader(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	written := time.Now()
	to.must(t, fmt.Sprint("produce orders second --timestamp ", written.UnixMilli()))
	writer, err := kgo.NewClient(kgo.SeedBrokers(from.Listen), kgo.TransactionalID("old-copy-back"))
	noError(t, err)
	defer writer.Close()
	noError(t, writer.BeginTransaction())
	noError(t, writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("second"), Timestamp: written}).FirstErr())
	noError(t, writer.EndTransaction(t.Context(), kgo.TryCommit))
	from.await(t, readCommitted, "second")
	to.must(t, "mirror fetch-late m")
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "may already have 1 of the records")
}

func TestRestoreWithoutTheLostSchemas(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders -c retention.ms=-1")
	from.produceWithField(t, "both")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned", "mirror unfence m")

	// No schema is lost, and the timestamp is older than the schema.
	from.must(t, `produce orders --timestamp 1000 --schema {"both":2}`)
	to.must(t, "mirror fetch-late m", "mirror restore m")

	from.produceWithField(t, "there")
	to.produceWithField(t, "here")
	to.must(t, "mirror fetch-late m")
	to.must(t, "topic delete --yes "+regexp.MustCompile(`_lost\.\d+\._schemas`).FindString(to.ask("mirror lost").out))
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "schema id 2", "no lost schema is left")
}
