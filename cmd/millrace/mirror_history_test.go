package main

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	broker "millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/net/ports"
	"millrace/node"
	"millrace/node/host"
)

// startMirror runs a broker in this process. Without histories, its sources seem to record none, as Kafka and 0.2.0.
func startMirror(t *testing.T, dir string, histories bool) (_ *ownBroker, stop func()) {
	t.Helper()
	b, err := broker.Start(t.Context(), broker.Options{Dir: dir, Tune: func(c *node.Config, _ *host.Host) {
		dial := c.DialSource
		c.DialSource = func(file, addr string, deadline host.Instant) (host.Conn, error) {
			conn, err := dial(file, addr, deadline)
			if err != nil || histories {
				return conn, err
			}
			return historyHider{conn}, nil
		}
	}})
	noError(t, err)
	stop = func() { b.Close() }
	t.Cleanup(stop)
	return &ownBroker{Listen: b.Addr()}, stop
}

// replaceBroker kills a broker, and starts another one at its address.
func replaceBroker(t *testing.T, b *ownBroker, data string, args ...string) *ownBroker {
	t.Helper()
	b.destroy()
	return startBroker(t, append(args, "--data="+data, "--listen="+b.Listen)...)
}

// startReplaceable starts a broker on a port that no outgoing connection takes while it is down.
func startReplaceable(t *testing.T, data string) *ownBroker {
	t.Helper()
	return startBroker(t, "--data="+data, "--listen="+ports.For(t, 1)[0])
}

// snapshotBroker copies a broker's data while it is down.
func snapshotBroker(t *testing.T, b *ownBroker, data string) (restarted *ownBroker, snapshot string) {
	t.Helper()
	snapshot = t.TempDir()
	b.destroy()
	noError(t, os.CopyFS(snapshot, os.DirFS(data)))
	return startBroker(t, "--data="+data, "--listen="+b.Listen), snapshot
}

func registerAvro(t *testing.T, b *ownBroker, subject, schema string) result {
	return b.ask("schema register --json --type avro " + subject + " " + writeProperties(t, schema) + " --registry http://" + b.HTTP)
}

// The source reuses its leader epoch and reaches its old end. Without histories only the records differ.
func TestSourceReturnsToASnapshotWhileTheMirrorIsStopped(t *testing.T) {
	t.Parallel()
	for _, histories := range []bool{false, true} {
		t.Run(fmt.Sprint("histories ", histories), func(t *testing.T) {
			t.Parallel()
			data, standby := t.TempDir(), t.TempDir()
			from := startReplaceable(t, data)
			to, stop := startMirror(t, standby, histories)
			from.must(t, "topic create orders", "produce orders first", "produce orders second")
			from, snapshot := snapshotBroker(t, from, data)
			from.must(t, "produce orders a1", "produce orders a2", "consume orders -g app --from-beginning -n 4", "user add bob")
			to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
			stop()
			from = replaceBroker(t, from, snapshot)
			from.must(t, "produce orders b1", "produce orders b2", "consume orders -g app --from-beginning -n 1")
			to, _ = startMirror(t, standby, histories)

			to.await(t, "mirror status", `(?s)user "bob" is kept.*orders +paused +- .*lacks offsets 2 to 3`)
			to.ask("mirror failover m --planned --dry-run").wantOutput(t, "would wait: topic orders: the source was truncated")
			const preview = `(?s)offsets 2 to 3 move.*group app, orders:0: offset 4 becomes 1.*user "bob" is removed`
			to.ask("mirror resume m --dry-run").wantOutput(t, preview)
			to.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\na1\na2\n")
			to.ask("mirror resume m").wantOutput(t, preview)
			to.ask("mirror failover m --planned").wantOutput(t, "nothing is missing")
			to.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\nb1\nb2\n")
			keptIn := regexp.MustCompile(`_lost\S+`).FindString(to.ask("mirror lost").out)
			to.ask("consume --from-beginning --until-end "+keptIn).want(t, cli.ExitOK, "a1\na2\n")
		})
	}
}

