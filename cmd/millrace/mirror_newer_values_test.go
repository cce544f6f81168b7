package main

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

var namedConsent = regexp.MustCompile(`--accept[a-z-]* [0-9a-f]{8}`)

// consentTo runs a command that must be refused with some texts, and returns it with the flag that the refusal names.
func (b *ownBroker) consentTo(t *testing.T, command string, texts ...string) string {
	t.Helper()
	refused := b.ask(command)
	refused.wantError(t, cli.ExitRefused, append(texts, "nothing was changed")...)
	return command + " " + namedConsent.FindString(refused.err)
}

// produceAt writes a record to orders whose timestamp is some minutes ahead, so that no order depends on the clock.
func (b *ownBroker) produceAt(t *testing.T, minutes int, key, value string) {
	t.Helper()
	at := time.Now().Add(time.Duration(minutes) * time.Minute)
	b.must(t, fmt.Sprintf("produce orders -k %s %s --timestamp %d", key, value, at.UnixMilli()))
}

func TestRestoreLeavesOutKeysWithNewerRecords(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-c cleanup.policy=compact")
	from.must(t, "produce orders -k key stale stale", "produce orders -k other lost")
	to.produceAt(t, 30, "key", "newer")
	to.must(t, "mirror fetch-late m")
	to.ask("mirror restore m --yes").wantOutput(t, "newer record of the same key: 2 records")
	to.must(t, "mirror restore m")
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nnewer\nlost\n")

	// The restore's own copy is no newer value, whatever its timestamp.
	from.produceAt(t, -30, "other", "again")
	to.must(t, "mirror fetch-late m", "mirror restore m")
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nnewer\nlost\nagain\n")
}

func TestRestoreLeavesOutAKeyThatIsWrittenAfterItsPlan(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-c cleanup.policy=compact,delete")
	from.must(t, fmt.Sprint("produce orders -k new stale --timestamp ", almostExpired()),
		"produce orders -k other lost")
	to.must(t, "mirror fetch-late m")
	// The warning of the old timestamp is given between the plan and the run.
	o := recopy.Options{Selects: func(string) bool { return true }}
	o.Warn = func(string) { to.must(t, "produce orders -k new newer") }
	_, err := recopy.RestoreLost(t.Context(), admin.NewClient(to.newClient(t), hang), "m", o)
	noError(t, err)
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nnewer\nlost\n")
}

func TestValuesOfUncertainOrderAreReplacedOnlyWithConsent(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"mirror restore m --yes", "mirror copy-back m --yes"} {
		from, to := failedOver(t, "-c cleanup.policy=compact")
		to.must(t, "produce orders -k key here")
		from.produceAt(t, 30, "key", "late")
		to.must(t, "mirror fetch-late m")
		accepted := to.consentTo(t, command, "1 key", "may be newer")
		to.ask(command+" --accept-unknown-history 00000000").wantError(t, cli.ExitRefused, "not that of these risks")
		to.ask(readCommitted).want(t, cli.ExitOK, "first\nhere\n")
		from.ask(readCommitted).want(t, cli.ExitOK, "first\nlate\n")
		to.must(t, accepted)
		if command == "mirror restore m --yes" {
			to.ask(readCommitted).want(t, cli.ExitOK, "first\nhere\nlate\n")
		} else {
			from.await(t, readCommitted, "^first\nlate\nhere\n$")
		}
	}
}

func TestKeysInOtherPartitionsNeedConsent(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1 -c cleanup.policy=compact")
	from.must(t, "produce orders -k other lost")
	to.must(t, "topic alter orders -p 3 --yes", "produce orders --partition 1 -k key newer",
		"mirror fetch-late m", "mirror restore m")
	from.produceAt(t, 30, "key", "late")
	to.must(t, "mirror fetch-late m")
	accepted := to.consentTo(t, "mirror restore m --yes", "1 key in other partitions", `"key"`)
	to.ask(readCommitted+" --partition 0").want(t, cli.ExitOK, "first\nlost\n")
	from.must(t, "topic alter orders -p 3 --yes")
	to.consentTo(t, "mirror copy-back m --yes", "orders:1", "1 key in other partitions")
	to.must(t, accepted)
	to.ask(readCommitted+" --partition 0").want(t, cli.ExitOK, "first\nlost\nlate\n")
}

