package main

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
	"millrace/node/catalog"
)

// hostileKey would clear the terminal and forge a line.
const hostileKey = "gone\x1b[2J\n\xff"

// failedOverCompacted returns a source whose compacted topic orders has some keys, and its mirror m after a failover.
// The mirror's cleaner runs often.
func failedOverCompacted(t *testing.T, keys ...string) (from, to *ownBroker) {
	t.Helper()
	from = startBroker(t)
	to = startBroker(t, "--override=log.cleaner.backoff.ms=50", "--override=log.retention.check.interval.ms=50")
	from.must(t, "topic create orders -p 1 -c cleanup.policy=compact")
	for _, key := range keys {
		from.produceKey(t, key, []byte("old"))
	}
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned",
		"mirror unfence m")
	return from, to
}

func (b *ownBroker) produceKey(t *testing.T, key string, value []byte) {
	t.Helper()
	r := &kgo.Record{Topic: "orders", Key: []byte(key), Value: value}
	noError(t, b.newClient(t).ProduceSync(t.Context(), r).FirstErr())
}

// readKeys returns the keys that have a record in orders, and whether their latest one has a value.
func (b *ownBroker) readKeys(t *testing.T) map[string]bool {
	t.Helper()
	keys := map[string]bool{}
	read := b.ask(readCommitted + " --json")
	if read.code != cli.ExitOK {
		t.Fatalf("got %+v, want the records", read)
	}
	for line := range strings.Lines(read.out) {
		var r struct {
			Key   json.RawMessage
			Value *string
		}
		noError(t, json.Unmarshal([]byte(line), &r))
		keys[strings.Trim(string(r.Key), `"`)] = r.Value != nil
	}
	return keys
}

// removeTombstones waits until compaction has removed them, except those of the key "roll", which close the segments.
func (b *ownBroker) removeTombstones(t *testing.T) {
	t.Helper()
	b.must(t, "config alter topic orders --yes --set delete.retention.ms=1 --set segment.ms=100 "+
		"--set min.cleanable.dirty.ratio=0")
	eventually(t, "the tombstones are gone", func() bool {
		time.Sleep(150 * time.Millisecond)
		b.produceKey(t, "roll", nil)
		keys := b.readKeys(t)
		delete(keys, "roll")
		return !slices.Contains(slices.Collect(maps.Values(keys)), false)
	})
}

// wantKeys checks the keys of orders whose latest record has a value.
func (b *ownBroker) wantKeys(t *testing.T, want ...string) {
	t.Helper()
	keys := b.readKeys(t)
	maps.DeleteFunc(keys, func(_ string, hasValue bool) bool { return !hasValue })
	if got := slices.Sorted(maps.Keys(keys)); !slices.Equal(got, want) {
		t.Errorf("got the keys %q, want %q", got, want)
	}
}

func (b *ownBroker) dryRun(t *testing.T, command string) (report recopy.Report) {
	t.Helper()
	r := b.ask(command + " --dry-run --json")
	if err := json.Unmarshal([]byte(r.out), &report); err != nil || r.code != cli.ExitOK {
		t.Fatalf("%s: got %+v, want a report", command, r)
	}
	return report
}

func TestCopyBackDeletesOnlyTheKeysOfItsDryRun(t *testing.T) {
	t.Parallel()
	from, to := failedOverCompacted(t, hostileKey, "later", "stays")
	to.produceKey(t, "new", []byte("new"))
	to.produceKey(t, hostileKey, nil)
	to.removeTombstones(t)
	to.ask("mirror copy-back m").wantError(t, cli.ExitRefused, "1 key of orders", "nothing was changed")
	to.ask("mirror copy-back m --dry-run").wantOutput(t, regexp.QuoteMeta(`  "gone\x1b[2J\n\xff" at offset 0`)+"\n")
	outdated := to.dryRun(t, "mirror copy-back m").KeysCode

	to.produceKey(t, "later", nil) // which shows that there is no fence
	to.removeTombstones(t)
	to.ask("mirror copy-back m --delete-keys "+outdated).wantError(t, cli.ExitRefused, "not that of these keys")
	from.ask(readOrders).want(t, cli.ExitOK, "old\nold\nold\n")
	code := to.dryRun(t, "mirror copy-back m").KeysCode
	to.ask("mirror copy-back m --delete-keys "+code+" --keep-keys "+code).wantError(t, cli.ExitUsage)
	to.ask("mirror copy-back m --delete-keys "+code).wantOutput(t, "deleted 2 keys at the source")
	from.wantKeys(t, "new", "stays")

	from.produceKey(t, "returned", []byte("there"))
	to.must(t, "mirror copy-back m --delete-keys "+code, "mirror copy-back m", "mirror delete m")
	from.wantKeys(t, "new", "returned", "stays")
	to.failBack(t, from)
	to.wantKeys(t, "new", "returned", "stays")
}

