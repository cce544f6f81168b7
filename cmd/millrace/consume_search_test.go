package main

import (
	"context"
	"io"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

// searchedBroker starts a broker in this process, with HTTP.
func searchedBroker(t *testing.T) (*webtest.Cluster, *ownBroker) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	return c, &ownBroker{Listen: c.Brokers[0].Addr()}
}

// produceJSON writes lines of --format json.
func (b *ownBroker) produceJSON(t *testing.T, topic, lines string) {
	t.Helper()
	millrace(lines, "produce", topic, "--format=json", "--brokers", b.Listen).wantError(t, cli.ExitOK)
}

// searched has a record from the future at offset 1, and a late one at offset 4.
const searched = `
{"partition":0,"timestamp":"2026-01-02T00:00:00Z","key":"ann","value":"{\"total\":5}"}
{"partition":0,"timestamp":"2026-01-09T00:00:00Z","key":"bob","value":"{\"total\":500}"}
{"partition":0,"timestamp":"2026-01-03T00:00:00Z","key":"ann","value":null}
{"partition":0,"timestamp":"2026-01-04T00:00:00Z","key":"","value":"A Refund"}
{"partition":0,"timestamp":"2026-01-01T00:00:00Z","keyBase64":"AAAAKg==","value":"x"}
{"partition":1,"timestamp":"2026-01-05T00:00:00Z","key":"cy","value":"y","headers":[{"name":"h","value":"1"}]}
`

func TestConsumeSearch(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 2, "retention.ms", "-1")
	b.produceJSON(t, "t", searched)
	for flags, want := range map[string]string{
		"--until-end --key ann":                              "0:0 0:2",
		"--until-end --key cy":                               "1:0",
		"--until-end --key=":                                 "0:3",
		"--until-end --key-hex 0000002a":                     "0:4",
		"--until-end --key 42 --key-format int32":            "0:4",
		"--until-end --key ann --offset 1":                   "0:2",
		"--until-end --key ann --count 1":                    "0:0",
		"--until-end --key ann --filter value==null":         "0:2",
		"--until-end --contains refund":                      "0:3",
		"--until-end --filter value.total>100":               "0:1",
		"--until-end --filter headers['h']=='1'":             "1:0",
		"--until 2026-01-04":                                 "0:0 0:2 0:4",
		"--until 2026-01-04 --assume-ordered":                "0:0",
		"--from 2026-01-02 --until 2026-01-04":               "0:0 0:2",
		"--from 1767398400000 --until 2026-01-04T00:00:00.5": "0:2 0:3",
	} {
		r := b.ask("consume t --format %p:%o " + flags)
		if got := strings.Join(strings.Fields(r.out), " "); r.code != cli.ExitOK || got != want {
			t.Errorf("%s: got %+v, want the records %s", flags, r, want)
		}
	}
	b.ask("consume t --until-end --key nobody").wantError(t, cli.ExitOK, "0 found in 6 records")
	b.ask("consume t --until-end --filter value.totl>1").wantError(t, cli.ExitOK, "is missing or null in 6 records")
	b.ask("consume t --until 2999-01-01").wantError(t, cli.ExitOK, "--until is in the future")
	b.ask("consume t --until-end --from 0").wantError(t, cli.ExitOK, "--from 0 is an age")

	// The group commits what it has skipped, but nothing after the last match.
	const member = "consume one --format %o --from-beginning --group g --count 1"
	c.Topic("one", 1, "retention.ms", "-1")
	b.produceJSON(t, "one:0", searched)
	b.ask(member+" --key bob").want(t, cli.ExitOK, "1\n")
	b.ask(member).want(t, cli.ExitOK, "2\n")
}

func TestConsumeSearchUsage(t *testing.T) {
	for flags, want := range map[string]string{
		"--filter refund":                 "--contains",
		"--filter=":                       "must not be empty",
		"--contains=":                     "must not be empty",
		"--key a --key-hex 61":            "mutually exclusive",
		"--key-hex 6":                     "hex digits",
		"--key a --key-format int32":      "not a number",
		"--key-hex 61 --key-format int32": "has no effect",
		"--until soon":                    "not a time",
		"--until=":                        "not a time",
		"--until +1h":                     "counts back",
		"--from 1h --until 2h":            "not after --from",
		"--until 1h --group g":            "would commit",
		"--key a --share-group g":         "jobs that it does not print",
		"--assume-ordered":                "needs --until",
	} {
		millrace("", strings.Fields("consume t "+flags)...).wantError(t, cli.ExitUsage, want)
	}
}

func TestConsumeSearchDecodesSchemas(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	const order = `{"type":"record","name":"O","fields":[{"name":"total","type":"int"}]}`
	millrace(order, "schema", "register", "t-value", "-", "--registry", c.URL(0)).wantError(t, cli.ExitOK)
	b.must(t, `produce t --schema {"total":5} {"total":500}`)
	const search = "consume t --until-end --filter value.total>100"
	b.ask(search).want(t, cli.ExitOK, "\x00\x00\x00\x00\x01\xe8\a\n")
	b.ask(search+" --decode").want(t, cli.ExitOK, `{"total":500}`+"\n")
	b.ask(search+" --decode=false").wantError(t, cli.ExitOK, "0 found in 2 records")

	b.must(t, "produce t --format hex 000000006302")
	b.ask(search).wantError(t, cli.ExitOK, "searched as bytes, without schema 99")
	b.ask(search+" --decode").wantError(t, cli.ExitFailed, "offset 2 of t-0 cannot be decoded")
}

