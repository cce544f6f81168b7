package integration_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web/webtest"
)

const receivePath = "/t/jobs/receive?group=workers"

type httpJob struct {
	record
	Count   int `json:"delivery_count"`
	Receipt string
}

// startJobs starts a cluster with the topic jobs and the share group workers, whose configs are given as NAME=VALUE.
func startJobs(t *testing.T, o webtest.Options, partitions int32, configs ...string) *webtest.Cluster {
	t.Parallel()
	o.Properties = map[string]string{"group.share.min.record.lock.duration.ms": "1000"}
	c := webtest.Start(t, o)
	c.ConfigureGroup("workers", append(configs, "share.auto.offset.reset=earliest")...)
	c.Topic("jobs", partitions)
	return c
}

func jobsOf(t *testing.T, lines string) (jobs []httpJob) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var j httpJob
		if err := json.Unmarshal([]byte(line), &j); err != nil {
			t.Fatalf("got the line %.200q, want a job: %v", line, err)
		}
		jobs = append(jobs, j)
	}
	return jobs
}

// receives compares the jobs of one receive with "OFFSET:COUNT ...". It waits only if some are wanted.
func receives(t *testing.T, k webtest.Client, limit int, want string) []httpJob {
	t.Helper()
	wait := "2m"
	if want == "" {
		wait = "0s"
	}
	jobs := jobsOf(t, k.Do("POST", fmt.Sprintf("%s&max=%d&wait=%s", receivePath, limit, wait), "").Want(200).Body)
	var got []string
	for _, j := range jobs {
		got = append(got, fmt.Sprintf("%d:%d", j.Offset, j.Count))
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("received %q, want %q", got, want)
	}
	return jobs
}

func settleJob(k webtest.Client, action string, j httpJob) webtest.Response {
	return k.Do("POST", "/t/jobs/"+action+"?group=workers&receipt="+j.Receipt, "")
}

func wantRefused(k webtest.Client, j httpJob, status int, text string) {
	for _, action := range []string{"accept", "release", "reject", "renew"} {
		settleJob(k, action, j).Want(status, text)
	}
}

func postJobs(k webtest.Client, keys string) {
	for _, key := range keys {
		k.Do("POST", "/t/jobs?key="+string(key), "job").Want(200)
	}
}

func allowWorker(c *webtest.Cluster, name string) webtest.Client {
	c.Allow(name, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "jobs")
	c.Allow(name, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "workers")
	return c.User(name)
}

func TestJobsAreSettledOneByOne(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, "millrace.share.order=key", "errors.deadletterqueue.topic.name=dlq.w")
	c.Topic("dlq.w", 1, "errors.deadletterqueue.group.enable", "true")
	k := c.Admin()
	postJobs(k, "abcabc")
	jobs := receives(t, k, 10, "0:1 1:1 2:1")
	receives(t, k, 10, "")
	settleJob(k, "renew", jobs[2]).Want(200, `"lock_ms":30000`)
	settleJob(k, "accept", jobs[2]).Want(200, `{"partition":0,"offset":2}`)
	receives(t, k, 10, "5:1")

	settleJob(k, "release", jobs[0]).Want(200)
	again := receives(t, k, 10, "0:2")[0]
	wantRefused(k, jobs[0], 409, "stale")
	settleJob(k, "accept", again).Want(200)
	wantRefused(k, again, 409, "stale") // now below the start of the queue

	settleJob(k, "reject", jobs[1]).Want(200)
	k.Get("/t/dlq.w?wait=2m").Want(200, `"__dlq.errors.offset":"1"`)
	receives(t, k, 1, "3:1")
	receives(t, k, 1, "4:1")
}

