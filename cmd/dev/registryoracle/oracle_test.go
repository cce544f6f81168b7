package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestComparison(t *testing.T) {
	serving := func(body string) *registry {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }))
		t.Cleanup(s.Close)
		return newRegistry(s.URL)
	}
	wording := []known{{what: "wording", fields: []string{"body.message"}, steps: []string{"a"}}}
	for _, c := range []struct {
		ours, theirs string
		list         []known
		want         string // in the report of a failure
	}{
		{`{"id":1}`, `{"id":7}`, nil, ""},
		{`{"message":"x"}`, `{"message":["y"]}`, wording, ""},
		{`{"message":"x","error_code":1}`, `{"message":"y","error_code":2}`, wording, "body.error_code"},
		{`{"message":"x"}`, `{"message":"x"}`, wording, "did not occur: wording"},
		{`{"list":[]}`, `{}`, nil, "body.list"},
		{`{"schema":"[1, 2]"}`, `{"schema":"[1,2]"}`, nil, "): layout"},
		{`{"schema":"[2,1]"}`, `{"schema":"[1,2]"}`, nil, "): body.schema"},
	} {
		var report strings.Builder
		err := compareAll(t.Context(), &report, serving(c.ours), serving(c.theirs), []step{get("a", "/")}, c.list)
		if (err != nil) != (c.want != "") || !strings.Contains(report.String(), c.want) {
			t.Errorf("%s and %s: got %v and the report %q, want %q", c.ours, c.theirs, err, &report, c.want)
		}
	}
}

func TestStepsHaveDistinctNames(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range script() {
		if seen[s.name] {
			t.Errorf("two steps are named %s", s.name)
		}
		seen[s.name] = true
	}
}

func TestPageHasTheKnownDifferences(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/registry-oracle.md")
	if err != nil || !strings.Contains(string(page), table()) {
		t.Errorf("the page lacks this table (%v):\n%s", err, table())
	}
}
