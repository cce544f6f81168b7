package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/release"
	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
	"millrace/net/ports"
)

// result is what one invocation left.
type result struct {
	code     int
	out, err string
}

// millrace runs one command line, with input as standard input.
func millrace(input string, args ...string) result {
	ctx, cancel := context.WithTimeout(context.Background(), hang)
	defer cancel()
	var out, err bytes.Buffer
	code := run(ctx, args, cli.Streams{In: strings.NewReader(input), Out: &out, Err: &err})
	return result{code, out.String(), err.String()}
}

// untilTimeout runs a command that ends when its --timeout expires. It doubles the timeout for as long as the machine is too
// slow for the command to print some text within it.
func untilTimeout(text string, args ...string) result {
	for timeout := time.Second; ; timeout *= 2 {
		r := millrace("", append(args, "--timeout", timeout.String())...)
		if strings.Contains(r.out+r.err, text) || timeout > time.Minute {
			return r
		}
	}
}

func (r result) want(t *testing.T, code int, out string) {
	t.Helper()
	if r.code != code || r.out != out {
		t.Fatalf("exit %d, output %q, errors %q; want exit %d, output %q", r.code, r.out, r.err, code, out)
	}
}

func (r result) wantError(t *testing.T, code int, words ...string) {
	t.Helper()
	if r.code != code {
		t.Fatalf("exit %d, want %d; output %q, errors %q", r.code, code, r.out, r.err)
	}
	for _, w := range words {
		if !strings.Contains(r.err, w) {
			t.Fatalf("errors %q do not say %q", r.err, w)
		}
	}
}

func testTopic(t *testing.T) string {
	return fmt.Sprintf("%s-%d", strings.ReplaceAll(t.Name(), "/", "-"), time.Now().UnixNano())
}

func TestWrongUsage(t *testing.T) {
	for _, c := range []struct {
		args  []string
		words string
	}{
		{[]string{"topics"}, "unknown command"},
		{[]string{"topic", "make"}, "unknown command"},
		{[]string{"topic", "create"}, "millrace topic create --help"},
		{[]string{"topic", "create", "x", "--config", "nothing"}, "name=value"},
		{[]string{"topic", "list", "--nothing"}, "unknown flag"},
		{[]string{"produce"}, "millrace produce --help"},
		{[]string{"produce", "x", "--acks", "2"}, "all, 1 or 0"},
		{[]string{"produce", "x", "--compression", "rar"}, "zstd"},
		{[]string{"produce", "x", "--idempotent", "--acks", "1"}, "--acks all"},
		{[]string{"produce", "x", "y", "--file", "z"}, "not both"},
		{[]string{"consume", "x", "--offset", "soon"}, "earliest"},
		{[]string{"consume", "x", "--offset", "1", "--from-beginning"}, "mutually exclusive"},
		{[]string{"consume", "x", "--group", "g", "--partition", "1"}, "--group"},
		{[]string{"consume", "x", "--format", "%q"}, "%q"},
		{[]string{"version", "now"}, "millrace version --help"},
	} {
		millrace("", c.args...).wantError(t, cli.ExitUsage, c.words)
	}
}

func TestNobodyListens(t *testing.T) {
	t.Parallel()
	addr := ports.For(t, 1)[0]
	for _, args := range [][]string{{"topic", "list"}, {"produce", "x", "y"}, {"consume", "x"}} {
		millrace("", append(args, "--brokers", addr, "--timeout=1s")...).wantError(t, cli.ExitNoBroker, addr, "millrace start")
	}
	r := millrace("", "topic", "list", "--json", "--timeout=1s", "--brokers", addr)
	var shown struct {
		Error, Hint string
		Exit        int
	}
	if err := json.Unmarshal([]byte(r.err), &shown); err != nil || shown.Exit != cli.ExitNoBroker || shown.Hint == "" {
		t.Fatalf("errors %q: %v", r.err, err)
	}
}

