package main

import (
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

const wholeTopic = " --from-beginning --until-end"

// registerOrder registers a record with two int fields.
func registerOrder(t *testing.T, c *webtest.Cluster, subject, first, second string) {
	t.Helper()
	const form = `{"type":"record","name":"O","fields":[{"name":%q,"type":"int"},{"name":%q,"type":["null","int"]}]}`
	millrace(fmt.Sprintf(form, first, second), "schema", "register", subject, "-", "--registry", c.URL(0)).
		wantError(t, cli.ExitOK)
}

func TestCopyKeepsTheMeaningOfSchemaIDs(t *testing.T) {
	source, from := searchedBroker(t)
	other := webtest.Start(t, webtest.Options{})
	to := &ownBroker{Listen: other.Brokers[0].Addr()}
	other.Topic("t", 1)
	source.Topic("t", 1)
	source.Topic("again", 1)
	registerOrder(t, source, "t-value", "quantity", "price")
	registerOrder(t, source, "t-key", "quantity", "price")
	const order = `{"quantity":2,"price":500}`
	from.must(t, "produce t --schema "+order, "produce t --key-schema=t-key --key "+order+" plain")
	restore := func(flags string) string {
		return " --format json --file " + saved(t, from.ask("consume t --json --count 1 "+flags).out)
	}
	value, key := restore("-o 0"), restore("-o 1")
	from.must(t, "produce again"+value, "produce again"+key, "produce again"+restore("-o 0 --avro-json"))

	to.ask("produce t"+value).wantError(t, cli.ExitFailed, "registry lacks", "nothing was written")
	registerOrder(t, other, "t-value", "price", "quantity")
	const swapped = `reads {"price":2,"quantity":500} instead of ` + order
	to.ask("produce t"+value).wantError(t, cli.ExitFailed, "the value has schema 1", swapped)
	to.ask("produce t"+key).wantError(t, cli.ExitFailed, "the key has schema 1", swapped)
	export := source.Admin().Get("/ui/topics/t/records/export").Want(200).Body
	millrace(export, "produce", "t", "--format=json", "--brokers", to.Listen).wantError(t, cli.ExitFailed, swapped)
	undecoded := saved(t, `{"valueBase64":"AAAAAAEEAugH","valueSchemaId":1}`)
	to.ask("produce t --format json --file "+undecoded).wantError(t, cli.ExitFailed, "no valueDecoded")

	var registered struct{ GUID string }
	source.Admin().Get("/subjects/t-value/versions/1", "Confluent-Accept-Unknown-Properties", "true").JSON(&registered)
	guid, err := hex.DecodeString("01" + strings.ReplaceAll(registered.GUID, "-", ""))
	noError(t, err)
	header := []kgo.RecordHeader{{Key: "__value_schema_id", Value: guid}}
	byGUID := &kgo.Record{Topic: "t", Value: []byte("\x04\x02\xe8\a"), Headers: header}
	noError(t, source.Kafka().ProduceSync(t.Context(), byGUID).FirstErr())
	from.must(t, "produce again"+restore("-o 2"))
	to.ask("produce t"+restore("-o 2")).wantError(t, cli.ExitFailed, registered.GUID, "registry lacks")
	to.ask("consume t"+wholeTopic).want(t, cli.ExitOK, "")

	// A page of /t has the decoded value, which the destination's schema encodes.
	page := source.Admin().Get("/t/t?max=1").Want(200).Body
	other.Admin().Do("POST", "/t/t", page, "Content-Type", "application/x-ndjson").Want(200)
	to.must(t, "produce t --schema"+value, "produce t --allow-schema-mismatch"+value)
	const right = `{"price":500,"quantity":2}` + "\n"
	to.ask("consume t --decode"+wholeTopic).want(t, cli.ExitOK, right+right+`{"price":2,"quantity":500}`+"\n")
}

func TestCopyHasOnlyCommittedRecords(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	k := c.Kafka(kgo.TransactionalID("payments"), kgo.TransactionTimeout(10*time.Minute))
	begin := func(value string) {
		noError(t, k.BeginTransaction())
		noError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr())
	}
	begin("aborted")
	noError(t, k.EndTransaction(t.Context(), kgo.TryAbort))
	b.must(t, "produce t paid")
	eventually(t, "the abort marker is written", func() bool {
		return c.Admin().Get("/t/t").Header.Get("Next") == "0:3"
	})
	committed := " --client-config " + saved(t, "isolation.level=read_committed")
	uncommitted := " --client-config " + saved(t, "isolation.level=read_uncommitted")
	for flags, want := range map[string]int{
		"": 2, "--json": 1, "--format hex": 1, "--json --read-committed=false": 2,
		committed: 1, committed + " --read-committed=false": 2, uncommitted + " --json": 2,
	} {
		r := b.ask("consume t" + wholeTopic + " " + flags)
		if r.code != cli.ExitOK || strings.Count(r.out, "\n") != want {
			t.Errorf("%s: got %+v, want %d records", flags, r, want)
		}
	}
	b.ask("consume t --client-config "+saved(t, "isolation.level=committed")).wantError(t, cli.ExitUsage, "must be")
	const export = "/ui/topics/t/records/export"
	if got := c.Admin().Get(export).Want(200, "paid").Body; strings.Contains(got, "aborted") {
		t.Errorf("got the export %s, want no aborted record", got)
	}

	begin("open")
	b.must(t, "produce t behind")
	var readers sync.WaitGroup // each waits for the transaction
	for _, flags := range []string{wholeTopic, " -o 4 --until-end", " --timeout 1s", " --timeout 1s --group g"} {
		readers.Go(func() {
			if r := b.ask("consume t --json" + flags); r.code != cli.ExitInconclusive {
				t.Errorf("%s: got %+v, want a failure because of the open transaction", flags, r)
			}
		})
	}
	c.Admin().Get("/ui/topics/t/records").Want(200, "Export ends at the last stable offset (0:3)")
	partial := c.Admin().Get(export).Want(200, "paid")
	if got := partial.Header.Get("Open-Transactions"); got != "0:3" || strings.Count(partial.Body, "\n") != 1 {
		t.Errorf("got the export %s that ends at %q, want one record and 0:3", partial.Body, got)
	}
	b.produceJSON(t, "copy", partial.Body)
	readers.Wait()
	readers.Go(func() {
		r := b.ask("consume t --json --timeout 5m" + wholeTopic)
		if r.code != cli.ExitOK || !strings.Contains(r.out, "behind") {
			t.Errorf("got %+v, want all records once the transaction has ended", r)
		}
	})
	noError(t, k.EndTransaction(t.Context(), kgo.TryCommit))
	readers.Wait()
}

