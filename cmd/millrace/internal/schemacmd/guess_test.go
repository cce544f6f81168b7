package schemacmd_test

import (
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

func TestEveryReaderMarksAGuess(t *testing.T) {
	sh := start(t, webtest.Options{})
	k := sh.Admin()
	sh.run(order, "schema register own-value -", 0, "id 1")
	sh.run(order, "schema register events-Order -", 0, "id 1")
	const bytes = `"AAAAAAEC"`
	for topic, guessed := range map[string]bool{"own": false, "events": false, "counts": true} {
		sh.Topic(topic, 1)
		sh.run("", "produce "+topic+" -f hex 000000000102", 0)
		check := func(output, mark string) {
			t.Helper()
			if strings.Contains(output, mark) != guessed {
				t.Errorf("%s: got %s, want %s in it: %t", topic, output, mark, guessed)
			}
		}
		page := k.Get("/t/"+topic).Want(200, `{"id":1}`).Body
		check(page, `"guessed":true,"bytes":`+bytes)
		check(k.Get("/ui/topics/"+topic+"/records/0/0").Want(200).Body, "The schema is a guess")
		for _, flags := range []string{"", " --registry " + sh.URL(0)} {
			check(sh.run("", "consume --from-beginning -n 1 -f json "+topic+flags, 0, `{"id":1}`), `"valueSchemaGuessed":true`)
		}
		instance := "/consumers/" + topic + "/instances/one"
		k.Do("POST", "/consumers/"+topic, `{"name":"one","auto.offset.reset":"earliest","format":"avro"}`, "Content-Type", "application/json").Want(200)
		k.Do("POST", instance+"/assignments", `{"partitions":[{"topic":"`+topic+`","partition":0}]}`, "Content-Type", "application/json").Want(204)
		check(k.Get(instance+"/records?timeout=40000").Want(200, `{"id":1}`).Body, `"value_guessed":true,"value_bytes":`+bytes)
		k.Do("POST", "/t/"+topic, page, "Content-Type", "application/x-ndjson").Want(200)
	}
	sh.run("", "consume --from-beginning -n 1 --decode counts", 0, `{"id":1}`, "schema 1 is a guess")
}

func TestInferredSchemaCanBeRegistered(t *testing.T) {
	sh := start(t, webtest.Options{})
	local := shell{t: t}
	text := local.run(`{"a":1}`+"\n\n"+`{"b":"x"}`, "schema infer", 0, "inferred from 2 values")
	sh.run(text, "schema register clicks-value -", 0, "JSON schema")
	local.run("", "schema infer "+file(t, "sample", "{}\ntext"), cli.ExitFailed, "value 2")
	local.run("", "schema infer", cli.ExitFailed, "no values")
}