// TestCommandsWaitForStartingBroker issues commands before their brokers listen, as a pasted block of shell lines does.
func TestCommandsWaitForStartingBroker(t *testing.T) {
	for _, nodes := range []string{"1", "3"} {
		first, err := ports.Claim(1, 2)
		if err != nil {
			t.Fatal(err)
		}
		at, done := ports.Address(first), make(chan result, 1)
		go func() { done <- millrace("", "topic", "create", "t", "--replication-factor", nodes, "--brokers", at) }()
		startProcess(t, nil, "start", "--nodes", nodes, "--listen", at, "--http=", "--data", filepath.Join(t.TempDir(), "data"))
		(<-done).want(t, cli.ExitOK, "created topic t with 1 partition\n")
	}
}

func TestVersion(t *testing.T) {
	r := millrace("", "version", "--json")
	var v release.Build
	if err := json.Unmarshal([]byte(r.out), &v); err != nil || r.code != 0 || v.Go == "" || v.Version == "" || v.Commit == "" {
		t.Fatalf("%+v: %+v, %v", r, v, err)
	}
	if r := millrace("", "version"); !strings.HasPrefix(r.out, "millrace "+v.Version) {
		t.Fatalf("%+v", r)
	}
	if plain, flag := millrace("", "version"), millrace("", "--version"); flag != plain {
		t.Fatalf("--version: %+v", flag)
	}
}

// TestBrokersVariable names the broker by the environment, which --brokers overrides. `millrace start` passes it over.
func TestBrokersVariable(t *testing.T) {
	at := testBroker(t)
	t.Setenv(cli.BrokersVariable, " "+at+" ,")
	if r := millrace("", "topic", "list"); r.code != cli.ExitOK {
		t.Fatalf("%+v", r)
	}
	t.Setenv(cli.BrokersVariable, "127.0.0.1:1")
	millrace("", "topic", "list", "--timeout=1s").wantError(t, cli.ExitNoBroker, "127.0.0.1:1", cli.BrokersVariable+" sets this address")
	if r := millrace("", "topic", "list", "--brokers", at); r.code != cli.ExitOK {
		t.Fatalf("%+v", r)
	}

}

// TestClientConfig takes the broker from a properties file, which --brokers overrides.
func TestClientConfig(t *testing.T) {
	file := filepath.Join(t.TempDir(), "client.properties")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("bootstrap.servers=" + testBroker(t) + "\r\n")
	for _, flag := range []string{"--client-config", "--command-config"} {
		if r := millrace("", "topic", "list", flag, file); r.code != cli.ExitOK {
			t.Fatalf("%+v", r)
		}
	}
	millrace("", "topic", "list", "--client-config", file, "--brokers", "127.0.0.1:1", "--timeout=1s").wantError(t, cli.ExitNoBroker, "127.0.0.1:1")
	t.Setenv(cli.ClientConfigVariable, file)
	if r := millrace("", "topic", "list"); r.code != cli.ExitOK {
		t.Fatalf("%+v", r)
	}

	write("security.protocol=SSL\nbootstrap.servers=" + testBroker(t))
	millrace("", "topic", "list").wantError(t, cli.ExitNoBroker, "closed the connection", "SSL")
	write("security.protocol=TLS")
	millrace("", "topic", "list").wantError(t, cli.ExitUsage, "security.protocol=TLS")
}

func TestTopics(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "3", "--config", "retention.ms=3600000", at).
		want(t, 0, "created topic "+topic+" with 3 partitions\n")
	millrace("", "topic", "create", topic, at).wantError(t, cli.ExitExists, topic, "--if-not-exists")
	millrace("", "topic", "create", topic, "--if-not-exists", at).want(t, 0, "topic "+topic+" already exists\n")
	millrace("", "topic", "create", "no/slash", at).wantError(t, cli.ExitRefused, "not a valid name")
	millrace("", "topic", "create", topic+"-2", "--config", "no.such.config=1", at).wantError(t, cli.ExitRefused, "Unknown topic config name")
	millrace("", "topic", "create", topic+"-3", "--replication-factor", "7", at).wantError(t, cli.ExitRefused, "INVALID_REPLICATION_FACTOR")

	if r := millrace("", "topic", "list", at); !regexp.MustCompile("(?m)^"+topic+" +3 +1 +0 B +0 *$").MatchString(r.out) || r.code != 0 {
		t.Fatalf("%+v", r)
	}
	var described struct{ Topics []admin.Topic }
	r := millrace("", "topic", "describe", topic, "--json", at)
	if err := json.Unmarshal([]byte(r.out), &described); err != nil {
		t.Fatalf("%+v: %v", r, err)
	}
	d := described.Topics[0]
	if d.Name != topic || len(d.Partitions) != 3 || d.Configs["retention.ms"] != "3600000" || d.ID == "" || d.Partitions[2].LogEnd != 0 {
		t.Fatalf("%+v", d)
	}
	millrace("", "topic", "describe", topic+"-none", at).wantError(t, cli.ExitNotFound, topic+"-none", "topic create")
	millrace("", "topic", "delete", topic, at).want(t, 0, "deleted topic "+topic+"\n")
	if r := millrace("", "topic", "delete", topic+"-none", at); r.code != cli.ExitNotFound || strings.Contains(r.err, "create") {
		t.Fatalf("%+v", r)
	}
	millrace("", "topic", "delete", topic+"-none", "--if-exists", at).want(t, 0, "")
}

