package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

const (
	withTable  = " -c table.enable=true -c table.commit.interval.ms=100"
	awaitTable = "table describe --wait --timeout 2m "
)

func TestTableCommands(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	schema := filepath.Join(t.TempDir(), "order.avsc")
	if err := os.WriteFile(schema, []byte(`{"type":"record","name":"Order","fields":[{"name":"total","type":"int"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	b.must(t, "topic create orders", "schema register orders-value "+schema, `produce orders --schema {"total":7} {"total":8}`, "produce orders junk")
	b.ask("table list --json").want(t, cli.ExitOK, `{"tables":[]}`+"\n")
	for _, command := range []string{"describe", "explain", "verify", "rebuild"} {
		b.ask("table "+command+" orders").wantError(t, cli.ExitNotFound, "table.enable=true")
	}
	b.ask("table describe orders --reader excel").wantError(t, cli.ExitUsage, "duckdb")

	b.must(t, "config alter topic orders --set table.enable=true --set table.commit.interval.ms=100")
	b.ask(awaitTable+"orders").wantOutput(t, `(?s)table millrace.orders, active.*rows: 3, of which 1 with.*total +int.*# duckdb.*# pyiceberg.*# spark`)
	b.ask("table list").wantOutput(t, `orders +active +3 `)
	b.ask("table explain orders").wantOutput(t, "up to date\n1 record could not be decoded")
	b.ask("table verify orders").want(t, cli.ExitOK, "3 of 3 rows matched the log of orders\n")

	_, endpoint, _ := strings.Cut(b.ask("table describe orders --reader duckdb").out, "ENDPOINT '")
	endpoint, _, _ = strings.Cut(endpoint, "'")
	response, err := http.Get(endpoint + "/v1/namespaces/millrace/tables/orders")
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("loading the table from %q: got %v, %v, want 200", endpoint, response, err)
	}
	response.Body.Close()

	b.must(t, "topic delete-records orders --before 1")
	b.ask("table verify orders").wantOutput(t, "2 of 3 rows matched.*\n  1 row not compared")
	b.must(t, "topic delete-records orders --before end")
	wantVerdict(t, b, "orders", cli.ExitInconclusive, `"result":"inconclusive"`, `"unchecked":3`)

	b.must(t, "topic delete orders")
	b.ask(awaitTable+"orders").wantError(t, cli.ExitFailed, "the topic was deleted")
	b.must(t, "topic create orders"+withTable, "produce orders again")
	b.ask(awaitTable+"orders").wantError(t, cli.ExitFailed, "paused", "table rebuild orders")
	b.ask("table verify orders").wantError(t, cli.ExitRefused, "table rebuild orders")
	b.must(t, "table rebuild orders", awaitTable+"orders")
	b.ask("table verify orders").want(t, cli.ExitOK, "1 of 1 row matched the log of orders\n")

	checkTableWarnings(t, b)
	checkStalledTable(t, b)
	checkDeletedAliases(t, b)
}

// checkTableWarnings has a database add a column with a default.
func checkTableWarnings(t *testing.T, b *ownBroker) {
	b.must(t, "topic create changes --partitions 1 -c table.mode=upsert"+withTable)
	k := tableProducer(t, b)
	for i, column := range []string{"", `,{"type":"int32","field":"tax","optional":true,"default":7}`} {
		row := `"type":"struct","fields":[{"type":"int32","field":"id"}` + column + `]`
		value := fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[{%s,"field":"before"},{%[1]s,"field":"after"},`+
			`{"type":"struct","field":"source","fields":[]},{"type":"string","field":"op"}]},`+
			`"payload":{"before":null,"after":{"id":%d},"source":{},"op":"c"}}`, row, i)
		record := &kgo.Record{Topic: "changes", Key: fmt.Append(nil, i), Value: value}
		if err := k.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	b.ask(awaitTable+"changes").wantOutput(t, `warning: .* null in "tax".*\n  not checked: unrepeated rows`)
	wantVerdict(t, b, "changes", cli.ExitFailed, `"result":"warnings"`, `null in \"tax\"`)
	if r := b.ask("table verify changes --fail-on-warnings"); r.code != cli.ExitFailed {
		t.Errorf("verify with a warning: got %+v, want exit code %d", r, cli.ExitFailed)
	}
	b.must(t, "table accept-warnings changes", "table verify changes", "table verify changes --fail-on-warnings")
}

// checkStalledTable disables a table, which is complete until its topic gets another record.
func checkStalledTable(t *testing.T, b *ownBroker) {
	b.must(t, "topic create stalled"+withTable, "produce stalled first", awaitTable+"stalled")
	b.must(t, "config alter topic stalled --set table.enable=false --set table.commit.interval.ms=3600000")
	b.must(t, "table verify stalled", "produce stalled second")
	wantVerdict(t, b, "stalled", cli.ExitInconclusive, `"result":"stalled"`, `"pending":1`)
}