func TestResumeRefusesASourceThatCameBackEmpty(t *testing.T) {
	t.Parallel()
	from, to := startReplaceable(t, t.TempDir()), startBroker(t)
	from.must(t, "topic create orders", "produce orders first second", "consume orders -g app --from-beginning -n 1", "user add bob")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	from = replaceBroker(t, from, t.TempDir())
	to.await(t, "mirror status", "orders +paused.*belongs to cluster")
	for _, step := range []string{"topic list", "topic create orders", "produce orders other"} {
		from.must(t, step)
		if status := to.ask("mirror status").out; strings.Contains(status, "resume") {
			t.Errorf("after %s: got %q, want no advice to resume", step, status)
		}
		to.ask("mirror resume m").wantError(t, cli.ExitRefused, "unrelated cluster")
	}
	to.must(t, "mirror failover m --yes")
	to.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\n")
	to.ask("user list").wantOutput(t, "bob")
	to.ask("consume orders -g app -n 1").wantOutput(t, "^second")
}

func TestResumeWithoutCommonRecordsNeedsThePreviewsCode(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	from, to := startReplaceable(t, data), startBroker(t)
	from.must(t, "topic create orders")
	from, snapshot := snapshotBroker(t, from, data)
	from.must(t, "produce orders only")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	replaceBroker(t, from, snapshot)
	to.await(t, "mirror status", "orders +paused.*has none of the records here: fail the topic over")
	to.ask("mirror resume m").wantError(t, cli.ExitRefused, "unknown whether topic orders", "--dry-run")
	to.ask("mirror resume m --accept-unknown-history yes").wantError(t, cli.ExitRefused, "not the code")
	to.ask(readOrders).want(t, cli.ExitOK, "only\n")
	accept := regexp.MustCompile(`--accept-unknown-history \w+`).FindString(to.ask("mirror resume m --dry-run").out)
	resumed := to.ask("mirror resume m " + accept)
	resumed.wantOutput(t, "offsets 0 to 0 move")
	if strings.Contains(resumed.out, "this needs") {
		t.Errorf("got %q, want no request for the code that was given", resumed.out)
	}
	to.await(t, "mirror lost", `orders +0 +0 +0 +_lost`)
}

func TestFailbackRefusesAnUnrelatedCluster(t *testing.T) {
	t.Parallel()
	for _, histories := range []bool{false, true} {
		live, _ := startMirror(t, t.TempDir(), histories)
		staging := startBroker(t)
		live.must(t, "topic create orders", "produce orders real")
		for _, step := range []string{"topic create orders", "produce orders test"} {
			staging.must(t, step)
			live.ask("mirror create back --failback --force --source "+staging.Listen).wantError(t, cli.ExitRefused, "unrelated cluster")
		}
		live.must(t, "produce orders more")
		live.ask(readOrders).want(t, cli.ExitOK, "real\nmore\n")
	}
}

func TestFailbackKeepsTheLongerRetention(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders table purged -c retention.ms=-1", "produce orders old", "produce orders both", "produce purged both",
		"produce table --key k old", "produce table --key k new", "consume orders -g app --from-beginning -n 2")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned",
		"config alter topic orders --set retention.ms=7d --set retention.bytes=1000000", "config alter topic table --set cleanup.policy=compact",
		"topic delete-records orders --before 1 --yes", "produce orders new", "consume orders -g app -n 1")
	from.ask("mirror create back --failback --source "+to.Listen).
		wantOutput(t, `(?s)offset 2 becomes 3.*orders keeps its own retention.bytes.*orders keeps the records.*table keeps its own cleanup.policy`)
	from.must(t, "mirror status --wait")
	to.must(t, "produce purged last", "topic delete-records purged --before 1 --yes")
	from.await(t, "consume purged --from-beginning --until-end", "^last\n")
	from.ask("mirror alter back --retention source --dry-run").
		wantOutput(t, `(?s)orders:0: offsets 0 to 0 are deleted.*retention.ms becomes 604800000.*cleanup.policy becomes compact`)
	from.must(t, "mirror failover back --planned")
	from.ask(readOrders).want(t, cli.ExitOK, "old\nboth\nnew\n")
	from.ask("config describe topic orders --all").wantOutput(t, `(?s)\nretention.bytes +-1.*\nretention.ms +-1`)
	from.ask("config describe topic table --all").wantOutput(t, `cleanup.policy +delete`)
}

