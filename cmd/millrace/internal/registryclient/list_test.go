package registryclient

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"
)

func TestADeletionBetweenPagesHidesNoOtherVersion(t *testing.T) {
	const total = 2*pageSize + 500
	var versions []Schema
	for n := range int32(total) {
		versions = append(versions, Schema{Subject: "orders-value", Version: n + 1})
	}
	want := slices.Clone(versions)
	registry := http.NewServeMux()
	registry.HandleFunc("/subjects", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode([]string{"orders-value"})
	})
	registry.HandleFunc("/schemas", func(w http.ResponseWriter, r *http.Request) {
		offset, _ := strconv.Atoi(r.FormValue("offset"))
		rest := versions[min(offset, len(versions)):]
		json.NewEncoder(w).Encode(rest[:min(pageSize, len(rest))])
		versions = versions[3:] // deletes versions that were on the first page
	})
	server := httptest.NewServer(registry)
	defer server.Close()
	client := &Client{URL: server.URL}
	got, err := client.AllVersions(t.Context(), false)
	if err != nil || !slices.EqualFunc(got, want, func(a, b Schema) bool { return CompareVersions(a, b) == 0 }) {
		t.Errorf("got %d versions and the error %v, want all %d in order", len(got), err, total)
	}
}