func TestReceiptsInABodySucceedSeparately(t *testing.T) {
	k := startJobs(t, webtest.Options{}, 1).Admin()
	postJobs(k, "abcd")
	jobs := receives(t, k, 4, "0:1 1:1 2:1 3:1")
	settleJob(k, "accept", jobs[1]).Want(200)
	body := strings.Join([]string{jobs[3].Receipt, jobs[1].Receipt, "x", jobs[0].Receipt, jobs[0].Receipt}, "\r\n")
	var got []int
	for _, line := range linesOf(t, k.Do("POST", "/t/jobs/release?group=workers", body).Want(409).Body) {
		got = append(got, line.Code)
	}
	if want := []int{0, 409, 400, 0, 409}; !slices.Equal(got, want) {
		t.Errorf("got the codes %v, want %v", got, want)
	}
	receives(t, k, 4, "0:2 3:2")
}

func TestAnUnsettledJobComesAgainAfterFurtherReceives(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, "share.record.lock.duration.ms=1000")
	k := c.Admin()
	postJobs(k, "abc")
	first := receives(t, k, 1, "0:1")[0]
	c.ConfigureGroup("workers", "share.record.lock.duration.ms=60000")
	counts := map[int64]int{}
	for range 3 {
		for _, j := range jobsOf(t, k.Do("POST", receivePath, "").Want(200).Body) {
			counts[j.Offset] = j.Count
		}
	}
	if got, want := fmt.Sprint(counts), "map[0:2 1:1 2:1]"; got != want {
		t.Errorf("got the delivery counts %s, want %s", got, want)
	}
	wantRefused(k, first, 409, "stale")
}

func TestInvalidQueueRequests(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, "share.renew.acknowledge.enable=false")
	c.Topic("other", 1)
	k := c.Admin()
	postJobs(k, "a")
	j := receives(t, k, 1, "0:1")[0]
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 0, -1)
	if err := c.Kadm().CommitAllOffsets(t.Context(), "classic", offsets); err != nil {
		t.Fatal(err)
	}
	for path, status := range map[string]int{
		"/t/jobs/receive": 400, receivePath + "&max=1001": 400, receivePath + "&wait=6m": 400,
		receivePath + "&from=latest": 400, "/t/none/receive?group=workers": 404, "/t/jobs/receive?group=classic": 409,
		"/t/jobs/accept?group=workers": 400, "/t/jobs/accept?group=workers&receipt=0.0.x": 400,
		"/t/jobs/renew?group=workers&receipt=" + j.Receipt:   400,
		"/t/jobs/accept?group=other&receipt=" + j.Receipt:    403,
		"/t/other/accept?group=workers&receipt=" + j.Receipt: 409,
		"/t/jobs/accept?group=workers&receipt=7" + j.Receipt: 409,
	} {
		k.Do("POST", path, "").Want(status, `"message"`)
	}
	k.Do("POST", receivePath, `{"max":5}`).Want(400, "no body")
	k.Do("POST", "/t/jobs/accept?group=workers", strings.Repeat(j.Receipt+"\n", 1001)).Want(413)
	settleJob(k, "accept", j).Want(200)
}

func TestJobsFollowACLsAndQuotas(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	ann, bob := allowWorker(c, "ann"), allowWorker(c, "bob")
	c.Allow("eve", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "jobs")
	c.User("eve").Do("POST", receivePath, "").Want(403, "workers")
	c.AwaitAudit("refused", "User:eve", "workers")
	postJobs(c.Admin(), "a")
	j := receives(t, ann, 1, "0:1")[0]
	wantRefused(bob, j, 403, "not issued to User:bob")

	results, err := c.Kadm().AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1000}},
	}})
	if err != nil || results[0].Err != nil {
		t.Fatalf("setting a quota: got %v, %v, want no error", results, err)
	}
	c.Admin().Do("POST", "/t/jobs", strings.Repeat("x", 500_000)).Want(200)
	webtest.Eventually(t, "the quota", func() bool { return ann.Do("POST", receivePath+"&wait=0s", "").Status == 429 })
	settleJob(ann, "accept", j).Want(200)
}

