package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host/machine"
	"millrace/partition"
	"millrace/partition/batch"
)

// copiesDir is the data directory of a stopped broker with the empty topic orders.
type copiesDir struct {
	t     *testing.T
	path  string
	topic catalog.ID
	now   int64
	// shared is the number of records that a comparison has found in the partition, or 0 for an uncompared copy.
	shared int64
	// transactional makes the records of a copy part of a transaction, without a marker.
	transactional bool
}

func copiesClient(t *testing.T, b *ownBroker) admin.Client {
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Listen))
	noError(t, err)
	t.Cleanup(c.Close)
	return admin.NewClient(c, hang)
}

func newCopiesDir(t *testing.T) *copiesDir {
	d := &copiesDir{t: t, path: filepath.Join(t.TempDir(), "data"), now: time.Now().UnixMilli()}
	b := d.start()
	b.must(t, "topic create orders --partitions 1 -c millrace.undelete.window.ms=1d")
	topics, err := copiesClient(t, b).Admin.ListTopics(t.Context(), "orders")
	noError(t, err)
	d.topic = catalog.ID(topics["orders"].ID)
	b.destroy()
	return d
}

func (d *copiesDir) start(args ...string) *ownBroker {
	return startBroker(d.t, append(args, "--data", d.path)...)
}

// add writes a copy with one batch for each value, and returns its segment file. It is of orders if it has that name.
func (d *copiesDir) add(id, name string, values ...string) string {
	var file []byte
	for i, value := range values {
		records := []batch.Record{{Timestamp: d.now, Key: []byte("key"), Value: []byte(value)}}
		header := batch.Header{ProducerID: batch.NoProducer}
		if d.transactional {
			header = batch.Header{ProducerID: 1, BaseSequence: int32(i), Attributes: batch.TransactionalBit}
		}
		b, err := batch.Encode(nil, header, records, nil)
		noError(d.t, err)
		batch.StampOffset(b, int64(i), 0)
		file = append(file, b...)
	}
	end := int64(len(values))
	all, s := []partition.OffsetRange{{End: end}}, partition.SegmentInfo{End: end, Bytes: int64(len(file))}
	c := &aside.Copy{ID: id, Cluster: "another", Topic: name, Missing: all, Origin: aside.Origin{Directory: "gone"}}
	c.Log = partition.Checkpoint{
		End: end, LastStable: end, Held: all, Segments: []partition.SegmentInfo{s}, Generations: 1,
	}
	if d.shared > 0 {
		c.Missing, c.Compared = []partition.OffsetRange{{Start: d.shared, End: end}}, true
	}
	c.Log.ID.Topic[0] = 1
	if name == "orders" {
		c.Log.ID.Topic = d.topic
	}
	h, wait, err := machine.New(machine.Options{Dir: d.path})
	noError(d.t, err)
	defer wait()
	noError(d.t, aside.Prepare(h.Disk, c))
	noError(d.t, aside.Complete(h.Disk, c))
	path := filepath.Join(d.path, s.Path(aside.Dir(id)))
	noError(d.t, os.WriteFile(path, file, 0o600))
	return path
}

func restoreAndDiscardCopy(o *operator) {
	d := newCopiesDir(o.t)
	d.add("c1", "orders", "lost")
	o.await(d.start())
	o.run("recover copies list")
	o.run("recover copies restore", "COPY", "c1")
	o.run("recover copies discard", "COPY", "c1")
	o.broker.ask(readOrders).want(o.t, cli.ExitOK, "lost\n")
}

// wantPartialList checks the result of `recover copies list --data`.
func wantPartialList(t *testing.T, r result, pattern string) {
	t.Helper()
	if r.code != cli.ExitInconclusive || !regexp.MustCompile(pattern).MatchString(r.out) {
		t.Errorf("got %+v, want exit code %d and %s", r, cli.ExitInconclusive, pattern)
	}
}

