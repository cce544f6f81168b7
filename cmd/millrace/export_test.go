package main

import (
	"io"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/browse"
)

func saved(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestExportIsProducedIdentically(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("from", 2, "retention.ms", "-1")
	c.Topic("to", 2, "retention.ms", "-1")
	const order = `{"type":"record","name":"O","fields":[{"name":"total","type":"int"}]}`
	millrace(order, "schema", "register", "from-value", "-", "--registry", c.URL(0)).wantError(t, cli.ExitOK)
	records := []*kgo.Record{
		{},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte("tombstone")},
		{Key: []byte("\xff\x00"), Value: []byte("\xc3\x28\r\n")},
		{Key: []byte("\ufeff<&>\u2028"), Value: []byte("\x00\x1b\r\n\"\\ \ufffd")},
		{Value: []byte("\x00\x00\x00\x00\x01\xe8\a")},
		{Value: []byte("\x00\x00\x00\x00\x63 has no schema")},
		{Value: []byte(strings.Repeat("\x01", 500_000))},
		{Headers: []kgo.RecordHeader{
			{Key: "twice", Value: []byte("2")}, {Key: "null"}, {Key: "twice", Value: []byte("1")},
			{Key: "", Value: []byte{}}, {Key: "\xff", Value: []byte("\xfe")},
		}},
	}
	k := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i, r := range records {
		r.Topic, r.Partition, r.Timestamp = "from", int32(i%2), time.UnixMilli(int64(7-i)*1001)
	}
	records[8].Timestamp = time.UnixMilli(-1)
	if err := k.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	export := c.Admin().Get("/ui/topics/from/records/export").Want(200, `"valueDecoded":{"total":500}`)
	first, _, _ := strings.Cut(export.Body, "\n")
	const own = `{"topic":"t","partition":0,"offset":3,"timestamp":1799000000000,` +
		`"key":"k","value":{"a":1},"error":"boom"}`
	b.must(t, "topic create lines")
	for _, test := range []struct {
		flags, line string
		notes       int
	}{{"", first, 1}, {"--format text ", first, 0}, {"", own, 0}} {
		r := b.ask("produce lines " + test.flags + "--file " + saved(t, test.line+"\n"+first))
		notes := strings.Count(r.err, "add --format json")
		if r.code != cli.ExitOK || notes != test.notes || !strings.Contains(r.out, "wrote 2 records") {
			t.Errorf("%+v: got %+v, want 2 records and %d notes", test, r, test.notes)
		}
	}
	r := b.ask("produce to --format json --file " + saved(t, export.Body))
	if r.code != cli.ExitOK || r.err != "" || !strings.Contains(r.out, "wrote 9 records") {
		t.Fatalf("got %+v, want 9 records without a warning", r)
	}
	content := func(r *kgo.Record) []any { return []any{r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli()} }
	for i, want := range records {
		got, err := browse.Get(t.Context(), k, "to", want.Partition, want.Offset)
		if err != nil || got == nil {
			t.Fatalf("record %d: got none (%v), want it at the same position", i, err)
		}
		if !reflect.DeepEqual(content(got.Record), content(want)) {
			t.Errorf("record %d: got %.200q, want %.200q", i, content(got.Record), content(want))
		}
	}
	printed := b.ask("consume from:1 --from-beginning --until-end --json").out
	if got := c.Admin().Get("/ui/topics/from/records/export?partition=1").Want(200).Body; got != printed {
		t.Errorf("got the export %.900q, want what consume prints, %.900q", got, printed)
	}
}

func TestFailedExportIsRefused(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	b.must(t, "produce t [1] ["+strings.Repeat("1,", 2000)+"1]")
	tooCostlyForTheSecond := url.QueryEscape("value.all(a, value.all(b, a == b))")
	response := c.Admin().Open("GET", "/ui/topics/t/records/export?filter="+tooCostlyForTheSecond, nil)
	body, err := io.ReadAll(response.Body)
	if err == nil || !strings.Contains(string(body), `"value":"[1]"`) {
		t.Fatalf("got %q and %v, want the first record and a broken response", body, err)
	}
	b.ask("produce t --format json --file "+saved(t, string(body))).
		wantError(t, cli.ExitFailed, "the export is incomplete", "cost limit", "nothing was written")
}
