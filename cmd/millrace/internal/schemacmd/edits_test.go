package schemacmd_test

import (
	"fmt"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

const (
	all    = " --from-beginning --until-end "
	ndjson = "application/x-ndjson"
)

func decimalType(precision, scale int) string {
	return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precision, scale)
}

func (sh shell) wantLast(topic, flags, want string) {
	sh.t.Helper()
	lines := strings.Split(strings.TrimSpace(sh.run("", "consume "+topic+all+flags, 0)), "\n")
	if got := lines[len(lines)-1]; got != want {
		sh.t.Errorf("got the last record %q in %s, want %q", got, topic, want)
	}
}

func TestDecimalTextIsStoredAsItsNumber(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("prices", 1)
	sh.run(record("Price", `amount:["null",`+decimalType(10, 2)+`]`), "schema register prices-value -", 0)
	k := sh.Admin()
	k.Do("POST", "/topics/prices", `{"value_schema_id":1,"records":[{"value":{"amount":"19.99"}}]}`,
		"Content-Type", "application/vnd.kafka.avro.v2+json").Want(200)
	sh.wantLast("prices", "--decode", `{"amount":19.99}`)
	k.Do("POST", sh.recordsPath("prices"), `{"value":{"data":{"amount":"29.99"}}}`).Want(200, `"offset":1`)
	sh.wantLast("prices", "--decode", `{"amount":29.99}`)
	sh.run(`{"amount":"0.49"}`, "produce prices --schema=latest --avro-json", 0)
	sh.wantLast("prices", "--avro-json", `{"amount":{"bytes":"\u0031"}}`)
	sh.run(`{"amount":{"bytes":"1.5"}}`, "produce prices --schema=latest --avro-json", cli.ExitFailed, `field "amount.bytes"`)
	sh.run(`{"amount":{"bytes":"2"}}`, "produce prices --schema=latest --avro-json", 0)
	sh.wantLast("prices", "--decode", `{"amount":0.50}`)
}

// recordsPath returns the path at which version 3 of the REST proxy produces.
func (sh shell) recordsPath(topic string) string {
	metadata, err := sh.Kadm().BrokerMetadata(sh.t.Context())
	if err != nil {
		sh.t.Fatal(err)
	}
	return "/v3/clusters/" + metadata.Cluster + "/topics/" + topic + "/records"
}

func TestAnEditIsWrittenOrRefused(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("rates", 1)
	sh.run(record("Rate", "factor:"+decimalType(38, 18), `id:"long"`, `d:"double"`), "schema register rates-value -", 0)
	const original = `{"factor":0.100000000000000006,"id":9007199254740993,"d":0.1}`
	sh.run(original, "produce rates --schema=latest", 0)
	line := sh.run("", "consume rates --json"+all, 0)
	for old, edit := range map[string]string{"0.100000000000000006": "0.100000000000000000", "740993": "740992"} {
		edited := strings.Replace(line, old, edit, 1)
		sh.run(edited, "produce rates -f json", cli.ExitFailed, "unless you have edited valueDecoded")
		sh.run(edited, "produce rates -f json --schema=latest", 0)
		sh.wantLast("rates", "--decode", strings.Replace(original, old, edit, 1))
	}
	// A tool may print a double with other digits.
	sh.run(strings.Replace(line, `"d":0.1`, `"d":0.10000000000000001`, 1), "produce rates -f json", 0)
	sh.wantLast("rates", "--decode", original)

	sh.Topic("counts", 1)
	sh.run("0000000000000007", "produce counts -f hex", 0)
	line = sh.run("", "consume counts --json --value-format int64"+all, 0)
	sh.run(line, "produce counts -f json", 0)
	for _, edited := range []string{
		strings.Replace(line, `"valueDecoded":7`, `"valueDecoded":8`, 1),
		`{"value":"{\"a\":1}","valueDecoded":{"a":2}}`,
	} {
		sh.run(edited, "produce counts -f json --allow-schema-mismatch", cli.ExitFailed, "not what the bytes")
	}
	sh.run(`{"value":"","headers":[{"name":"b","nameBase64":"/w=="}]}`, "produce counts -f json", cli.ExitFailed,
		"differs from its nameBase64")

	sh.Topic("cents", 1)
	sh.run(`{"sum": 12345678901234567.89}`, "produce cents", 0)
	page := sh.Admin().Get("/t/cents").Want(200, `"bytes"`).Body
	sh.Admin().Do("POST", "/t/cents", strings.Replace(page, ".89", ".88", 1), "Content-Type", ndjson).Want(200)
	sh.wantLast("cents", "", `{"sum":12345678901234567.88}`)
}

func TestHalfASurrogatePairIsRefusedOnEveryPath(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("t", 1)
	sh.run(`"string"`, "schema register t-value - --type avro", 0)
	const want = "half a surrogate pair"
	sh.run(`"\ud800"`, "produce t --schema=latest", cli.ExitFailed, want)
	sh.run(`{"value":"","headers":[{"name":"\ud800"}]}`, "produce t -f json", cli.ExitFailed, want)
	k := sh.Admin()
	for _, line := range []string{
		`{"value":"\ud800","schema":1}`, `{"value":"\ud800","format":"text"}`, `{"value":1,"headers":{"\ud800":1}}`,
	} {
		k.Do("POST", "/t/t", line, "Content-Type", ndjson).Want(422, want)
	}
	k.Do("POST", "/topics/t", `{"value_schema_id":1,"records":[{"value":"\ud800"}]}`,
		"Content-Type", "application/vnd.kafka.avro.v2+json").Want(422, want)
	for _, object := range []string{`{"key":{"type":"STRING","data":"\ud800"}}`, `{"headers":[{"name":"\ud800"}]}`} {
		k.Do("POST", sh.recordsPath("t"), object).Want(200, want)
	}
	if got := sh.run("", "consume t"+all, 0); got != "" {
		t.Errorf("got the records %q, want none", got)
	}
}

// TestManyChunksKeepTheirOrder has defaults that exceed what a chunk may build in advance.
func TestManyChunksKeepTheirOrder(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("t", 1)
	filler := strings.Repeat("x", 5000)
	sh.run(record("R", `n:"int"`, `s:"string","default":"`+filler+`"`), "schema register t-value -", 0)
	var lines, want strings.Builder
	for n := range 3000 {
		fmt.Fprintf(&lines, "{\"n\":%d}\n", n)
		fmt.Fprintf(&want, "{\"n\":%d,\"s\":%q}\n", n, filler)
	}
	invalid := lines.String() + "{}\n" + strings.Repeat("{\"n\":1}\n", 2000) + "x\n"
	sh.run("", "produce t --schema=latest --file "+file(t, "lines", invalid), cli.ExitFailed, "line 3001 of")
	sh.run(invalid, "produce t --schema=latest", cli.ExitFailed, "resume from line 3001")
	if got := sh.run("", "consume t --decode"+all, 0); got != want.String() {
		t.Errorf("got %d records, want the 3000 before the invalid line, in order", strings.Count(got, "\n"))
	}
}