// TestChangeTopics gives a topic more partitions, deletes records, and elects leaders, without any other tool.
func TestChangeTopics(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "1", at)
	millrace("", "topic", "alter", topic, "--partitions", "2", at).want(t, 0, "topic "+topic+" has 2 partitions\n")
	millrace("", "topic", "alter", topic, "--partitions", "2", at).wantError(t, cli.ExitRefused, "INVALID_PARTITIONS")
	millrace("", "topic", "alter", topic+"-none", "--partitions", "2", at).wantError(t, cli.ExitNotFound)
	millrace("", "topic", "alter", topic, at).wantError(t, cli.ExitUsage, "--partitions")

	old := strconv.FormatInt(time.Now().Add(-2*time.Hour).UnixMilli(), 10)
	millrace("", "produce", topic, "0", "1", "--partition", "0", "--timestamp", old, at)
	millrace("", "produce", topic, "2", "3", "--partition", "0", at)
	begins := func(offset string) string {
		return "partition 0 of topic " + topic + " begins at offset " + offset + "\n"
	}
	deleted := func(args ...string) result {
		return millrace("", append([]string{"topic", "delete-records", at}, args...)...)
	}
	deleted(topic+":0", "--before", "1").want(t, 0, begins("1"))
	deleted(topic, "--before", "3").wantError(t, cli.ExitRefused, "partition 1", "nothing was deleted")
	deleted(topic+":0", "--before", "1h").want(t, 0, begins("2"))
	deleted(topic+":0", "--before", "end").want(t, 0, begins("4"))
	deleted(topic+":9", "--before", "end").wantError(t, cli.ExitNotFound, "no partition 9")
	deleted(topic).wantError(t, cli.ExitUsage, "--before")
	deleted(topic, "--before", "-3").wantError(t, cli.ExitUsage, "an offset, end, a time")

	millrace("", "topic", "elect-leaders", topic, at).want(t, 0, "every partition is already led by its preferred replica\n")
	millrace("", "topic", "elect-leaders", "--json", at).want(t, 0, "{\"elected\":[]}\n")
	millrace("", "topic", "elect-leaders", topic+"-none", at).wantError(t, cli.ExitNotFound)
}

