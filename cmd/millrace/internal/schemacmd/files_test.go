package schemacmd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

func TestLinesOfAPageAreLoadedAsTheyArePosted(t *testing.T) {
	sh := start(t, webtest.Options{})
	const lines = `{"key":{"id": 1},"value":{"a": [1, 2]},"headers":{"h":["x",{"base64":"/w=="}]}}
		{"key":7,"value":{"base64":"AP8="}}
		{"key":"k","value":null}
		{"value":{"a":1},"bytes":"eyJhIjogMX0="}
		{"value":"AP8=","format":"base64"}`
	sh.Topic("posted", 1)
	sh.postLines("posted", lines).Want(200)
	const show = all + "-f %k|%v|%S|%h"
	want := sh.run("", "consume posted"+show, 0, "{\"id\":1}|{\"a\":[1,2]}|11|h=x,h=\xff\n7|\x00\xff|2|\nk||-1|\n|{\"a\": 1}|8|")
	k := sh.Admin()
	for topic, input := range map[string]string{
		"lines": lines, "page": k.Get("/t/posted").Body, "array": k.Get("/t/posted?array=true").Body,
	} {
		sh.Topic(topic, 1)
		sh.run(input, "produce -f json "+topic, 0, "wrote 5 records")
		if got := sh.run("", "consume "+topic+show, 0); got != want {
			t.Errorf("%s: got %q, want %q", topic, got, want)
		}
	}
}

func TestFilesOfOtherKindsAreRefused(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("orders", 1)
	for export, tool := range map[string]string{
		`{"topic":"t","partition":0,"offset":1,"tstype":"create","ts":1,"broker":1,"key":null,"payload":"a"}`: "kcat",
		"{\n\"topic\":\"t\",\n\"value\":\"a\",\n\"timestamp\":1,\n\"partition\":0,\n\"offset\":1\n}":          "rpk",
		`[{"topic":"t","key":null,"value":"YQ==","partition":0,"offset":1}]`:                                  "REST proxy",
		`{"Value":"a","Offset":1,"Key":"k","Partition":0,"Headers":{},"Timestamp":"2026-01-31T14:00:00Z"}`:    "kafka-ui",
	} {
		sh.run(export, "produce orders -f json", cli.ExitFailed, tool, "tombstones", "binary values")
	}
	packed, indented := file(t, "orders.gz", "\x1f\x8b\x08\x00\n\x03"), file(t, "orders.json", "{\n  \"id\": 1\n}\n")
	sh.run("", "produce orders --file "+packed, cli.ExitFailed, "compressed with gzip", "gzip -dc", "--whole", "--keep-cr")
	sh.run("", "produce orders -f json --file "+packed, cli.ExitFailed, "compressed with gzip")
	sh.run("\x1f\x8b\x08\x00\n", "produce orders -f json", cli.ExitFailed, "compressed with gzip")
	sh.run("", "produce orders --file "+indented, cli.ExitFailed, "indented JSON", "jq -c")
	sh.wantValues("orders")
	sh.run("", "produce orders --keep-cr --file "+indented, 0, "wrote 3 records")
	sh.run("", "produce orders --whole --file "+packed, 0, "wrote 1 record")
	sh.run("{\n}\n", "produce orders", 0, "wrote 2 records", "seems to be indented JSON")
}

func TestFileIsLoadedWholeOrNotAtAll(t *testing.T) {
	sh := start(t, webtest.Options{})
	good := strings.Repeat(`{"partition":0,"key":"k","value":"v"}`+"\n", 3000)
	spread := file(t, "export", good+`{"partition":2,"value":"v"}`+"\n"+`{"partition":5,"value":"v"}`)
	sh.run("", "produce new -f json --file "+spread, cli.ExitFailed, "line 3001", "topic create new --partitions 6",
		"nothing was written")
	sh.run("", "consume new"+all, cli.ExitNotFound)
	sh.run("", "produce new -f json --partition -1 --file "+spread, 0, "wrote 3002 records")

	future := time.Now().Add(48 * time.Hour).UnixMilli()
	for topic, c := range map[string]struct {
		configs    []string
		line, want string
		exit       int
	}{
		"compacted": {[]string{"cleanup.policy", "compact"}, `{"value":"v"}`, "INVALID_RECORD", cli.ExitRefused},
		"timed": {[]string{"message.timestamp.after.max.ms", "1000"},
			fmt.Sprintf(`{"value":"v","timestamp":%d}`, future), "INVALID_TIMESTAMP", cli.ExitRefused},
		"small": {[]string{"max.message.bytes", "1000"}, `{"value":"` + strings.Repeat("v", 990) + `"}`,
			"max.message.bytes", cli.ExitFailed},
	} {
		sh.Topic(topic, 1, c.configs...)
		sh.run("", "produce -f json "+topic+" --file "+file(t, topic, good+c.line), c.exit, "line 3001", c.want,
			"nothing was written")
		sh.wantValues(topic)
	}

	// The first batch is refused, and most records are never sent.
	keyless := file(t, "keyless", strings.Repeat("a value\n", 300_000))
	sh.run("", "produce compacted --json --file "+keyless, cli.ExitRefused, `"failed":300000`)
}
