package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	embedded "millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/internal/base/level"
	"millrace/internal/server/web/webtest"
	"millrace/internal/testkit/testcluster"
	"millrace/net/ports"
	"millrace/node"
	"millrace/node/host"
)

// startCluster starts brokers in this process.
func (o *operator) startCluster(options testcluster.Options) (*testcluster.Cluster, *ownBroker) {
	c, err := testcluster.Start(o.t.Context(), options)
	noError(o.t, err)
	o.t.Cleanup(func() { noError(o.t, c.Close()) })
	return c, &ownBroker{Listen: c.Addrs()[0]}
}

func (o *operator) client(b *ownBroker, options ...kgo.Opt) *kgo.Client {
	k, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Listen), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	noError(o.t, err)
	o.t.Cleanup(k.Close)
	return k
}

func undoDemotion(o *operator) {
	_, b := o.startCluster(testcluster.Options{Nodes: 3})
	b.must(o.t, "broker demote 2")
	o.await(b)
	o.run("broker demote")
}

func spreadLeaders(o *operator) {
	c, b := o.startCluster(testcluster.Options{Nodes: 3})
	// The balancer leaves a partition alone only if it was reassigned, so each must first be elsewhere.
	b.must(o.t, "topic create hot --partitions 3", "move start hot --to 2 --exactly --wait", "move start hot --to 2,1,3 --exactly --wait")
	k := o.client(b, kgo.DefaultProduceTopic("hot"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	go func(ctx context.Context) {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			for p := range int32(3) {
				k.ProduceSync(ctx, &kgo.Record{Partition: p, Value: make([]byte, 20_000)}) // the test waits for the traffic
			}
		}
	}(o.t.Context())
	o.await(b)
	o.run("balance now")
	eventually(o.t, "the leaders differ", func() bool { // the warning also ends if a busy machine delays the producer
		var leaders []int32
		for p := range int32(3) {
			leader, err := c.Leader(o.t.Context(), "hot", p)
			noError(o.t, err)
			leaders = append(leaders, leader)
		}
		return len(slices.Compact(leaders)) > 1
	})
}

func addReplicas(o *operator) {
	_, b := o.startCluster(testcluster.Options{Nodes: 3})
	b.must(o.t, "topic create orders", "move start orders --exactly --wait --to 1", "cluster health --wait")
	o.await(b)
	o.run("move start", "TOPIC", "orders")
}

// awaitThirdReplica brings back the broker without which no other may stop.
func awaitThirdReplica(o *operator) {
	c, b := o.startCluster(testcluster.Options{Nodes: 3})
	b.must(o.t, "topic create orders", "cluster health --wait")
	noError(o.t, c.Stop(3))
	o.await(b)
	noError(o.t, c.Restart(3))
}

func cancelStalledReassignment(o *operator) {
	c, b := o.startCluster(testcluster.Options{Nodes: 3})
	b.must(o.t, "topic create orders", "move start orders --exactly --wait --to 1,2", "produce orders first second",
		"broker can-stop 2 --wait", "move start orders --exactly --to 1,3 --throttle 1")
	b.await(o.t, "move list", "throttled to 1 ?B/s")
	noError(o.t, c.Kill(3))
	o.await(b)
	o.run("move cancel", "TOPIC", "orders")
}

func lowerMinISR(o *operator) {
	_, b := o.startCluster(testcluster.Options{Nodes: 3})
	b.must(o.t, "topic create orders -c min.insync.replicas=3", "cluster health --wait")
	o.await(b)
	o.run("config alter", "TOPIC", "orders")
}

func raiseRecordLimit(o *operator) {
	_, b := o.startCluster(testcluster.Options{Nodes: 1})
	b.must(o.t, "config alter brokers --set message.max.bytes=10")
	o.await(b)
	o.run("config alter")
}

func finishUpgrade(o *operator) {
	supported := level.Oldest
	c, b := o.startCluster(testcluster.Options{Nodes: 1, Configure: func(_ int32, options *embedded.Options) {
		at := supported
		options.Tune = func(c *node.Config, _ *host.Host) { c.Level = at }
	}})
	supported = level.Newest
	noError(o.t, c.Restart(1))
	o.await(b)
	o.run("cluster upgrade")
}

func renewCertificate(o *operator) {
	dir, at, now := filepath.Join(o.t.TempDir(), "secure"), ports.For(o.t, 2), time.Now()
	millrace("", "secure", "init", "--dir", dir).wantOutput(o.t, "")
	ca, _, err := authority.New("earlier", now.Add(-time.Hour), now.Add(24*time.Hour))
	noError(o.t, err)
	pair, err := ca.Issue(authority.Request{Name: "node-1", Hosts: []string{"localhost"}, From: now.Add(-time.Hour), To: now.Add(24 * time.Hour)})
	noError(o.t, err)
	file := filepath.Join(dir, "node-1", "server.pem")
	noError(o.t, os.WriteFile(file, slices.Concat(pair.Key, pair.Certificate), 0o600))
	startProcess(o.t, nil, "start", "--http=", "--data", o.t.TempDir(), "--override=listeners=PLAINTEXT://"+at[0]+",SSL://"+at[1],
		"--override=ssl.keystore.type=PEM", "--override=ssl.keystore.location="+file)
	o.await(&ownBroker{Listen: at[0]})
	millrace("", append(typed(o.advised("secure renew")), "--dir", dir)...).wantOutput(o.t, "renewed")
}

func abortLongTransaction(o *operator) {
	clock := new(webtest.WallClock)
	clock.Shift(-2 * time.Minute)
	_, b := o.startCluster(testcluster.Options{Nodes: 1, Configure: func(_ int32, options *embedded.Options) { clock.Install(options) }})
	b.must(o.t, "topic create orders")
	k := o.client(b, kgo.TransactionalID("payments"), kgo.TransactionTimeout(15*time.Minute))
	noError(o.t, k.BeginTransaction())
	noError(o.t, k.ProduceSync(o.t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	clock.Shift(0)
	o.await(b)
	b.await(o.t, "cluster health --json", `"warnings":\[[^]]*"transaction":"payments"`) // the broker's own, which the metric counts
	o.run("transaction abort")
}

func discardCorruptRecords(o *operator) {
	dir := o.t.TempDir()
	c, b := o.startCluster(testcluster.Options{Nodes: 1, Dir: dir})
	b.must(o.t, "topic create orders", "produce orders corrupt", "produce orders intact")
	noError(o.t, c.Stop(1))
	segments, err := filepath.Glob(filepath.Join(dir, "broker-1", "partitions", "*", "00000000000000000000.log"))
	if err != nil || len(segments) != 1 {
		o.t.Fatalf("got the segments %v and %v, want one", segments, err)
	}
	corruptObject(o.t, segments[0])
	noError(o.t, c.Restart(1))
	o.client(b, kgo.ConsumeTopics("orders")) // its first fetch has the segment verified
	o.await(b)
	o.run("topic delete-records", "PARTITION", "0", "OFFSET", "1")
	b.await(o.t, readOrders, "^intact\n$")
}

// startOnUnclaimedBucket returns a broker whose bucket has the backup of a lost cluster.
func (o *operator) startOnUnclaimedBucket() *ownBroker {
	bucket := o.t.TempDir()
	old := startTiered(o.t, bucket)
	old.must(o.t, "topic create orders", "produce orders first", "backup")
	old.destroy()
	noError(o.t, os.RemoveAll(bucket+"/claims"))
	return startTiered(o.t, bucket)
}

func endPruningHold(o *operator) {
	b := o.startOnUnclaimedBucket()
	b.await(o.t, "cluster health", "has no claim")
	b.must(o.t, "remote claim")
	o.await(b)
	o.run("remote check")
}

func claimBucket(o *operator) {
	o.await(o.startOnUnclaimedBucket())
	o.run("remote claim")
	o.run("remote test")
}

// restoreOrDiscardObject follows both remedies. A consumer finds the first damage, and a check the second.
func restoreOrDiscardObject(o *operator) {
	bucket := o.t.TempDir()
	b := startTiered(o.t, bucket)
	b.must(o.t, createTiered, "produce orders first")
	b.await(o.t, "remote explain orders --json", `"localStartOffset": ?1\b`)
	object := parts(bucket)[0]
	corruptObject(o.t, object)
	b.ask(readOrders + " --timeout 1s")
	o.await(b)
	corruptObject(o.t, object) // the same bit again
	o.run("remote check")
	o.awaitEnd()

	noError(o.t, os.Remove(object))
	b.ask("remote check")
	o.await(b)
	o.run("topic delete-records", "TOPIC:PARTITION", "orders:0", "OFFSET", "1")
}

func makeOverdueBackup(o *operator) {
	o.await(startTiered(o.t, o.t.TempDir(), "--override=backup.max.age.ms=86400000"))
	o.run("backup")
}

func replaceDamagedBackup(o *operator) {
	bucket := o.t.TempDir()
	b := startTiered(o.t, bucket)
	b.must(o.t, "topic create orders", "produce orders first", "backup")
	corruptObject(o.t, copies(bucket)[0])
	b.await(o.t, "remote check --read", "backup 1: orders:0")
	o.await(b)
	o.run("backup")
	b.must(o.t, "backup verify 2")
}

func resumeRetention(o *operator) {
	bucket := o.t.TempDir()
	b := startTiered(o.t, bucket, "--override=log.retention.check.interval.ms=86400000")
	b.must(o.t, "topic create orders -c retention.ms=1", "produce orders first", "backup")
	drill := startDrill(o.t, bucket)
	drill.must(o.t, "recover bucket")
	o.await(drill)
	o.run("recover retention")
}

// startMirror returns a broker whose mirror m has copied the topic orders of a source.
func (o *operator) startMirror(source *ownBroker) *ownBroker {
	b := startBroker(o.t)
	b.must(o.t, "mirror create m --source "+source.Listen, "mirror status --wait")
	return b
}

// resumeAndFailOver follows both commands of the action: the source is first restored, and then lost.
func resumeAndFailOver(o *operator) {
	bucket := o.t.TempDir()
	source := startTiered(o.t, bucket)
	source.must(o.t, "topic create orders", "produce orders kept", "backup", "produce orders lost")
	b := o.startMirror(source)
	source = startTiered(o.t, bucket)
	source.must(o.t, "recover bucket --read-only", "produce orders new")
	b.must(o.t, "mirror alter m --source "+source.Listen)
	b.await(o.t, "cluster health", "topic orders of mirror m is paused\n.*the source was truncated")
	o.await(b)
	o.run("mirror resume")
	o.awaitEnd()
	b.await(o.t, readOrders, "^kept\nnew\n$")

	source.destroy()
	o.await(b)
	b.must(o.t, o.advised("mirror failover")+" --yes")
}

// failOver returns a source, and a broker to which its topic orders has failed over.
func (o *operator) failOver() (source, b *ownBroker) {
	source = startBroker(o.t)
	source.must(o.t, "topic create orders", "produce orders first")
	b = o.startMirror(source)
	b.must(o.t, "mirror failover m --planned")
	return source, b
}

func fetchLateWrites(o *operator) {
	source, b := o.failOver()
	source.must(o.t, "mirror unfence", "produce orders late")
	o.await(b)
	o.run("mirror fetch-late")
	o.run("mirror restore")
	b.ask(readOrders).want(o.t, cli.ExitOK, "first\nlate\n")
}

func restoreAndDeleteLostRecords(o *operator) {
	source, b := o.failOver()
	source.must(o.t, "mirror unfence", "produce orders late")
	b.must(o.t, "mirror fetch-late m")
	o.await(b)
	o.run("mirror restore")
	o.run("topic delete")
	b.ask(readOrders).want(o.t, cli.ExitOK, "first\nlate\n")
}

func deleteUnwatchedMirror(o *operator) {
	source, b := o.failOver()
	source.destroy()
	o.await(b)
	o.run("mirror delete")
}

func rebuildPausedTable(o *operator) {
	b := startBroker(o.t)
	b.must(o.t, "topic create orders"+withTable, "produce orders first", awaitTable+"orders")
	b.must(o.t, "topic delete orders", "topic create orders"+withTable, "produce orders again")
	o.await(b)
	b.await(o.t, o.advised("table explain"), o.advised("table rebuild"))
	o.run("table rebuild")
	b.must(o.t, awaitTable+"orders")
}

func acceptTableGap(o *operator) {
	b := startBroker(o.t)
	b.must(o.t, "topic create orders", "produce orders deleted", "produce orders kept", "topic delete-records orders --before 1",
		"config alter topic orders --set table.enable=true --set table.commit.interval.ms=100")
	o.await(b)
	b.await(o.t, o.advised("table explain"), "offsets 0 to 0 of partition 0")
	o.run("table accept-gaps")
}
