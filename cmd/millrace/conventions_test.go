package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// onTopic returns a function that runs a command line, in which T stands for a topic of this test.
func onTopic(t *testing.T) func(input, line string) result {
	at, topic := testBroker(t), testTopic(t)
	name := regexp.MustCompile(`\bT\b`)
	return func(input, line string) result {
		r := millrace(input, append(strings.Fields(name.ReplaceAllString(line, topic)), "-b", at)...)
		r.out, r.err = strings.ReplaceAll(r.out, topic, "T"), strings.ReplaceAll(r.err, topic, "T")
		return r
	}
}

func (r result) wantOutput(t *testing.T, pattern string) {
	t.Helper()
	if r.code != cli.ExitOK || !regexp.MustCompile(pattern).MatchString(r.out) {
		t.Errorf("got %+v, want exit code 0 and output that matches %q", r, pattern)
	}
}

func TestPartitionSyntax(t *testing.T) {
	do := onTopic(t)
	do("", "topic create T -p 3 -r 1").wantOutput(t, "3 partitions")
	do("", "produce T:1 one").wantOutput(t, "partition 1 at offset 0")
	do("", "produce T -p 2 two").wantOutput(t, "partition 2 at offset 0")
	do("", "consume T:0,2 -o earliest --until-end").want(t, cli.ExitOK, "two\n")
	do("", "topic describe T:1").wantOutput(t, `1 selected partition.*\n.*PARTITION.*\n +1 .*\n(unknown readers: .*\n)?$`)
	do("", "transaction explain T:1").wantOutput(t, "no transaction blocks")
	do("", "transaction abort T:1").wantError(t, cli.ExitRefused, "T-1")
	do("", "transaction abort T.other:1").wantError(t, cli.ExitNotFound, "transactional id")
	for _, partition := range []string{"T:1", "T 1", "T-1"} {
		do("", "move explain "+partition).wantOutput(t, "^T-1 is on")
		do("", "balance explain "+partition).wantOutput(t, "^T-1 has no")
		do("", "topic explain "+partition+" 0").wantOutput(t, "^offset 0 of T-1")
	}
	do("", "topic delete-records T-1 --before end").wantError(t, cli.ExitNotFound, "is written T:1")
	do("", "topic describe T:3").wantError(t, cli.ExitNotFound, "has no partition 3")
	for _, line := range []string{"produce T:0,1 x", "produce T:1 -p 1 x", "consume T:1 -p 1", "consume T:1 -g g", "move explain T:x", "move explain T:0 1", "move explain orders"} {
		do("", line).wantError(t, cli.ExitUsage)
	}
}

func TestUnitsAndSizes(t *testing.T) {
	do := onTopic(t)
	do("", "topic create T -p 2 -c retention.ms=7d").wantOutput(t, "created")
	do("", "config alter topic T --set retention.bytes=10GB").wantOutput(t, "changed")
	do("", "config alter topic T --set retention.bytes=7d").wantError(t, cli.ExitRefused, "such as 500KB")
	do("", "topic describe T").wantOutput(t, `retention.bytes=10000000000\s+retention.ms=604800000\n`)
	do(strings.Repeat("x", 5000), "produce T").wantOutput(t, "wrote")
	do("", "topic list").wantOutput(t, `(?m)^T +2 +1 +5.1 KB +0$`)
	do("", "topic list --under-replicated --json").want(t, cli.ExitOK, `{"topics":[]}`+"\n")
}

func TestProduceJSONKeepsPartitions(t *testing.T) {
	do := onTopic(t)
	do("", "topic create T -p 3").wantOutput(t, "created")
	const two = `{"partition":2,"key":"k","value":"a"}` + "\r\n\r\n" + `{"partition":1,"key":"k","value":"b"}` + "\r\n\r\n"
	file := filepath.Join(t.TempDir(), "records.jsonl")
	if err := os.WriteFile(file, []byte(two), 0o600); err != nil {
		t.Fatal(err)
	}
	do("", "produce T -f json --file "+file).want(t, cli.ExitOK, "wrote 2 records to topic T: partition 1 at offset 0, partition 2 at offset 0\n")
	do(two, "produce T:0 -f json").wantOutput(t, "partition 0 at offsets 0 to 1")
	const beyond = `{"partition":3,"value":"c"}` + "\n"
	do(two+beyond, "produce T -f json").wantError(t, cli.ExitFailed, "has 3 partitions; --partition -1", "resume from line 5: all earlier lines were written\n")
	do(two+beyond, "produce T -f json -p -1").wantOutput(t, "wrote 3 records")

	// A record without a partition is placed by its key, as in the other formats.
	_, want, _ := strings.Cut(do("", "produce T -k key v").out, ": ")
	do(`{"key":"key","value":null}`, "produce T -f json").wantOutput(t, want[:len("partition 0")])
}

func TestThrottleOfKafkasTool(t *testing.T) {
	do := onTopic(t)
	do("", "topic create T T.other -p 2").wantOutput(t, "created")
	for _, line := range []string{
		"config alter broker 1 --set follower.replication.throttled.rate=1KB --set leader.replication.throttled.rate=1KB",
		"config alter topic T --set follower.replication.throttled.replicas=0:1",
		"config alter topic T.other --set leader.replication.throttled.replicas=0:1",
	} {
		do("", line).wantOutput(t, "changed")
	}
	do("", "move throttle off T").wantOutput(t, "still throttled: T.other")
	do("", "config list").wantOutput(t, "follower.replication.throttled.rate")
	do("", "move throttle 5MB T").wantOutput(t, "5.0 MB")
	do("", "config describe broker 1 --all").wantOutput(t, "follower.replication.throttled.rate +5000000 ")
	do("", "move throttle off").want(t, cli.ExitOK, "reassignment throttle removed\n")
	if r := do("", "config list"); r.code != cli.ExitOK || strings.Contains(r.out, "throttled") {
		t.Errorf("got %+v, want no throttle", r)
	}
}

func TestHelpIsGrouped(t *testing.T) {
	millrace("", "--help").wantOutput(t, `(?s)Topics and records:\n.*  topic .*Security:\n  acl .*Additional Commands:\n.*  version `)
	millrace("", "--help").wantOutput(t, `(?s)and mirroring:\n  backup .*  mirror .*  remote .*Security:`)
}
