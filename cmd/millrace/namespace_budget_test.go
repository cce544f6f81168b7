package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/net/ports"
)

func connectTeam(t *testing.T, brokers []string, topic string) admin.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(200*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return admin.NewClient(c, hang)
}

func declareNamespace(t *testing.T, k admin.Client, n adminapi.Namespace) {
	t.Helper()
	q := &adminapi.NamespaceDeclaration{Namespace: n}
	eventually(t, "the namespace is declared", func() bool {
		broker, err := k.ControllerID(t.Context())
		if err == nil {
			_, err = admin.Call(t.Context(), k, broker, adminapi.CallNamespaceDeclare, q)
		}
		return err == nil
	})
}

// teamWriter writes numbered records one after the other, with franz-go's endless retries.
type teamWriter struct {
	written atomic.Int64
	stop    atomic.Bool
	ended   chan error
}

func startTeamWriter(ctx context.Context, k admin.Client, padding int) *teamWriter {
	w := &teamWriter{ended: make(chan error, 1)}
	go func() {
		for !w.stop.Load() {
			value := fmt.Appendf(nil, "%d%*s", w.written.Load(), padding, "")
			if err := k.Kafka.ProduceSync(ctx, &kgo.Record{Value: value}).FirstErr(); err != nil {
				w.ended <- err
				return
			}
			w.written.Add(1)
			time.Sleep(20 * time.Millisecond)
		}
		w.ended <- nil
	}()
	return w
}

func (w *teamWriter) awaitProgress(t *testing.T, what string) {
	t.Helper()
	from := w.written.Load()
	eventually(t, what, func() bool { return w.written.Load() > from+10 || len(w.ended) > 0 })
}

// finish checks that the writer has had no error, and that its topic has each of its records once.
func (w *teamWriter) finish(t *testing.T, topic, brokers string) {
	t.Helper()
	w.stop.Store(true)
	if err := <-w.ended; err != nil {
		t.Fatalf("%s: got %v, want no error", topic, err)
	}
	r := millrace("", "consume", topic, "--from-beginning", "--until-end", brokers)
	numbers := strings.Fields(r.out)
	if want := int(w.written.Load()); len(numbers) != want {
		t.Fatalf("%s: got %d records (%s), want %d", topic, len(numbers), r.err, want)
	}
	for i, got := range numbers {
		if got != strconv.Itoa(i) {
			t.Fatalf("%s: got the record %s, want %d", topic, got, i)
		}
	}
}

// TestOneTeamCannotStopAnother lets a team write without end, through the loss of the controller and a reassignment.
func TestOneTeamCannotStopAnother(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 6), t.TempDir()
	start := func(id int32) *process {
		return startProcess(t, nil, "start", "--node-id", fmt.Sprint(id), "--listen", at[2+id], "--http=127.0.0.1:0",
			"--peers", fmt.Sprintf("1@%s,2@%s,3@%s", at[0], at[1], at[2]), "--data", filepath.Join(dir, fmt.Sprint(id)))
	}
	nodes, brokers := map[int32]*process{1: start(1), 2: start(2), 3: start(3)}, "--brokers="+strings.Join(at[3:], ",")
	succeeds := func(command string) {
		t.Helper()
		args := append(strings.Fields(command), brokers)
		eventually(t, command, func() bool { return millrace("", args...).code == cli.ExitOK })
	}
	succeeds("topic create greedy.t modest.t --replication-factor 3 --if-not-exists")
	succeeds("move start greedy.t:0 --to 1,2 --exactly --wait")
	k := connectTeam(t, at[3:], "")
	budget := adminapi.Namespace{Prefix: "greedy.", Owner: "team-greedy", MaxBytes: 100_000}
	declareNamespace(t, k, budget)
	declareNamespace(t, k, adminapi.Namespace{Prefix: "modest.", Owner: "team-modest", MaxBytes: 1 << 30})
	greedy := startTeamWriter(t.Context(), connectTeam(t, at[3:], "greedy.t"), 2000)
	modest := startTeamWriter(t.Context(), connectTeam(t, at[3:], "modest.t"), 0)
	for id := range nodes {
		eventually(t, "each broker has the verdict", func() bool {
			q := &adminapi.BudgetRequest{Topic: "greedy.t"}
			r, err := admin.Call(t.Context(), k, id, adminapi.CallNamespaceRefusal, q)
			return err == nil && r.Prefix == budget.Prefix
		})
	}
	modest.awaitProgress(t, "the other team writes beside a full namespace")
	stoppedAt := greedy.written.Load()

	controller, err := k.ControllerID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	nodes[controller].Process.Kill()
	nodes[controller].Wait()
	modest.awaitProgress(t, "the other team writes without a broker")
	nodes[controller] = start(controller)
	succeeds("cluster health --wait")
	succeeds("move start greedy.t:0 modest.t:0 --to 3,2 --exactly --wait")
	modest.awaitProgress(t, "the other team writes after a reassignment")
	if got := greedy.written.Load(); got > stoppedAt+1 { // one record may have been in flight
		t.Errorf("got %d records of the full namespace, want it to stay at %d", got, stoppedAt)
	}

	budget.MaxBytes = 1 << 30
	declareNamespace(t, k, budget)
	greedy.awaitProgress(t, "the writes resume")
	greedy.finish(t, "greedy.t", brokers)
	modest.finish(t, "modest.t", brokers)
}

