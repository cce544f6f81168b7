package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

func TestCopyDoesNotReplaceNewerValues(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 3, "cleanup.policy", "compact", "min.compaction.lag.ms", "3000000000000") // the records are of 1970
	c.Topic("plain", 1, "retention.ms", "-1")
	line := func(key, value string, millis int) string {
		return fmt.Sprintf(`{"key":%q,"value":%s,"timestamp":%d}`+"\n", key, value, millis)
	}
	pipe := func(topic, lines string, flags ...string) result {
		return millrace(lines, append([]string{"produce", topic, "-f", "json", "-b", b.Listen}, flags...)...)
	}
	file := func(topic, lines string, flags ...string) result {
		return pipe(topic, "", append(flags, "--file", saved(t, lines))...)
	}
	ann := line("ann", `"100"`, 1000) + line("ann", `"80"`, 2000)
	bob := line("bob", `"1"`, 4000) + line("bob", `"2"`, 3000) // out of order at the source
	for _, copyTo := range []func(string, string, ...string) result{pipe, file, pipe} {
		copyTo("t", ann+bob).wantOutput(t, "wrote 4 records")
	}
	export := c.Admin().Get("/ui/topics/t/records/export").Want(200).Body
	b.must(t, "produce t -k ann 5")
	pipe("t", `{"key":"bob","value":null}`).wantOutput(t, "wrote 1 record")
	before := b.ask("consume t -f %o" + wholeTopic).out
	for _, copyTo := range []func(string, string, ...string) result{pipe, file} {
		copyTo("t", ann).wantError(t, cli.ExitFailed, `1 key in topic t, such as "ann"`, "--replace-newer")
		copyTo("t", bob).wantError(t, cli.ExitFailed, `"bob"`)
		copyTo("t", export).wantError(t, cli.ExitFailed, "2 keys")
		copyTo("t", ann, "--timestamp", "9000").wantError(t, cli.ExitFailed, `"ann"`)
		copyTo("t", ann+"invalid\n").wantError(t, cli.ExitFailed, "is not JSON")
		copyTo("plain", line("ann", `"5"`, 9000)).wantOutput(t, "wrote 1 record")
		copyTo("plain", ann).wantOutput(t, "wrote 2 records")
	}
	if after := b.ask("consume t -f %o" + wholeTopic).out; len(after) != len(before) {
		t.Errorf("got the offsets %q after the refusals, want %q", after, before)
	}
	pipe("t", ann+`{"key":"ann","value":"6"}`).wantOutput(t, "wrote 3 records")
	file("t", ann, "--replace-newer").wantOutput(t, "wrote 2 records")
	file("new", ann, "--accept-expired").wantOutput(t, "wrote 2 records")

	// A record replaces only those of its own partition.
	pipe("t:0", line("eve", `"new"`, 2000)).wantOutput(t, "wrote 1 record")
	pipe("t:1", line("eve", `"old"`, 1000)).wantOutput(t, "wrote 1 record")
}

func TestCopyKeepsLogicalTypes(t *testing.T) {
	source, from := searchedBroker(t)
	other := webtest.Start(t, webtest.Options{})
	to := &ownBroker{Listen: other.Brokers[0].Addr()}
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":%d}`
	for i, test := range []struct {
		there, here, value, flags string
		exit                      int
	}{
		{fmt.Sprintf(decimal, 2), fmt.Sprintf(decimal, 4), `"12.34"`, " --avro-json", cli.ExitFailed},
		{`"long"`, `{"type":"long","logicalType":"timestamp-millis"}`, "1", "", cli.ExitFailed},
		{fmt.Sprintf(decimal, 3), fmt.Sprintf(decimal, 3), `"12.345"`, "", cli.ExitOK},
		{`["null","bytes"]`, `["null","bytes"]`, `"AP8="`, " --avro-json", cli.ExitOK},
	} {
		topic := fmt.Sprint("t", i)
		for c, field := range map[*webtest.Cluster]string{source: test.there, other: test.here} {
			c.Topic(topic, 1)
			text := `{"type":"record","name":"P","fields":[{"name":"v","type":` + field + `}]}`
			millrace(text, "schema", "register", topic+"-value", "-", "--registry", c.URL(0)).wantError(t, cli.ExitOK)
		}
		from.must(t, "produce "+topic+` --schema {"v":`+test.value+"}")
		lines := from.ask("consume " + topic + " --json" + wholeTopic + test.flags).out
		r := to.ask("produce " + topic + " -f json --file " + saved(t, lines))
		if r.code != test.exit || strings.Contains(r.err, "logical type") != (test.exit != cli.ExitOK) {
			t.Errorf("%s as %s: got %+v, want exit code %d", test.there, test.here, r, test.exit)
		}
	}
}

func TestShareGroupHonoursOrRefusesIsolationLevel(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	b.must(t, "config alter group g --set share.auto.offset.reset=earliest", "produce t a b")
	consume := "consume t --share-group g --count 1 --client-config " + saved(t, "isolation.level=read_committed")
	b.ask(consume).wantError(t, cli.ExitUsage, "share.isolation.level=read_committed")
	b.ask(consume+" --read-committed=false").want(t, cli.ExitOK, "a\n")
	b.must(t, "config alter group g --set share.isolation.level=read_committed")
	b.ask(consume).want(t, cli.ExitOK, "b\n")
}

func TestUploadWithHTTP10ReportsALateFailure(t *testing.T) {
	c, _ := searchedBroker(t)
	c.Topic("t", 1)
	const good = 150_000 // more than a response to HTTP/1.1 is held back for
	body := strings.Repeat(`{"value":"a"}`+"\n", good) + "invalid\n"
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.URL(0), "http://"))
	noError(t, err)
	defer conn.Close()
	const request = "POST /t/t HTTP/1.0\r\nHost: %s\r\nContent-Type: application/x-ndjson\r\nContent-Length: %d\r\n\r\n%s"
	go fmt.Fprintf(conn, request, conn.RemoteAddr(), len(body), body) //nolint:errcheck // the response shows a failure
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	noError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	noError(t, err)
	lines := strings.Count(string(text), "\n")
	if response.StatusCode/100 != 4 || lines != good+1 {
		t.Errorf("got status %d and %d lines, want a refusal and %d", response.StatusCode, lines, good+1)
	}
}