func TestCopiesInADirectory(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	segment := d.add("c1", "orders", "first", "second", "third")
	intact, err := os.ReadFile(segment)
	noError(t, err)
	noError(t, os.WriteFile(segment, []byte(strings.Replace(string(intact), "second", "SECOND", 1)), 0o600))
	noError(t, os.WriteFile(filepath.Join(filepath.Dir(d.add("c2", "", "x")), "description"), []byte("x"), 0o600))
	b := startBroker(t)
	b.must(t, "topic create orders")
	copies := func(line string) result { return b.ask("recover copies " + line + " --data " + d.path) }

	wantPartialList(t, copies("list"), `c2 .*unknown.*\n *c1 .*orders-0 +0 to 2`)
	copies("list").wantError(t, cli.ExitInconclusive, "its other replicas may also have records")
	wantPartialList(t, copies("list --json"), `"note": ?".*its other replicas may also have records`)
	shown := b.ask("recover show " + d.path)
	wantPartialList(t, shown, `(?s)copy c2 may have records.*orders-0: set-aside copy c1 has offsets 0 to 2`)
	shown.wantError(t, cli.ExitInconclusive, "millrace recover copies restore")
	copies("restore c2").wantError(t, cli.ExitRefused, "checksum")
	copies("restore c1").wantError(t, cli.ExitRefused, "no longer exists", "--to")
	copies("restore c1 --to orders").wantError(t, cli.ExitRefused, "offsets 1 to 1 are unreadable")
	accept := regexp.MustCompile(`--accept \w+`).FindString(copies("restore c1 --to orders --dry-run").out)
	b.ask(readOrders).want(t, cli.ExitOK, "")
	copies("restore c1 --to orders "+accept).wantOutput(t, `orders-0 +2 +0 +0`)
	noError(t, os.WriteFile(segment, intact, 0o600))
	copies("restore c1 --to orders").wantOutput(t, `orders-0 +1 +2 +0`)
	b.ask(readOrders).want(t, cli.ExitOK, "first\nthird\nsecond\n")

	running := d.start()
	copies("discard c1").wantError(t, cli.ExitRefused, "in use")
	running.destroy()
	copies("discard").wantError(t, cli.ExitUsage, "--topic")
	copies("discard c1 c3").wantError(t, cli.ExitNotFound, "c3")
	copies("discard c1 --dry-run").wantOutput(t, "copy c1 has offsets .* not compared")
	accepted := b.consentTo(t, "recover copies discard c1 c2 --yes --data "+d.path, "copy c1 has offsets")
	b.ask(accepted).wantOutput(t, "copy c2 .*\n.*copy c1 ")
	copies("list").wantError(t, cli.ExitInconclusive, "no copies")
}

// The partition may have lost or deleted the shared record while the copy's broker was stopped.
func TestCopiesInADirectoryAreNotCompared(t *testing.T) {
	t.Parallel()
	live, stopped := newCopiesDir(t), newCopiesDir(t)
	stopped.topic, stopped.shared = live.topic, 1
	stopped.add("c1", "orders", "shared", "lost")
	stopped.add("c2", "other", "shared", "lost") // equal records of another topic are no duplicates
	b := live.start()
	b.must(t, "topic create saved")
	b.must(t, "produce orders deleted")
	b.must(t, "topic delete-records orders --before 1 --yes")
	copies := func(line string) result { return b.ask("recover copies " + line + " --data " + stopped.path) }

	wantPartialList(t, copies("list"), `c1 .*orders-0 +0 to 1`)
	copies("restore c1 --to saved").wantOutput(t, `saved-0 +2 +0 +0`)
	copies("restore c2 --to saved").wantOutput(t, `saved-0 +2 +0 +0`)
	copies("restore c2 --to saved").wantOutput(t, `saved-0 +0 +2 +0`)
	copies("restore c1").wantError(t, cli.ExitRefused, "1 record below the start offset")
}

func TestCopiesNeedConsentToLoseOrMisreadRecords(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.add("c1", "orders", "lost")
	other := newCopiesDir(t)
	other.add("c2", "orders", "\x00\x00\x00\x00\x01framed")
	b := d.start()
	b.consentTo(t, "recover copies restore c2 --to orders --data "+other.path, "its schema ids may mean other schemas")
	accepted := b.consentTo(t, "recover copies discard c1 --yes", "has 1 record that orders-0 lacks")
	b.ask("recover copies list").wantOutput(t, "c1")
	b.ask(accepted).wantOutput(t, "discarded copy c1")
}

