package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// letterTest has the queue workers in the topic jobs, all of which are finished, and its dead letter topic.
type letterTest struct {
	*webtest.Cluster
	t        *testing.T
	operator admin.Client
	jobs     int64
}

// jobTime is the timestamp of all jobs of a letterTest.
var jobTime = time.Now().Add(-time.Minute)

func startLetters(t *testing.T, o webtest.Options, jobs int64) *letterTest {
	t.Parallel()
	c := webtest.Start(t, o)
	c.ConfigureGroup("workers", "errors.deadletterqueue.topic.name=dlq.workers")
	c.Topic("dlq.workers", 1, "errors.deadletterqueue.group.enable", "true")
	x := &letterTest{Cluster: c, t: t, operator: admin.NewClient(c.Kafka(), time.Minute), jobs: jobs}
	x.addTopic("jobs")
	return x
}

func (x *letterTest) must(_ any, err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *letterTest) produce(records []*kgo.Record) {
	x.t.Helper()
	x.must(nil, x.operator.Kafka.ProduceSync(x.t.Context(), records...).FirstErr())
}

// addTopic adds a topic of finished jobs to the queue.
func (x *letterTest) addTopic(topic string) {
	x.t.Helper()
	x.Topic(topic, 1)
	var records []*kgo.Record
	for range x.jobs {
		records = append(records, &kgo.Record{Topic: topic, Timestamp: jobTime})
	}
	x.produce(records)
	x.finish(topic)
}

func (x *letterTest) finish(topic string) {
	x.t.Helper()
	ctx := x.t.Context()
	x.must(nil, x.operator.CommitShareReset(ctx, "workers", []admin.OffsetReset{{Topic: topic, New: x.jobs}}))
	webtest.Eventually(x.t, "the end of the jobs in "+topic, func() bool {
		e, err := x.operator.ExplainQueue(ctx, "workers", topic, 0, nil)
		return err == nil && e.Open && e.Start == x.jobs
	})
}

// write writes dead letters for the jobs from first up to end, as a broker would have some time ago.
func (x *letterTest) write(group, topic string, first, end int64, age time.Duration) {
	x.t.Helper()
	var records []*kgo.Record
	for offset := first; offset < end; offset++ {
		r := &kgo.Record{Topic: "dlq.workers", Timestamp: time.Now().Add(-age), Value: fmt.Append(nil, offset)}
		for name, value := range map[string]any{
			"group": group, "topic": topic, "partition": 0, "offset": offset, "timestamp": jobTime.UnixMilli(),
		} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: fmt.Append(nil, value)})
		}
		records = append(records, r)
	}
	x.produce(records)
}

// wantJobs checks the ranges of jobs that the workers would get, as in "0-2 5-5", and finishes them.
func (x *letterTest) wantJobs(topic, want string) {
	x.t.Helper()
	e, err := x.operator.ExplainQueue(x.t.Context(), "workers", topic, 0, nil)
	x.must(e, err)
	var ranges []string
	for _, r := range e.Ranges {
		ranges = append(ranges, fmt.Sprintf("%d-%d", r.First, r.Last))
	}
	if got := strings.Join(ranges, " "); got != want {
		x.t.Fatalf("got the jobs %q in %s, want %q", got, topic, want)
	}
	x.finish(topic)
}

func (x *letterTest) replay(o admin.ReplayRequest) *admin.Replay {
	x.t.Helper()
	o.Topic, o.Group = "dlq.workers", "workers"
	r, err := x.operator.ReplayLetters(x.t.Context(), o)
	x.must(r, err)
	return r
}

// wantAwaiting checks the letters that await a replay, in the list of queues and on the queue's page.
func (x *letterTest) wantAwaiting(want string) {
	x.t.Helper()
	cell := `<td class="num">0</td>` + "\n      </tr>"
	if want != "0" {
		cell = want + "</span></td>"
	}
	x.Admin().Get("/ui/queues?q=workers").Want(200, "Awaiting replay", cell)
	x.Admin().Get("/ui/queues/workers").Want(200, "Awaiting replay</dt><dd>"+want+"</dd>")
}

func (x *letterTest) removeJobs(before int64) {
	x.t.Helper()
	x.must(x.operator.DeleteRecords(x.t.Context(), []string{"jobs"}, admin.Cutoff{Offset: before}))
}

