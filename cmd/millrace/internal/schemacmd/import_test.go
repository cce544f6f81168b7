package schemacmd_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

func TestImportTakesWhatWouldBeRefusedAsNew(t *testing.T) {
	const guid = "00000000-0000-0000-0000-000000000007"
	responses := map[string]string{"/": "{}", "/subjects": "[]", "/schemas/ids/4": `{"maxId":9}`, "/schemas": `[
		{"subject":"a","version":1,"id":1,"guid":"` + guid + `","schema":"\"int\""},
		{"subject":"b","version":1,"id":2,"schemaType":"JSON","schema":"{\"enum\":[]}"},
		{"subject":"c","version":1,"id":3,"schema":"\"X\"","references":[{"name":"X","subject":"gone","version":1}]},
		{"subject":"bad\u0001","version":1,"id":4,"schema":"\"long\""}]`}
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if responses[r.URL.Path] == "" {
			w.WriteHeader(http.StatusNotFound)
		}
		io.WriteString(w, responses[r.URL.Path])
	}))
	defer source.Close()
	sh := start(t, webtest.Options{})
	sh.run("", "schema import --dry-run "+source.URL, cli.ExitRefused, "would import 3 of 4", "control characters")
	sh.Admin().Get("/subjects").Want(200, "[]")
	sh.run("", "schema import "+source.URL, cli.ExitRefused, "imported 3 of 4", "control characters")
	for _, path := range []string{"guids/" + guid, "ids/2", "ids/3"} {
		sh.Admin().Get("/schemas/" + path).Want(200)
	}
	sh.run(order, "schema register new -", 0, "id 10")
	start(t, webtest.Options{}).run("", "schema import "+sh.URL(0), 0, "imported 4 of 4", "verified")
}
