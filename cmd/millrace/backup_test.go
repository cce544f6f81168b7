package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

// startDrill starts an empty broker that only reads a bucket.
func startDrill(t *testing.T, bucket string, args ...string) *ownBroker {
	return startTiered(t, bucket, append(args, "--override=remote.storage.read.only=true")...)
}

func copies(bucket string) []string {
	names, _ := filepath.Glob(bucket + "/copies/*/0/*")
	return names
}

func corruptObject(t *testing.T, name string) {
	t.Helper()
	data, err := os.ReadFile(name)
	noError(t, err)
	data[30] ^= 1
	noError(t, os.WriteFile(name, data, 0o600))
}

func TestDamagedBackup(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket)
	b.ask("backup verify").wantError(t, cli.ExitNotFound, "no backup")
	b.must(t, "topic create plain", "produce plain copied", "topic create orders -c remote.storage.enable=true")
	b.tier(t, "first", "second", "third", "last")
	b.must(t, "backup", "backup verify")
	corruptObject(t, copies(bucket)[0])
	b.await(t, "remote check --read", "backup 1: plain:0")
	b.await(t, "cluster health", "the last backup, number 1, has missing or corrupt objects")
	noError(t, os.Remove(parts(bucket)[3]))
	noError(t, os.Remove(parts(bucket)[1]))
	b.await(t, "backup verify", "orders-0 lacks offsets 1 to 1")

	drill := startDrill(t, bucket)
	for _, line := range []string{"backup verify", "recover bucket --read-only --dry-run", "recover bucket"} {
		if r := drill.ask(line); r.code == cli.ExitOK || !strings.Contains(r.out+r.err, "plain-0 lacks offsets 0 to 0") {
			t.Errorf("%s: got %+v, want a failure that names the offsets", line, r)
		}
	}
	drill.must(t, "recover bucket --accept-loss")
	drill.ask(readOrders).want(t, cli.ExitOK, "first\nthird\n")

	b.must(t, "backup --quick", "backup verify 2", "cluster health")
	b.ask("backup delete 2").wantError(t, cli.ExitRefused, "--force")
	b.must(t, "backup delete 1", "remote check --read", "recover bucket --topic plain --as repaired")
	b.ask("consume repaired --from-beginning --until-end").want(t, cli.ExitOK, "copied\n")
}

func TestBackupOutlivesMistakes(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket, noGrace, "--override=log.retention.check.interval.ms=20", "--override=backup.keep.count=2", "--override=backup.keep.ms=0")
	b.must(t, createTiered, "topic create erased -c remote.storage.enable=true -c millrace.undelete.window.ms=86400000", "produce erased x")
	b.await(t, "remote explain erased", "everything is uploaded")
	b.tier(t, "first")
	b.must(t, "topic delete erased", "backup")
	b.tier(t, "second")
	b.must(t, "config alter topic orders --set retention.ms=30")
	eventually(t, "only the pinned object of orders is left", func() bool { return len(parts(bucket)) == 2 })

	drill := startDrill(t, bucket, "--override=log.retention.check.interval.ms=20")
	drill.must(t, "recover bucket", "cluster health")
	drill.ask(readOrders).want(t, cli.ExitOK, "first\n")
	drill.ask("topic describe erased").wantError(t, cli.ExitNotFound, "erased")

	b.ask("recover bucket --topic orders").wantError(t, cli.ExitRefused, "overwrites nothing")
	b.must(t, "topic delete orders", "topic create other", "backup")
	b.ask("recover bucket --topic orders --backup 2").wantError(t, cli.ExitNotFound, "use --backup 1")
	b.must(t, "backup")
	eventually(t, "pruning releases the object", func() bool { return len(parts(bucket)) == 1 })
}