func TestCopiesInADirectoryAwaitAnOpenTransaction(t *testing.T) {
	t.Parallel()
	live, stopped := newCopiesDir(t), newCopiesDir(t)
	stopped.topic, stopped.shared = live.topic, 1
	stopped.add("plain", "orders", "lost")
	stopped.transactional = true
	stopped.add("open", "orders", "shared", "lost")
	b := live.start()
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.Listen), kgo.TransactionalID("open"),
		kgo.TransactionTimeout(10*time.Minute))
	noError(t, err)
	defer producer.Close()
	noError(t, producer.BeginTransaction())
	noError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("shared")}).FirstErr())
	restore := func(id string) result { return b.ask("recover copies restore " + id + " --data " + stopped.path) }

	restore("open").wantError(t, cli.ExitRefused, "still open at offset 0")
	restore("plain").wantOutput(t, `orders-0 +1 `)
}

func TestCopiesOfATopicMayIncludeAnUnreadableOne(t *testing.T) {
	t.Parallel()
	live, stopped := newCopiesDir(t), newCopiesDir(t)
	stopped.topic = live.topic
	stopped.add("c1", "orders", "restored")
	dir := filepath.Dir(stopped.add("c2", "orders", "left out"))
	noError(t, os.WriteFile(filepath.Join(dir, "description"), []byte("x"), 0o600))
	b := live.start()
	copies := func(line string) result { return b.ask("recover copies " + line + " --data " + stopped.path) }

	consent := namedConsent.FindString(copies("discard --topic orders --dry-run").out)
	for _, command := range []string{"list", "restore", "discard " + consent, "restore"} {
		copies(command+" --topic orders").wantError(t, cli.ExitFailed, "copy c2 may be of this topic")
	}
	b.ask(readOrders).want(t, cli.ExitOK, "restored\n")
	b.ask(b.consentTo(t, "recover copies discard c2 --data "+stopped.path)).wantOutput(t, "discarded copy c2")
	copies("restore --topic orders").wantError(t, cli.ExitNotFound, "no copy")
}

// hookedReader calls a function before each read.
type hookedReader struct {
	admin.CopyReader
	before func() error
}

func (r hookedReader) Read(q *adminapi.CopyReadRequest) (*adminapi.CopyPage, error) {
	if err := r.before(); err != nil {
		return nil, err
	}
	return r.CopyReader.Read(q)
}

// TestCopiesAreRestoredOnce stops a restore after its first transaction: by a failure, or by a run with another copy.
func TestCopiesAreRestoredOnce(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it reads two copies of 10 MB many times")
	}
	d := newCopiesDir(t)
	var values []string
	for i := range 20 {
		values = append(values, fmt.Sprint(i/2, strings.Repeat(" ", 500_000))) // equal records are no duplicates
	}
	d.add("c1", "orders", values[:18]...)
	d.add("c2", "orders", values...)
	b := d.start()
	k := copiesClient(t, b)
	for topic, interrupt := range map[string]func() error{
		"failed": func() error { return errors.New("interrupted") },
		"fenced": func() error {
			b.must(t, "recover copies restore c2 --to fenced")
			return nil
		},
	} {
		b.must(t, "topic create "+topic)
		read := func() string {
			out := b.ask("consume " + topic + " --from-beginning --until-end --read-committed").out
			return strings.Join(strings.Fields(out), "")
		}
		list, err := k.Copies(t.Context())
		noError(t, err)
		reader := hookedReader{k.ReadCopy(t.Context(), list.Copies[0]), func() error {
			if read() == "" {
				return nil
			}
			return interrupt()
		}}
		first := []recopy.AsideCopy{{Copy: list.Copies[0], Reader: reader}}
		if _, err := recopy.RestoreCopies(t.Context(), k, first, recopy.CopyOptions{To: topic}); err == nil {
			t.Errorf("%s: got success, want the first run to fail", topic)
		}
		restore := "recover copies restore --topic orders --to " + topic
		b.must(t, restore)
		if got, want := read(), "00112233445566778899"; got != want {
			t.Errorf("%s: got %s, want %s", topic, got, want)
		}
		b.ask(restore).wantOutput(t, `c1 +\S+ +0 +18 .*\n *c2 +\S+ +0 +20 `)
		b.must(t, "topic delete-records "+topic+" --before 5")
		b.ask(restore+" --dry-run").wantOutput(t, `no longer has \d records that were restored`)
	}
}

