package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/cmd/internal/children"
	"millrace/internal/base/level"
)

// oldBucket is a copy of a release's bucket and of the data directory that owns it.
type oldBucket struct {
	bucketContents
	release     release
	binary, dir string
}

// TestOldBucket runs the manual's commands on the bucket, the tables and the feature cluster of each release that has them.
func TestOldBucket(t *testing.T) {
	t.Parallel()
	binary := linkBroker(t)
	for _, r := range releases {
		if r.needsMigration() {
			t.Run(r.commit+"/refusal", func(t *testing.T) {
				t.Parallel()
				refusesOldData(t, r, binary)
			})
		}
		if r.level < level.Six {
			continue
		}
		for name, test := range map[string]func(*oldBucket, *testing.T){
			"takeover": (*oldBucket).takeOver, "drill": (*oldBucket).drill, "upgrade": (*oldBucket).upgrade,
		} {
			t.Run(r.commit+"/"+name, func(t *testing.T) {
				t.Parallel()
				test(unpackBucket(t, r, binary), t)
			})
		}
		if r.level >= level.Seven {
			t.Run(r.commit+"/tables", func(t *testing.T) {
				t.Parallel()
				continueTables(t, r, binary)
			})
		}
		if r.level >= level.Eight {
			t.Run(r.commit+"/features", func(t *testing.T) {
				t.Parallel()
				continueFeatures(t, r, binary)
			})
		}
		if r.level >= level.Nine {
			t.Run(r.commit+"/outage", func(t *testing.T) {
				t.Parallel()
				continueAfterOutage(t, r, binary)
			})
		}
		if r.level >= level.Ten {
			t.Run(r.commit+"/unfinished", func(t *testing.T) {
				t.Parallel()
				completeUnfinished(t, r, binary)
			})
		}
	}
}

// linkBroker returns the binary of this build.
func linkBroker(t *testing.T) string {
	binary := filepath.Join(t.TempDir(), "millrace")
	// With the flags of the test itself, all packages are in the build cache, and this only links.
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "millrace/cmd/millrace")
	children.Of(t).Add(build)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

func unpackBucket(t *testing.T, r release, binary string) *oldBucket {
	o := &oldBucket{release: r, binary: binary, dir: t.TempDir()}
	name := filepath.Join("testdata", r.dataOf("bucket"))
	text, err := os.ReadFile(name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &o.bucketContents); err != nil {
		t.Fatal(err)
	}
	if err := unpack(name+".tar.gz", o.dir); err != nil {
		t.Fatal(err)
	}
	return o
}

// takeOver names no backup, so it also gets the tiered records that were uploaded after the last one.
func (o *oldBucket) takeOver(t *testing.T) {
	b := o.start(t, "new")
	b.must(t, "recover bucket --key-file backup.key --yes", "remote check --read")
	want := o.AtBackup
	want.Topics[tieredTopic] = o.AtEnd.Topics[tieredTopic]
	b.expectRecords(t, "after the restore", withoutProducers(want))
	b.expectQueueSchemaAndUser(t)
}

func (o *oldBucket) drill(t *testing.T) {
	b := o.start(t, "new")
	b.must(t, "recover bucket --backup 2 --read-only --key-file backup.key")
	b.expectRecords(t, "after the restore", b.withSkippedIDs(t, withoutProducers(o.AtBackup)))
	b.expectQueueSchemaAndUser(t)
}

func (o *oldBucket) upgrade(t *testing.T) {
	b := o.start(t, "1")
	b.expectRecords(t, "before the finish", o.AtEnd)
	b.must(t, "cluster upgrade --finish", "backup --key-file backup.key", "backup verify --key-file backup.key",
		"remote check --read")
	b.expectRecords(t, "after the finish", o.AtEnd)
	b.expectQueueSchemaAndUser(t)
	for number, want := range map[string]*contents{"2": o.AtBackup, "3": o.AtEnd} {
		drill := o.start(t, "drill-"+number)
		drill.must(t, "recover bucket --read-only --key-file backup.key --backup "+number)
		drill.expectRecords(t, "restored from backup "+number, drill.withSkippedIDs(t, withoutProducers(want)))
		drill.expectQueueSchemaAndUser(t)
	}
}

// withSkippedIDs adds the one record that a restore appends to the registry, after checking that it skips ids.
func (b *bucketBroker) withSkippedIDs(t *testing.T, c *contents) *contents {
	t.Helper()
	p := &c.Topics["_schemas"].Partitions[0]
	got := (&opened{listen: b.brokers()}).mustRead(t, "after the restore", c)
	records := got.Topics["_schemas"].Partitions[0].Records
	last := records[len(records)-1]
	if !strings.Contains(string(last.Key), "NOOP") || !strings.Contains(string(last.Value), ":100001") {
		t.Fatalf("the last record of _schemas is %s %s, want one that skips the ids up to 100001", last.Key, last.Value)
	}
	p.End, p.Records = p.End+1, append(p.Records, last)
	return c
}

// withoutProducers removes the producer state, which a restore does not bring back.
func withoutProducers(c *contents) *contents {
	for _, topic := range c.Topics {
		for i := range topic.Partitions {
			topic.Partitions[i].Producers = nil
		}
	}
	return c
}

func (o *oldBucket) start(t *testing.T, data string) *bucketBroker {
	t.Helper()
	b, err := startBucketBroker(t.Context(), o.release, o.binary, o.dir, data, "bucket")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Kill(); err != nil {
			t.Error(err)
		}
	})
	return b
}

func (b *bucketBroker) must(t *testing.T, lines ...string) string {
	t.Helper()
	out, err := b.cli(t.Context(), lines...)
	if err != nil {
		t.Fatalf("%v\n%s", err, b.LogTail())
	}
	return out
}

// requireSASL restarts the broker with a listener that authenticates.
func (b *bucketBroker) requireSASL(t *testing.T) {
	t.Helper()
	if err := b.Stop(); err != nil {
		t.Fatal(err)
	}
	args := append(b.Args(), "--override", "listeners=SASL_PLAINTEXT://"+b.Listen,
		"--override", "sasl.enabled.mechanisms=SCRAM-SHA-512")
	listen := slices.Index(args, "--listen")
	if err := b.StartArgs(slices.Delete(args, listen, listen+2)); err != nil {
		t.Fatal(err)
	}
	if err := b.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (b *bucketBroker) expectRecords(t *testing.T, when string, want *contents) {
	t.Helper()
	(&opened{listen: b.brokers()}).expect(t, when, want)
}

// expectQueueSchemaAndUser consumes the queue's last record and turns SASL on, so it is a broker's last check.
func (b *bucketBroker) expectQueueSchemaAndUser(t *testing.T) {
	t.Helper()
	if got := b.must(t, "consume jobs --share-group workers --count 1"); got != "waiting" {
		t.Errorf("the queue delivered %q, want waiting", got)
	}
	got := b.must(t, "schema get orders-value")
	if !strings.Contains(got, "id 1, version 1") || !strings.HasSuffix(strings.Join(strings.Fields(got), ""), orderSchema) {
		t.Errorf("got %s, want id 1, version 1 and %s", got, orderSchema)
	}
	b.requireSASL(t)
	login := scram.Auth{User: "alice", Pass: password}.AsSha512Mechanism()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Listen), kgo.SASL(login))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.Ping(t.Context()); err != nil {
		t.Errorf("alice cannot authenticate: %v", err)
	}
}
