package topiccmd

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/millracetest"
)

// emptying is a broker on which `delete-records --before end --yes` runs.
type emptying struct {
	*millracetest.Broker
	t      *testing.T
	client *kgo.Client
	// exit holds the exit code of the running command once it has ended.
	exit chan int
}

// outcome is the result of the command, and the log start offset after it.
type outcome struct {
	code     int
	errors   string
	logStart int64
}

func newEmptying(t *testing.T) *emptying {
	b := millracetest.New(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ClientID("test"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &emptying{Broker: b, t: t, client: client, exit: make(chan int, 1)}
}

// behaveLikeKafka makes the broker ignore Millrace's admin calls.
func (e *emptying) behaveLikeKafka() {
	e.Inject(millracetest.Rule{API: "DescribeLogDirs", Error: "CLUSTER_AUTHORIZATION_FAILED"})
}

// write produces a record whose timestamp is so far from the present.
func (e *emptying) write(topic string, shift time.Duration) {
	e.t.Helper()
	record := &kgo.Record{Topic: topic, Timestamp: time.Now().Add(shift)}
	if err := e.client.ProduceSync(e.t.Context(), record).FirstErr(); err != nil {
		e.t.Fatal(err)
	}
}

// run runs the command. The broker holds its first response, and meanwhile, if not nil, runs once that request has arrived.
func (e *emptying) run(topic string, meanwhile func()) outcome {
	e.t.Helper()
	var out, errs bytes.Buffer
	s := cli.NewSession(cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	root := &cobra.Command{Use: "millrace"}
	root.AddCommand(Command(s))
	s.ConfigureRoot(root)

	held := e.Inject(millracetest.Rule{API: "Metadata", ClientID: "millrace", Times: 1, Delay: 500 * time.Millisecond})
	go func() {
		e.exit <- s.Execute(e.t.Context(), root, strings.Fields("topic delete-records "+topic+" --before end --yes --brokers "+e.Addr()))
	}()
	e.awaitHit(held)
	if meanwhile != nil {
		meanwhile()
	}
	code := <-e.exit
	starts, err := kadm.NewClient(e.client).ListStartOffsets(e.t.Context(), topic)
	if err != nil || starts.Error() != nil {
		e.t.Fatalf("listing start offsets: got %v and %v, want no error", err, starts.Error())
	}
	return outcome{code, errs.String(), starts[topic][0].Offset}
}

// awaitHit waits until a request has met the rule, or the command has ended.
func (e *emptying) awaitHit(rule *millracetest.Injection) {
	for rule.Hits() == 0 && len(e.exit) == 0 {
		time.Sleep(time.Millisecond)
	}
}

// untilInTime repeats an attempt with a new topic while a busy machine makes the command give up without deleting.
func (e *emptying) untilInTime(attempt func(topic string) outcome) outcome {
	for n := 0; ; n++ {
		topic := fmt.Sprint("orders-", n)
		e.Topic(topic, 1)
		got := attempt(topic)
		gaveUp := got.logStart == 0 && (strings.Contains(got.errors, "in time") || strings.Contains(got.errors, "may be kept too"))
		if !gaveUp || n == 50 {
			return got
		}
	}
}

func TestRecordsWrittenAfterTheCommandBeganAreKept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kafka bool
		// earlier and later shift the timestamps of the records from before and after the command began.
		earlier, later time.Duration
		note           string
	}{
		"Millrace":                   {},
		"with misleading timestamps": {earlier: 10 * time.Minute, later: -time.Hour},
		"Kafka":                      {kafka: true, earlier: -time.Second, note: "by their timestamps"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEmptying(t)
			if c.kafka {
				e.behaveLikeKafka()
			}
			got := e.untilInTime(func(topic string) outcome {
				e.write(topic, c.earlier)
				time.Sleep(100 * time.Millisecond) // longer than a response takes, by which the command's start is uncertain
				return e.run(topic, func() { e.write(topic, c.later) })
			})
			if got.code != cli.ExitOK || got.logStart != 1 || !strings.Contains(got.errors, c.note) {
				t.Errorf("got %+v, want exit code 0, the log start 1 and the note %q", got, c.note)
			}
		})
	}
}

func TestTopicCreatedAfterTheCommandBeganIsNotEmptied(t *testing.T) {
	t.Parallel()
	e := newEmptying(t)
	got := e.run("orders", func() {
		e.Topic("orders", 1)
		e.write("orders", -time.Hour)
	})
	if got.code == cli.ExitOK || got.logStart != 0 {
		t.Errorf("got %+v, want a failure and the log start 0", got)
	}
}

func TestFutureTimestampOnKafkaIsReported(t *testing.T) {
	t.Parallel()
	e := newEmptying(t)
	e.behaveLikeKafka()
	got := e.untilInTime(func(topic string) outcome {
		e.write(topic, 10*time.Minute)
		return e.run(topic, nil)
	})
	if got.code == cli.ExitOK || got.logStart != 0 || !strings.Contains(got.errors, "future") {
		t.Errorf("got %+v, want a failure that names the future timestamp, and the log start 0", got)
	}
}

func TestTopicCreatedAgainDuringARetryIsNotEmptied(t *testing.T) {
	t.Parallel()
	e := newEmptying(t)
	got := e.untilInTime(func(topic string) outcome {
		rejecting := e.Inject(millracetest.Rule{API: "DeleteRecords", Topic: topic, Error: "NOT_LEADER_OR_FOLLOWER"})
		return e.run(topic, func() {
			e.awaitHit(rejecting)
			if _, err := kadm.NewClient(e.client).DeleteTopic(t.Context(), topic); err != nil {
				t.Fatal(err)
			}
			e.client.PurgeTopicsFromClient(topic)
			e.Topic(topic, 1)
			e.write(topic, -time.Hour)
		})
	})
	if got.code == cli.ExitOK || got.logStart != 0 || !strings.Contains(got.errors, "topic was deleted") {
		t.Errorf("got %+v, want a failure that names the deleted topic, and the log start 0", got)
	}
}

func TestCompactionIsNamedAsTheCause(t *testing.T) {
	t.Parallel()
	e := newEmptying(t)
	compact := "compact"
	if _, err := kadm.NewClient(e.client).CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": &compact}, "state"); err != nil {
		t.Fatal(err)
	}
	if got := e.run("state", nil); got.code == cli.ExitOK || !strings.Contains(got.errors, "cleanup.policy is compact") {
		t.Errorf("got %+v, want a failure that names the cleanup policy", got)
	}
}
