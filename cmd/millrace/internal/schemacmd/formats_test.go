package schemacmd_test

import (
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

// TestChosenFormats follows binary numbers through the CLI and the HTTP API, and back.
func TestChosenFormats(t *testing.T) {
	sh := start(t, webtest.Options{})
	k := sh.Admin()
	post := func(topic, lines string) webtest.Response {
		return k.Do("POST", "/t/"+topic, lines, "Content-Type", "application/x-ndjson")
	}
	sh.Topic("counts", 1)
	sh.Topic("copy", 1, "retention.ms", "-1") // the records are of 1970
	const id = "123e4567-e89b-12d3-a456-426614174000"
	post("counts", `{"key":{"base64":"Ej5FZ+ibEtOkVkJmFBdAAA=="},"value":{"base64":"ACAAAAAAAAE="},"timestamp":1}
		{"key":"`+id+`","value":null,"timestamp":2}
		{"key":"short","value":"abc","timestamp":3}`).Want(200)

	const consume = "consume counts --from-beginning --until-end "
	sh.run("", consume+"-n 2 --key-format uuid --value-format int64 --format %k=%v", 0, id+"=9007199254740993\n"+id+"=\n")
	sh.run("", consume+"-n 1 --value-format int64 --json", 0, `"valueDecoded":9007199254740993,"valueFormat":"int64"`, `"value":"\u0000 `)
	sh.run("", consume+"--value-format int64", cli.ExitFailed, "at offset 2 of counts-0", "its length is 3 instead of 8 bytes")
	for _, flags := range []string{"--value-format long", "--key-format uuid", "--value-format int64 --format hex", "--value-format int64 --decode=false"} {
		sh.run("", consume+flags, cli.ExitUsage, "-format")
	}

	page := k.Get("/t/counts?key_format=uuid&format=int64").Want(200, `"key":"`+id+`","key_format":"uuid"`,
		`"value":9007199254740993,"format":"int64","bytes":"ACAAAAAAAAE="`, `"value":"abc","error":"the value is not in the format int64`)
	post("copy", page.Body).Want(200)
	if got, want := k.Get("/t/copy").Body, k.Get("/t/counts").Body; got != want {
		t.Errorf("got the copy %s, want %s", got, want)
	}
	post("copy", `{"value":1,"format":"int64","bytes":"ACAAAAAAAAE="}`).Want(422, "what its bytes decode to")
	k.Get("/t/counts/0/0?format=long").Want(400, "int64")
}
