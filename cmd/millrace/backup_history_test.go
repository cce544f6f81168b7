package main

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
)

// A copy of the data directory makes a backup while its original is stopped. Returning to a copy leaves the same bucket.
func TestRestoreAfterASnapshot(t *testing.T) {
	t.Parallel()
	bucket, data, copied := t.TempDir(), t.TempDir()+"/data", t.TempDir()+"/data"
	b := startTiered(t, bucket, "--data", data)
	b.must(t, createTiered, "config alter brokers --set backup.max.age.ms=86400000")
	b.tier(t, "early")
	b.must(t, "backup")
	b.destroy()
	noError(t, exec.Command("cp", "-a", data, copied).Run())
	other := startTiered(t, bucket, "--data", copied)
	other.tier(t, "test")
	other.must(t, "backup")
	other.destroy()

	b = startTiered(t, bucket, "--data", data)
	b.ask("remote claim").wantOutput(t, "millrace backup")
	b.await(t, "cluster health", "the bucket was claimed after the last complete backup")
	b.tier(t, "real", "more")
	b.ask("backup delete 2 --dry-run").wantOutput(t, "no other backup is known to have offsets 1 to 1 of orders:0")

	drill := startDrill(t, bucket)
	drill.ask("recover bucket").wantError(t, cli.ExitRefused, "`--backup 1 --newer` restores the last owner's records")
	drill.await(t, "recover bucket --backup 2 --newer", "nothing was restored: orders-0 would lack offsets 1 to 2")
	drill.ask("recover bucket --backup 1 --newer --read-only --dry-run").wantOutput(t, "left out: what is newer than the chosen backup: backup 2")
	drill.ask("recover bucket --backup 1 --newer").wantOutput(t, "offsets 1 to 1 in the bucket, which a later owner of the bucket does not have")
	drill.ask(readOrders).want(t, cli.ExitOK, "early\nreal\nmore\n")

	b.must(t, "backup", "cluster health", "recover bucket --topic orders --as restored")
	b.ask("consume restored --from-beginning --until-end").want(t, cli.ExitOK, "early\nreal\nmore\n")

	b.must(t, "topic delete orders", "backup", "recover bucket --topic orders --as own", "backup delete 3")
	b.ask("consume own --from-beginning --until-end").want(t, cli.ExitOK, "early\nreal\nmore\n")
	b.ask("recover bucket --topic orders").wantError(t, cli.ExitRefused, "`--backup 1 --newer` restores the last owner's records")
	drill.ask("recover bucket --topic orders --as other").wantError(t, cli.ExitRefused, "number 2, which a copy")
}

func TestClaimListsBackupsThatACopyHasDeleted(t *testing.T) {
	t.Parallel()
	bucket, data, copied := t.TempDir(), t.TempDir()+"/data", t.TempDir()+"/data"
	b := startTiered(t, bucket, "--data", data)
	b.must(t, "topic create orders", "produce orders kept", "backup")
	b.destroy()
	noError(t, exec.Command("cp", "-a", data, copied).Run())
	other := startTiered(t, bucket, "--data", copied)
	other.must(t, "produce orders test", "backup", "backup delete 1")
	other.must(t, "topic create newer -c remote.storage.enable=true", "produce newer test")
	other.await(t, "remote explain newer", "everything is uploaded")
	other.destroy()

	b = startTiered(t, bucket, "--data", data)
	const warning = "tiered topics that this cluster lacks: newer;"
	if r := b.ask("remote claim"); r.code != cli.ExitOK || !strings.Contains(r.out+r.err, warning) {
		t.Errorf("got %+v, want success and %q", r, warning)
	}
	b.await(t, "backup list", `(?m)^1 +complete`)
	startDrill(t, bucket).await(t, "backup list", `(?m)^1 +complete`)
}

// After a truncation by a mirror, the bucket has fewer records than the last backup, but newer ones.
func TestRestoreAfterATruncation(t *testing.T) {
	t.Parallel()
	sourceBucket := t.TempDir()
	from, to := startTiered(t, sourceBucket), startTiered(t, t.TempDir())
	from.must(t, "topic create orders", "produce orders kept", "backup", "produce orders lost lost")
	to.must(t, "config alter brokers --set backup.max.age.ms=86400000", "mirror create m --source "+from.Listen, "mirror status --wait")
	to.must(t, "config alter topic orders --set remote.storage.enable=true", "backup")
	from = startDrill(t, sourceBucket)
	from.must(t, "recover bucket", "produce orders new")
	to.must(t, "mirror alter m --source "+from.Listen)
	to.await(t, "mirror status", "paused.*the source was truncated")
	to.must(t, "mirror resume m")
	to.await(t, "mirror status", "orders +mirroring +0") // a consumer that starts earlier may wait for the truncated end
	to.await(t, readOrders, "^kept\nnew\n$")
	to.await(t, "remote explain orders", "everything is uploaded")
	to.await(t, "cluster health", "a mirror may have truncated orders after the last complete backup")
	to.await(t, "recover bucket --topic orders --as restored", "nothing was restored: restored-0 would lack offsets [01] to 1")
	to.must(t, "backup", "recover bucket --topic orders --as restored")
	to.ask("consume restored --from-beginning --until-end").want(t, cli.ExitOK, "kept\nnew\n")
}