func TestFailbackOfACompactedTopicSavesWhatTheSourceHasDeleted(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders -c cleanup.policy=compact,delete", "produce orders --key a old", "produce orders --key b both")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes",
		"topic delete-records orders --before 1 --yes", "produce orders --key c standby")
	from.must(t, "produce orders --key d uncopied")
	created := from.ask("mirror create back --failback --retention source --source " + to.Listen)
	created.wantOutput(t, `(?s)offsets 2 to 2 move.*offsets 0 to 1 move`)
	if strings.Contains(created.out, "not kept") {
		t.Errorf("got %q, want no saved offset to be listed as deleted", created.out)
	}
	from.must(t, "mirror status --wait")
	keptIn := regexp.MustCompile(`_lost\S+-old\S+`).FindString(from.ask("mirror lost").out)
	from.ask("consume --from-beginning --until-end "+keptIn).wantOutput(t, "old\n")
}

func TestFailbackNeverGivesASchemaIDAnotherMeaning(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	registerAvro(t, from, "first", `"string"`).wantOutput(t, `"id": ?1\b`)
	from.must(t, "topic create orders")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned")
	from.must(t, "mirror unfence")
	registerAvro(t, from, "late", `"int"`).wantOutput(t, `"id": ?2\b`)
	failback := "mirror create back --failback --source " + to.Listen
	from.ask(failback+" --dry-run").wantOutput(t, `(?s)schema id 2 \(late, version 1\) is removed.*the source can assign schema id 2`)
	from.ask(failback).wantError(t, cli.ExitRefused, "can assign schema id 2")
	registerAvro(t, to, "other", `"long"`).wantOutput(t, `"id": ?2\b`)
	from.ask(failback+" --force").wantError(t, cli.ExitRefused, "schema id 2", "stands for another schema")
	from.must(t, failback+" --exclude _schemas")
}

func TestResumeNeverGivesASchemaIDAnotherMeaning(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	from, to := startReplaceable(t, data), startBroker(t)
	registerAvro(t, from, "first", `"string"`).wantOutput(t, `"id": ?1\b`)
	from, snapshot := snapshotBroker(t, from, data)
	registerAvro(t, from, "lost", `"int"`).wantOutput(t, `"id": ?2\b`)
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	from = replaceBroker(t, from, snapshot)
	registerAvro(t, from, "other", `"long"`).wantOutput(t, `"id": ?2\b`)
	to.await(t, "mirror status", `(?s)may decode wrongly here.*_schemas +paused.*truncated`)
	to.ask("mirror resume m").wantError(t, cli.ExitRefused, "schema id 2 (lost, version 1) stands for another schema")
}

func TestSchemaIDsOfADrillAreNotAssignedAgain(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	registerAvro(t, from, "first", `"string"`).wantOutput(t, `"id": ?1\b`)
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	registerAvro(t, to, "drill", `"int"`).wantOutput(t, `"id": ?100002\b`)
	to.must(t, "mirror delete m", "mirror create m --failback --force --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	registerAvro(t, to, "real", `"long"`).wantOutput(t, `"id": ?200002\b`)
}

func TestDeleteRefusesToForgetLateWrites(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	from.must(t, "produce orders late")
	to.ask("mirror delete m").wantError(t, cli.ExitRefused, "only the source has 1 offsets", "fetch-late")
	to.await(t, "mirror status", "orders +failed over +1 ")
	from.destroy()
	to.ask("mirror delete m").wantError(t, cli.ExitRefused, "only the source has 1 offsets")
	to.ask("mirror delete m --force").wantOutput(t, "only the source has 1 offsets")
}

// historyHider renames the admin call for histories, which the peer then rejects as unknown.
type historyHider struct{ host.Conn }

func (c historyHider) Send(parts ...host.Part) (int64, error) {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].Bytes = bytes.ReplaceAll(parts[i].Bytes, []byte(`"mirror.logs"`), []byte(`"mirror.none"`))
	}
	return c.Conn.Send(parts...)
}
