package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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

// asRole returns the flag of a user whose only ACLs are some roles on all topics.
func asRole(t *testing.T, c *webtest.Cluster, name string, roles ...kmsg.ACLOperation) (string, webtest.Client) {
	user := c.User(name)
	for _, to := range roles {
		c.Allow(name, to, kmsg.ACLResourceTypeTopic, "*")
	}
	const login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=" +
		"org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;\n"
	return " --client-config " + writeProperties(t, fmt.Sprintf(login, name, webtest.Password(name))), user
}

func TestCopyGuardsNeedOnlyTheStandardRoles(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	b := &ownBroker{Listen: c.Brokers[0].Addr()}
	both, _ := asRole(t, c, "shop", kmsg.ACLOperationWrite, kmsg.ACLOperationRead)
	writer, httpWriter := asRole(t, c, "writer", kmsg.ACLOperationWrite)
	c.Topic("balances", 1, "cleanup.policy", "compact")
	c.Topic("daily", 1, "retention.ms", "86400000")
	c.Topic("forever", 1, "retention.ms", "-1")
	c.Topic("weekly", 1)
	stale := " -f json --file " + saved(t, fmt.Sprintf(`{"key":"ann","value":"100","timestamp":%d}`, daysAgo(30)))
	b.must(t, "produce balances -k ann 5"+writer, `produce balances -f json {"key":"bob","value":"1"}`+writer)
	b.ask("produce balances"+stale+both).wantError(t, cli.ExitFailed, `such as "ann"`, "--replace-newer")
	b.ask("produce balances"+stale+writer).wantError(t, cli.ExitFailed, "needs READ", "--replace-newer")
	page := c.Admin().Get("/t/balances").Want(200).Body
	httpWriter.Do("POST", "/t/balances", page, ndjson...).Want(403, "needs READ", "without the field offset")
	b.ask("consume balances"+wholeTopic+both).want(t, cli.ExitOK, "5\n1\n")
	b.must(t, "produce balances --replace-newer"+stale+writer, "produce forever"+stale+writer)
	b.ask("produce daily -f json --file "+saved(t, aged(3))+writer).wantError(t, cli.ExitRefused, "retention.ms=86400000")
	b.must(t, "produce weekly -f json --file "+saved(t, aged(tenDaysOld...))+writer)
	b.ask("config describe topic daily"+writer).wantError(t, cli.ExitRefused)
}

var ndjson = []string{"Content-Type", "application/x-ndjson"}

func TestPageDoesNotReplaceNewerValues(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 3, "cleanup.policy", "compact", "min.compaction.lag.ms", "3000000000000")
	post := func(lines string, headers ...string) webtest.Response {
		return c.Admin().Do("POST", "/t/t?partition=1", lines, append(headers, ndjson...)...)
	}
	line := func(key, value string, millis int) string {
		return fmt.Sprintf(`{"offset":0,"key":%q,"value":%q,"timestamp":%d}`+"\n", key, value, millis)
	}
	page := line("ann", "100", 1000) + line("bob", "1", 1500) + line("ann", "80", 2000)
	post(page).Want(200)
	post(page).Want(200) // its last line of each key counts
	b.must(t, "produce t:1 -k ann 5")
	if got := post(page).Want(409, "newer value", "without the field offset").Header.Get("Failed-Records"); got != "2" {
		t.Errorf("got %s failed records, want the 2 of ann", got)
	}
	post(page, "If-Match", `"8"`).Want(409, "record 1")
	b.ask("consume t:1 -o 6 --until-end").want(t, cli.ExitOK, "5\n1\n")
	post(`{"key":"ann","value":"100","timestamp":1000}`).Want(200)
	post(`{"key":"bob","value":"2","offset":0}`).Want(200)
}

func TestPageIsNotDeletedAtOnce(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1)
	post := func(lines string) webtest.Response { return c.Admin().Do("POST", "/t/t", lines, ndjson...) }
	page := func(days ...int) string { return strings.ReplaceAll(aged(days...), `{`, `{"offset":0,`) }
	post(page(9, 8)).Want(409, expiryRisk, "without the field offset")
	post(page(tenDaysOld...)).Want(200)
	b.ask("consume t"+wholeTopic).want(t, cli.ExitOK, tenDays)
	b.ask("topic explain t:0 0 --json").wantOutput(t, `"endOffset":([789]|10),`)

	c.Topic("unchecked", 1)
	c.Admin().Do("POST", "/t/unchecked", aged(9, 8), ndjson...).Want(200)
}

func TestNewerValuesBesideAnOpenTransaction(t *testing.T) {
	c, b := searchedBroker(t)
	c.Topic("t", 1, "cleanup.policy", "compact")
	write := func(key string) *kgo.Client {
		k := c.Kafka(kgo.TransactionalID(key), kgo.TransactionTimeout(10*time.Minute))
		noError(t, k.BeginTransaction())
		noError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte(key), Value: []byte("new")}).FirstErr())
		return k
	}
	b.must(t, "produce t -k stable new")
	write("open")
	noError(t, write("aborted").EndTransaction(t.Context(), kgo.TryAbort))
	noError(t, write("committed").EndTransaction(t.Context(), kgo.TryCommit))
	b.must(t, "produce t -k plain new")
	eventually(t, "both markers are written", func() bool {
		return c.Admin().Get("/t/t?isolation=read_uncommitted").Header.Get("Next") == "0:7"
	})
	for key, refused := range map[string]bool{
		"stable": true, "open": true, "committed": true, "plain": true, "aborted": false, "other": false,
	} {
		line := fmt.Sprintf(`{"key":%q,"value":"old","timestamp":%d`, key, daysAgo(1))
		r, response := b.ask("produce t -f json "+line+"}"), c.Admin().Do("POST", "/t/t", line+`,"offset":0}`, ndjson...)
		if (r.code != cli.ExitOK) != refused || (response.Status != 200) != refused {
			t.Errorf("%s: got %+v and the status %d, want a refusal: %v", key, r, response.Status, refused)
		}
	}
}
