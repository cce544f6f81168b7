package schemacmd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

// wantValues checks all values of a topic, which are given in hex.
func (sh shell) wantValues(topic string, want ...string) {
	sh.t.Helper()
	got := strings.Fields(sh.run("", "consume "+topic+all+"-f hex", 0))
	if strings.Join(got, " ") != strings.Join(want, " ") {
		sh.t.Errorf("got the values %s in %s, want %s", got, topic, want)
	}
}

// fresh creates a topic whose subject has a schema, and returns its name.
func (sh shell) fresh(name, text string) string {
	sh.Topic(name, 1)
	sh.run(text, "schema register "+name+"-value -", 0)
	return name
}

func (sh shell) postLines(path, lines string) webtest.Response {
	return sh.Admin().Do("POST", "/t/"+path, lines, "Content-Type", "application/x-ndjson")
}

var eventSchema = record("Event", "event:["+record("Created", `id:"string"`)+","+record("Cancelled", `id:"string"`)+"]",
	`data:["bytes","string",{"type":"map","values":"string"}]`)

// These are Cancelled with the string "é", Created with the byte of "é", and Created with the map {"string":"A"}.
var events = []string{
	"0000000001" + "020241" + "0204c3a9", "0000000001" + "000241" + "0002e9",
	"0000000001" + "000241" + "04020c737472696e67024100",
}

func TestBranchesSurviveEveryWayThroughJSON(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.run("", "produce "+sh.fresh("source", eventSchema)+" -f hex "+strings.Join(events, " "), 0)
	decoded := sh.run("", "consume source"+all+"--decode", 0, `{"event":{"Cancelled":{"id":"A"}},"data":"é"}`)
	page := sh.Admin().Get("/t/source").Want(200, `"named_branches":true`).Body
	var values, posted []string
	for line := range strings.Lines(decoded) {
		values, posted = append(values, `{"value":`+strings.TrimSpace(line)+"}"), append(posted, `{"value":{"data":`+line+"}}")
	}
	for topic, write := range map[string]func(topic string){
		"decoded": func(topic string) { sh.run(decoded, "produce "+topic+" --schema=latest", 0) },
		"export":  func(topic string) { sh.run(sh.run("", "consume source"+all+"--json", 0), "produce -f json "+topic, 0) },
		"page":    func(topic string) { sh.postLines(topic, page).Want(200) },
		"file":    func(topic string) { sh.run(page, "produce -f json "+topic, 0) },
		"lines":   func(topic string) { sh.postLines(topic+"?schema=latest", strings.Join(values, "\n")).Want(200) },
		"v3":      func(topic string) { sh.Admin().Do("POST", sh.recordsPath(topic), strings.Join(posted, "")).Want(200) },
		"v2": func(topic string) {
			sh.Admin().Do("POST", "/topics/"+topic, `{"value_schema_id":1,"records":[`+strings.Join(values, ",")+`]}`,
				"Content-Type", "application/vnd.kafka.avro.v2+json").Want(200)
		},
	} {
		write(sh.fresh(topic, eventSchema))
		sh.wantValues(topic, events...)
	}
	const unnamed, both = `{"event":{"id":"A"},"data":""}`, "fits both record Created and record Cancelled"
	sh.run(unnamed, "produce source --schema=latest", cli.ExitFailed, both)
	sh.postLines("source?schema=latest", `{"value":`+unnamed+`}`).Want(422, both)
	edited := strings.Replace(page, `{"Cancelled":{"id":"A"}}`, `{"id":"B"}`, 1)
	sh.postLines(sh.fresh("edited", eventSchema), edited).Want(422, both)
}