// checkDeletedAliases permanently deletes the second of three versions. Only one with aliases can have swapped fields.
func checkDeletedAliases(t *testing.T, b *ownBroker) {
	for topic, second := range map[string]string{
		"swapped":  `{"name":"b","type":"int","aliases":["a"]},{"name":"a","type":"int","aliases":["b"]}`,
		"extended": `{"name":"a","type":"int"},{"name":"b","type":"int"},{"name":"x","type":"int","default":0}`,
	} {
		register := func(fields string) {
			file := filepath.Join(t.TempDir(), "r.avsc")
			text := `{"type":"record","name":"` + topic + `","fields":[` + fields + `]}`
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			b.must(t, "schema register --compatibility NONE "+topic+"-value "+file)
		}
		b.must(t, "topic create --partitions 1 "+topic+withTable)
		register(`{"name":"a","type":"int"},{"name":"b","type":"int"}`)
		b.must(t, "produce "+topic+` --schema {"a":1,"b":2}`, awaitTable+topic)
		register(second)
		b.must(t, "schema delete "+topic+"-value --version 2 --permanent")
		register(`{"name":"b","type":"int"},{"name":"a","type":"int"}`)
		b.must(t, "produce "+topic+` --schema {"b":1,"a":2}`)
	}
	b.must(t, awaitTable+"extended", "table verify extended")
	b.ask(awaitTable+"swapped").wantError(t, cli.ExitFailed, "paused", "table accept-warnings swapped")
	wantVerdict(t, b, "swapped", cli.ExitFailed, `"rows":1`, `"pending":1`)
	b.must(t, "table accept-warnings swapped")
	b.await(t, "table list", `swapped +active +2 `)
	b.must(t, "table verify swapped")
}

// wantVerdict expects a verification that completes and fails.
func wantVerdict(t *testing.T, b *ownBroker, topic string, code int, texts ...string) {
	t.Helper()
	r := b.ask("table verify --json " + topic)
	for _, text := range texts {
		if r.code != code || !strings.Contains(r.out, text) {
			t.Errorf("table verify: got %+v, want exit code %d and %s", r, code, text)
		}
	}
}

func tableProducer(t *testing.T, b *ownBroker, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	k, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Listen), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return k
}

func TestTableVerifyReadsTheFiles(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	k, files := tableProducer(t, b), map[string]string{}
	for _, topic := range []string{"a", "b", "c"} {
		b.must(t, "topic create -c retention.ms=-1 "+topic+withTable)
		// A fixed timestamp makes the files' sizes repeatable. Headers have no bounds, so only the log tells a from b.
		record := &kgo.Record{Topic: topic, Timestamp: time.Unix(1e9, 0), Headers: []kgo.RecordHeader{{Key: topic}}}
		if topic == "c" {
			record.Timestamp = record.Timestamp.Add(time.Second)
		}
		if err := k.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		var table struct{ Location string }
		err := json.Unmarshal([]byte(b.ask(awaitTable+"--json "+topic).out), &table)
		found, _ := filepath.Glob(strings.TrimPrefix(table.Location, "file://") + "/data/*.parquet")
		if len(found) != 1 {
			t.Fatalf("got the files %v in %q (%v), want one", found, table.Location, err)
		}
		files[topic] = found[0]
	}
	if err := os.Rename(files["b"], files["a"]); err != nil {
		t.Fatal(err)
	}
	wantVerdict(t, b, "a", cli.ExitFailed, `"result":"differs"`, `"kind":"different","partition":0,"offset":0`)

	if err := os.Rename(files["a"], files["c"]); err != nil {
		t.Fatal(err)
	}
	b.must(t, "topic delete-records b c --before end") // files that are older than the log are checked too
	b.ask("table verify c").wantError(t, cli.ExitRefused, "kafka_timestamp", "outside the bounds")
	b.ask("table verify b").wantError(t, cli.ExitRefused, "cannot verify", filepath.Base(files["b"]))
}

// A page has at most 350,000 records.
func TestTableVerifyInPages(t *testing.T) {
	// The race sections use -short. There the verification needs so much CPU that it exceeds its deadline if it shares the cores.
	if !testing.Short() {
		t.Parallel()
	}
	b := startBroker(t)
	b.must(t, "topic create events --partitions 3"+withTable)
	k := tableProducer(t, b, kgo.TransactionalID("writer"), kgo.TransactionTimeout(5*time.Minute))
	for _, transaction := range []struct {
		records int
		end     kgo.TransactionEndTry
	}{{180_000, kgo.TryCommit}, {100, kgo.TryAbort}, {180_000, kgo.TryCommit}} {
		records := make([]*kgo.Record, transaction.records)
		for i := range records {
			records[i] = &kgo.Record{Topic: "events", Partition: int32(min(i%10, 1)), Value: []byte{byte(i)}}
		}
		if err := k.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := k.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := k.EndTransaction(t.Context(), transaction.end); err != nil {
			t.Fatal(err)
		}
	}
	b.await(t, "table list", ` 360000 `)
	b.must(t, awaitTable+"events")
	b.ask("table verify events").want(t, cli.ExitOK, "360000 of 360000 rows matched the log of events\n")
}

func TestTableLagIsReportedWhenItsTopicIsDeleted(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create complete behind", "produce complete first", "produce behind first")
	for _, topic := range []string{"complete", "behind"} {
		b.must(t, "config alter topic "+topic+" --set table.enable=true --set table.commit.interval.ms=3600000", awaitTable+topic)
	}
	b.must(t, "produce behind second third")
	r := b.ask("topic delete complete behind")
	if want := "topic behind, before the deletion: read by table behind\ntopic complete, before the deletion: read by table complete\n" +
		"the table of behind is kept, but lacked 2 offsets just before the deletion; " +
		"it has table.deletion.wait.ms to catch up\n"; r.code != cli.ExitOK || r.err != want {
		t.Errorf("got %+v, want success and the note %q", r, want)
	}
}