func TestCopiesRefuseUnsafeDestinations(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.add("c1", "orders", "old")
	d.add("c2", "", "nameless")
	d.add("c3", "gone", "forgotten")
	b := d.start()
	b.must(t, "topic create state -c cleanup.policy=compact", "produce state --key key new")
	for line, want := range map[string]string{
		"c1 --to state": "replace newer values", "c1 --to __consumer_offsets": "present state",
		"c2": "name of the topic", "c3": "no longer exists", "c1 c2 --to orders": "different topics",
	} {
		b.ask("recover copies restore "+line).wantError(t, cli.ExitRefused, want)
	}
	b.ask("recover copies restore c1 --to none").wantError(t, cli.ExitNotFound, "none")
	b.ask("recover copies restore c1 --to=").wantError(t, cli.ExitUsage, "empty")
}

func TestCopiesNeedPermissions(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.add("c1", "orders", "secret")
	d.add("c2", "", "nameless")
	b := d.start("--override", "authorizer.class.name="+config.StandardAuthorizer,
		"--override", "allow.everyone.if.no.acl.found=true")
	k := copiesClient(t, b)
	list, err := k.Copies(t.Context())
	noError(t, err)
	nameless, orders := list.Copies[0], list.Copies[1]
	allow := func(acl *kadm.ACLBuilder, user string, operation kadm.ACLOperation) {
		acl.Allow("User:" + user).Operations(operation).ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := k.Admin.CreateACLs(t.Context(), acl)
		noError(t, err)
	}
	want := func(c adminapi.Copy, listed bool, read, discard error) {
		t.Helper()
		gotListed := strings.Contains(b.ask("recover copies list").out, c.ID+" ")
		_, gotParts := k.ReadCopy(t.Context(), c).Parts()
		_, gotRead := k.ReadCopy(t.Context(), c).Read(&adminapi.CopyReadRequest{ID: c.ID})
		got := fmt.Sprint(gotListed, gotParts, gotRead, k.DiscardCopy(t.Context(), c))
		if want := fmt.Sprint(listed, read, read, discard); got != want {
			t.Errorf("list, parts, read and discard of %s: got %s, want %s", c.ID, got, want)
		}
	}
	denied := kerr.TopicAuthorizationFailed
	allow(kadm.NewACLs().Topics("orders"), "other", kadm.OpRead)
	want(orders, false, denied, denied)
	allow(kadm.NewACLs().Topics("orders"), "ANONYMOUS", kadm.OpWrite)
	want(orders, true, denied, denied)
	_, err = admin.Call(t.Context(), k, orders.Broker, adminapi.CallRetentionResume,
		&adminapi.PausedTopics{Topics: []string{"orders"}})
	if !errors.Is(err, denied) {
		t.Errorf("resume retention: got %v, want %v", err, denied)
	}
	allow(kadm.NewACLs().Topics("orders"), "ANONYMOUS", kadm.OpRead)
	want(orders, true, nil, denied)
	allow(kadm.NewACLs().Clusters(), "ANONYMOUS", kadm.OpDescribe)
	want(nameless, true, kerr.ClusterAuthorizationFailed, kerr.ClusterAuthorizationFailed)
	b.ask("recover copies restore c1").wantOutput(t, `orders-0 +1 `)
}

func TestDeletionsNameCopies(t *testing.T) {
	t.Parallel()
	d := newCopiesDir(t)
	d.add("c1", "orders", "lost")
	b := d.start()
	const want = "(partition 0, offsets 0 to 0)"
	response, err := http.Get("http://" + b.HTTP + "/ui/topics/orders/delete")
	noError(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	noError(t, err)
	if !strings.Contains(string(page), want) {
		t.Errorf("console: got %s, want %q", page, want)
	}

	const other = "owner: test\ntopics:\n  other: {partitions: 1}\n"
	file := writeProperties(t, other+"  orders: {partitions: 1}\n...\n")
	b.must(t, "apply --adopt "+file)
	noError(t, os.WriteFile(file, []byte(other+"...\n"), 0o600))
	if r := b.ask("apply --prune --dry-run " + file); !strings.Contains(r.out, want) {
		t.Errorf("apply: got %+v, want %q", r, want)
	}
	if r := b.ask("topic delete other"); strings.Contains(r.err, "copies") {
		t.Errorf("got %+v, want no warning for a topic without copies", r)
	}
	b.ask("topic delete orders").wantError(t, cli.ExitOK, want)
	b.ask("topic purge orders").wantError(t, cli.ExitOK, want)
}