func TestLinesOfTheReleaseBeforeStillLoad(t *testing.T) {
	sh := start(t, webtest.Options{})
	const export = `{"valueBase64":"AAAAAAECAkECBMOp","valueSchemaId":1,"valueDecoded":{"event":{"id":"A"},"data":"é"}}`
	for i, flags := range []string{"", " --schema=latest"} {
		topic := sh.fresh(fmt.Sprint("export", i), eventSchema)
		sh.run(export, "produce -f json "+topic+flags, 0)
		sh.wantValues(topic, events[0])
	}
	const page = `{"offset":0,"value":{"event":{"id":"A"},"data":"é"},"schema":1,"bytes":"AAAAAAECAkECBMOp"}
		{"offset":1,"value":{"event":{"id":"A"},"data":"\u00e9"},"schema":1}
		{"offset":2,"value":{"event":{"id":"A"},"data":{"string":"A"}},"schema":1}`
	sh.postLines(sh.fresh("posted", eventSchema), page).Want(200)
	sh.wantValues("posted", events...)
	sh.run(page, "produce -f json "+sh.fresh("loaded", eventSchema), 0)
	sh.wantValues("loaded", events...)
}

func TestPricesAsJavaWritesThem(t *testing.T) {
	sh := start(t, webtest.Options{})
	text := record("Price", "p:"+decimalType(10, 2))
	for name, write := range map[string]func(topic string, values []string, refusal string){
		"pipe": func(topic string, values []string, refusal string) {
			sh.run(strings.Join(values, "\n"), "produce --schema=latest --avro-json "+topic, min(len(refusal), 1), refusal)
		},
		"file": func(topic string, values []string, refusal string) {
			name := file(t, "prices", strings.Join(values, "\n"))
			sh.run("", "produce --schema=latest --avro-json --file "+name+" "+topic, min(len(refusal), 1), refusal)
		},
		"v2": func(topic string, values []string, refusal string) {
			body := `{"value_schema_id":1,"records":[{"value":` + strings.Join(values, `},{"value":`) + `}]}`
			sh.Admin().Do("POST", "/topics/"+topic, body, "Content-Type", "application/vnd.kafka.avro.v2+json").
				Want(200+222*min(len(refusal), 1), refusal)
		},
	} {
		topic := sh.fresh(name, text)
		write(topic, []string{`{"p":"8¤"}`, `{"p":"AB"}`}, "can mean a number")
		write(topic, []string{`{"p":"1.5"}`, `{"p":"\u0007Ï"}`}, "can mean a number")
		write(topic, []string{`{"p":"8¤"}`, `{"p":"\u0007Ï"}`, `{"p":"2"}`}, "")
		sh.wantValues(topic, "00000000010438a4", "00000000010407cf", "00000000010232")
	}
	path := sh.recordsPath(sh.fresh("v3", text))
	sh.Admin().Do("POST", path, `{"value":{"data":{"p":"8¤"}}}`).Want(200, "can mean a number")
	sh.Admin().Do("POST", path, `{"value":{"data":{"p":"\u0007Ï"}}}{"value":{"data":{"p":"8¤"}}}`).Want(200)
	sh.wantValues("v3", "00000000010407cf", "00000000010438a4")
}