// registerPair registers a schema with two fields.
func registerPair(t *testing.T, b *ownBroker, subject, first, second string) {
	t.Helper()
	schema := `{"type":"record","name":"r","fields":[{"name":"` + first + `","type":"int"},{"name":"` + second + `","type":"int"}]}`
	b.must(t, "schema register "+subject+" --type avro "+writeProperties(t, schema)+" --registry http://"+b.HTTP)
}

// The snapshot is from before the registry's first use.
func TestClaimSkipsSchemaIDs(t *testing.T) {
	t.Parallel()
	bucket, data, snapshot := t.TempDir(), t.TempDir()+"/data", t.TempDir()+"/data"
	b := startTiered(t, bucket, "--data", data)
	b.must(t, "backup")
	b.destroy()
	noError(t, exec.Command("cp", "-a", data, snapshot).Run())
	b = startTiered(t, bucket, "--data", data)
	b.must(t, createTiered)
	registerPair(t, b, "orders-value", "account", "cents")
	b.must(t, `produce orders --schema {"account":7,"cents":500} --registry http://`+b.HTTP, "backup")
	b.tier(t, "later")
	b.destroy()

	b = startTiered(t, bucket, "--data", snapshot)
	b.ask("remote claim").wantOutput(t, "new schema ids begin above 100001")
	registerPair(t, b, "refunds-value", "cents", "account")
	restore := b.ask("recover bucket --topic orders --as lost --backup 2 --newer")
	restore.wantOutput(t, "left out: the schemas with the ids 1,")
	restore.wantOutput(t, "may stand for other schemas here: offsets 1 to 1 of lost-0")

	// No backup has the id that was assigned after the claim.
	startDrill(t, bucket).ask("recover bucket --backup 1").wantOutput(t, "new schema ids begin above 200001")
}

func TestRestoreKeepsSchemaIDsApart(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	old := startTiered(t, bucket)
	old.must(t, "topic create notes payments", "produce notes text", "backup")
	registerPair(t, old, "payments-value", "account", "cents")
	old.must(t, `produce payments --schema {"account":7,"cents":500} --registry http://`+old.HTTP, "backup")

	restored := startDrill(t, bucket)
	restored.ask("recover bucket --backup 1").wantOutput(t, "new schema ids begin above 100001")
	registerPair(t, restored, "refunds-value", "cents", "account")
	restored.ask("recover bucket --backup 2 --topic payments --as paid").wantOutput(t, "left out: the schemas with the ids 1,")

	unrelated := startDrill(t, bucket)
	registerPair(t, unrelated, "refunds-value", "cents", "account")
	unrelated.ask("recover bucket --topic payments").wantError(t, cli.ExitRefused, "stand for other schemas in this cluster (1)")
	unrelated.must(t, "recover bucket --topic notes")
	unrelated.ask("recover bucket --topic _schemas").wantError(t, cli.ExitRefused, "internal topic")

	empty := startDrill(t, bucket)
	empty.must(t, "recover bucket --topic payments")
	registerPair(t, empty, "refunds-value", "cents", "account")
	empty.ask("recover bucket --topic payments --as again").wantOutput(t, "left out: the schemas with the ids 1,")
}

func TestRestoreWithinTheGracePeriod(t *testing.T) {
	t.Parallel()
	b := startTiered(t, t.TempDir(), "--override=log.retention.check.interval.ms=20")
	restores := func(flags, want string) {
		t.Helper()
		b.must(t, "recover bucket --topic orders --as restored "+flags)
		b.ask("consume restored --from-beginning --until-end").want(t, cli.ExitOK, strings.ReplaceAll(want, " ", "\n")+"\n")
		b.must(t, "topic delete restored")
	}
	b.must(t, createTiered)
	b.tier(t, "saved")
	b.must(t, "backup")
	b.tier(t, "expired")
	b.must(t, "config alter topic orders --set retention.ms=30")
	b.await(t, readOrders, "^$")
	b.must(t, "config alter topic orders --set retention.ms=-1")
	b.tier(t, "later")
	restores("", "saved expired later")

	b.must(t, "backup")
	restores("", "later")
	restores("--expired", "saved expired later")
	restores("--backup 1 --newer", "saved expired later")

	b.tier(t, "last")
	b.must(t, "topic delete orders", "topic create other", "backup")
	restores("", "later last")

	b.must(t, createTiered)
	b.tier(t, "unsaved")
	b.must(t, "topic delete orders", "backup", "backup delete 1", "backup delete 2")
	restores("", "unsaved")

	b.ask("recover bucket --topic orders --dry-run").wantOutput(t, "from its tiered uploads alone")
	var report adminapi.BackupReport
	noError(t, json.Unmarshal([]byte(b.ask("recover bucket --topic orders --dry-run --json").out), &report))
	if got, want := report.Topics[0].Complete.UnixMilli(), report.Topics[0].Partitions[0].Newest; got != want {
		t.Errorf("complete up to %d, want the time of the last upload, %d", got, want)
	}
}

func TestAcceptUnprovenUploadsNeedsNewer(t *testing.T) {
	r := millrace("", "recover", "bucket", "--backup=1", "--accept-unproven-uploads", "--brokers", testBroker(t))
	r.wantError(t, cli.ExitUsage, "without --newer")
}
