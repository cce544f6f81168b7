package web_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/webtest"
)

// The requests of the walk name the topic and the group "orders". All that must stay hidden contains one of these marks.
const (
	hiddenName   = "classified-"
	hiddenSchema = "classified schema"
	hiddenRecord = "classified record"
	hiddenConfig = "7777777"
)

// walk builds a request for each route that names resources which exist, with a body that an administrator could send.
type walk struct {
	values map[string]string
}

func newWalk(t *testing.T, c *webtest.Cluster) walk {
	c.Topic("orders", 1, "retention.ms", hiddenConfig)
	c.Topic(hiddenName+"topic", 1)
	must(t, c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(hiddenRecord)}).FirstErr())
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 0, -1)
	offsets.AddOffset(hiddenName+"topic", 0, 0, -1)
	for _, group := range []string{"orders", hiddenName + "group"} {
		webtest.Eventually(t, "a commit", func() bool { return c.Kadm().CommitAllOffsets(t.Context(), group, offsets) == nil })
	}
	c.User(hiddenName + "user")
	c.Allow(hiddenName+"user", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")

	k, schema := c.Admin(), fmt.Sprintf(`{"schema":%q}`, `{"type":"fixed","name":"f","size":1,"doc":"`+hiddenSchema+`"}`)
	for _, subject := range []string{"orders-value", hiddenName + "topic-value"} {
		k.Do("POST", "/subjects/"+subject+"/versions", schema, "Content-Type", "application/json").Want(200)
	}
	k.Do("POST", "/consumers/orders", `{"name":"orders"}`, "Content-Type", "application/json").Want(200)
	var version struct{ GUID string }
	k.Get("/subjects/orders-value/versions/1").Want(200).JSON(&version)
	cluster, err := c.Kadm().BrokerMetadata(t.Context())
	must(t, err)
	return walk{map[string]string{
		"{$}": "", "{cluster}": cluster.Cluster, "{broker}": "1", "{partition}": "0", "{offset}": "0", "{id}": "1", "{version}": "1", "{guid}": version.GUID,
		"{subject}": "orders-value", "{context}": ":.:", "{name}": "retention.ms", "{config}": "retention.ms", "{user}": webtest.Admin,
	}}
}

// walkBody returns a valid body for a route, and false if it knows none.
func walkBody(pattern string) (body, contentType string, valid bool) {
	const (
		form = "application/x-www-form-urlencoded"
		acl  = `{"resource_type":"TOPIC","resource_name":"x","pattern_type":"LITERAL","principal":"User:x","host":"*","operation":"ALL","permission":"ALLOW"}`
	)
	for _, b := range []struct{ pattern, body, contentType string }{
		{`^POST /ui/new-topic`, "name=new", form},
		{`^POST /ui/(topics|groups)/{\w+}/(partitions|configs|delete|reset)`, "confirm=orders&partitions=2&value=1&previewed=1&strategy=to-latest", form},
		{`^POST /ui/(new-schema|default-compatibility|schemas/)`, `subject=orders-value&type=AVRO&schema="int"&register=1&level=NONE&confirm=orders-value`, form},
		{`^POST /ui/(new-)?(user|acl|quota)`, "name=new&password=new-secret&repeat=new-secret&confirm=admin", form},
		{`^POST /topics/`, `{"records":[{"value":1}]}`, "application/vnd.kafka.json.v2+json"},
		{`^POST /v3/.*/topics$`, `{"topic_name":"new"}`, ""},
		{`^PATCH /v3/`, `{"partitions_count":2}`, ""},
		{`^POST /v3/.*/records$`, `{"value":{"type":"JSON","data":1}}`, ""},
		{`^PUT /v3/`, `{"value":"1000000"}`, ""},
		{`^POST /v3/.*/topics/.*:alter$`, `{"data":[{"name":"retention.ms","value":"1000000"}]}`, ""},
		{`^POST /v3/.*:alter$`, `{"data":[{"name":"log.retention.ms","value":"1000000"}]}`, ""},
		{`^POST /v3/.*/acls$`, acl, ""},
		{`^POST /v3/.*/acls:batch$`, `{"data":[` + acl + `]}`, ""},
		{`^PUT .*/config`, `{"compatibility":"NONE"}`, ""},
		{`^PUT .*/mode`, `{"mode":"READONLY"}`, ""},
		{`^POST (/contexts/{context})?(/compatibility)?/subjects/|/dry-run/version`, `{"schema":"\"int\""}`, ""},
		{`^POST /(consumers|millrace)/|^DELETE `, "{}", ""},
	} {
		if regexp.MustCompile(b.pattern).MatchString(pattern) {
			return b.body, cmp.Or(b.contentType, "application/json"), true
		}
	}
	return "{}", "application/json", false
}