func TestRestoreStopsAtAKeyThatMovesAfterItsPlan(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-p 1 -c cleanup.policy=compact,delete")
	from.must(t, fmt.Sprint("produce orders -k new stale --timestamp ", almostExpired()))
	to.must(t, "topic alter orders -p 2 --yes", "mirror fetch-late m")
	o := recopy.Options{Selects: func(string) bool { return true }}
	o.Warn = func(string) { to.must(t, "produce orders --partition 1 -k new newer") }
	if _, err := recopy.RestoreLost(t.Context(), admin.NewClient(to.newClient(t), hang), "m", o); err == nil {
		t.Error("got no error, want a refusal")
	}
	to.consentTo(t, "mirror restore m --yes", "1 key in other partitions")
	to.ask(readCommitted+" --partition 0").want(t, cli.ExitOK, "first\n")
}

func TestCopiesNeedConsentForAKeyInAnotherPartition(t *testing.T) {
	t.Parallel()
	b, d := startBroker(t), newCopiesDir(t)
	d.add("c1", "orders", "stale")
	b.must(t, "topic create orders -p 2 -c cleanup.policy=compact", "produce orders --partition 1 -k other kept")
	restore := "recover copies restore c1 --to orders --data " + d.path
	if risks := b.dryRun(t, restore).Risks; len(risks) > 0 {
		t.Errorf("with only other keys: got the risks %q, want none", risks)
	}
	b.must(t, "produce orders --partition 1 -k key newer")
	b.consentTo(t, restore+" --yes", "replace newer values")
}

func TestRestoreAppendsEveryKeyToAPlainTopic(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, "produce orders -k key late")
	to.produceAt(t, 30, "key", "newer")
	to.must(t, "mirror fetch-late m", "mirror restore m")
	to.ask(readCommitted).want(t, cli.ExitOK, "first\nnewer\nlate\n")
}

func TestRestoreKnowsThePolicyWithoutDescribeConfigs(t *testing.T) {
	t.Parallel()
	from := startBroker(t)
	to := startBroker(t, "--override=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"--override=allow.everyone.if.no.acl.found=true")
	from.must(t, "topic create orders -p 1 -c cleanup.policy=compact", "produce orders -k key first")
	to.must(t, "mirror create m --skip-acls --source "+from.Listen, "mirror status --wait", "mirror failover m --yes",
		"acl allow ANONYMOUS read orders", "acl allow ANONYMOUS write orders")
	from.must(t, "produce orders -k other lost")
	to.must(t, "mirror fetch-late m", "mirror restore m")
	from.must(t, "produce orders -k key stale")
	to.produceAt(t, 30, "key", "newer")
	to.must(t, "mirror fetch-late m")
	to.ask("mirror restore m").wantOutput(t, "newer record of the same key: 1 record")
	to.await(t, readCommitted, "^first\nlost\nnewer\n$")
}

func TestCopyBackComparesAnUnrelatedRegistry(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders")
	from.produceWithField(t, "there")
	to.must(t, "mirror create m --exclude _schemas --source "+from.Listen, "mirror status --wait",
		"mirror failover m --yes")
	to.produceWithField(t, "there")
	if risks := to.dryRun(t, "mirror copy-back m").Risks; len(risks) > 0 {
		t.Errorf("with the same schema for the id: got the risks %q, want none", risks)
	}
	from.must(t, "schema register --type avro other-value "+writeProperties(t, `"string"`))
	to.produceWithField(t, "here")
	to.consentTo(t, "mirror copy-back m --yes", "topic orders have schema ids")
}

func TestCopiesKeepATimestampAfter2262(t *testing.T) {
	t.Parallel()
	const micros = 1769860800000000
	from, to := failedOver(t, "-p 1 -c message.timestamp.after.max.ms=9223372036854775807")
	for _, b := range []*ownBroker{from, to} {
		r := &kgo.Record{Topic: "orders", Value: []byte(b.Listen), Timestamp: time.UnixMilli(micros)}
		noError(t, b.newClient(t).ProduceSync(t.Context(), r).FirstErr())
	}
	to.must(t, "mirror fetch-late m", "mirror restore m", "mirror copy-back m")
	d := newCopiesDir(t)
	d.now = micros
	d.add("c1", "orders", "set aside")
	from.must(t, "recover copies restore c1 --to orders --data "+d.path)
	for b, count := range map[*ownBroker]int{from: 4, to: 3} {
		reader := b.newClient(t, kgo.ConsumeTopics("orders"))
		var records []*kgo.Record
		for len(records) < count {
			fetches := reader.PollFetches(t.Context())
			noError(t, fetches.Err())
			records = append(records, fetches.Records()...)
		}
		for _, r := range records[1:] {
			if got := r.Timestamp.UnixMilli(); got != micros {
				t.Errorf("%s: got the timestamp %d, want %d", r.Value, got, int64(micros))
			}
		}
	}
}