// firstWriteHook counts lines, and calls a function at the first output.
type firstWriteHook struct {
	hook  func()
	lines int
}

func (w *firstWriteHook) Write(p []byte) (int, error) {
	if w.lines == 0 {
		w.hook()
	}
	w.lines += strings.Count(string(p), "\n")
	return len(p), nil
}

func TestConsumeFailsIfADeletionOvertakesIt(t *testing.T) {
	c, b := searchedBroker(t)
	const total = 16 // each fills a fetch
	for i, test := range []struct {
		flags  string
		before int
	}{
		{"--until-end", total - 1},
		{"--until-end", total},
		{"--until 2999-01-01", total - 1},
		{"--timeout 3s", total},
		{"--timeout 3s --group g", total - 1},
	} {
		topic := fmt.Sprint("t", i)
		c.Topic(topic, 1)
		records := strings.Repeat(strings.Repeat("x", 600_000)+"\n", total)
		millrace(records, "produce", topic, "--brokers", b.Listen).wantError(t, cli.ExitOK)
		t.Run(test.flags, func(t *testing.T) {
			t.Parallel()
			var errs strings.Builder
			out := &firstWriteHook{hook: func() {
				b.must(t, fmt.Sprintf("topic delete-records %s:0 --yes --before %d", topic, test.before))
			}}
			args := strings.Fields(fmt.Sprintf("consume %s --from-beginning -f %%o -b %s %s", topic, b.Listen, test.flags))
			code := run(t.Context(), args, cli.Streams{Out: out, Err: &errs})
			for out.lines == 0 && code == cli.ExitOK { // the timeout has passed before the first record
				code = run(t.Context(), args, cli.Streams{Out: out, Err: &errs})
			}
			want := fmt.Sprintf("to %d of %s-0 were deleted", test.before-1, topic)
			if code != cli.ExitInconclusive || !strings.Contains(errs.String(), want) {
				t.Errorf("got %d records, exit code %d and %q, want a failure with %q", out.lines, code, &errs, want)
			}
		})
	}
}