func (x *letterTest) wantCopies(want int64) {
	x.t.Helper()
	ends, err := x.Kadm().ListEndOffsets(x.t.Context(), "jobs")
	x.must(ends, err)
	if got := ends["jobs"][0].Offset - x.jobs; got != want {
		x.t.Fatalf("got %d copies in the topic, want %d", got, want)
	}
}

func halfAnHourAgo() time.Time { return time.Now().Add(-30 * time.Minute) }

func TestAReplayByTimeLeavesOlderLetters(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.wantAwaiting("0")
	x.write("workers", "jobs", 0, 3, time.Hour)
	x.write("workers", "jobs", 3, 5, 0)
	x.write("workers", "jobs", 5, 6, time.Hour) // from a leader whose clock is behind
	x.wantAwaiting("6")
	if r := x.replay(admin.ReplayRequest{Since: halfAnHourAgo()}); r.Older != 4 || r.Total().Replayed != 2 {
		t.Errorf("got %+v, want 2 replayed records and 4 older letters", r)
	}
	x.wantJobs("jobs", "3-4")
	x.wantAwaiting("4")
	x.write("workers", "jobs", 7, 8, 0)
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "0-2 5-5 7-7")
	x.wantAwaiting("0")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "")
}

func TestACopyByTimeLeavesOlderLetters(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.write("workers", "jobs", 0, 3, time.Hour)
	x.write("workers", "jobs", 3, 7, 0)
	x.removeJobs(5)
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "5-6")
	x.wantAwaiting("5")
	x.removeJobs(10)
	x.replay(admin.ReplayRequest{CopyRemoved: true, Since: halfAnHourAgo()})
	x.wantCopies(2)
	if r := x.replay(admin.ReplayRequest{}); r.Uncopied != 3 {
		t.Errorf("got %+v, want 3 uncopied letters", r)
	}
	x.replay(admin.ReplayRequest{CopyRemoved: true})
	x.wantCopies(5)
	x.wantAwaiting("0")
}

func TestOrphanedLettersAwaitTheirQueue(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 4)
	for offset := range x.jobs {
		x.write("workers", "jobs", offset, offset+1, 0)
		x.write("workers", "absent", offset, offset+1, 0)
	}
	if total := x.replay(admin.ReplayRequest{}).Total(); total.Replayed != 4 || total.Orphaned != 4 {
		t.Errorf("got %+v, want 4 replayed records and 4 orphaned letters", total)
	}
	x.wantJobs("jobs", "0-3")
	x.wantAwaiting("4")
	x.addTopic("absent")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "")
	x.wantJobs("absent", "0-3")
	x.wantAwaiting("0")
}

func TestARecordWithTwoLettersIsReplayedOnce(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 300)
	x.write("workers", "jobs", 0, 300, 0)
	x.write("workers", "jobs", 0, 300, 0)
	x.removeJobs(100)
	total := x.replay(admin.ReplayRequest{CopyRemoved: true}).Total()
	if total.Replayed != 200 || total.Unfinished != 0 {
		t.Errorf("got %+v, want 200 replayed records, and none that was asked for again", total)
	}
	x.wantCopies(100)
	x.wantAwaiting("0")
}

func TestASharedDeadLetterTopicIsCountedByGroup(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.ConfigureGroup("others", "errors.deadletterqueue.topic.name=dlq.workers")
	x.write("workers", "jobs", 0, 2, time.Hour)
	x.write("others", "jobs", 0, 5, time.Hour)
	x.write("workers", "jobs", 2, 3, time.Hour)
	x.write("workers", "jobs", 3, 4, 0)
	x.wantAwaiting("4")
	x.replay(admin.ReplayRequest{Since: halfAnHourAgo()})
	x.wantAwaiting("3")
}

func TestCountingLettersLimitsWhatItDecompresses(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.ConfigureGroup("others", "errors.deadletterqueue.topic.name=dlq.workers")
	k := x.Kafka(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(16<<20))
	for range 4 {
		x.must(nil, k.ProduceSync(t.Context(), &kgo.Record{Topic: "dlq.workers", Value: make([]byte, 8<<20)}).FirstErr())
	}
	x.wantAwaiting("≤ 3") // one response has all four batches
}

