package integration_test

import (
	"bytes"
	"encoding/json"
	"mime/multipart"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web/webtest"
)

// values encodes pairs of a name and a value as a form.
func values(pairs ...string) string {
	v := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		v.Set(pairs[i], pairs[i+1])
	}
	return v.Encode()
}

// shows checks that a page has the texts, no markup from users, and data.
func shows(t *testing.T, k webtest.Client, path string, texts ...string) {
	t.Helper()
	lacks(t, k.Get("/ui/"+path).Want(200, texts...), "<script>", "\u202e", " style=", "ZgotmplZ")
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	k.Get("/ui/" + path + separator + "json").Want(200).JSON(new(map[string]any))
}

func order(fields string) string {
	return `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}` + fields + `]}`
}

func register(k webtest.Client, subject, text string, more ...string) webtest.Response {
	return post(k, "/ui/new-schema", values(append([]string{"subject", subject, "type", "AVRO", "schema", text, "register", "on"}, more...)...))
}

func TestSchemaVersions(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	c.Topic("orders", 1)
	shows(t, k, "schemas", "No schemas yet")
	shows(t, k, "new-schema", "Check compatibility")
	register(k, "orders-value", `{"type":`).Want(422, "Invalid AVRO schema")
	register(k, "orders-value", " ").Want(422, "Enter a schema")
	register(k, "orders-value", order(""), "references", "address").Want(422, "NAME=SUBJECT:VERSION")
	register(k, "orders-value", order("")).Want(303)
	register(k, "address", `{"type":"record","name":"Address","doc":"<script>\u202e","fields":[]}`).Want(303)
	shows(t, k, "schemas/orders-value/compare", "Only one version")

	next := order(`,{"name":"to","type":["null","Address"],"default":null}`)
	form := values("subject", "orders-value", "type", "AVRO", "schema", next, "references", "Address=address\r\n")
	post(k, "/ui/schemas/orders-value/register", form).Want(200, "Compatible.", `name="register"`, "<ins>")
	k.Get("/subjects/orders-value/versions").Want(200, "[1]")
	post(k, "/ui/schemas/orders-value/register", form+"&register=on").Want(303)
	post(k, "/ui/schemas/orders-value/register", form).Want(200, "This schema is version 2")
	breaking := order(`,{"name":"total","type":"int"}`)
	lacks(t, register(k, "orders-value", breaking).Want(409, "Not compatible.", "READER_FIELD_MISSING_DEFAULT_VALUE"), `name="register"`)

	shows(t, k, "schemas?q=ORDERS&sort=-id", "orders-value", "BACKWARD", "1–1 of 1")
	shows(t, k, "schemas/orders-value", "Version 2", "  &#34;name&#34;: &#34;Order&#34;,", `href="/ui/topics/orders"`, `href="/ui/schemas/address?version=1"`)
	shows(t, k, "schemas/address", "&lt;script&gt;", `href="/ui/schemas/orders-value?version=2"`)
	shows(t, k, "schemas/orders-value/compare", "9 lines added, 0 removed", "<ins>// reference Address=address:1</ins>")
	shows(t, k, "schemas/orders-value/compare?from=2&to=1", "0 lines added, 9 removed", "<del>")
	shows(t, k, "schemas/orders-value/register", "Address=address:1")
	k.Get("/ui/schemas/orders-value/download?version=1").Want(200, order(""))
	for _, path := range []string{"missing", "address?version=2", "address/compare?from=x", "address/delete?version="} {
		k.Get("/ui/schemas/"+path).Want(404, "Not found")
	}

	post(k, "/ui/schemas/orders-value/compatibility", "level=SOME").Want(422)
	post(k, "/ui/schemas/orders-value/compatibility", "level=NONE").Want(303)
	register(k, "orders-value", breaking).Want(303)
	post(k, "/ui/default-compatibility", "level=FULL").Want(303)
	post(k, "/ui/schemas/orders-value/compatibility", "level=").Want(303)
	k.Get("/ui/schemas/orders-value?json").Want(200, `"compatibility":"FULL"`)

	post(k, "/ui/schemas/address/delete", "confirm=address").Want(422, "reference")
	post(k, "/ui/schemas/orders-value/delete?version=3", "confirm=orders").Want(422, "does not match")
	post(k, "/ui/schemas/orders-value/delete?version=3", "confirm=orders-value").Want(303)
	post(k, "/ui/schemas/orders-value/delete?version=3", "confirm=orders-value").Want(404, "soft")
	shows(t, k, "schemas/orders-value?version=3", "soft-deleted", "Version 2 (latest)")
	post(k, "/ui/schemas/orders-value/delete", "confirm=orders-value").Want(303)
	lacks(t, k.Get("/ui/schemas").Want(200), "orders-value")
	shows(t, k, "schemas?deleted=1", "orders-value")
	post(k, "/ui/schemas/orders-value/delete", "confirm=orders-value&permanent=on").Want(303)
	k.Get("/ui/schemas/orders-value").Want(404)

	for subject, path := range map[string]string{"..": "~..", "a/<script>": "a%2F%3Cscript%3E", ":.eu:a": ":.eu:a"} {
		register(k, subject, `"string"`).Want(303)
		shows(t, k, "schemas/"+path, "Version 1")
	}
}