func TestJSONThatBreaksItsSchemaIsShownAndMarked(t *testing.T) {
	sh := start(t, webtest.Options{})
	const text, broken = `{"type":"object","properties":{"id":{},"note":{"type":"string"}}}`, `{"id":1,"note":null}`
	const cause = "got null, want string"
	k, stored := sh.Admin(), fmt.Sprintf("0000000001%x", broken)
	sh.run("", "produce -f hex "+sh.fresh("orders", text)+" "+stored, 0)
	sh.run("", "consume orders"+all+"--decode --filter value.id==1", 0, broken, "breaks schema 1", cause)
	export := sh.run("", "consume orders"+all+"--json", 0, `"valueDecoded":`+broken, `"valueSchemaViolation":"`)
	page := k.Get("/t/orders").Want(200, `"value":`+broken, `"violation":"`, cause).Body
	k.Get("/ui/topics/orders/records/0/0").Want(200, "breaks its schema", cause)
	k.Get("/ui/topics/orders/records").Want(200, "breaks its schema")
	k.Get("/ui/topics/orders/records/export").Want(200, `"valueSchemaViolation":"`)
	const instance = "/consumers/g/instances/one"
	post := func(path, body string) webtest.Response {
		return k.Do("POST", path, body, "Content-Type", "application/json")
	}
	post("/consumers/g", `{"name":"one","auto.offset.reset":"earliest","format":"jsonschema"}`).Want(200)
	post(instance+"/assignments", `{"partitions":[{"topic":"orders","partition":0}]}`).Want(204)
	k.Get(instance+"/records?timeout=40000").Want(200, `"value":`+broken+`,"value_violation":"`)

	sh.fresh("copy", text)
	unmarkedExport := export[:strings.Index(export, `,"valueSchemaViolation"`)] + "}"
	unmarkedPage := strings.Replace(page, `"violation"`, `"error"`, 1)
	for _, flags := range []string{"", " --schema=latest"} {
		sh.run(unmarkedExport, "produce copy -f json"+flags, cli.ExitFailed, cause)
		sh.run(unmarkedPage, "produce copy -f json"+flags, cli.ExitFailed, cause)
		sh.run(export+page, "produce copy -f json"+flags, 0)
	}
	sh.postLines("copy", unmarkedPage).Want(422, cause)
	sh.postLines("copy", page).Want(200)
	sh.wantValues("copy", stored, stored, stored, stored, stored)
}

func TestSchemaDecidesWhetherAnArrayIsSplit(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.run("[\n {\"id\": 1},\n {\"id\": 2}\n]\n{\n \"id\": 3\n}", "produce --schema=latest "+sh.fresh("orders", order), 0)
	sh.wantValues("orders", "000000000102", "000000000104", "000000000106")
	sh.run("[\n 1,\n 2\n]", "produce --schema=latest "+sh.fresh("lists", `{"type":"array","items":"int"}`), 0)
	sh.wantValues("lists", "000000000204020400")
	bad := file(t, "orders.json", "[\n {\"id\": 4},\n {\"id\": \"x\"}\n]")
	sh.run("", "produce orders --schema=latest --file "+bad, cli.ExitFailed, "record 2 (line 3) of "+bad, "nothing was written")
}

func TestKeyThatOtherLibrariesWriteDifferently(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("accounts", 1)
	sh.run(`syntax = "proto3"; message Key { oneof who { int64 customer = 2; } string tenant = 3; }`,
		"schema register accounts-key - --type PROTOBUF", 0)
	sh.run("", `produce accounts --key-schema=latest --key {"customer":7,"tenant":"eu"} v`, 0, "oneof Key.who", "keyBase64")
	sh.run("", "consume accounts"+all+"--decode=false -f %k", 0, "\x1a\x02eu\x10\x07")
}

func TestDenialNamesTheLeastPermission(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	shop := c.User("shop")
	const body = `{"schema":"\"int\""}`
	do := func(method, path, body string) webtest.Response {
		return shop.Do(method, path, body, "Content-Type", "application/json")
	}
	do("POST", "/subjects/orders-value/versions", body).Want(403, "WRITE on TOPIC subject:orders-value alone would do")
	do("POST", "/subjects/money/versions", body).Want(403, "denied operation WRITE on TOPIC subject:money")
	do("PUT", "/config/money", `{"compatibility":"NONE"}`).Want(403, "operation ALTER_CONFIGS on TOPIC subject:money")
	do("PUT", "/mode/money", `{"mode":"READONLY"}`).Want(403, "operation ALTER on TOPIC subject:money")
	do("DELETE", "/subjects/money?permanent=true", "").Want(403, "operation DELETE on TOPIC subject:money")
	do("PUT", "/config", `{"compatibility":"NONE"}`).Want(403, "operation ALTER on CLUSTER")
	c.Allow("shop", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "subject:money")
	do("POST", "/subjects/money/versions", body).Want(200)
}