func TestPositionsOfOlderReleasesKeepTheirMeaning(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.write("workers", "jobs", 0, 8, 0)
	x.removeJobs(3)
	position := kadm.Offsets{}
	position.Add(kadm.Offset{Topic: "dlq.workers", At: 6, LeaderEpoch: -1, Metadata: "uncopied 1 5"})
	x.must(nil, x.Kadm().CommitAllOffsets(t.Context(), "workers.replay", position))
	x.wantAwaiting("≤ 6")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "6-7")
	x.wantAwaiting("2")
	x.replay(admin.ReplayRequest{CopyRemoved: true})
	x.wantCopies(2)
}

func TestAResetDiscardsLetters(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.write("workers", "jobs", 0, 3, time.Hour)
	x.write("workers", "jobs", 3, 5, 0)
	x.replay(admin.ReplayRequest{Since: halfAnHourAgo()})
	x.wantJobs("jobs", "3-4")
	reset := &admin.ResetRequest{Group: "workers.replay", Topics: []string{"dlq.workers"}, Strategy: "to-latest"}
	plan, err := x.operator.PlanReset(t.Context(), reset)
	x.must(plan, err)
	x.must(nil, x.operator.CommitReset(t.Context(), reset.Group, plan))
	x.wantAwaiting("0")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "")
}

func TestExplainPointsToTheDeadLetter(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 3)
	x.write("workers", "jobs", 1, 3, 0)
	const explain = "/ui/queues/workers/explain?topic=jobs&partition=0&offset="
	x.Admin().Get(explain+"0").Want(200, "if it was given up, its dead letter was written to dlq.workers")
	x.Admin().Get(explain+"2").Want(200, "offset 2: was given up", "its dead letter is at offset 1 of dlq.workers-0",
		"awaits a replay: <code>millrace queue replay dlq.workers --group workers</code>")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "1-2")
	x.Admin().Get(explain+"2").Want(200, "has been replayed")
}

func TestAQueueNamesTheTransactionThatBlocksIt(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 1)
	x.ConfigureGroup("workers", "share.isolation.level=read_committed")
	x.produce([]*kgo.Record{{Topic: "jobs"}})
	producer := x.Kafka(kgo.TransactionalID("tx3"), kgo.TransactionTimeout(10*time.Minute))
	x.must(nil, producer.BeginTransaction())
	x.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}).First())
	x.produce([]*kgo.Record{{Topic: "jobs"}})

	const page, explain = "/ui/queues/workers", "/ui/queues/workers/explain?topic=jobs&partition=0"
	k := x.Admin()
	k.Get(page).Want(200, "An open transaction blocks jobs", "id tx3 is Ongoing", "Blocked</dt><dd>2<")
	k.Get(explain).Want(200, "3 unfinished records from offset 1 on: 1 available", "2 blocked by an open transaction",
		"id tx3 is Ongoing")
	k.Get(explain+"&offset=3").Want(200, "offset 3: blocked by an open transaction, which begins at offset 2", "id tx3")
	k.Get(explain+"&offset=4").Want(200, "offset 4: not written yet")
	x.must(nil, producer.EndTransaction(t.Context(), kgo.TryAbort))
	webtest.Eventually(t, "the end of the notices", func() bool {
		return !slices.ContainsFunc([]string{page, explain}, func(path string) bool {
			return strings.Contains(k.Get(path).Want(200).Body, "open transaction")
		})
	})
}

// writeBare writes a letter without a copy.
func (x *letterTest) writeBare(topic string, offset int64, written time.Time, more ...kgo.RecordHeader) {
	x.t.Helper()
	r := &kgo.Record{Topic: "dlq.workers", Timestamp: written, Headers: more}
	for name, value := range map[string]any{"group": "workers", "topic": topic, "partition": 0, "offset": offset} {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: fmt.Append(nil, value)})
	}
	x.produce([]*kgo.Record{r})
}

func TestLettersOfADeletedTopicStayOutOfItsNamesake(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 3)
	for _, offset := range []int64{0, 1, 7} {
		x.writeBare("jobs", offset, jobTime.Add(-time.Second))
	}
	x.writeBare("jobs", 2, jobTime)
	x.writeBare("absent", 0, jobTime)
	if total := x.replay(admin.ReplayRequest{}).Total(); total.Replayed != 1 || total.Orphaned != 4 {
		t.Errorf("got %+v, want 1 replayed record and 4 orphaned letters", total)
	}
	x.wantJobs("jobs", "2-2")
	x.wantAwaiting("4")
}