// request returns a function that sends a route's request, and whether its body is valid.
func (w walk) request(pattern string) (send func(webtest.Client) webtest.Response, valid bool) {
	method, path, _ := strings.Cut(pattern, " ")
	if strings.Contains(path, "/broker") {
		path = strings.Replace(path, "{name}", "log.retention.ms", 1)
	}
	path = regexp.MustCompile(`\{[^}]*\}`).ReplaceAllStringFunc(path, func(wildcard string) string {
		if value, ok := w.values[wildcard]; ok {
			return value
		}
		return "orders"
	})
	if method == "GET" {
		return func(k webtest.Client) webtest.Response { return k.Get(path, "Accept", "application/json") }, false
	}
	if method == "DELETE" && strings.HasSuffix(path, "/acls") {
		path += "?resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY"
	}
	body, contentType, valid := walkBody(pattern)
	return func(k webtest.Client) webtest.Response { return k.Do(method, path, body, "Content-Type", contentType) }, valid
}

// reveals reports whether a response has something that needs a permission. Every user may read a schema by its id.
func reveals(route endpoint.Route, r webtest.Response) bool {
	marks := []string{hiddenName, hiddenRecord, base64.StdEncoding.EncodeToString([]byte(hiddenRecord)), `"` + hiddenConfig + `"`}
	if !strings.Contains(route.Pattern, "{id}") && !strings.Contains(route.Pattern, "{guid}") {
		marks = append(marks, hiddenSchema)
	}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(r.Body, mark) })
}

// TestAllRoutesNeedPermissions walks every route of every API as a stranger, and as a user without permissions. The administrator's
// responses show that the requests do reach what is hidden.
func TestAllRoutesNeedPermissions(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	w, nobody := newWalk(t, c), c.User("nobody")
	s := serveSample(t, c, 0, web.Config{Open: true, Registry: "127.0.0.1:0", REST: "127.0.0.1:0"})
	also := map[string]string{"registry": s.RegistryURL(), "rest-v2": s.RESTURL(), "rest-v3": s.RESTURL()}
	namesResource := regexp.MustCompile(`\{(topic|group|subject)\}`)
	reached := map[string]int{}
	for _, g := range s.Groups() {
		for _, route := range g.Routes {
			if g.Name == "sample" {
				continue
			}
			send, valid := w.request(route.Pattern)
			for _, stranger := range []webtest.Client{c.Stranger().At(s.URL()), c.As(webtest.Admin, "wrong").At(cmp.Or(also[g.Name], s.URL()))} {
				got := send(stranger)
				refused := got.Status == 401 || (got.Status == 303 && strings.HasPrefix(got.Header.Get("Location"), "/ui/login"))
				if reveals(route, got) || (!refused && !route.Anonymous) {
					t.Errorf("%s as a stranger: got %d %.300s, want 401", route.Pattern, got.Status, got.Body)
				}
			}
			switch got := send(nobody); {
			case reveals(route, got) || got.Status >= 500:
				t.Errorf("%s without permissions: got %d %.300s, want a refusal or a filtered response", route.Pattern, got.Status, got.Body)
			case valid && got.Status != 403, namesResource.MatchString(route.Pattern) && got.Status < 400:
				t.Errorf("%s without permissions: got %d %.300s, want 403", route.Pattern, got.Status, got.Body)
			}
			if strings.HasPrefix(route.Pattern, "GET ") && !route.Stream && reveals(route, send(c.Admin())) {
				reached[g.Name]++
			}
		}
	}
	for _, name := range []string{"registry", "rest-v2", "rest-v3", "console"} {
		if reached[name] < 2 {
			t.Errorf("%s: the administrator got hidden data from %d routes, want several", name, reached[name])
		}
	}
	c.AwaitAudit("authentication-failed", "User:ANONYMOUS", "")
	c.AwaitAudit("refused", "User:nobody", "orders")
	for _, l := range c.Audit() {
		if l.Event == "changed" && l.User != "User:"+webtest.Admin {
			t.Errorf("a user without permissions made a change: %+v", l)
		}
	}
	c.Admin().Get("/topics/orders/partitions/0/offsets").Want(200, `"end_offset":1`)
}
