package integration_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/recordapi"
	"millrace/internal/server/web/registryapi"
	"millrace/internal/server/web/restproxy"
	"millrace/internal/server/web/webtest"
)

type apiSchema struct {
	Ref                  string `json:"$ref"`
	Type                 string
	Nullable             bool
	Items                *apiSchema
	Properties           map[string]*apiSchema
	AdditionalProperties *apiSchema
}

type document struct {
	Paths map[string]map[string]struct {
		OperationID string
		Tags        []string
		Parameters  []struct{ Name, In string }
		Responses   map[string]struct {
			Content map[string]struct{ Schema *apiSchema }
		}
	}
	Components struct{ Schemas map[string]*apiSchema }
}

const refPrefix = "#/components/schemas/"

func TestDescription(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	var d document
	response := c.Admin().Get("/openapi.json").Want(200, `"openapi":"3.`)
	response.JSON(&d)
	for _, m := range regexp.MustCompile(refPrefix+`(\w+)`).FindAllStringSubmatch(response.Body, -1) {
		if d.Components.Schemas[m[1]] == nil {
			t.Errorf("the schema %s is referred to, but not defined", m[1])
		}
	}
	t.Run("routes", d.testRoutes)
	t.Run("responses", func(t *testing.T) { d.testResponses(t, c) })
}

func (d *document) testRoutes(t *testing.T) {
	routes, ids := map[string]bool{}, map[string]bool{}
	for _, g := range []endpoint.Group{recordapi.New(nil, nil), registryapi.New(nil, nil), restproxy.New(nil, nil, false), restproxy.NewV3(nil, nil)} {
		for _, r := range g.Routes {
			routes[g.Name+": "+strings.Replace(r.Pattern, "...}", "}", 1)] = true
		}
	}
	for path, methods := range d.Paths {
		for method, o := range methods {
			route := o.Tags[0] + ": " + strings.ToUpper(method) + " " + path
			if !routes[route] {
				t.Errorf("%s is described, but is no route", route)
			}
			delete(routes, route)
			if ids[o.OperationID] {
				t.Errorf("%s: the operationId %q is not unique", route, o.OperationID)
			}
			ids[o.OperationID] = true
			for _, p := range o.Parameters {
				if p.In == "" {
					t.Errorf("%s: the parameter %s is not defined", route, p.Name)
				}
			}
		}
	}
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		t.Errorf("%s is a route, but is not described", route)
	}
}

// testResponses compares the response of every GET that succeeds with its schema.
func (d *document) testResponses(t *testing.T, c *webtest.Cluster) {
	k := c.Admin()
	c.Topic("orders", 1)
	for _, post := range [][2]string{
		{"/t/orders", "1"}, {"/subjects/s/versions", `{"schema":"\"int\""}`}, {"/consumers/g", `{"name":"i"}`},
		{"/consumers/g/instances/i/assignments", `{"partitions":[{"topic":"orders","partition":0}]}`},
		{"/consumers/g/instances/i/offsets", `{"offsets":[{"topic":"orders","partition":0,"offset":0}]}`},
	} {
		if got := k.Do("POST", post[0], post[1], "Content-Type", "application/json"); got.Status >= 300 {
			t.Fatalf("POST %s: got %d %s, want success", post[0], got.Status, got.Body)
		}
	}
	k.Do("POST", "/t/orders", "2").Want(200)
	var cluster struct{ ID string }
	k.Get("/v1/metadata/id").JSON(&cluster)
	names := strings.NewReplacer("{cluster}", cluster.ID, "{topic}", "orders", "{partition}", "0", "{offset}", "0", "{broker}", "1", "{id}", "1",
		"{version}", "1", "{subject}", "s", "{context}", "x", "{group}", "g", "{instance}", "i", "{name}", "retention.ms")
	compared := 0
	for path, methods := range d.Paths {
		o, ok := methods["get"]
		if !ok || o.OperationID == "consume" { // its response has several values
			continue
		}
		got := k.Get(names.Replace(path))
		described, ok := o.Responses[fmt.Sprint(got.Status)]
		if ok && got.Status == 200 {
			compared++
		} else if got.Status >= 400 {
			described = o.Responses["default"]
		}
		var value any
		body := described.Content[got.Header.Get("Content-Type")].Schema
		if err := json.Unmarshal([]byte(got.Body), &value); err != nil || body == nil {
			t.Errorf("GET %s: got %d %s (%v), want a described status and type", path, got.Status, got.Header.Get("Content-Type"), err)
			continue
		}
		d.compare(t, "GET "+path, value, body)
	}
	if compared < 50 {
		t.Errorf("%d requests succeeded, want at least 50", compared)
	}
}

func (d *document) compare(t *testing.T, where string, value any, s *apiSchema) {
	if s == nil {
		t.Errorf("%s is in the response, but not described", where)
		return
	}
	if s.Ref != "" {
		s = d.Components.Schemas[strings.TrimPrefix(s.Ref, refPrefix)]
	}
	if s.Type == "" || (value == nil && s.Nullable) {
		return
	}
	got := map[string]string{"string": "string", "float64": "integer", "bool": "boolean", "[]interface {}": "array", "map[string]interface {}": "object"}[fmt.Sprintf("%T", value)]
	if got != s.Type {
		t.Errorf("%s: got %v, want the type %s", where, value, s.Type)
		return
	}
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			d.compare(t, where+"[]", item, s.Items)
		}
	case map[string]any:
		for name, field := range value {
			described := s.Properties[name]
			if described == nil {
				described = s.AdditionalProperties
			}
			d.compare(t, where+"."+name, field, described)
		}
	}
}