// The times alone would take the first two letters for those of the topic, and the third for that of a deleted one.
func TestALetterWithoutACopyKnowsItsRecord(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 3)
	stamp := func(value any) kgo.RecordHeader {
		return kgo.RecordHeader{Key: "__dlq.errors.record.timestamp", Value: fmt.Append(nil, value)}
	}
	x.writeBare("jobs", 0, jobTime.Add(time.Second), stamp(jobTime.UnixMilli()+1))
	x.writeBare("jobs", 1, jobTime.Add(time.Second), stamp("removed"))
	x.writeBare("jobs", 2, jobTime.Add(-time.Second), stamp(jobTime.UnixMilli()))
	total := x.replay(admin.ReplayRequest{CopyRemoved: true}).Total()
	if total.Replayed != 1 || total.Removed != 2 || total.Copied != 0 {
		t.Errorf("got %+v, want 1 replayed record, 2 removed ones and no copy", total)
	}
	x.wantJobs("jobs", "2-2")
}

func TestAJobFromTheFutureIsNoNamesake(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 2)
	later := jobTime.Add(10 * time.Minute)
	for topic, times := range map[string][2]time.Time{"first": {later, jobTime}, "second": {jobTime, later}} {
		x.Topic(topic, 1)
		x.produce([]*kgo.Record{{Topic: topic, Timestamp: times[0]}, {Topic: topic, Timestamp: times[1]}})
		x.finish(topic)
		x.writeBare(topic, 1, jobTime.Add(time.Second))
		x.replay(admin.ReplayRequest{})
		x.wantJobs(topic, "1-1")
	}
}

// The position stays as a mirror carries it, while the topic loses its last two letters.
func TestLostLettersDoNotHideTheirSuccessors(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.write("workers", "jobs", 0, 2, time.Hour)
	x.write("workers", "jobs", 2, 4, 0)
	x.replay(admin.ReplayRequest{Since: halfAnHourAgo()})
	x.wantJobs("jobs", "2-3")
	stored, err := x.Kadm().FetchOffsets(t.Context(), "workers.replay")
	x.must(stored, err)
	x.recreate("dlq.workers", "errors.deadletterqueue.group.enable", "true")
	x.write("workers", "jobs", 0, 2, time.Hour)
	position := kadm.Offsets{}
	position.Add(stored["dlq.workers"][0].Offset)
	fresh := kadm.NewClient(x.Kafka()) // x.Kadm may have cached the ID of the old topic
	x.must(nil, fresh.CommitAllOffsets(t.Context(), "workers.replay", position))
	x.write("workers", "jobs", 6, 7, 0)
	x.wantAwaiting("3") // the log ends before the last letter
	x.write("workers", "jobs", 7, 8, 0)
	x.wantAwaiting("4")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "0-1 6-7")
	x.wantAwaiting("0")
}

// recreate replaces a topic with an empty one. The operator gets a new client, which does not know the old topic's ID.
func (x *letterTest) recreate(topic string, configs ...string) {
	x.t.Helper()
	x.Admin().Form("/ui/topics/"+topic+"/delete").Submit("confirm", topic).Want(303)
	x.Topic(topic, 1, configs...)
	x.operator = admin.NewClient(x.Kafka(), time.Minute)
}

func TestExplainNamesAnAbortedJob(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 1)
	x.ConfigureGroup("workers", "share.isolation.level=read_committed")
	producer := x.Kafka(kgo.TransactionalID("tx"))
	x.must(nil, producer.BeginTransaction())
	x.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}).First())
	x.must(nil, producer.EndTransaction(t.Context(), kgo.TryAbort))
	const explain = "queues/workers/explain?topic=jobs&partition=0&offset="
	awaitPage(t, x.Admin(), explain+"2", "offset 2: a transaction marker")
	x.Admin().Get("/ui/"+explain+"1").Want(200, "offset 1: aborted with its transaction", "until a fetch passes it")
	x.jobs = 3
	x.finish("jobs")
	lacks(t, x.Admin().Get("/ui/"+explain+"1").Want(200, "offset 1: aborted"), "given up", "until a fetch")
}
