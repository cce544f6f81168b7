package main

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

func TestATopicShowsItsReassignment(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}})
	do := func(line string) result {
		return millrace("", append(strings.Fields(line), "-b", c.Brokers[0].Addr(), "--timeout", "1m")...)
	}
	do("topic create archive -p 1 -r 1").wantOutput(t, "created")
	producer := c.Kafka(kgo.DefaultProduceTopic("archive"))
	for range 16 { // more than the throttled copy finishes during the test
		value := make([]byte, 500_000)
		rand.Read(value)
		if err := producer.ProduceSync(t.Context(), kgo.SliceRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if got := do("topic describe archive"); strings.Contains(got.out+got.err, "reassign") {
		t.Errorf("before the reassignment: got %+v, want no mention of one", got)
	}
	if got := do("move start archive -r 3 --throttle 10KB"); got.code != 0 {
		t.Fatalf("starting the reassignment: got %+v, want success", got)
	}
	do("topic describe archive").wantOutput(t, "reassigning from broker ")
	do("topic describe archive --json").wantOutput(t, `"reassignment"`)
	webtest.Eventually(t, "the reassignment on the topic's page", func() bool {
		return strings.Contains(c.Admin().Get("/ui/topics/archive").Body, "Reassigning from broker ")
	})
}

// TestRepeatedMoveWaits repeats commands while their reassignment is throttled almost to a halt.
func TestRepeatedMoveWaits(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}})
	do := func(in, line string) string {
		t.Helper()
		r := millrace(in, append(strings.Fields(line), "-b", c.Brokers[0].Addr(), "--timeout", "1m")...)
		if r.code != cli.ExitOK {
			t.Fatalf("%s: got %+v, want success", line, r)
		}
		return r.out + r.err
	}
	want := func(in, line, part string) {
		t.Helper()
		if got := do(in, line); !strings.Contains(got, part) {
			t.Fatalf("%s: got %q, want %q in it", line, got, part)
		}
	}
	do("", "topic create archive -p 1 -r 1")
	do("", "move start archive --to 1 --exactly --wait")
	producer := c.Kafka(kgo.DefaultProduceTopic("archive"))
	for range 8 {
		value := make([]byte, 500_000)
		rand.Read(value)
		if err := producer.ProduceSync(t.Context(), kgo.SliceRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const toTwo = "move start archive --to 2 --exactly"
	do("", toTwo+" --throttle 1KB")
	want("", "move cancel archive", "the throttle remains")
	do("", toTwo)
	want("", toTwo+" --throttle 100MB --wait", "1 partition reassigned")
	want("", "move list", "no reassignments in progress")

	const plan = `{"version":1,"partitions":[{"topic":"archive","partition":0,"replicas":[3]}]}`
	do(plan, "move start --file - --throttle 1KB")
	want("", "move plan archive --to 3 --exactly", "in progress")
	want(plan, "move start --file - --throttle 100MB --wait", "1 partition reassigned")
	want("", "move explain archive:0", "is on broker 3")

	do("", "move throttle 1KB archive") // as an interrupted run leaves it
	want(plan, "move start --file - --throttle 100MB --wait", "no reassignment is needed")
	webtest.Eventually(t, "the removal of the throttle", func() bool {
		return !strings.Contains(do("", "config describe topic archive"), "throttled")
	})

	do("", "config alter brokers --set balance.leader.racks=nowhere --set balance.enable=true")
	webtest.Eventually(t, "the balancer", func() bool { return !strings.Contains(do("", "balance status"), "is off") })
	r := millrace("", "balance", "now", "--wait", "-b", c.Brokers[0].Addr())
	if r.code != cli.ExitFailed || !strings.Contains(r.err, "are blocked") {
		t.Errorf("balance now --wait: got %+v, want a failure, because no broker is in that rack", r)
	}
}