func TestJobsAreDecodedAndDescribed(t *testing.T) {
	k := startJobs(t, webtest.Options{}, 1).Admin()
	send(k, "POST", "/subjects/jobs-value/versions", `{"schema":"\"int\""}`).Want(200)
	k.Do("POST", "/t/jobs?schema=latest", "42").Want(200)
	var d document
	k.Get("/openapi.json").JSON(&d)
	received := k.Do("POST", receivePath, "").Want(200, `"value":42,"schema":1`)
	renewed := settleJob(k, "renew", jobsOf(t, received.Body)[0]).Want(200)
	for name, response := range map[string]webtest.Response{"Job": received, "Settled": renewed} {
		var value any
		response.JSON(&value)
		d.compare(t, name, value, d.Components.Schemas[name])
	}
}

func TestJobsBeyondAResponseLoseNoDelivery(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1)
	producer := c.Kafka(kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.TransactionalID("markers"))
	for range 8 {
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		large := &kgo.Record{Topic: "jobs", Value: []byte(strings.Repeat("x", 900_000))}
		if err := producer.ProduceSync(t.Context(), large).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
	}
	receives(t, c.Admin(), 100, "0:1 2:1 4:1")
	receives(t, c.Admin(), 100, "6:1 8:1 10:1")
	receives(t, c.Admin(), 1, "12:1")
	c.Admin().Do("POST", receivePath+"&wait=0s", "").Want(200, `"offset":14`)
}

// startPoll starts a long poll, and returns a channel for its status, which is 0 without a response.
func startPoll(ctx context.Context, k webtest.Client, group string) <-chan int {
	status := make(chan int, 1)
	request := k.Request("POST", "/t/jobs/receive?wait=5m&group="+group, nil).WithContext(ctx)
	go func() {
		defer close(status)
		if response, err := http.DefaultTransport.RoundTrip(request); err == nil {
			response.Body.Close()
			status <- response.StatusCode
		}
	}()
	return status
}

func awaitPolls(t *testing.T, k webtest.Client, n int) {
	t.Helper()
	line := fmt.Sprintf("\nmillrace_http_streams %d\n", n)
	webtest.Eventually(t, line, func() bool { return strings.Contains(k.Get("/metrics").Body, line) })
}

func TestLongPollsLockOnlyWhatTheyReturn(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1)
	k := c.Admin()
	ctx, disconnect := context.WithCancel(t.Context())
	startPoll(ctx, k, "workers")
	awaitPolls(t, k, 1)
	served := startPoll(t.Context(), k, "workers")
	awaitPolls(t, k, 2)
	disconnect()
	awaitPolls(t, k, 1)
	postRecords(k, "/t/jobs", strings.Repeat(`{"value":1}`+"\n", 3)).Want(200)
	if status := <-served; status != 200 {
		t.Fatalf("the long poll: got %d, want 200", status)
	}
	receives(t, k, 10, "1:1 2:1")

	stopped := startPoll(t.Context(), k, "workers")
	awaitPolls(t, k, 1)
	c.Stop(0)
	if status := <-stopped; status != 200 {
		t.Errorf("a long poll at a stopping broker: got %d, want 200", status)
	}
}

func TestQueuesOfAUserAreLimited(t *testing.T) {
	if testing.Short() {
		t.Skip("creates many groups")
	}
	fullLimits := func(o *millrace.Options) { o.Files = 16384 }
	c := startJobs(t, webtest.Options{Secured: true, Change: fullLimits}, 1)
	k := c.Admin()
	for i := range 128 {
		c.ConfigureGroup(fmt.Sprint("group-", i), "share.auto.offset.reset=earliest")
		startPoll(t.Context(), k, fmt.Sprint("group-", i))
	}
	awaitPolls(t, k, 128)
	k.Do("POST", receivePath, "").Want(429, "128 share groups")
	for range 250 - 128 {
		startPoll(t.Context(), k, "group-0")
	}
	awaitPolls(t, k, 250)
	k.Do("POST", "/t/jobs/receive?group=group-0", "").Want(429, "250 streams")
}

