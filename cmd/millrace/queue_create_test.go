package main

import (
	"net/http"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// In the command lines, @ is the name of both the topic and the share group.
func TestQueueCreate(t *testing.T) {
	at, name := testBroker(t), testTopic(t)
	do := func(line string) result {
		r := millrace("", append(strings.Fields(strings.ReplaceAll(line, "@", name)), "-b", at)...)
		r.out = strings.ReplaceAll(r.out, name, "@")
		return r
	}
	do("topic create @ @.more dlq.@.closed -p 1").wantOutput(t, "created")
	do("produce @ a").wantOutput(t, "wrote")
	do("produce @.more a").wantOutput(t, "wrote")
	const hold = "config alter group @ --json --set millrace.share.retention.hold.bytes=1GB"
	do(hold+" --set millrace.share.backoff.ms=7").wantOutput(t, "keeps nothing yet")
	do("queue create @ @ -p 2").wantError(t, cli.ExitRefused, "has 1 partition")
	do("queue create @ @ --retention-hold 1MB").wantError(t, cli.ExitRefused, "larger retention hold")
	do("queue create @ @ --dead-letter-topic dlq.@.closed").wantError(t, cli.ExitRefused, "does not take dead letters")
	do("queue create @ @ --dead-letter-topic x").wantError(t, cli.ExitUsage, "must begin with")
	do("queue create @ @").want(t, cli.ExitOK, `created topic dlq.@
set errors.deadletterqueue.copy.record.enable=true
set errors.deadletterqueue.topic.name=dlq.@
set share.auto.offset.reset=earliest
set share.isolation.level=read_committed
the queue of share group @ in topic @ is ready: 1 partition, lag 1 record
`)
	do("queue describe @").wantOutput(t, "lag 1 record")
	if got := do(hold).out; strings.Contains(got, "warning") {
		t.Errorf("a hold for a created queue: got %s, want no warning", got)
	}
	do("consume @ --share-group @ -n 1 --timeout 1m").want(t, cli.ExitOK, "a\n")
	do("config alter group @ --delete share.auto.offset.reset").wantOutput(t, "changed")
	do("queue create @ @").wantOutput(t, "lag 0 records")
	do("queue create @ @.more --ordered").want(t, cli.ExitOK, `set millrace.share.order=key
the queue of share group @ in topic @.more is ready: 1 partition, lag 1 record
`)
	do("queue create @ @ --backoff 10m").wantOutput(t, "set millrace.share.backoff.max.ms=600000")
	failed := do("queue create @ @.new --dead-letter-topic dlq.@.closed")
	failed.wantError(t, cli.ExitRefused, "these changes stay")
	failed.want(t, cli.ExitRefused, "created topic @.new\n")
	do("queue create @.late @ --from latest --no-dead-letters").wantOutput(t, "lag 0 records")
}

func TestQueueCreateSetsAHold(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	const hold, maximum = "set millrace.share.retention.hold.bytes=", "millrace.share.retention.hold.max.bytes"
	b.must(t, "topic create capped -c "+maximum+"=1000000", "topic create unheld -c "+maximum+"=0",
		"topic create jobs", "group reset-offsets older --share --topic jobs --to-earliest --execute")
	for _, c := range []struct{ arguments, hold, warning string }{
		{"workers jobs", "10737418240", ""},
		{"workers jobs", "", ""},
		{"older jobs", "10737418240", ""},
		{"without jobs --retention-hold 0", "0", ""},
		{"without jobs", "", ""},
		{"limited capped", "10737418240", "keeps only 1.0 MB"},
		{"refused unheld", "", "allows no holds"},
	} {
		got := b.ask("queue create " + c.arguments)
		got.wantError(t, cli.ExitOK, c.warning)
		_, rest, _ := strings.Cut(got.out, hold)
		if set, _, _ := strings.Cut(rest, "\n"); set != c.hold {
			t.Errorf("%s: got the hold %q in %q, want %q", c.arguments, set, got.out, c.hold)
		}
	}
	b.ask("cluster health").wantError(t, cli.ExitOK)
}

func TestConsumeRefusesAShareGroupThatWouldSkipJobs(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create jobs idle -p 1", "produce jobs a", "consume idle --share-group tail --timeout 100ms")
	const consume = "consume jobs --share-group workers -n 1 --timeout 1m"
	b.ask(consume).wantError(t, cli.ExitNotFound, "millrace queue create workers jobs")
	b.must(t, "queue create workers jobs")
	b.ask(consume).want(t, cli.ExitOK, "a\n")
}

func TestQueueCreateExplainsMistakes(t *testing.T) {
	at, name := testBroker(t), testTopic(t)
	do := func(line string) result {
		return millrace("", append(strings.Fields(strings.ReplaceAll(line, "@", name)), "-b", at)...)
	}
	warned := do("queue create @.20 @ --backoff 10")
	warned.wantOutput(t, "backoff.ms=10\n")
	warned.wantError(t, cli.ExitOK, "--backoff 10 is in milliseconds; give a unit, as in 10s")
	for _, backoff := range []string{"0", "10ms", "5000"} {
		if got := do("queue create @.20 @ --backoff " + backoff); got.code != cli.ExitOK || strings.Contains(got.err, "unit") {
			t.Errorf("--backoff %s: got %+v, want success without a warning", backoff, got)
		}
	}
	do("queue create @_20 @").wantError(t, cli.ExitRefused, "collides with", "--dead-letter-topic")
	do("topic create dlq.@_20").wantError(t, cli.ExitRefused, "collides with", "more than . and _")
	const maximum = "group.share.max.delivery.count.limit sets this limit"
	do("queue create @.20 @ --delivery-limit 20").wantError(t, cli.ExitRefused, maximum+"\n")
	do("queue create @.20 @ --delivery-limit 100").wantError(t, cli.ExitRefused, maximum, "cannot be 100", "25")
	do("config alter group @.20 --set share.record.lock.duration.ms=2s").
		wantError(t, cli.ExitRefused, "group.share.min.record.lock.duration.ms")
}

func TestQueueCreateForDelayedJobs(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "queue create workers jobs -p 1", "topic create stamped -c message.timestamp.type=LogAppendTime")
	b.ask("produce jobs a --delay 30m").wantError(t, cli.ExitRefused, "run at once", "deliver.at", "--max-delay")
	b.ask("produce stamped a --delay 30m").wantError(t, cli.ExitRefused, "run at once", "LogAppendTime")
	b.ask("produce missing a --delay 30m").wantError(t, cli.ExitRefused, "run at once", "--max-delay")
	b.ask("queue describe workers").wantOutput(t, "lag 0 records")
	b.ask("queue create workers stamped --max-delay 1d").wantError(t, cli.ExitRefused, "cannot delay jobs")
	b.ask("queue create workers jobs --max-delay 0s").wantError(t, cli.ExitUsage, "positive duration")
	b.ask("queue create workers jobs --max-delay 1d").wantOutput(t, "deliver.at=timestamp for topic jobs")
	b.must(t, "queue create workers later --max-delay 1d")
	for _, topic := range []string{"jobs", "later"} {
		if got := b.ask("produce " + topic + " a --delay 1d"); got.code != cli.ExitOK || got.err != "" {
			t.Errorf("the longest delay in %s: got %+v, want success without a warning", topic, got)
		}
	}
	b.ask("produce jobs a --delay 25h").wantError(t, cli.ExitRefused, "too long")
}

