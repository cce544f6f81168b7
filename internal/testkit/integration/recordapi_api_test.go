package integration_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web/webtest"
)

const ndjson = "application/x-ndjson"

type record struct {
	Partition int32
	Offset    int64
	Key       any
	Value     any
	Code      int `json:"error_code"`
	Record    int
}

func linesOf(t *testing.T, body string) (records []record) {
	t.Helper()
	for text := range strings.Lines(body) {
		var r record
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			t.Fatalf("line %q: %v", text, err)
		}
		records = append(records, r)
	}
	return records
}

func wantHeader(t *testing.T, r webtest.Response, name, want string) {
	t.Helper()
	if got := r.Header.Get(name); got != want {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func postRecords(k webtest.Client, path, lines string, headers ...string) webtest.Response {
	return k.Do("POST", path, lines, append(headers, "Content-Type", ndjson)...)
}

type stream struct {
	t    *testing.T
	body io.Closer
	in   *bufio.Reader
}

func subscribe(t *testing.T, k webtest.Client, path string, headers ...string) stream {
	t.Helper()
	r := k.Open("GET", path, nil, append(headers, "Accept", "text/event-stream")...)
	if r.StatusCode != 200 {
		body, _ := io.ReadAll(r.Body)
		t.Fatalf("GET %s: got %d %s, want 200", path, r.StatusCode, body)
	}
	return stream{t, r.Body, bufio.NewReader(r.Body)}
}

// want returns the id of the next event, whose data must contain a text.
func (s stream) want(text string) (id string) {
	s.t.Helper()
	for {
		line, err := s.in.ReadString('\n')
		if err != nil {
			s.t.Fatalf("the stream ended with %v, want an event with %s", err, text)
		}
		if rest, ok := strings.CutPrefix(line, "id: "); ok {
			id = strings.TrimSpace(rest)
		} else if strings.HasPrefix(line, "data: ") {
			if !strings.Contains(line, text) {
				s.t.Fatalf("got %s, want an event with %s", line, text)
			}
			return id
		}
	}
}

func TestOneBroker(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *webtest.Cluster, webtest.Client){
		"values": testValues, "refusals": testRefusals, "upload": testUpload, "duplex": testDuplex, "conditions": testConditions,
		"pages": testPages, "transactions": testTransactions, "schemas": testSchemas, "events": testEvents, "compressed": testCompressed,
		"backlog": testStreamOfABacklog,
	} {
		t.Run(name, func(t *testing.T) {
			c := webtest.Start(t, webtest.Options{})
			test(t, c, c.Admin())
		})
	}
}

func TestRESTAddress(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.APIs.REST = "127.0.0.1:0" }})
	c.Admin().At(c.Brokers[0].RESTURL()).Get("/t/nowhere").Want(404, "nowhere")
}

func noJoinDelay() map[string]string {
	return map[string]string{"group.initial.rebalance.delay.ms": "0"}
}

func testValues(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("values", 1)
	c.Topic("copy", 1)
	first := k.Do("POST", "/t/values?key=42", "a=b&c", "Content-Type", "application/x-www-form-urlencoded", "Kafka-Header-Trace-Id", "x")
	wantHeader(t, first.Want(200, `{"partition":0,"offset":0}`), "Location", "/t/values/0/0")
	for _, value := range []string{"{\n \"n\": 12345678901234567890}", "\xff\x00", "", "null"} {
		k.Do("POST", "/t/values", value).Want(200)
	}
	k.Do("POST", "/t/values?key=&tombstone", "").Want(200)
	postRecords(k, "/t/values", `{"value":"h","headers":{"b":["1",null],"a":{"base64":"/w=="}}}`).Want(200)
	page := k.Get("/t/values").Want(200, `"key":"42","value":"a=b&c","headers":{"trace-id":"x"}`, `"value":{"n":12345678901234567890}`,
		`"value":{"base64":"/wA="}`, `"key":null,"value":""`, `"value":"null"`, `"key":"","value":null`, `{"b":["1",null],"a":{"base64":"/w=="}}`)
	postRecords(k, "/t/copy", page.Body).Want(200)
	k.Get("/t/copy").Want(200, page.Body)
	if got := k.Get("/t/values/0/2", "Accept", "application/octet-stream").Want(200).Body; got != "\xff\x00" {
		t.Errorf("got the value %q, want ff 00", got)
	}
	k.Get("/t/values/0/5", "Accept", "application/octet-stream").Want(204)
	k.Get("/t/values/0/0").Want(200, `"a=b&c"`)
	k.Get("/t/values/0/7").Want(404, "next offset is 7")
}