func TestHTTPMembersLeaveKafkaWorkersAllPartitions(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 6)
	startPoll(t.Context(), c.Admin(), "workers")
	awaitPolls(t, c.Admin(), 1)
	q := kmsg.NewPtrShareGroupHeartbeatRequest()
	q.GroupID, q.MemberID, q.SubscribedTopicNames = "workers", "kafka", []string{"jobs"}
	a, err := q.RequestWith(t.Context(), c.Kafka())
	if err != nil || a.Assignment == nil {
		t.Fatalf("joining: got %+v, %v, want an assignment", a, err)
	}
	if got := a.Assignment.TopicPartitions; len(got) != 1 || len(got[0].Partitions) != 6 {
		t.Errorf("got the assignment %v, want all 6 partitions", got)
	}
}

func TestReceiptsOutliveTheirBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a lock to expire")
	}
	c := startJobs(t, webtest.Options{Brokers: 3}, 1)
	k := c.Admin()
	postJobs(k, "abcd")
	_, leader, _ := c.Brokers[0].Node().Gateway().Leader("jobs", 0)
	dies, other := int(leader-1), k.On(int(leader)%3)
	jobs := receives(t, k.On(dies), 4, "0:1 1:1 2:1 3:1")
	settleJob(other, "accept", jobs[3]).Want(200)
	if err := c.Brokers[dies].Close(); err != nil {
		t.Fatal(err)
	}
	c.Brokers[dies] = nil
	webtest.Eventually(t, "a renewal", func() bool { return settleJob(other, "renew", jobs[1]).Status == 200 })
	settleJob(other, "accept", jobs[1]).Want(200)
	settleJob(other, "accept", jobs[0]).Want(200)
	receives(t, other, 4, "2:2")
	wantRefused(other, jobs[2], 409, "stale")
}

func TestAnHTTPMemberStaysAsLongAsItsLocks(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for members to leave")
	}
	c := startJobs(t, webtest.Options{}, 1, "share.record.lock.duration.ms=60000")
	k := c.Admin()
	c.ConfigureGroup("idle", "share.auto.offset.reset=latest")
	// A member that began later and holds nothing shows when an idle one would have left.
	wantProtected := func() {
		t.Helper()
		k.Do("POST", "/t/jobs/receive?group=idle&wait=1s", "").Want(200)
		webtest.Eventually(t, "the deletion of an idle group", func() bool {
			_, err := c.Kadm().DeleteGroup(t.Context(), "idle")
			return err == nil
		})
		if _, err := c.Kadm().DeleteGroup(t.Context(), "workers"); !errors.Is(err, kerr.NonEmptyGroup) {
			t.Fatalf("deleting a group whose job is running: got %v, want NON_EMPTY_GROUP", err)
		}
	}
	postJobs(k, "a")
	j := receives(t, k, 1, "0:1")[0]
	wantProtected()
	c.Restart(0)
	webtest.Eventually(t, "a renewal", func() bool { return settleJob(k, "renew", j).Status == 200 })
	wantProtected()
}

func TestAnUnreadableJobHoldsUpOnlyItsPartition(t *testing.T) {
	if testing.Short() {
		t.Skip("decompresses a large batch many times")
	}
	c := startJobs(t, webtest.Options{}, 2)
	producer := c.Kafka(kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.ProducerBatchMaxBytes(64<<20),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	huge := &kgo.Record{Topic: "jobs", Value: make([]byte, 33<<20)}
	if err := producer.ProduceSync(t.Context(), huge).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for range 6 { // more than the delivery limit
		c.Admin().Do("POST", "/t/jobs?partition=1", "job").Want(200)
		c.Admin().Do("POST", receivePath, "").Want(200, `"partition":1`)
		c.Admin().Do("POST", receivePath, "").Want(500, "cannot read the batch at 0:0")
	}
}
