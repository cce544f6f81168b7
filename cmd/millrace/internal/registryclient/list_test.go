package registryclient

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"
)

// changingRegistry serves versions in pages of at most limit, and lets change replace them after each page.
func changingRegistry(t *testing.T, versions []Schema, limit int, change func(int, []Schema) []Schema) *Client {
	registry := http.NewServeMux()
	registry.HandleFunc("/subjects", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode([]string{"orders-value"})
	})
	pages := 0
	registry.HandleFunc("/schemas", func(w http.ResponseWriter, r *http.Request) {
		offset, _ := strconv.Atoi(r.FormValue("offset"))
		rest := versions[min(offset, len(versions)):]
		json.NewEncoder(w).Encode(rest[:min(limit, len(rest))])
		pages++
		versions = change(pages, versions)
	})
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	return &Client{URL: server.URL}
}

func numbered(from, to int32) (versions []Schema) {
	for n := from; n < to; n++ {
		versions = append(versions, Schema{Subject: "orders-value", Version: n})
	}
	return versions
}

func TestAChangeBetweenPagesHidesNoOtherVersion(t *testing.T) {
	const firstKept, end = 3000, 5500
	deleteAfterFirstPage := func(n int) func(int, []Schema) []Schema {
		return func(page int, all []Schema) []Schema {
			if page == 1 {
				return all[n:]
			}
			return all
		}
	}
	for name, c := range map[string]struct {
		limit  int
		change func(page int, all []Schema) []Schema
	}{
		"small deletions that add up":   {pageSize, func(_ int, all []Schema) []Schema { return all[40:] }},
		"a deletion beyond the overlap": {pageSize, deleteAfterFirstPage(maxOverlap + 50)},
		"a deletion of several pages":   {pageSize, deleteAfterFirstPage(2 * pageSize)},
		"a deletion under a low cap":    {30, deleteAfterFirstPage(20)},
		"an insertion of almost a page": {pageSize, func(page int, all []Schema) []Schema {
			if page == 2 {
				return append(numbered(1, pageSize), all...)
			}
			return all
		}},
	} {
		got, err := changingRegistry(t, numbered(pageSize, end), c.limit, c.change).AllVersions(t.Context(), false)
		got = slices.DeleteFunc(got, func(v Schema) bool { return v.Version < firstKept })
		if err != nil || len(got) != end-firstKept {
			t.Errorf("%s: got %d unchanged versions and the error %v, want %d", name, len(got), err, end-firstKept)
		}
	}
}

func TestAListThatKeepsChangingIsAnError(t *testing.T) {
	client := changingRegistry(t, numbered(1, 5000), pageSize, func(_ int, all []Schema) []Schema { return all[200:] })
	if got, err := client.AllVersions(t.Context(), false); !errors.Is(err, errListChanged) {
		t.Errorf("got %d versions and the error %v, want %v", len(got), err, errListChanged)
	}
}

// respondingRegistry gives every request the same response.
func respondingRegistry(t *testing.T, status int, body string, stale bool) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if stale {
			w.Header().Set("Millrace-Stale", "true")
		}
		w.WriteHeader(status)
		w.Write([]byte(body))
	}))
	t.Cleanup(server.Close)
	return &Client{URL: server.URL}
}

func TestAnEmptyRegistryNeedsEvidence(t *testing.T) {
	for _, c := range []struct {
		body         string
		stale, empty bool
	}{
		{"[]", false, true},
		{"[]", true, false},
		{"null", false, false},
		{"", false, false},
		{`{"status":"maintenance"}`, false, false},
	} {
		got, err := respondingRegistry(t, http.StatusOK, c.body, c.stale).Current().AllVersions(t.Context(), true)
		if len(got) != 0 || (err == nil) != c.empty {
			t.Errorf("%+v: got %v and %v, want an empty list: %t", c, got, err, c.empty)
		}
	}
}

func TestOnlyTheRegistrySaysThatASchemaIsMissing(t *testing.T) {
	for body, want := range map[string]bool{
		`{"error_code":40403,"message":"Schema not found"}`: true,
		`{"message":"no route"}`:                            false,
		"default backend - 404":                             false,
	} {
		_, err := respondingRegistry(t, http.StatusNotFound, body, false).ByID(t.Context(), 1, "")
		if got := NotFound(err); got != want {
			t.Errorf("%s: got NotFound %t for %v, want %t", body, got, err, want)
		}
	}
}
