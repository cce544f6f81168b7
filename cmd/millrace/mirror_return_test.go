package main

import (
	"encoding/hex"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

const readCommitted = readOrders + " --read-committed"

// produceWithField registers the next version of the schema of orders, and writes a record with it.
func (b *ownBroker) produceWithField(t *testing.T, field string) {
	t.Helper()
	schema := writeProperties(t, `{"type":"record","name":"Order","fields":[{"name":"`+field+`","type":"int","default":0}]}`)
	b.must(t, "schema register --type avro orders-value "+schema, `produce orders --schema {"`+field+`":1}`)
}

// failedOver returns a source with one record in orders, and its mirror m after a failover that has left it writable.
func failedOver(t *testing.T, configs string) (from, to *ownBroker) {
	t.Helper()
	from, to = startBroker(t), startBroker(t)
	from.must(t, "topic create orders "+configs, "produce orders -k key first")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned", "mirror unfence m")
	return from, to
}

func TestRestoreKeepsTheSchemasOfBothClusters(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders")
	from.produceWithField(t, "both")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	from.produceWithField(t, "lost")
	to.produceWithField(t, "live")
	to.must(t, "mirror fetch-late m --topics orders")
	to.ask("mirror restore m --dry-run").wantOutput(t, "(?s)schema id 2: subject orders-value, version 3, formerly 2, soft-deleted.*nothing was changed")
	to.must(t, "mirror restore m --topics orders")
	to.ask(readCommitted+" --decode").wantOutput(t, `(?s)^[^\n]*both.*live.*lost`)

	// The late record is set aside once more by the failback, but the standby has restored it already.
	from.must(t, "mirror create back --failback --source "+to.Listen, "mirror status --wait", "mirror failover back --planned")
	from.ask("mirror restore back").wantOutput(t, "orders:0: the destination already has 1 record")
	from.ask(readCommitted+" --decode").want(t, cli.ExitOK, `{"both":1}`+"\n"+`{"live":1}`+"\n"+`{"lost":1}`+"\n")
	from.ask("schema get orders-value").wantOutput(t, "live")
	from.ask("schema check").wantOutput(t, "3 schemas: 0 problems")
}

func TestOneIDForTwoSchemasIsRefusedOrReported(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders")
	from.produceWithField(t, "both")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned", "mirror unfence m")
	from.produceWithField(t, "there")
	to.produceWithField(t, "here")
	to.must(t, "mirror fetch-late m")
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "orders:0", "schema id 2")
	to.ask("mirror copy-back m").wantError(t, cli.ExitRefused, "orders:0", "schema id 2")
	to.ask("mirror restore m --topics _schemas").wantError(t, cli.ExitFailed, "its id belongs to another schema")
	to.ask("schema check").wantOutput(t, "0 problems")

	// A blind append, as release 0.2.0 has made it.
	to.must(t, `produce _schemas -k {"keytype":"SCHEMA","subject":"orders-value","version":2,"magic":1} {"id":9,"schema":"\"int\""}`)
	to.await(t, "schema check", "ID_OVERWRITTEN.*id 2")
	to.ask("schema check --repair").wantOutput(t, "(?s)restored 1 overwritten schema.*0 problems")
	to.ask(readCommitted+" --decode").wantOutput(t, "here")
}

func TestCopyBackTakesSchemasAlong(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders")
	from.produceWithField(t, "both")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	from.must(t, "schema register --type avro orders-value "+writeProperties(t, `{"type":"record","name":"Order","fields":[]}`))
	to.produceWithField(t, "here")
	to.ask("mirror copy-back m --topics orders").wantError(t, cli.ExitRefused, "add _schemas to --topics")
	to.must(t, "mirror copy-back m", "mirror copy-back m")
	from.ask(readCommitted+" --decode").wantOutput(t, "(?s)both.*here")
	from.ask("schema check").wantOutput(t, "3 schemas: 0 problems")
}

func TestCopyBackNeitherDoublesNorSkipsLateWrites(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, "produce orders late")
	to.must(t, "produce orders second", "consume orders -g early --from-beginning -n 2", "mirror fetch-late m", "mirror restore m",
		"produce orders third", "consume orders -g current --from-beginning -n 3")
	to.ask("mirror copy-back m --dry-run").wantOutput(t, `(?s)already has 1 record.*problem: orders:0: group "early".*nothing was changed`)
	to.must(t, "produce orders fourth")
	to.ask("mirror copy-back m").wantError(t, cli.ExitFailed, `group "early"`, "repeat at least 1")
	from.ask(readCommitted).want(t, cli.ExitOK, "first\nlate\nsecond\nthird\nfourth\n")
	from.ask("consume orders -g early -n 1").wantOutput(t, "^late")
	from.ask("consume orders -g current -n 1").wantOutput(t, "^third")
	to.must(t, "mirror copy-back m")
	from.ask("consume orders -g current -n 1").wantOutput(t, "^fourth")
}

func TestCopyBackMovesOrNamesGroupsOfMirroredTopics(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create sales", "topic create orders", "produce sales a b c", "consume sales -g billing --from-beginning -n 1")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned --groups billing",
		"mirror failover m --planned --topics orders", "consume sales -g billing -n 1", "mirror unfence m --topics orders")
	to.ask("mirror failover m --dry-run").wantOutput(t, `billing +consumer +\w+ +1\n`)
	to.ask("mirror copy-back m --groups billing,biling").wantError(t, cli.ExitNotFound, `"biling"`)
	to.ask("mirror copy-back m --topics orders").wantOutput(t, `left out: group "billing" in topic sales`)
	to.ask("mirror copy-back m --topics sales").wantOutput(t, "group billing, sales:0: .* from 1 to 2")
	from.ask("consume sales -g billing -n 1").wantOutput(t, "^c")
	to.must(t, "mirror copy-back m")
	from.must(t, "produce sales d")
	from.ask("consume sales -g billing -n 1").wantOutput(t, "^d")
}