func TestProduceAndConsume(t *testing.T) {
	t.Parallel()
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "2", at).want(t, 0, "created topic "+topic+" with 2 partitions\n")

	millrace("", "produce", topic, "one", "two", "--partition", "0", at).
		want(t, 0, "wrote 2 records to topic "+topic+": partition 0 at offsets 0 to 1\n")
	millrace("a:x\r\nb:\n:z\n", "produce", topic, "--key-delimiter", ":", "--partition", "1", "--compression", "zstd", "--header", "from=test", at).
		want(t, 0, "wrote 3 records to topic "+topic+": partition 1 at offsets 0 to 2\n")
	file := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(file, []byte("three\n\nfive"), 0o644); err != nil {
		t.Fatal(err)
	}
	millrace("", "produce", topic, "--file", file, "--partition", "0", "--acks", "1", at).
		want(t, 0, "wrote 3 records to topic "+topic+": partition 0 at offsets 2 to 4\n")
	millrace("", "produce", topic, "six", "--partition", "0", "--acks", "0", at).
		want(t, 0, "wrote 1 record to topic "+topic+": partition 0\n")

	all := "one\ntwo\nthree\n\nfive\nsix\n"
	millrace("", "consume", topic, "--partition", "0", "--from-beginning", "--count", "6", "--timeout", "5m", at).want(t, 0, all)
	millrace("", "consume", topic, "--partition", "0", "--from-beginning", "--until-end", at).want(t, 0, all)
	untilTimeout("six", "consume", topic, "--partition", "0", "--offset", "-2", at).want(t, 0, "five\nsix\n")
	millrace("", "consume", topic, "--partition", "0", "--offset", "4", "--count", "1", "--timeout", "5m", at).want(t, 0, "five\n")
	millrace("", "consume", topic, "--partition", "1", "--offset", "earliest", "--until-end", "--format", `%p %o [%k] [%v] %h`, at).
		want(t, 0, "1 0 [a] [x] from=test\n1 1 [b] [] from=test\n1 2 [] [z] from=test\n")
	untilTimeout("6 records", "consume", topic, "--partition", "0", "--from-beginning", "--count", "9", at).
		wantError(t, cli.ExitTimeout, "6 records of 9")
	millrace("", "consume", topic, "--partition", "7", at).wantError(t, cli.ExitNotFound, "no partition 7")
	millrace("", "produce", topic, "x", "--partition", "7", at).wantError(t, cli.ExitNotFound, "no partition 7")
	millrace("", "consume", topic, "--partition", "0", "--offset", "100", "--timeout", "1s", at).want(t, 0, "")
	millrace("", "consume", topic+"-none", at).wantError(t, cli.ExitNotFound, "topic create")
	millrace("no delimiter\n", "produce", topic, "--key-delimiter", ":", at).wantError(t, cli.ExitFailed, "no key delimiter")

	r := millrace("", "consume", topic, "--partition", "1", "--offset", "0", "--count", "1", "--timeout", "5m", "--json", at)
	var shown serde.JSONRecord
	if err := json.Unmarshal([]byte(r.out), &shown); err != nil || *shown.Key != "a" || *shown.Value != "x" || shown.Headers[0].Name != "from" {
		t.Fatalf("%+v: %v", r, err)
	}
}

// TestConsumeFromTime begins in the middle, by a time and by how long ago it was.
func TestConsumeFromTime(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	for _, r := range []struct {
		value string
		age   time.Duration
	}{{"old", 3 * time.Hour}, {"new", time.Hour}} {
		written := strconv.FormatInt(time.Now().Add(-r.age).UnixMilli(), 10)
		if r := millrace("", "produce", topic, r.value, "--timestamp", written, "--partition", "0", at); r.code != cli.ExitOK {
			t.Fatalf("%+v", r)
		}
	}
	for _, from := range []string{"2h", "PT2H", time.Now().Add(-2 * time.Hour).UTC().Format("2006-01-02T15:04:05")} {
		millrace("", "consume", topic, "--from", from, "--until-end", at).want(t, 0, "new\n")
	}
	millrace("", "consume", topic, "--from", "4h", "--count", "2", "--timeout", "5m", "--format", "%o", at).want(t, 0, "0\n1\n")
	millrace("", "consume", topic, "--from", "1m", "--until-end", at).want(t, 0, "")
	millrace("", "consume", topic, "--from", "soon").wantError(t, cli.ExitUsage, "not a time")
	millrace("", "consume", topic, "--from", "1h", "--from-beginning").wantError(t, cli.ExitUsage, "cannot be combined")
}

func TestProduceTooLarge(t *testing.T) {
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "1", "--config", "max.message.bytes=1000", at)
	millrace("", "produce", topic, strings.Repeat("x", 2000), at).wantError(t, cli.ExitRefused, "larger than", "max.message.bytes")
}

func TestConsumeInGroup(t *testing.T) {
	t.Parallel()
	at, topic := "--brokers="+testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "1", at)
	millrace("1\n2\n3\n4\n5\n", "produce", topic, at).want(t, 0, "wrote 5 records to topic "+topic+": partition 0 at offsets 0 to 4\n")
	group := []string{"consume", topic, "--group", topic, "--from-beginning", "--timeout", "5m", at}
	millrace("", append(group, "--count", "2")...).want(t, 0, "1\n2\n")
	millrace("", append(group, "--count", "3")...).want(t, 0, "3\n4\n5\n")
	millrace("", "produce", topic, "6", at)
	millrace("", append(group, "--count", "1")...).want(t, 0, "6\n")
}
