package integration_test

import (
	"bufio"
	"mime/multipart"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web/webtest"
)

const ordersPage = "/ui/topics/orders/"

// produceForm submits the form for one record. It takes pairs of a field and its value.
func produceForm(k webtest.Client, pairs ...string) webtest.Response {
	form := url.Values{"key-format": {"text"}, "value-format": {"text"}, "partition": {"0"}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return post(k, ordersPage+"produce", form.Encode())
}

func uploadFile(k webtest.Client, content, split, format, separator string) webtest.Response {
	var body strings.Builder
	form := multipart.NewWriter(&body)
	for name, value := range map[string]string{"split": split, "value-format": format, "separator": separator, "partition": "1"} {
		form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", "records")
	file.Write([]byte(content))
	form.Close()
	return k.Do("POST", ordersPage+"upload", body.String(), "Content-Type", form.FormDataContentType())
}

func TestRecordPages(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	c.Topic("orders", 3)
	k.Get(ordersPage+"records").Want(200, `data-state="complete"`, "0 records")
	const hostile = "<script>alert(1)</script>\u202e\x07"
	produceForm(k, "key", hostile, "value", hostile, "headers", hostile+"="+hostile).Want(303)
	for _, path := range []string{"records", "records/0/0", "records?filter=" + url.QueryEscape(`key.contains("<script>")`), "explain?partition=0&offset=0"} {
		lacks(t, k.Get(ordersPage+path).Want(200, `&lt;script&gt;alert(1)&lt;/script&gt;\u202e`), "<script>", "\u202e", "\x07", " style=", "ZgotmplZ")
	}
	lacks(t, k.Get(ordersPage+"records/stream").Want(200, `"state":"complete"`, `\u0026lt;script`), `\u003cscript`, "\u202e")
	if got := k.Get(ordersPage + "records/0/0/value").Want(200); got.Body != hostile || got.Header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("got the download %q with %v, want the value as an octet stream", got.Body, got.Header)
	}
	k.Get(ordersPage+"records/0/0?format=hex").Want(200, "3c 73 63")
	k.Get(ordersPage+"produce?copy=0-0").Want(200, `value="hex" selected`, "3c7363", `\u202e\a&#34;=`)
	k.Get(ordersPage + "records/0/9").Want(303)
	k.Get(ordersPage+"explain?partition=0&offset=9").Want(200, "not written yet")
	k.Get(ordersPage + "records/9/0").Want(404)

	produceForm(k, "key", "foobar", "partition", "").Want(303)
	k.Get(ordersPage+"records?key=foobar").Want(200, "1 found")
	produceForm(k, "key", "foobar", "partition", "2").Want(303)
	k.Get(ordersPage+"records?json&key=666f6f626172&hexkey=on").Want(200, "2 found in 3 records")
	k.Get(ordersPage+"records?json&key=foobar&partition=2").Want(200, "1 found")
	k.Get(ordersPage+"records?json&filter=value.a>1").Want(200, "is missing or null in 3 records")
	for _, query := range []string{"filter=value.", "from=time&time=soon", "from=offset&offset=-1", "partition=3", "from=x", "key=z&hexkey=on"} {
		k.Get(ordersPage+"records?"+query).Want(422, `class="error"`)
	}
	k.Get(ordersPage+"records?cursor=x").Want(400, "damaged")

	live := k.Open("GET", ordersPage+"records/stream?from=live", nil)
	defer live.Body.Close()
	produceForm(k, "value", "fresh").Want(303)
	for lines := bufio.NewScanner(live.Body); !strings.Contains(lines.Text(), "fresh"); {
		if !lines.Scan() {
			t.Fatalf("got the end of the stream (%v), want the new record", lines.Err())
		}
	}
}

func TestProduceForms(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	c.Topic("orders", 2)
	produceForm(k, "headers", "a\r\nb=\r\n\"c=\"=\"\\n\"").Want(303)
	k.Get(ordersPage+"records/0/0?json").Want(200, `"key":{"format":"null"`, `"value":{"format":"text","text":"","bytes":0}`,
		`"a","value":{"format":"null"`, `"b","value":{"format":"text","text":""`, `"c=","value":{"format":"text","text":"\n"`)
	produceForm(k, "key-format", "empty", "value-format", "null").Want(303)
	k.Get(ordersPage+"records/0/1?json").Want(200, `"key":{"format":"text"`, `"value":{"format":"null"`)
	produceForm(k, "value-format", "null", "value", "x").Want(422, "clear the text")
	produceForm(k, "value-format", "json", "value", "{").Want(422, "not JSON")
	produceForm(k, "value", strings.Repeat("x", 2<<20)).Want(422, "max.message.bytes")

	produceForm(k, "value-format", "schema", "value", `{"total":5}`).Want(422, "not found")
	k.Do("POST", "/subjects/orders-value/versions", `{"schema":"{\"type\":\"record\",\"name\":\"O\",\"fields\":[{\"name\":\"total\",\"type\":\"int\"}]}"}`,
		"Content-Type", "application/json").Want(200)
	produceForm(k, "value-format", "schema", "value", `{"total":"x"}`).Want(422, "does not fit schema 1")
	produceForm(k, "value-format", "schema", "value", `{"total":5}`).Want(303)
	k.Get(ordersPage+"records?json&filter=value.total==5").Want(200, `"format":"AVRO","text":"{\"total\":5}"`)
	k.Get(ordersPage+"produce?copy=0-2").Want(200, `value="schema" selected`, `value="#1"`)

	uploadFile(k, "a:{}\nb:{", "lines", "json", ":").Want(422, "2: this is not JSON")
	uploadFile(k, "\xff\x00\x01", "whole", "text", "").Want(422, "Bytes, unchanged")
	uploadFile(k, "one\rtwo\r", "lines", "text", "").Want(422, "CR alone")
	uploadFile(k, `"Smith, Anna",1`, "lines", "text", ",").Want(422, "quoted key")
	uploadFile(k, "\ufeffa\tone\r\n\r\nb\ttwo", "lines", "text", `\t`).Want(303)
	uploadFile(k, "\xff\x00\n", "whole", "bytes", "").Want(303)
	k.Get(ordersPage+"records?json&partition=1").Want(200, "3 records", `"text":"a"`, `"text":"one"`, `"text":"two"`, `"text":"ff 00 0a"`)
}

func TestRecordAccess(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Topic("orders", 1)
	produceForm(c.Admin(), "value", "secret").Want(303)
	reader, writer := c.User("reader"), c.User("writer")
	c.Allow("reader", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	c.Allow("writer", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	for _, path := range []string{"records", "records/stream", "records/export", "records/0/0", "records/0/0/value", "produce?copy=0-0", "explain?offset=0"} {
		lacks(t, writer.Get(ordersPage+path).Want(403, "READ"), "secret")
	}
	lacks(t, reader.Get(ordersPage+"records").Want(200, "secret"), "/produce")
	reader.Get(ordersPage+"records/export").Want(200, "secret")
	produceForm(reader).Want(403, "WRITE")
	uploadFile(reader, "x", "lines", "text", "").Want(403)
	produceForm(writer).Want(303)
}

func TestRecordsReadOnly(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.APIs.Console = "read" }})
	c.Topic("orders", 1)
	if err := c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("first")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"records", "records/0/0"} {
		lacks(t, c.Admin().Get(ordersPage+path).Want(200, "first"), "/produce")
	}
	produceForm(c.Admin()).Want(403, "read-only")
	uploadFile(c.Admin(), "x", "lines", "text", "").Want(403, "read-only")
}