func testRefusals(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("small", 2, "max.message.bytes", "1000")
	for path, status := range map[string]int{
		"/t/missing": 404, "/t/small?partition=2": 404, "/t/small?from=2:0": 404, "/t/small?from=0:1": 409, "/t/small?form=latest": 400,
		"/t/small?from=0": 400, "/t/small?from=17": 400, "/t/small?from=+1h": 400, "/t/small?wait=-1s": 400,
		"/t/small?from=soon": 400, "/t/small?max=0": 400, "/t/small?wait=1": 400, "/t/small?group=g": 400, "/t/small?raw=maybe": 400,
		"/t/small/x/0": 400, "/t/small/2/0": 404, "/t/small?isolation=none": 400,
	} {
		k.Get(path).Want(status, "message")
	}
	k.Do("POST", "/t/missing", "x").Want(404, "missing")
	k.Do("POST", "/t/small?partition=2", "x").Want(404, "no partition 2")
	k.Do("POST", "/t/small", strings.Repeat("x", 1001)).Want(413, "max.message.bytes")
	k.Do("POST", "/t/small", strings.Repeat("x", 990)).Want(413)
	k.Do("POST", "/t/small", "x", "Content-Encoding", "gzip").Want(415)
	k.Do("POST", "/t/small/done?id=0:1", "").Want(400, "?group=")
	postRecords(k, "/t/small", "\n").Want(400, "no record")
	postRecords(k, "/t/small", `{"key":"M\udcfcller","value":"1"}`).Want(422, "half a surrogate pair")
	wantHeader(t, k.Get("/t/small?from=latest").Want(200), "Next", "0:0,1:0")
}

func testUpload(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("upload", 1, "cleanup.policy", "compact", "max.message.bytes", "1000")
	good := fmt.Sprintf(`{"key":"k","value":"%s"}`, strings.Repeat("x", 600))
	body := "\ufeff" + strings.Join([]string{good, "", `{"value":"no key"}`, `{"total":3}`, "{", strings.Repeat("x", 80<<10), `{"value":1,"partition":9}`, good}, "\r\n")
	response := postRecords(k, "/t/upload", body).Want(422, `unknown field \"total\"`)
	want := []record{{}, {Code: 422, Record: 3}, {Code: 422, Record: 4}, {Code: 422, Record: 5}, {Code: 413, Record: 6}, {Code: 404, Record: 7}, {Offset: 1}}
	if got := linesOf(t, response.Body); !slices.Equal(got, want) {
		t.Errorf("got %s, want %+v", response.Body, want)
	}
	wantHeader(t, response, "Failed-Records", "5")
}

func testDuplex(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("duplex", 1)
	body, more := io.Pipe()
	defer more.Close()
	go io.WriteString(more, "{\"value\":1}\n")
	response := k.Open("POST", "/t/duplex", body, "Content-Type", ndjson)
	in := bufio.NewReader(response.Body)
	for _, step := range [][2]string{{`"offset":0`, "oops\n"}, {`"record":2`, "{\"value\":3}\n"}, {`"offset":1`, "\n"}} {
		if got, err := in.ReadString('\n'); !strings.Contains(got, step[0]) {
			t.Fatalf("got %q (%v), want %s", got, err, step[0])
		}
		io.WriteString(more, step[1])
	}
	more.Close()
	if rest, err := io.ReadAll(in); len(rest) > 0 || err == nil {
		t.Errorf("got %q and the error %v, want an aborted response, since its status hides a failure", rest, err)
	}
}

func testConditions(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("account", 1)
	c.Topic("accounts", 2)
	wantHeader(t, k.Do("POST", "/t/account", "a", "If-Match", k.Get("/t/account").Header.Get("ETag")).Want(200), "ETag", `"1"`)
	wantHeader(t, k.Do("POST", "/t/account", "b", "If-Match", "0").Want(412, `"next_offset":1`), "ETag", `"1"`)
	postRecords(k, "/t/account", "{\"value\":1}\noops", "If-Match", `"1"`).Want(422, `"record":2`)
	wantHeader(t, postRecords(k, "/t/account", "{\"value\":1}\n{\"value\":2}", "If-Match", `"1"`).Want(200, `"offset":2`), "ETag", `"3"`)
	k.Do("POST", "/t/account", "a", "If-Match", "").Want(400)
	k.Do("POST", "/t/accounts", "a", "If-Match", "0").Want(400, "partition")
	k.Do("POST", "/t/accounts", "a", "If-Match", `"1:0"`).Want(200, `"partition":1`)
	k.Do("POST", "/t/accounts?partition=0", "a", "If-Match", `"1:1"`).Want(400)
}