func TestCopyBackKeepsKeysAndFindsThemAgain(t *testing.T) {
	t.Parallel()
	from, to := failedOverCompacted(t, "gone", "stays")
	from.produceKey(t, "late", []byte("late"))
	to.produceKey(t, "gone", nil)
	to.removeTombstones(t)
	to.must(t, "mirror fetch-late m")
	to.ask("mirror copy-back m --dry-run").wantOutput(t, `"gone" at offset 0\n +"late" at offset 2 \(a late write`)
	to.must(t, "mirror copy-back m --keep-keys "+to.dryRun(t, "mirror copy-back m").KeysCode)
	from.wantKeys(t, "gone", "late", "stays")
	to.must(t, "mirror copy-back m --delete-keys "+to.dryRun(t, "mirror copy-back m").KeysCode)
	from.wantKeys(t, "stays")
}

func TestCopyBackNeedsNoConsentWithoutMissingKeys(t *testing.T) {
	t.Parallel()
	from, to := failedOverCompacted(t, "changed", "deleted")
	to.produceKey(t, "changed", []byte("first"))
	to.produceKey(t, "brief", []byte("brief"))
	to.produceKey(t, "brief", nil)
	to.produceKey(t, "changed", []byte("second"))
	to.removeTombstones(t)
	to.must(t, "config alter topic orders --set delete.retention.ms=1d")
	to.produceKey(t, "deleted", nil)
	to.must(t, "mirror copy-back m")
	from.wantKeys(t, "changed")
}

func TestCopyBackReportsATombstoneThatVanishesAfterItsPlan(t *testing.T) {
	t.Parallel()
	from, to := failedOverCompacted(t, "gone", "stays")
	to.must(t, "config alter topic orders --set segment.ms=100 --set min.cleanable.dirty.ratio=0")
	to.produceKey(t, "gone", nil)
	time.Sleep(150 * time.Millisecond)
	to.produceKey(t, "stays", []byte("new")) // it closes the segment
	k := admin.NewClient(to.newClient(t), hang)
	status, err := k.Mirror(t.Context(), adminapi.MirrorQuery{Link: adminapi.MirrorLink{Name: "m"}})
	noError(t, err)
	selects := func(topic string) bool {
		if topic == catalog.SchemasTopic { // the plan asks for it once it has read the partitions
			to.must(t, "config alter topic orders --yes --set delete.retention.ms=1")
			to.await(t, readCommitted, "^(old\n)?new\n$")
		}
		return true
	}
	source := admin.NewClient(from.newClient(t), hang)
	report, err := recopy.CopyBack(t.Context(), k, source, &status.Mirrors[0], recopy.Options{Selects: selects})
	noError(t, err)
	if len(report.Problems) != 1 || !strings.Contains(report.Problems[0], "still has 1 key") {
		t.Errorf("got the problems %q, want one for the key", report.Problems)
	}
}

func TestRestoreRevivesKeysOnlyWithConsent(t *testing.T) {
	t.Parallel()
	from, to := failedOverCompacted(t, "gone", "stays")
	from.produceKey(t, "gone", []byte("late"))
	from.produceKey(t, "stays", []byte("late"))
	to.must(t, "mirror fetch-late m")
	if risks := to.dryRun(t, "mirror restore m").Risks; len(risks) > 0 {
		t.Errorf("before the deletion: got the risks %q, want none", risks)
	}
	to.must(t, "produce orders -k gone --empty-as-null --whole --timestamp 1000")
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "revive 1 key", `"gone"`)
	to.removeTombstones(t)
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "revive 1 key", `"gone"`)
	to.must(t, "config alter topic orders --yes --set cleanup.policy=delete --set retention.ms=-1 "+
		"--set delete.retention.ms=1d")
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "revive 1 key", `"gone"`, "gaps")
	to.wantKeys(t, "stays")
	to.must(t, "mirror restore m --accept-unknown-history "+to.dryRun(t, "mirror restore m").Code)
	to.wantKeys(t, "gone", "stays")
}
