package web_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"millrace/internal/server/web"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/webtest"
)

const (
	ndjson   = "application/x-ndjson"
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
)

// bodyFixture is a server with the topic t.
type bodyFixture struct {
	t       *testing.T
	budget  *memory.Budget
	client  webtest.Client
	cluster string // the path of version 3
}

func newBodyFixture(t *testing.T) bodyFixture {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("t", 1)
	s := serveSample(t, c, 0, web.Config{})
	metadata, err := c.Kadm().BrokerMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return bodyFixture{t, s.Bodies(), c.Admin().At(s.URL()), "/v3/clusters/" + metadata.Cluster}
}

// take charges memory as another request would.
func (f bodyFixture) take(bytes int) *memory.Account {
	a := f.budget.Open(f.t.Context(), nil)
	if err := a.Grow(bytes); err != nil {
		f.t.Fatal(err)
	}
	return a
}

func (f bodyFixture) await(what string, holds func(used, waiting int) bool) {
	f.t.Helper()
	webtest.Eventually(f.t, what, func() bool { return holds(f.budget.Usage()) })
}

func (f bodyFixture) awaitUnused(after string) {
	f.t.Helper()
	f.await("no memory to be held after "+after, func(used, _ int) bool { return used == 0 })
}

// post sends a body of unknown length, and later delivers the status and the response.
func (f bodyFixture) post(path, contentType string, body io.Reader, headers ...string) <-chan string {
	r := f.client.Request("POST", path, io.MultiReader(body), append(headers, "Content-Type", contentType)...)
	result := make(chan string, 1)
	go func() {
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			result <- err.Error()
			return
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // the test compares what has arrived
		result <- fmt.Sprintf("%d %s", response.StatusCode, text)
	}()
	return result
}

func (f bodyFixture) want(what string, result <-chan string, want string) {
	f.t.Helper()
	if got := <-result; !strings.Contains(got, want) {
		f.t.Errorf("%s: got %.300s, want %q", what, got, want)
	}
}

func repeated(entry string, n int) string { return strings.Repeat(entry+",", n-1) + entry }

func TestEveryKindOfBodyWaitsForMemory(t *testing.T) {
	f := newBodyFixture(t)
	large, records := strings.Repeat("x", 300<<10), f.cluster+"/topics/t/records"
	schema := `{"schema":"\"int\""` + strings.Repeat(" ", 300<<10) + `}`
	form := "key-format=text&value-format=text&headers=" + url.QueryEscape(strings.Repeat("a\n", 2000))
	for _, c := range []struct {
		name, path, contentType, body, want string
		headers                             []string
	}{
		{"a conditional line", "/t/t", ndjson, `{"value":"` + large + `"}`, `"offset":0`, []string{"If-Match", "0"}},
		{"a value", "/t/t", "text/plain", large, `"offset":1`, nil},
		{"a line", "/t/t", ndjson, `{"value":"` + large + `"}`, `"offset":2`, nil},
		{"headers", "/t/t", ndjson, `{"value":1,"headers":{"a":[` + repeated("1", 2000) + `]}}`, `"offset":3`, nil},
		{"an object", records, jsonType, `{"value":{"type":"STRING","data":"` + large + `"}}`, `"offset":4`, nil},
		{"an object's headers", records, jsonType, `{"headers":[` + repeated("{}", 2000) + `]}`, `"offset":5`, nil},
		{"records", "/topics/t", jsonType, `{"records":[` + repeated("{}", 2000) + `]}`, `"offset":2005`, nil},
		{"a form", "/ui/topics/t/produce", formType, form, "303", nil},
		{"a list", f.cluster + "/acls:batch", jsonType, `{"data":[` + repeated("{}", 2000) + `]}`, "400", nil},
		{"a schema", "/subjects/s/versions", jsonType, schema, `"id"`, nil},
	} {
		inside, outside := f.take(64<<20), f.take(64<<20)
		result := f.post(c.path, c.contentType, strings.NewReader(c.body), c.headers...)
		f.await(c.name+" to wait for memory", func(_, waiting int) bool { return waiting == 1 })
		f.want("a small body meanwhile", f.post("/sample/echo", jsonType, strings.NewReader("x")), "200 1 bytes")
		inside.Close()
		outside.Close()
		f.want(c.name, result, c.want)
		f.awaitUnused(c.name)
	}
}

func TestSmallRecordsStreamWhileTheBudgetIsFull(t *testing.T) {
	f := newBodyFixture(t)
	f.take(64 << 20)
	f.take(64 << 20)
	lines := strings.NewReader(strings.Repeat(`{"value":1}`+"\n", 2000))
	f.want("lines", f.post("/t/t", ndjson, lines), `"offset":1999}`)
	objects := strings.NewReader(strings.Repeat(`{"value":{"type":"JSON","data":1}}`, 2000))
	f.want("objects", f.post(f.cluster+"/topics/t/records", jsonType, objects), `"offset":3999,`)
}

func TestBodiesWithTooManyValuesAreRefused(t *testing.T) {
	f := newBodyFixture(t)
	values := repeated("0", memory.MaxValues+2)
	for _, c := range []struct{ path, contentType, body string }{
		{"/t/t", ndjson, `{"value":1,"headers":{"a":[` + values + `]}}`},
		{f.cluster + "/topics/t/records", jsonType, `{"headers":[` + values + `]}`},
		{f.cluster + "/acls:batch", jsonType, `{"data":[` + values + `]}`},
		{"/ui/topics/t/produce", formType, "headers=" + values},
	} {
		f.want(c.path, f.post(c.path, c.contentType, strings.NewReader(c.body)), "413")
	}
}

func TestIdleStreamHoldsNothing(t *testing.T) {
	f := newBodyFixture(t)
	large := strings.Repeat("x", 900<<10)
	for path, record := range map[string]string{
		"/t/t":                          `{"value":"` + large + `"}`,
		f.cluster + "/topics/t/records": `{"value":{"type":"STRING","data":"` + large + `"}}`,
	} {
		r, w := io.Pipe()
		go io.WriteString(w, record+"\n"+record+"\n")
		outcomes := bufio.NewScanner(f.client.Open("POST", path, r, "Content-Type", ndjson).Body)
		for range 2 {
			if !outcomes.Scan() || !strings.Contains(outcomes.Text(), `"offset"`) {
				t.Fatalf("%s: got %q, %v; want an offset", path, outcomes.Text(), outcomes.Err())
			}
		}
		f.awaitUnused("two records for " + path)
		w.Close()
	}
}

func TestStalledBodyYieldsItsMemory(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/t/t", "CLUSTER/topics/t/records", "/sample/echo"} {
		t.Run(path, func(t *testing.T) {
			f := newBodyFixture(t)
			f.take(65 << 20) // it leaves the budget, so that no other request can
			before, _ := f.budget.Usage()
			r, w := io.Pipe()
			defer w.Close()
			result := f.post(strings.Replace(path, "CLUSTER", f.cluster, 1), ndjson, r)
			io.WriteString(w, `{"value":"`+strings.Repeat("x", 900<<10))
			f.await("the charge of the body", func(used, _ int) bool { return used > before+700<<10 })
			f.take(64 << 20)
			f.want("a stalled body", result, "arrived too slowly")
		})
	}
}