func TestGroupResumesAfterDeletedRecords(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	b.must(t, "produce t a b c", "consume t --group g --from-beginning --count 1",
		"topic delete-records t:0 --yes --before 2")
	r := b.ask("consume t --group g --count 1 --timeout 5m")
	if r.code != cli.ExitInconclusive || r.out != "c\n" || !strings.Contains(r.err, "offsets 1 to 1 of t-0 were deleted") {
		t.Errorf("got %+v, want the record that is left, and a failure", r)
	}
	for _, flags := range []string{"-o 1 --until-end", "-o 1 --count 1"} {
		if r := b.ask("consume t " + flags); r.code != cli.ExitInconclusive || r.out != "c\n" {
			t.Errorf("%s: got %+v, want the record that is left, and a failure", flags, r)
		}
	}
	for _, start := range []string{"-o 2", "-o -3", "--from-beginning"} {
		b.ask("consume t --until-end "+start).want(t, cli.ExitOK, "c\n")
	}

	b.ask("consume t -o 0 --until-end").want(t, cli.ExitOK, "c\n")

	b.must(t, "produce t d", "topic delete-records t:0 --yes --before 4")
	b.ask("consume t -o 3 --until-end").wantError(t, cli.ExitInconclusive, "offsets 3 to 3")
	eventually(t, "the group has joined within its timeout, and reports the deletion", func() bool {
		return b.ask("consume t --group g --timeout 1s").code == cli.ExitInconclusive
	})
	b.must(t, "produce t e")
	b.ask("consume t --group g --count 1 --timeout 5m").want(t, cli.ExitOK, "e\n")
}

func TestTimestampsInMicrosecondsAreKept(t *testing.T) {
	c, b := searchedBroker(t)
	for _, topic := range []string{"t", "copy"} {
		c.Topic(topic, 1, "message.timestamp.after.max.ms", "9223372036854775807")
	}
	const micros, date = "1769860800000000", "+058054-08-28T00:00:00Z"
	k := c.Admin()
	const lines = `{"value":"a"}` + "\n" + `{"value":"b","timestamp":` + micros + "}"
	k.Do("POST", "/t/t", lines, "Content-Type", "application/x-ndjson").Want(200)
	k.Get("/t/t?from=9999-01-01").Want(200, `"timestamp":`+micros)
	k.Get("/ui/topics/t/records?from=time&time=58054-01-01").Want(200, "1 record", date[2:12])
	for _, page := range []string{"records?json", "records/0/1?json", "records/export"} {
		k.Get("/ui/topics/t/"+page).Want(200, date)
	}
	k.Get("/ui/topics/t/records/0/1").Want(200, date[2:12])
	b.produceJSON(t, "copy", b.ask("consume t --json -o 1 --until-end").out)
	b.ask("consume copy -f %T"+wholeTopic).want(t, cli.ExitOK, micros+"\n")
	b.ask("consume t --until 9999-01-01").want(t, cli.ExitOK, "a\n")
	b.ask("consume t --until-end --from "+date).want(t, cli.ExitOK, "b\n")
	b.ask("consume t --until-end --filter timestamp>timestamp('9999-01-01T00:00:00Z')").want(t, cli.ExitOK, "b\n")

	var clusters struct {
		Data []struct {
			ID string `json:"cluster_id"`
		}
	}
	k.Get("/v3/clusters").JSON(&clusters)
	const late = `"timestamp":"3000-01-01T00:00:00Z"`
	path := "/v3/clusters/" + clusters.Data[0].ID + "/topics/t/records"
	k.Do("POST", path, "{"+late+"}", "Content-Type", "application/json").Want(200, late)
	b.ask("consume t -f %T -o 2 --until-end").want(t, cli.ExitOK, "32503680000000\n")
}