func TestRestorePausesRetention(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket, "--override=log.retention.check.interval.ms=86400000")
	b.must(t, "topic create orders -c retention.ms=1", "produce orders first", "backup")

	drill := startDrill(t, bucket, "--override=log.retention.check.interval.ms=20")
	drill.ask("group describe billing") // creates __consumer_offsets
	drill.await(t, "recover bucket --read-only --dry-run", "millrace topic delete __consumer_offsets")
	drill.must(t, "config alter topic __consumer_offsets --set millrace.deletion.protection=false",
		"topic delete __consumer_offsets")
	drill.ask("recover bucket").wantOutput(t, "retention would delete restored records")
	drill.must(t, "topic create witness -c retention.ms=1", "produce witness x")
	drill.await(t, "consume witness --from-beginning --until-end", "^$")
	drill.ask(readOrders).want(t, cli.ExitOK, "first\n")
	drill.await(t, "cluster health", "retention is paused for: orders")
	drill.ask("recover retention --dry-run").wantOutput(t, "partition 0: offsets 0 to 0 are older than retention.ms")
	drill.ask(readOrders).want(t, cli.ExitOK, "first\n")
	drill.must(t, "recover retention", "cluster health")
	drill.await(t, readOrders, "^$")
}

// After a rollback to a backup, the bucket has two histories of the same offsets.
func TestRestoreAfterRollback(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	old := startTiered(t, bucket)
	old.must(t, createTiered)
	for _, value := range []string{"first", "second"} {
		old.tier(t, value)
		old.must(t, "backup")
	}
	old.tier(t, "third", "fourth")
	old.destroy()
	late := parts(bucket)[2]
	noError(t, os.Rename(late, bucket+"/late"))

	b := startTiered(t, bucket, noGrace)
	b.must(t, "recover bucket --backup 1")
	b.tier(t, "a", "b", "c", "d")
	b.ask(readOrders).want(t, cli.ExitOK, "first\na\nb\nc\nd\n")

	drill := startDrill(t, bucket)
	drill.await(t, "recover bucket", "nothing was restored: orders-0 lacks offsets 2 to 2")
	noError(t, os.Rename(bucket+"/late", late))
	drill.await(t, "recover bucket", "nothing was restored: orders-0 would lack offsets 1 to 4 in the bucket, which do not continue this backup")
	drill.ask("recover bucket --accept-loss").wantOutput(t, "do not continue this backup")
	drill.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\nthird\nfourth\n")
}

func TestTransactionsAfterTheBackup(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket)
	b.must(t, createTiered, "topic create plain")
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Listen), kgo.TransactionalID("t"))
	noError(t, err)
	defer c.Close()
	for _, value := range []string{"before", "across"} {
		noError(t, c.BeginTransaction())
		for _, topic := range []string{"orders", "plain"} {
			noError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
		}
		b.must(t, "backup")
		noError(t, c.EndTransaction(t.Context(), kgo.TryCommit))
	}
	b.tier(t, "untransactional")

	for flags, want := range map[string]string{
		"--as exact --backup 2": "before\n", "--as whole": "before\nuntransactional\n",
		"--as partial --partial-transactions": "before\nacross\nuntransactional\n",
	} {
		b.must(t, "recover bucket --topic orders "+flags)
		b.await(t, "consume --from-beginning --until-end --read-committed "+strings.Fields(flags)[1], "^"+want+"$")
	}
}

// The restored records have the sequence numbers with which their producer begins in a new topic.
func TestRestoredTopicAcceptsItsOldProducer(t *testing.T) {
	t.Parallel()
	b := startTiered(t, t.TempDir())
	b.must(t, "topic create original")
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Listen))
	noError(t, err)
	defer c.Close()
	noError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "original", Value: []byte("first")}).FirstErr())
	b.must(t, "backup", "recover bucket --topic original --as orders")
	noError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("second")}).FirstErr())
	b.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\n")
}

func TestScheduledBackupsInTheirOwnBucket(t *testing.T) {
	t.Parallel()
	bucket, vault := t.TempDir(), "--override=backup.storage.url=file://"+t.TempDir()
	key := writeProperties(t, strings.Repeat("5a", 32))
	b := startTiered(t, bucket, vault, "--override=backup.key.file="+key, "--override=backup.max.age.ms=86400000")
	b.must(t, createTiered)
	b.tier(t, "first")
	b.await(t, "cluster health", "a backup is overdue")
	b.must(t, "config alter brokers --set backup.interval.ms=3600000")
	b.await(t, "backup list", `1 +complete`) // health does not wait for the first scheduled backup
	b.await(t, "cluster health", "^healthy")
	b.destroy()
	noError(t, os.RemoveAll(bucket))

	drill := startBroker(t, vault)
	drill.ask("recover bucket --read-only").wantError(t, cli.ExitRefused, "encrypted")
	drill.must(t, "recover bucket --read-only --key-file "+key)
	drill.ask(readOrders).want(t, cli.ExitOK, "first\n")
}

