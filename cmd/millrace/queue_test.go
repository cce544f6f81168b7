package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
)

type brokenOutput struct{}

func (brokenOutput) Write([]byte) (int, error) { return 0, errors.New("the output is closed") }

// In the command lines of TestQueue, @ is the name of both the topic and the share group.
func TestQueue(t *testing.T) {
	at, name := testBroker(t), testTopic(t)
	words := func(line string) []string {
		return append(strings.Fields(strings.ReplaceAll(line, "@", name)), "-b", at)
	}
	do := func(line string) result {
		r := millrace("", words(line)...)
		r.out = strings.ReplaceAll(r.out, name, "@")
		return r
	}
	await := func(line, text string) {
		t.Helper()
		for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
			if r := do(line); strings.Contains(r.out, text) {
				return
			} else if time.Since(began) > hang {
				t.Fatalf("%s: got %+v, want %q", line, r, text)
			}
		}
	}
	const one = "consume @ --share-group @ -n 1 --timeout 1m"
	giveUp := func() { // two deliveries that cannot be printed
		t.Helper()
		for range 2 {
			if code := run(t.Context(), words(one), cli.Streams{Out: brokenOutput{}, Err: new(strings.Builder)}); code != cli.ExitFailed {
				t.Fatalf("consuming into a closed output: got exit code %d, want %d", code, cli.ExitFailed)
			}
		}
	}
	do("topic create @ -p 1").wantOutput(t, "created")
	do("topic create dlq.@ -p 1 -c errors.deadletterqueue.group.enable=true").wantOutput(t, "created")
	do("config alter group @ --set share.delivery.count.limit=2 --set errors.deadletterqueue.topic.name=dlq.@ "+
		"--set errors.deadletterqueue.copy.record.enable=true").wantOutput(t, "changed")
	do("queue describe @").wantError(t, cli.ExitNotFound, "queue list")
	do("group reset-offsets @ --share --topic @ --to-earliest --execute").wantOutput(t, "NEW")

	// One record at a time: the client may fetch one more than it prints, which costs that record a delivery.
	do("produce @ a").wantOutput(t, "wrote")
	do(one).want(t, cli.ExitOK, "a\n")
	do("produce @ b").wantOutput(t, "wrote")
	do("queue explain @ @ 0 1").wantOutput(t, "offset 1: available, not delivered yet")
	giveUp()
	do("produce @ c").wantOutput(t, "wrote")
	giveUp()
	await("queue describe @ --json", `"start":3`)
	do("topic delete-records @ --before 2").wantOutput(t, "2")
	do("queue replay dlq.@ --since 0s --dry-run --json").wantOutput(t, `"queues":\[\],"older":2`)
	do("queue replay dlq.@ --dry-run --json").wantOutput(t, `"replayed":1,"unfinished":0,"removed":1,"copyable":1,"copied":0`)
	do("queue list").wantOutput(t, `(?m)AWAITING-REPLAY +TOPICS\n(?s:.*)^@ +Empty +0 +0 +0 +0 +0 +2 +@$`)
	do("queue describe @").wantOutput(t, "dlq.@ has 2 dead letters; awaiting a replay: 2,")
	do("queue explain @ @ 0 2").wantOutput(t,
		"was given up.*\n +its dead letter is at offset 1 of dlq.@-0, .* awaits a replay")
	do("queue replay dlq.@ --since 0s --json").wantOutput(t, `"queues":\[\],"older":2`)
	do("queue replay dlq.@ --json").wantOutput(t, `"replayed":1,"unfinished":0,"removed":1,"copyable":1,"copied":0`)
	do("group describe @").wantOutput(t, `(?s)share, Empty.*lag 1 record\n.*START`)
	do(one).want(t, cli.ExitOK, "c\n")
	do("queue replay dlq.@ --json").wantOutput(t, `"queues":\[\],.*"uncopied":1`)
	do("queue describe @ --json").wantOutput(t, `"deadLetters":2,"awaitingReplay":1,"[^a]`)
	do("queue replay dlq.@ -g @ --copy-removed --json").wantOutput(t, `"replayed":0,"unfinished":0,"removed":0,"copyable":0,"copied":1`)
	do("queue replay dlq.@ --copy-removed --json").wantOutput(t, `"queues":\[\]`)
	do("queue describe @").wantOutput(t, "has 2 dead letters; none awaits a replay")
	do(one+" -f %o:%v:%h").wantOutput(t, `^3:b:\s*$`)

	do("config alter topic @ --set millrace.share.deliver.at=timestamp").wantOutput(t, "changed")
	do("produce @ later --delay 2h").wantError(t, cli.ExitRefused, "message.timestamp.after.max.ms")
	do("produce @ later --delay 50m").wantOutput(t, "offset 4")
	do("queue explain @ @:0 4").wantOutput(t, `0 available, 0 locked, 1 delayed(?s:.*)offset 4: due in [1-5]\dm`)
	do("queue explain @ @:0").wantOutput(t, `offset 4: due in [1-5]\dm.*at its timestamp`)
	do("queue list").wantOutput(t, `(?m)^@ +Empty +0 +1 +0 +1 `)
	do("produce @ now").wantOutput(t, "offset 5")
	do(one).want(t, cli.ExitOK, "now\n")
	do("queue explain @ @:0 4").wantOutput(t, `offset 4: due in [1-5]\dm.*at its timestamp`)

	do("config alter topic @ --set cleanup.policy=compact").wantOutput(t, "changed")
	do("queue replay dlq.@ --from-beginning --copy-removed --json").wantOutput(t, `"removed":1,"copyable":0,"copied":0,"superseded":1`)

	do("group describe @.replay").wantOutput(t, `\d\nthis group holds the position of the replays of queue @;`)
	do("queue explain @.replay @ 0").wantError(t, cli.ExitRefused, "not a share group")
	do("consume @ --share-group @.replay").wantError(t, cli.ExitRefused, "not a share group")
	do("consume @ --group @ --timeout 1m").wantError(t, cli.ExitRefused, "another type")
	do("group delete-offsets @ --topic @:0").wantError(t, cli.ExitUsage, "whole topics")
	do("group delete-offsets @ --topic @").wantOutput(t, "deleted")
	do("queue replay dlq.@ --from-beginning --json").wantOutput(t, `"orphaned":2`)
	do("group delete @").wantOutput(t, "deleted")
}