func TestSchemaFile(t *testing.T) {
	k := webtest.Start(t, webtest.Options{}).Admin()
	upload := func(content string) webtest.Response {
		var body bytes.Buffer
		w := multipart.NewWriter(&body)
		w.WriteField("subject", "a")
		w.WriteField("type", "PROTOBUF")
		file, _ := w.CreateFormFile("file", "a.proto")
		file.Write([]byte(content))
		w.Close()
		return k.Do("POST", "/ui/new-schema", body.String(), "Content-Type", w.FormDataContentType())
	}
	upload("\ufeffsyntax = 'proto3';\r\nmessage A {}\r\n").Want(200, "Valid.", ";\nmessage A {}\n</textarea>")
	upload("// caf\xe9").Want(422, "UTF-8")
	upload(strings.Repeat(" ", 3<<20)).Want(422, "too large")
}

func TestLongComparisonIsFolded(t *testing.T) {
	k := webtest.Start(t, webtest.Options{}).Admin()
	var symbols []string
	for i := range 100 {
		symbols = append(symbols, strings.Repeat("A", i+1))
	}
	for _, doc := range []string{"old", "new"} {
		text, _ := json.Marshal(map[string]any{"type": "enum", "name": "E", "doc": doc, "symbols": symbols})
		register(k, "e", string(text)).Want(303)
	}
	shows(t, k, "schemas/e/compare", "1 line added, 1 removed", `old&#34;,</del></td><td class="good" data-line="4">`, "79 unchanged lines")
}

func TestUnparsableSchema(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	register(c.Admin(), "a", `"string"`).Want(303)
	// Another registry has stored what this one would refuse.
	stored := &kgo.Record{Topic: "_schemas", Key: []byte(`{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}`),
		Value: []byte(`{"subject":"old","version":1,"id":7,"schema":"{\"type\":\"Missing\"}","deleted":false}`)}
	if err := c.Kafka().ProduceSync(t.Context(), stored).FirstErr(); err != nil {
		t.Fatal(err)
	}
	shows(t, c.Admin(), "schemas/old", "id 7 cannot be parsed", "Missing")
}

func TestSchemaPermissions(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	alice := c.User("alice")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	register(c.Admin(), "orders-value", order("")).Want(303)
	register(c.Admin(), "secret-value", `["null","Order"]`, "references", "Order=orders-value:1").Want(303)
	lacks(t, alice.Get("/ui/schemas").Want(200, "orders-value"), "secret", "default-compatibility")
	lacks(t, alice.Get("/ui/schemas/orders-value").Want(200, "1 version not shown"), "secret", "/delete", "/register", "/compatibility")
	for _, path := range []string{"secret-value", "secret-value/compare", "secret-value/download", "orders-value/register", "orders-value/delete"} {
		alice.Get("/ui/schemas/"+path).Want(403, "Not allowed")
	}
	register(alice, "orders-key", `"string"`).Want(403, "lacks WRITE on topic orders")
	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	register(alice, "orders-key", `"string"`).Want(303)
	post(alice, "/ui/schemas/orders-key/compatibility", "level=NONE").Want(403)
	post(alice, "/ui/default-compatibility", "level=NONE").Want(403)
	post(alice, "/ui/schemas/orders-key/delete", "confirm=orders-key").Want(303)
	post(alice, "/ui/schemas/orders-key/delete", "confirm=orders-key&permanent=on").Want(403)
}

func TestReadOnlySchemasAndSecurity(t *testing.T) {
	k := webtest.Start(t, webtest.Options{Secured: true, Change: func(o *millrace.Options) { o.APIs.Console = "read" }}).Admin()
	k.Do("POST", "/subjects/a/versions", `{"schema":"\"string\""}`, "Content-Type", "application/json").Want(200)
	for _, path := range []string{"new-schema", "default-compatibility", "schemas/a/register", "schemas/a/compatibility", "schemas/a/delete",
		"new-user", "users/admin/password", "users/admin/delete", "new-acl", "acls/delete", "new-quota", "quotas/edit", "quotas/remove"} {
		k.Get("/ui/"+path).Want(403, "read-only")
		post(k, "/ui/"+path, "confirm=a").Want(403, "read-only")
	}
	for _, path := range []string{"schemas", "schemas/a", "users", "acls", "acls/explain?user=bob&resource=a", "quotas"} {
		lacks(t, k.Get("/ui/"+path).Want(200), "/ui/new-", "/delete", "/register", "/password", `compatibility"`)
	}
}