func testPages(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("pages", 1)
	postRecords(k, "/t/pages", `{"value":"a","timestamp":1700000000000}`+"\n"+`{"value":"b","timestamp":1700000060000}`+"\n"+`{"value":"c"}`).Want(200)
	for query, next := range map[string]string{
		"from=earliest": "0:1", "from=0:1": "0:2", "from=2023-11-14T23:14:00+01:00": "0:2", "from=1700000000001": "0:2", "from=-1h": "0:3",
		"from=2999-01-01": "0:3", "from=latest&wait=10ms": "0:3",
		"from=-1d": "0:3", "from=1d": "0:3", "from=yesterday": "0:3", "from=2023-11-14%2023:14:00+01:00": "0:2",
		"from=latest&wait=PT0.01S": "0:3",
	} {
		wantHeader(t, k.Get("/t/pages?max=1&"+query).Want(200), "Next", next)
	}
	var waiting sync.WaitGroup
	waiting.Go(func() { k.Get("/t/pages?from=0:3&wait=1m").Want(200, `"late"`) })
	webtest.Eventually(t, "the page waits", func() bool { return !strings.Contains(k.Get("/metrics").Body, "millrace_http_streams 0") })
	k.Do("POST", "/t/pages", "late").Want(200)
	waiting.Wait()
	ends, _ := c.Kadm().ListEndOffsets(t.Context(), "pages")
	if _, err := c.Kadm().DeleteRecords(t.Context(), ends.Offsets()); err != nil {
		t.Fatal(err)
	}
	wantHeader(t, k.Get("/t/pages?from=0:1").Want(200), "Next", "0:4")
	k.Get("/t/pages/0/1").Want(404, "deleted")
}

func testTransactions(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("txn", 1)
	p := c.Kafka(kgo.TransactionalID("txn"))
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := p.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		p.ProduceSync(t.Context(), &kgo.Record{Topic: "txn", Value: fmt.Append(nil, "commit ", commit)})
		if err := p.EndTransaction(t.Context(), commit); err != nil {
			t.Fatal(err)
		}
	}
	webtest.Eventually(t, "the position passes the last marker", func() bool { return k.Get("/t/txn").Header.Get("Next") == "0:4" })
	if got := linesOf(t, k.Get("/t/txn").Body); len(got) != 1 || got[0].Value != "commit true" {
		t.Errorf("got %+v, want only the committed record", got)
	}
	k.Get("/t/txn?isolation=read_uncommitted").Want(200, "commit false")
	k.Get("/t/txn/0/1").Want(404, "marker")
}

