package schemacmd_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

// record returns an Avro record with fields of the form name:type.
func record(name string, fields ...string) string {
	for i, f := range fields {
		field, typ, _ := strings.Cut(f, ":")
		fields[i] = fmt.Sprintf(`{"name":%q,"type":%s}`, field, typ)
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func TestReferencesThatGiveOneNameTwoTexts(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.run(record("Money", `cents:"long"`, `tax:"long"`), "schema register money -", 0)
	sh.run(record("Money", `tax:"long"`, `cents:"long"`), "schema register money -", 0)
	sh.run(record("Money", `cents:"long"`, `tax:"long"`), "schema register same -", 0)
	sh.run(record("Line", `price:"Money"`), "schema register line - -r Money=money:1", 0)
	sh.run(record("Fee", `price:"Money"`), "schema register fee - -r Money=money:2", 0)
	both := record("Order", `line:["null","Line"]`, `fee:"Fee"`)
	sh.run(both, "schema register o - -r Line=line -r Fee=fee", cli.ExitRefused, `"Money" two texts`)
	direct := record("Order", `line:["null","Line"]`, `sum:"Money"`)
	sh.run(direct, "schema register o - -r Line=line -r Money=money:2", cli.ExitRefused, "two texts")
	sh.run(direct, "schema register o - -r Line=line -r Money2=money:2", cli.ExitRefused, "Money")
	sh.run(direct, "schema register o - -r Line=line -r Money=same", 0, "registered version 1")
	sh.run("", "schema check", 0, "0 problems", "passed on from another topic")

	// An imported schema takes the text that is reached first: cents, then tax.
	sh.importSchema("imported-value", 100, "AVRO", direct, `{"name":"Line","subject":"line","version":1}`,
		`{"name":"Money","subject":"money","version":2}`)
	sh.run(`{"line":null,"sum":{"cents":50,"tax":2}}`, "produce imported --schema=latest", 0)
	if got, want := sh.run("", "consume imported --from-beginning --until-end", 0), "\x00\x00\x00\x00d\x00d\x04\n"; got != want {
		t.Errorf("got the record %q, want %q", got, want)
	}
	sh.run("", "schema check", cli.ExitFailed, "CONFLICTING_REFERENCES", "schema id 100")
}

func TestStoredSchemaThatNeedsItsDirectReference(t *testing.T) {
	sh := start(t, webtest.Options{})
	const syntax = `syntax = "proto3"; import "common.proto"; `
	sh.run(`syntax = "proto3"; message A {}`, "schema register common -", 0)
	sh.run(`syntax = "proto3"; message A {} message B { int32 n = 1; }`, "schema register common -", 0)
	sh.run(syntax+`message Old { A a = 1; }`, "schema register old - -r common.proto=common:1", 0)
	sh.importSchema("new-value", 100, "PROTOBUF", syntax+`import "old.proto"; message New { Old old = 1; B b = 2; }`,
		`{"name":"old.proto","subject":"old","version":1}`, `{"name":"common.proto","subject":"common","version":2}`)
	sh.run(`{"b":{"n":7}}`, "produce new --schema=latest", 0)
	sh.run("", "consume new --from-beginning --until-end --decode", 0, `"n":7`)
}

// importSchema stores a schema with an id, as a migration from another registry does.
func (sh shell) importSchema(subject string, id int, format, text string, references ...string) {
	sh.t.Helper()
	body := fmt.Sprintf(`{"id":%d,"version":1,"schemaType":%q,"schema":%q,"references":[%s]}`,
		id, format, text, strings.Join(references, ","))
	for _, step := range [][3]string{
		{http.MethodPut, "/mode/" + subject, `{"mode":"IMPORT"}`},
		{http.MethodPost, "/subjects/" + subject + "/versions", body},
	} {
		request, err := http.NewRequest(step[0], sh.URL(0)+step[1], strings.NewReader(step[2]))
		if err != nil {
			sh.t.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil || response.StatusCode != http.StatusOK {
			sh.t.Fatalf("%s: got %v, %v, want status 200", step[1], response, err)
		}
		response.Body.Close()
	}
}

func TestDecimals(t *testing.T) {
	sh := start(t, webtest.Options{})
	price := func(attributes string) string {
		return record("Price", `amount:["null",{"type":"bytes",`+attributes+`}]`)
	}
	sh.run(price(`"logicalType":"decimal","precision":10,"scale":2`), "schema register p -", 0, "id 1")
	respelled := price(`"scale":2,"precision":10,"logicalType":"decimal"`)
	sh.run(respelled, "schema register p -", 0, "already registered as version 1")
	sh.run(respelled, "schema register other -", 0, "id 1")
	if out := sh.run(respelled, "schema check p - --json", 0); strings.Contains(out, "warnings") {
		t.Errorf("the same decimal: got %s, want no warning", out)
	}
	const warning = `field "amount": what was written as decimal(10,2) is read as decimal(10,4)`
	for _, command := range []string{"check", "diff", "register"} {
		sh.run(price(`"logicalType":"decimal","precision":10,"scale":4`), "schema "+command+" p -", 0, warning)
	}
}
