package v2

import (
	"net/http"
	"strings"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
)

const contentType = "application/vnd.kafka.v2+json"

type api struct {
	server    endpoint.Server
	registry  *registry.Service
	instances instances
	decoding  schema.Options
}

// call is one request.
type call struct {
	*http.Request
	w    http.ResponseWriter
	user endpoint.User
}

// handler returns the body of a 200, nil for a 204, or written.
type handler func(c call) (any, error)

// written is returned by a handler that has sent its response.
type written struct{}

// New returns the API's routes.
func New(s endpoint.Server, r *registry.Service, protoNames bool) endpoint.Group {
	a := &api{server: s, registry: r, decoding: schema.Options{AvroJSON: true, JSONNames: !protoNames}}
	g := endpoint.Group{Name: "rest-v2", Close: a.instances.close, Refuse: func(w http.ResponseWriter, _ *http.Request, status int, message string) {
		rest.Fail(w, contentType, &rest.Error{Code: status, Message: message})
	}}
	add := func(pattern string, h handler) {
		g.Routes = append(g.Routes, endpoint.Route{Pattern: pattern, Handler: serve(h)})
	}
	const instance = " /consumers/{group}/instances/{instance}"
	add("GET /brokers", listBrokers)
	add("GET /topics", listTopics)
	add("GET /topics/{topic}", getTopic)
	add("GET /topics/{topic}/partitions", listPartitions)
	add("GET /topics/{topic}/partitions/{partition}", getPartition)
	add("GET /topics/{topic}/partitions/{partition}/offsets", getOffsets)
	for _, pattern := range []string{"POST /topics/{topic}", "POST /topics/{topic}/partitions/{partition}"} {
		g.Routes = append(g.Routes, endpoint.Route{Pattern: pattern, Handler: serve(a.produce), ChargesValues: true})
	}
	add("POST /consumers/{group}", a.create)
	add("DELETE"+instance, a.onInstance(a.destroy))
	add("POST"+instance+"/subscription", a.onInstance(subscribe))
	add("GET"+instance+"/subscription", a.onInstance(getSubscription))
	add("DELETE"+instance+"/subscription", a.onInstance(unsubscribe))
	add("POST"+instance+"/assignments", a.onInstance(assign))
	add("GET"+instance+"/assignments", a.onInstance(getAssignments))
	add("POST"+instance+"/positions", a.onInstance(seek))
	add("POST"+instance+"/positions/beginning", a.onInstance(seekTo(rest.Earliest)))
	add("POST"+instance+"/positions/end", a.onInstance(seekTo(rest.Latest)))
	add("POST"+instance+"/offsets", a.onInstance(commit))
	add("GET"+instance+"/offsets", a.onInstance(getCommitted))
	add("GET"+instance+"/records", a.onInstance(a.records))
	return g
}

func serve(h handler) endpoint.Handler {
	return func(w http.ResponseWriter, r *http.Request, u endpoint.User) {
		var body any
		err := negotiate(r)
		if err == nil {
			body, err = h(call{r, w, u})
		}
		t := contentType
		if r.Header.Get("Accept") == "application/json" {
			t = "application/json"
		}
		switch _, done := body.(written); {
		case err != nil:
			rest.Fail(w, t, err)
		case body == nil:
			w.WriteHeader(http.StatusNoContent)
		case !done:
			rest.Write(w, t, http.StatusOK, body)
		}
	}
}

func negotiate(r *http.Request) error {
	if t := r.Header.Get("Content-Type"); r.Method == http.MethodPost && t != "" && r.ContentLength != 0 && t != "application/octet-stream" {
		if _, ok := mediaFormat(t); !ok {
			return rest.Errorf(415, "unsupported Content-Type %q; use application/vnd.kafka.FORMAT.v2+json to produce, and otherwise %s", t, contentType)
		}
	}
	if _, ok := accepted(r); !ok {
		return rest.Errorf(406, "the Accept header allows neither %s nor application/json", contentType)
	}
	return nil
}

func knownFormat(f string) bool { return f == "binary" || f == "json" || rest.SchemaType(f) != "" }

func bareType(mediaType string) string {
	t, _, _ := strings.Cut(mediaType, ";")
	return strings.ToLower(strings.TrimSpace(t))
}

// mediaFormat parses application/json or application/vnd.kafka[.FORMAT][.v1|.v2]+json. The format is "" if none is named.
func mediaFormat(mediaType string) (format string, ok bool) {
	t := bareType(mediaType)
	if t == "application/json" {
		return "", true
	}
	t, prefix := strings.CutPrefix(t, "application/vnd.kafka")
	t, suffix := strings.CutSuffix(t, "+json")
	t = strings.TrimSuffix(strings.TrimSuffix(t, ".v1"), ".v2")
	format, dot := strings.CutPrefix(t, ".")
	if !prefix || !suffix || (t != "" && (!dot || !knownFormat(format))) {
		return "", false
	}
	return format, true
}

// accepted returns the formats that the Accept header names, and whether it allows any response.
func accepted(r *http.Request) (formats []string, ok bool) {
	for t := range strings.SplitSeq(strings.Join(r.Header.Values("Accept"), ","), ",") {
		format, known := mediaFormat(t)
		if format != "" {
			formats = append(formats, format)
		}
		t = bareType(t)
		ok = ok || known || t == "" || t == "*/*" || t == "application/*" || t == "*/json"
	}
	return formats, ok
}