func TestCommandsAndHTTPNameTheNamespace(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	at, k := "--brokers="+b.Listen, connectTeam(t, []string{b.Listen}, "")
	millrace("", "produce", "shop.t", "first", at).wantOutput(t, "")
	for _, command := range []string{
		"queue create idle shop.t", "config alter topic shop.t --set retention.ms=1 --yes",
	} {
		if r := millrace("", append(strings.Fields(command), at)...); r.code != cli.ExitOK {
			t.Fatalf("%s: got %s, want no error", command, r.err)
		}
	}
	declareNamespace(t, k, adminapi.Namespace{Prefix: "shop.", Owner: "team-shop", MaxBytes: 1, MaxPartitions: 1})
	writes := adminapi.BudgetRequest{Topic: "shop.t"}
	const held = "group idle holds back "
	eventually(t, "the namespace is full", func() bool {
		return strings.Contains(fmt.Sprint(k.CheckBudget(t.Context(), writes)), held)
	})

	const full = "(owner: team-shop) has used up its budget of 1 B"
	untilTimeout(full, "produce", "shop.t", "x", at).wantError(t, cli.ExitRefused, full, held, "--max-bytes")
	untilTimeout(full, "produce", "shop.t", "x", "--expect", "1", at).wantError(t, cli.ExitRefused, full)
	millrace("", "bench", "txn", "--topic", "shop.t", "--records", "1", at).wantError(t, cli.ExitRefused, full)
	for _, command := range []string{"produce shop.new x", "topic create shop.new"} {
		r := millrace("", append(strings.Fields(command), at)...)
		r.wantError(t, cli.ExitRefused, "team-shop", "at most 1 partition")
	}
	cluster, err := k.Admin.BrokerMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	v3 := "/v3/clusters/" + cluster.Cluster
	for _, q := range []struct{ path, contentType, body string }{
		{"/t/shop.t", "text/plain", "x"},
		{"/t/shop.t", "application/x-ndjson", `{"value":"x"}`},
		{"/topics/shop.t", "application/vnd.kafka.json.v2+json", `{"records":[{"value":1}]}`},
		{v3 + "/topics/shop.t/records", "application/json", `{"value":{"type":"JSON","data":1}}`},
	} {
		a, err := http.Post("http://"+b.HTTP+q.path, q.contentType, strings.NewReader(q.body))
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(a.Body)
		a.Body.Close()
		if !strings.Contains(string(body), full) || !strings.Contains(string(body), held) {
			t.Errorf("%s: got %d %s, want the budget and the holder named", q.path, a.StatusCode, body)
		}
	}
	for _, page := range []string{"/ui/", "/ui/namespaces"} {
		a, err := http.Get("http://" + b.HTTP + page)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(a.Body)
		a.Body.Close()
		if !strings.Contains(string(body), held) {
			t.Errorf("%s: got %d %s, want the holder named", page, a.StatusCode, body)
		}
	}
	millrace("", "consume", "shop.t", "--from-beginning", "--until-end", at).want(t, cli.ExitOK, "first\n")

	writes.TransactionalID = adminapi.RestorePrefix + "test"
	if err := k.CheckBudget(t.Context(), writes); err != nil {
		t.Errorf("a restore: got %v, want no refusal", err)
	}
	restorer, err := kgo.NewClient(kgo.SeedBrokers(b.Listen), kgo.TransactionalID(writes.TransactionalID))
	if err != nil {
		t.Fatal(err)
	}
	defer restorer.Close()
	if err = restorer.BeginTransaction(); err == nil {
		err = k.ProduceWithinBudget(t.Context(), restorer, "shop.t", []*kgo.Record{{Topic: "shop.t"}}).FirstErr()
	}
	if err != nil {
		t.Errorf("a restore: got %v, want its record accepted", err)
	}
}