func TestBackupIsCancelledResumedAndJoined(t *testing.T) {
	t.Parallel()
	const limit = "remote.log.manager.copy.max.bytes.per.second"
	bucket, data := t.TempDir(), t.TempDir()+"/data"
	b := startTiered(t, bucket, "--data", data, "--override="+limit+"=1") // one object gets through
	value := strings.Repeat("x", 10_000)
	b.must(t, "topic create orders other", "produce orders --compression none "+value, "produce other --compression none "+value)
	results := make(chan result, 3)
	backUp := func() { results <- b.ask("backup") }
	interrupted := startProcess(t, nil, "backup", "--brokers", b.Listen)
	eventually(t, "the first copy", func() bool { return len(copies(bucket)) == 1 })
	noError(t, interrupted.Process.Kill())
	b.ask("backup list").wantOutput(t, `1 +running`)
	b.destroy()

	b = startTiered(t, bucket, "--data", data, "--override="+limit+"=1")
	b.await(t, "backup list", `1 +interrupted`)
	b.must(t, "backup") // it would never end if it uploaded both

	b.must(t, "produce orders more")
	go backUp()
	b.await(t, "backup list", `3 +running`)
	b.must(t, "backup cancel")
	(<-results).wantError(t, cli.ExitRefused, "cancelled")

	go backUp()
	b.await(t, "backup list", `4 +running`)
	b.must(t, "produce orders last")
	go backUp()
	b.must(t, "config alter brokers --set "+limit+"=1000000000")
	(<-results).wantOutput(t, "is complete")
	(<-results).wantOutput(t, "is complete")
	b.must(t, "recover bucket --topic orders --as restored")
	b.ask("consume restored --from-beginning --until-end").want(t, cli.ExitOK, value+"\nmore\nlast\n")
}

// Production takes its bucket back from a replacement that has written at the same offsets.
func TestRestoreLeavesOutAnAbandonedCluster(t *testing.T) {
	t.Parallel()
	bucket, data := t.TempDir(), t.TempDir()+"/data"
	b := startTiered(t, bucket, "--data", data)
	b.must(t, createTiered)
	b.tier(t, "first")
	b.must(t, "backup")
	b.destroy()
	other := startTiered(t, bucket)
	other.must(t, "recover bucket", "topic create test -c remote.storage.enable=true", "produce test x")
	other.tier(t, "test", "test")
	other.await(t, "remote explain test", "everything is uploaded")
	other.destroy()

	b = startTiered(t, bucket, "--data", data)
	b.must(t, "remote claim")
	b.tier(t, "second")
	for range 2 { // from the backup before the takeover, and from one after it
		drill := startDrill(t, bucket)
		drill.must(t, "recover bucket")
		drill.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\n")
		drill.ask("topic describe test").wantError(t, cli.ExitNotFound, "test")
		b.must(t, "backup")
	}
}

func TestRestoreNoticesWhatIsNewerThanItsBackup(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket)
	b.must(t, createTiered, "topic create typed -c remote.storage.enable=true", "backup", "topic alter orders --partitions 2",
		"schema register typed-value --type avro "+writeProperties(t, `"string"`)+" --registry http://"+b.HTTP, "produce orders --partition 1 added")
	b.await(t, "remote explain orders:1", "everything is uploaded")
	descriptions, _ := filepath.Glob(bucket + "/topics/*/topic")
	b.must(t, "produce typed x")
	b.await(t, "remote explain typed", "everything is uploaded")
	b.must(t, "backup")
	b.ask("recover bucket --topic orders --as a/b").wantError(t, cli.ExitRefused, "a/b")
	b.destroy()
	noError(t, errors.Join(os.Remove(descriptions[0]), os.Remove(bucket+"/backups/0000000002")))

	drill := startDrill(t, bucket)
	drill.await(t, "recover bucket", "nothing was restored: the cluster's last backup, number 2, is not in this bucket")
	drill.ask("recover bucket --accept-loss").wantOutput(t, "the registry gives no new ids")
	drill.ask(readOrders).want(t, cli.ExitOK, "added\n")
}