// testCompressed reads batches that decompress to more than a poll and a page hold.
func testCompressed(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("zstd", 1)
	p := c.Kafka(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(0))
	for range 8 {
		if err := p.ProduceSync(t.Context(), &kgo.Record{Topic: "zstd", Value: []byte(strings.Repeat("x", 900<<10))}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	wantHeader(t, k.Get("/t/zstd").Want(200), "Next", "0:3")
	s := subscribe(t, k, "/t/zstd?max=8")
	for i := range 8 {
		s.want(fmt.Sprintf(`"offset":%d,`, i))
	}
	if rest, err := io.ReadAll(s.in); len(rest) > 1 || err != nil {
		t.Errorf("got %.100q (%v) after max events, want the end", rest, err)
	}
}

func testSchemas(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("typed", 1, "confluent.value.schema.validation", "true")
	k.Do("POST", "/t/typed?schema=latest", "{}").Want(422, "typed-value")
	k.Do("POST", "/subjects/typed-value/versions", `{"schema":"{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"total\",\"type\":\"int\"}]}"}`,
		"Content-Type", "application/json").Want(200, `"id":1`)
	k.Do("POST", "/t/typed?schema=latest", `{"total":3}`).Want(200)
	k.Do("POST", "/t/typed?schema=1", `{"total":"x"}`).Want(422, "total")
	k.Get("/t/typed").Want(200, `"value":{"total":3},"schema":1`)
	k.Get("/t/typed/0/0?raw").Want(200, `"value":{"base64":"AAAAAAEG"}`)
	mixed := `{"value":{"total":4},"schema":1,"key":{"base64":"AAAAAGMB"}}` + "\n" + `{"value":{"base64":"AAAAAGMB"}}` + "\n" + `{"value":null}`
	postRecords(k, "/t/typed", mixed, "If-Match", "1").Want(422, "record 2: ", "99")
	postRecords(k, "/t/typed", mixed).Want(422, `"offset":1`, "record 2: ", "99", `"offset":2`)
	k.Get("/t/typed/0/1").Want(200, `"key":{"base64":"AAAAAGMB"},"value":{"total":4}`)
	var posts sync.WaitGroup
	for range 20 { // valid and invalid records share batches
		posts.Go(func() { k.Do("POST", "/t/typed?schema=1", `{"total":5}`).Want(200) })
		posts.Go(func() { k.Do("POST", "/t/typed", "plain").Want(422, "record 1: ", "schema") })
	}
	posts.Wait()
	wantHeader(t, k.Get("/t/typed"), "Next", "0:23")
}

func testEvents(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("events", 2)
	k.Do("POST", "/t/events?partition=0", "old").Want(200)
	s := subscribe(t, k, "/t/events?from=latest")
	k.Do("POST", "/t/events?partition=1", "two\nlines").Want(200)
	if id := s.want(`"two\nlines"`); id != "0:1,1:1" {
		t.Errorf("got the id %q, want 0:1,1:1", id)
	}
	s.body.Close()
	k.Do("POST", "/t/events?partition=0", "missed").Want(200)
	s = subscribe(t, k, "/t/events?from=latest", "Last-Event-ID", "0:1,1:1")
	s.want("missed")
	if _, err := c.Kadm().DeleteTopic(t.Context(), "events"); err != nil {
		t.Fatal(err)
	}
	s.want(`"error_code":404`)
}

func TestThreeSecuredBrokers(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3, Secured: true, Properties: noJoinDelay()})
	c.Topic("orders", 3)
	c.Topic("jobs", 1)
	k := c.User("alice")
	c.Stranger().Get("/t/orders").Want(401)
	k.Do("POST", "/t/orders", "x").Want(403)
	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "*")
	k.Get("/t/orders").Want(403)
	c.Allow("alice", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "*")
	k.Get("/t/jobs?group=billing", "Accept", "text/event-stream").Want(403, "billing")
	c.Allow("alice", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "billing")

	const count = 5000
	var body strings.Builder
	for i := range count {
		fmt.Fprintf(&body, "{\"key\":\"%d\",\"value\":[%d,%q]}\n", i%10, i, strings.Repeat("x", 200))
	}
	written := linesOf(t, postRecords(k, "/t/orders", body.String()).Want(200).Body)
	seen := map[float64]bool{}
	for i, from := 0, "earliest"; len(seen) < count; i++ {
		page := k.On(i%3).Get("/t/orders?max=700&wait=1m&from="+from).Want(200, "offset")
		for _, r := range linesOf(t, page.Body) {
			n := r.Value.([]any)[0].(float64)
			if w := written[int(n)]; seen[n] || w.Partition != r.Partition || w.Offset != r.Offset {
				t.Fatalf("read record %v at %d:%d (again: %v), want once at %d:%d", n, r.Partition, r.Offset, seen[n], w.Partition, w.Offset)
			}
			seen[n] = true
		}
		from = page.Header.Get("Next")
	}
	for i, w := range written[:10] {
		k.On(1).Do("POST", fmt.Sprint("/t/orders?key=", i), "x").Want(200, fmt.Sprintf(`"partition":%d`, w.Partition))
	}
	testGroup(t, c, k)

	s, ending := subscribe(t, k, "/t/orders?from=latest"), subscribe(t, k.On(2), "/t/orders?from=latest")
	c.Stop(2)
	ending.want("stopping")
	for p := range 3 {
		postRecords(k.On(1), fmt.Sprint("/t/orders?partition=", p), `{"value":"after"}`).Want(200)
		s.want(fmt.Sprintf(`"partition":%d`, p))
	}
}

func testGroup(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	done := func(k webtest.Client, id string) webtest.Response {
		return k.Do(http.MethodPost, "/t/jobs/done?id="+id, "")
	}
	k.Do("POST", "/t/jobs", "before").Want(200)
	s := subscribe(t, k, "/t/jobs?group=billing&from=latest")
	postRecords(k, "/t/jobs", "{\"value\":\"a\"}\n{\"value\":\"b\"}").Want(200)
	a, b := s.want(`"a"`), s.want(`"b"`)
	done(k.On(1), a).Want(200, `"committed":"0:2"`)
	k.Do("POST", "/t/orders/done?id="+b, "").Want(400, "jobs")
	bob := c.User("bob")
	c.Allow("bob", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "jobs")
	done(bob, b).Want(403)

	// A Kafka client that joins for another topic rebalances the group.
	other := c.Kafka(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.Balancers(kgo.RangeBalancer()), kgo.HeartbeatInterval(100*time.Millisecond))
	again := s.want(`"b"`)
	done(k.On(2), b).Want(409, "too late")
	done(k.On(2), again).Want(200)
	other.Close()
	s.body.Close()
	webtest.Eventually(t, "the member has left", func() bool { return done(k, again).Status == 409 })
	k.Do("POST", "/t/jobs", "c").Want(200)
	s = subscribe(t, k.On(1), "/t/jobs?group=billing&from=latest", "Last-Event-ID", a)
	s.want(`"c"`)
	s.body.Close()
}