func TestQueueCreateWarnsOfABackoffBeyondTheRetention(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create jobs -p 1 -c retention.ms=60000")
	for _, c := range []struct {
		flags string
		want  bool
	}{{"--backoff 30s --retention-hold 0", false}, {"--backoff 2m", true}, {"--retention-hold 1GB", false}} {
		got := b.ask("queue create workers jobs " + c.flags)
		if got.code != cli.ExitOK || strings.Contains(got.err, "during its back-off") != c.want {
			t.Errorf("%s: got %+v, want success, and a warning: %v", c.flags, got, c.want)
		}
	}
}

func TestCommandsShowRetentionHolds(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create jobs -p 1 -c millrace.share.retention.hold.max.bytes=1000000", "produce jobs a")
	const capped = "hold of share group workers keeps only 1.0 MB of 1.0 GB"
	b.ask("queue create workers jobs --retention-hold 1GB").wantError(t, cli.ExitOK, capped)
	b.ask("topic explain jobs:0 0").wantOutput(t, capped)
	b.ask("queue describe workers").wantOutput(t, capped)
	b.ask("config alter group workers --json --set millrace.share.retention.hold.bytes=1GB").wantOutput(t, capped)
}

func TestMirrorFollowsTheMaximumHold(t *testing.T) {
	t.Parallel()
	const maximum = "millrace.share.retention.hold.max.bytes"
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create jobs -c "+maximum+"=0")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	to.await(t, "config describe topic jobs", maximum)
	from.must(t, "config alter topic jobs --yes --delete "+maximum+" --set max.message.bytes=54321")
	to.await(t, "config describe topic jobs", "54321")
	if got := to.ask("config describe topic jobs").out; strings.Contains(got, maximum) {
		t.Errorf("got %s, want no %s", got, maximum)
	}
}

func TestRefusalSaysHowLongHTTPMembersStay(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=group.share.max.record.lock.duration.ms=3600000")
	b.must(t, "queue create workers jobs -p 1 -c share.record.lock.duration.ms=3600000", "produce jobs a")
	response, err := http.Post("http://"+b.HTTP+"/t/jobs/receive?group=workers", "", nil)
	noError(t, err)
	response.Body.Close()
	b.must(t, "queue unlock workers")
	for _, line := range []string{
		"group reset-offsets workers --topic jobs --to-earliest --execute",
		"group delete-offsets workers --topic jobs", "group delete workers",
	} {
		b.ask(line).wantError(t, cli.ExitRefused, "HTTP workers", "wait for the group's share.record.lock.duration.ms")
	}
}

func TestQueueUnlock(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=group.share.min.record.lock.duration.ms=1000")
	b.must(t, "queue create workers jobs -p 1 -c share.record.lock.duration.ms=1000", "produce jobs a")
	response, err := http.Post("http://"+b.HTTP+"/t/jobs/receive?group=workers&lock=12h", "", nil)
	noError(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("a receive: got %s, want 200", response.Status)
	}
	if !testing.Short() { // the member stays for ten seconds
		b.await(t, "group describe workers", "Empty")
		for _, line := range []string{
			"group reset-offsets workers --topic jobs --to-earliest --execute",
			"group delete-offsets workers --topic jobs", "group delete workers",
		} {
			b.ask(line).wantError(t, cli.ExitRefused, "millrace queue unlock workers")
		}
	}
	b.ask("queue unlock unknown").wantError(t, cli.ExitNotFound, "does not exist")
	b.ask("queue unlock workers").want(t, cli.ExitOK, "released 1 job\n")
	b.ask("queue unlock workers").want(t, cli.ExitOK, "released 0 jobs\n")
	if !testing.Short() {
		b.must(t, "group delete workers")
	}
}