// Each front end says how many records it could not judge, also if others match.
func TestSearchesReportWhatTheyCannotJudge(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	b.must(t, `produce t {"total":7,"qty":1.5} {"total":"7","qty":2} {"total":7.5,"qty":2} {"other":1} {"total":`)
	const filter, warning = "value.total*value.qty>10", "failed on 2 records that it could not judge"
	r := b.ask("consume t --until-end --format %o --filter " + filter)
	r.wantError(t, cli.ExitOK, warning, "offset 1 of t-0", "1 without a field")
	if r.out != "0\n2\n" {
		t.Errorf("got the offsets %q, want 0 and 2", r.out)
	}
	query := "?filter=" + url.QueryEscape(filter)
	c.Admin().Get("/ui/topics/t/records"+query+"&json").Want(200, "2 found", warning, `"unjudged":2`, "1 without a field")
	body, err := io.ReadAll(c.Admin().Open("GET", "/ui/topics/t/records/export"+query, nil).Body)
	if text := string(body); err == nil || strings.Count(text, `"offset"`) != 2 || !strings.Contains(text, warning) {
		t.Errorf("got %q and %v, want both matches, the count and a broken response", body, err)
	}
	c.Admin().Get("/ui/topics/t/records/export"+query+url.QueryEscape("&&offset!=1&&offset!=4")).Want(200, `"offset":2`)
}

func TestTimesBefore1970AreTheStartOfTheLog(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1, "retention.ms", "-1")
	b.produceJSON(t, "t", `{"timestamp":-1,"value":"a"}`+"\n"+`{"value":"b"}`)
	for _, at := range []string{"1969-12-31T23:59:59.999Z", "1970-01-01T00:00:00+01:00", "0001-01-01"} {
		b.must(t, "topic delete-records t --yes --before "+at)
		b.ask("consume t --until-end --from "+at).want(t, cli.ExitOK, "a\nb\n")
		b.ask("consume t --count 2 --from "+at).want(t, cli.ExitOK, "a\nb\n")
		b.ask("group reset-offsets g --topic t --export --to-datetime "+at).want(t, cli.ExitOK, "t,0,0\n")
		c.Admin().Get("/t/t?from="+url.QueryEscape(at)).Want(200, `"value":"a"`)
	}
	b.ask("produce t c --timestamp +1h").wantError(t, cli.ExitUsage, "counts back")
	b.ask("produce t c --timestamp 1970-01-01").wantError(t, cli.ExitUsage, "stands for the default")
	b.ask("group reset-offsets g --topic t --by-duration +1h").wantError(t, cli.ExitUsage, "counts back")
}

// The last stable offset follows an aborted record, so the client delivers nothing at the end.
func TestUntilEndPassesAbortedRecords(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	b.must(t, "produce t first")
	aborted := c.Kafka(kgo.TransactionalID("aborted"))
	open := c.Kafka(kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
	for _, k := range []*kgo.Client{aborted, open} {
		err := k.BeginTransaction()
		if err == nil {
			err = k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("uncommitted")}).FirstErr()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := aborted.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the abort marker is written", func() bool {
		stable, _ := c.Kadm().ListCommittedOffsets(t.Context(), "t")
		return stable["t"][0].Offset == 2
	})
	r := b.ask("consume t --until-end --read-committed --contains first")
	if r.code != cli.ExitInconclusive || r.out != "first\n" || !strings.Contains(r.err, "t-0 from offset 2") {
		t.Errorf("got %+v, want the first record, and a failure at the open transaction", r)
	}
	b.ask("consume t --until-end --contains committed").want(t, cli.ExitOK, "uncommitted\nuncommitted\n")
}

// cancelingWriter interrupts a command at its first output.
type cancelingWriter context.CancelFunc

func (w cancelingWriter) Write(p []byte) (int, error) {
	w()
	return len(p), nil
}

func TestInterruptedSearchIsReported(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	// These are more than one poll returns.
	millrace("needle\n"+strings.Repeat("x\n", 30_000), "produce", "t", "--brokers", b.Listen).wantError(t, cli.ExitOK)
	const want = cli.ExitInterrupted
	for _, flags := range []string{"--until now", "-o earliest --until-end"} {
		ctx, cancel := context.WithCancel(t.Context())
		var errs strings.Builder
		args := strings.Fields("consume t --brokers " + b.Listen + " " + flags)
		code := run(ctx, args, cli.Streams{Out: cancelingWriter(cancel), Err: &errs})
		cancel()
		if code != want || !strings.Contains(errs.String(), "interrupted before the end") {
			t.Errorf("%s: got exit code %d and %q, want %d and a message", flags, code, &errs, want)
		}
	}
}