func TestOrderedQueue(t *testing.T) {
	run, name := onTopic(t), testTopic(t)
	do := func(line string) result { return run("", strings.ReplaceAll(line, "@", name)) }
	do("topic create @ -p 1 -c millrace.share.deliver.at=timestamp").wantOutput(t, "created")
	do("config alter group @ --set millrace.share.order=partition").wantError(t, cli.ExitRefused, "key, none")
	do("config alter group @ --set millrace.share.order=key --set share.auto.offset.reset=earliest").wantOutput(t, "changed")
	do("produce @ --key ann\x1b open --delay 50m").wantOutput(t, "wrote")
	do("produce @ --key ann\x1b deposit close").wantOutput(t, "wrote")
	do("produce @ --key bob welcome").wantOutput(t, "wrote")
	do("consume @ --share-group @ -n 1 --timeout 1m").want(t, cli.ExitOK, "welcome\n")
	do("queue explain @ @ 0").wantOutput(t, `0 available, 0 locked, 1 delayed, 0 waiting for a dead letter, 2 waiting for their key\n`+
		`  key "ann\\x1b": 2 records waiting behind offset 0\n.*\n  offsets 1 to 2: each waits for its key; the first waits for offset 0,`)
	do("queue explain @ @ 0 2").wantOutput(t, `offset 2: waits for offset 1, the record before it with key "ann\\x1b"; the key is at offset 0\n`)
	do("queue describe @").wantOutput(t, "waiting for their key: 2 records")

	refusal := "ordered share group " + name + " has 3 unfinished records"
	const consent = "millrace.share.reordering.enable=true"
	run("{owner: ledger, topics: {"+name+": {partitions: 2}}}", "apply -").wantError(t, cli.ExitRefused, refusal)
	do("topic alter @ --partitions 2 --yes").wantError(t, cli.ExitRefused, refusal, consent)
	do("config alter topic @ --set "+consent).wantOutput(t, "changed")
	do("topic alter @ --partitions 2 --json").wantOutput(t, `"partitions":2}\]}`)
}

func TestQueueDescribeCountsRemovedRecords(t *testing.T) {
	do := onTopic(t)
	do("", "topic create T -p 1").wantOutput(t, "created")
	do("", "produce T a b c d e").wantOutput(t, "wrote")
	do("", "group reset-offsets T --share --topic T --to-earliest --execute").wantOutput(t, "NEW")
	do("", "queue describe T").wantOutput(t, `lag 5 records\n +TOPIC`)
	do("", "topic delete-records T --before 3").wantOutput(t, "3")
	const want = `lag 2 records\n3 records were removed unread or unfinished`
	eventually(t, "the removed records", func() bool {
		return strings.Contains(do("", "queue describe T").out, "removed")
	})
	do("", "queue describe T").wantOutput(t, want)
	do("", "group describe T").wantOutput(t, want)
}

func TestShareGroupRefusesFlags(t *testing.T) {
	for _, flags := range []string{"-g g", "-p 0", "-o 1", "--from 1h", "--from-beginning", "--until-end", "--read-committed", "u:0"} {
		millrace("", strings.Fields("consume t --share-group s "+flags)...).wantError(t, cli.ExitUsage, "--share-group")
	}
}

func TestDescribeStreamsGroup(t *testing.T) {
	do, name := onTopic(t), testTopic(t)
	do("", "topic create "+name+" -p 2").wantOutput(t, "created")
	do("", "config alter group "+name+" --set streams.initial.rebalance.delay.ms=0").wantOutput(t, "changed")
	k, err := kgo.NewClient(kgo.SeedBrokers(testBroker(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	q := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	q.Group, q.MemberID, q.ProcessID, q.RebalanceTimeoutMillis = name, "m", new("p"), 60_000
	q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{name}}},
	}
	do("", "group describe "+name).wantError(t, cli.ExitNotFound) // this also waits for the coordinator
	coordinator := kmsg.NewPtrFindCoordinatorRequest()
	coordinator.CoordinatorKeys = []string{name}
	found, err := coordinator.RequestWith(t.Context(), k)
	if err != nil {
		t.Fatal(err)
	}
	if a, err := q.RequestWith(t.Context(), k.Broker(int(found.Coordinators[0].NodeID))); err != nil || a.ErrorCode != 0 {
		t.Fatalf("joining: got %+v, %v, want no error", a, err)
	}
	do("", "group describe "+name).wantOutput(t, `streams, Stable, 1 member(?s:.*)`+name+` +1 .* m +kgo`)
	do("", "group explain "+name).wantOutput(t, "is a streams group, Stable with 1 member: every member")
	do("", "group reset-offsets "+name+" --topic "+name+" --to-earliest --execute").wantError(t, cli.ExitRefused, "active members")
}