func TestMovedGroupsAreJudgedByWhatTheyDidHere(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create sales refunds quiet -p 1", "produce sales a b c", "produce refunds r",
		"consume sales -g billing --from-beginning -n 1", "queue create workers sales")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait",
		"mirror failover m --planned --groups billing,workers",
		"consume sales -g billing -n 1", "consume sales --share-group workers -n 3")
	to.await(t, "mirror failover m --dry-run", `workers +share +\w+ +0\n`)

	member := to.newClient(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("refunds"), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	to.awaitSubscription(t, "billing", "refunds")
	member.Close()
	to.ask("mirror copy-back m --groups billing").wantError(t, cli.ExitFailed, "no offset in refunds:0")

	to.must(t, "mirror failover m --planned --topics quiet")
	to.ask("mirror copy-back m --groups billing --dry-run").
		wantOutput(t, "left out: .*failed over.*: dlq.workers, quiet")
	member = to.newClient(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("quiet"), kgo.DisableAutoCommit())
	to.awaitSubscription(t, "billing", "quiet")
	member.Close()
	to.ask("mirror copy-back m --groups billing").wantError(t, cli.ExitRefused, "has subscribed to topic quiet")
}

// awaitSubscription waits until the mirror m has recorded a topic that a group reads without an offset.
func (b *ownBroker) awaitSubscription(t *testing.T, group, topic string) {
	k := admin.NewClient(b.newClient(t), hang)
	eventually(t, "the mirror knows the subscription of "+group+" to "+topic, func() bool {
		time.Sleep(100 * time.Millisecond)
		q := &adminapi.MirrorRequest{Name: "m"}
		r, err := admin.MirrorJob(t.Context(), k, adminapi.CallMirrorOwners, q, &q.Job)
		return err == nil && slices.Contains(r.Subscriptions[group], topic)
	})
}

func TestCopyBackOfARecordThatFitsOnlyCompressed(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	random := make([]byte, 800_000)
	rand.NewChaCha8([32]byte{}).Read(random)
	large := hex.EncodeToString(random) + "\n"
	to.must(t, "config alter topic orders --set max.message.bytes=2000000", "produce orders -z gzip --file "+writeProperties(t, large))
	from.must(t, "config alter topic orders --set max.message.bytes=500000")
	to.ask("mirror copy-back m").wantError(t, cli.ExitRefused, "offset 1", "500000 bytes")
	to.must(t, "produce orders unfenced")
	from.must(t, "config alter topic orders --set max.message.bytes=1048588")
	to.must(t, "mirror copy-back m")
	if got, want := from.ask(readCommitted).out, "first\n"+large+"unfenced\n"; got != want {
		t.Errorf("got %d bytes of records, want %d", len(got), len(want))
	}
}

func TestCopyBackRefusesASourceWithAnotherHistory(t *testing.T) {
	t.Parallel()
	data, snapshot := t.TempDir(), filepath.Join(t.TempDir(), "snapshot")
	from, to := startBroker(t, "--data="+data), startBroker(t)
	from.must(t, "topic create orders", "produce orders both")
	from.destroy()
	noError(t, os.CopyFS(snapshot, os.DirFS(data)))
	from = startBroker(t, "--data="+data)
	from.must(t, "produce orders real")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes", "produce orders new")
	from.destroy()
	from = startBroker(t, "--data="+snapshot, "--listen="+from.Listen)
	from.must(t, "produce orders other")
	to.ask("mirror copy-back m").wantError(t, cli.ExitRefused, "orders:0", "another history")
	to.must(t, "produce orders unfenced")
	to.ask("mirror fetch-late m").wantError(t, cli.ExitFailed, "other records below offset 2")
}

func TestRestorePreviewsReplacedValuesAndRefusesAnotherTopic(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "-c cleanup.policy=compact")
	to.must(t, "produce orders -k key here")
	from.must(t, "produce orders -k key late")
	to.must(t, "mirror fetch-late m")
	to.ask("mirror restore m --dry-run").wantOutput(t, "replace the destination's own values of 1 key")
	to.must(t, "topic delete orders --yes", "topic create orders")
	to.ask("mirror restore m").wantError(t, cli.ExitRefused, "another history")
	preview := to.ask("mirror restore m --dry-run")
	flag := regexp.MustCompile(`--accept-unknown-history \w+`).FindString(preview.out)
	to.must(t, "mirror restore m "+flag)
	to.ask(readCommitted).want(t, cli.ExitOK, "late\n")
}

func TestFailoverCarriesOrCountsFinishedJobs(t *testing.T) {
	t.Parallel()
	from, planned, unplanned := startBroker(t), startBroker(t), startBroker(t)
	from.must(t, "topic create jobs -c millrace.share.deliver.at=timestamp", "config alter group workers --set share.auto.offset.reset=earliest",
		"produce jobs later --delay 50m", "produce jobs a b c", "consume jobs --share-group workers -n 3")
	for _, to := range []*ownBroker{planned, unplanned} {
		to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	}
	unplanned.ask("mirror failover m --yes").wantOutput(t, "(3 finished jobs will|up to 4 finished jobs may) run again")
	planned.ask("mirror failover m --planned").wantOutput(t, `(?s)nothing is missing.*workers +share +stopped +1\n`)
	unplanned.ask("transaction check").wantOutput(t, "^not compared: topic jobs ")
	planned.ask("transaction check").wantOutput(t, "^0 contradictions")
	planned.must(t, "produce jobs new")
	planned.ask("consume jobs --share-group workers -n 1").want(t, cli.ExitOK, "new\n")
}
