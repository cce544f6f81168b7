package integration_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

func receiveOne(t *testing.T, k webtest.Client, query string, texts ...string) httpJob {
	t.Helper()
	jobs := jobsOf(t, k.Do("POST", receivePath+query, "").Want(200, texts...).Body)
	if len(jobs) != 1 {
		t.Fatalf("a receive with %s: got %v, want one job", query, jobs)
	}
	return jobs[0]
}

func settleWith(k webtest.Client, action string, j httpJob, query string) webtest.Response {
	j.Receipt += query
	return settleJob(k, action, j)
}

func TestWorkersChooseLocksAndDelays(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, "millrace.share.order=key")
	k := c.Admin()
	postJobs(k, "abab")
	long := receiveOne(t, k, "&lock=12h", `"lock_ms":43200000`)
	delayed := receiveOne(t, k, "&lock=1h")
	for _, query := range []string{"&lock=13h", "&lock=0s", "&lock=5", "&lock=", "&delay=1s"} {
		settleWith(k, "renew", long, query).Want(400)
	}
	settleWith(k, "release", delayed, "&delay=-1s").Want(400)
	settleWith(k, "release", delayed, "&delay=2d").Want(200)
	c.Restart(0)
	webtest.Eventually(t, "a renewal", func() bool { return settleJob(k, "renew", long).Status == 200 })
	settleJob(k, "renew", long).Want(200, `"lock_ms":43200000`)
	receives(t, k, 4, "")
	settleJob(k, "accept", delayed).Want(409, `"finished":false`)
	c.ConfigureGroup("workers", "millrace.share.backoff.max.ms=60000")
	settleWith(k, "release", long, "&delay=61s").Want(400, "millrace.share.backoff.max.ms")
	settleWith(k, "renew", long, "&lock=1s").Want(200, `"lock_ms":1000`)
	receives(t, k, 4, "0:2")
}

func TestAnOperatorsMaximumLimitsLocks(t *testing.T) {
	t.Parallel()
	const limit = "group.share.max.record.lock.duration.ms"
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{limit: "60000"}})
	c.Topic("jobs", 1)
	c.ConfigureGroup("workers", "share.auto.offset.reset=earliest")
	c.Admin().Do("POST", receivePath+"&lock=61s", "").Want(400, limit)
	c.Admin().Do("POST", receivePath+"&lock=60s&wait=0s", "").Want(200)
}

func TestAReceiveAcceptsTheJobBefore(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, "millrace.share.order=key")
	k := c.Admin()
	postJobs(k, strings.Repeat("a", 20))
	first := receiveOne(t, k, "")
	last := first
	for offset := 1; offset < 20; offset++ {
		last = receiveOne(t, k, "&wait=0s&accept="+last.Receipt, fmt.Sprintf(`"offset":%d,`, offset))
	}
	postJobs(k, "b")
	k.Do("POST", receivePath+"&accept="+first.Receipt, "").Want(409, `"finished":true`)
	receives(t, k, 1, "20:1")
	k.Do("POST", receivePath+"&wait=0s&array&accept="+last.Receipt, "").Want(200, "[]")
	k.Do("POST", "/t/jobs/accept?group=workers", `["`+last.Receipt+`"]`).Want(409, `"finished":true,"results":[`)

	c.Topic("other", 1)
	k.Do("POST", "/t/other/receive?group=workers&wait=0s", "").Want(200)
	k.Do("POST", "/t/other/accept?group=workers&receipt="+first.Receipt, "").Want(409, `not in this topic"}`)
}

func TestAReceiveNeedsAQueueOrAChosenStart(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1)
	c.Topic("other", 1)
	k, operator := c.Admin(), admin.NewClient(c.Kafka(), time.Minute)
	postJobs(k, "a")
	k.Do("POST", "/t/jobs/receive?group=new", "").Want(404, "millrace queue create new jobs")
	if kind, err := operator.GroupType(t.Context(), "new"); kind != "" || err != nil {
		t.Fatalf("got a group of the type %q and the error %v, want none", kind, err)
	}
	request := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	request.GroupID = "new"
	request.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "jobs", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
	}
	if _, err := request.RequestWith(t.Context(), c.Kafka()); err != nil {
		t.Fatal(err)
	}
	k.Do("POST", "/t/jobs/receive?group=new", "").Want(200, `"offset":0`)
	k.Do("POST", "/t/other/receive?group=new", "").Want(404, "millrace queue create new other")
}

func TestAFirstReceiveReportsSkippedRecords(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 3)
	c.ConfigureGroup("new", "share.auto.offset.reset=latest")
	k := c.Admin()
	postJobs(k, "abcde")
	for _, want := range []string{"5", ""} {
		r := k.Do("POST", "/t/jobs/receive?group=new&wait=0s", "").Want(200)
		if got := r.Header.Get("Skipped-Records"); got != want {
			t.Errorf("got Skipped-Records %q, want %q", got, want)
		}
	}
}

func TestVerbatimFormatsKeepEveryByte(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1)
	k := c.Admin()
	values := []string{"1234567890123456789", ` {"a": 1}`, "", "\x00\n", "\xff"}
	for _, value := range values {
		k.Do("POST", "/t/jobs", value).Want(200)
	}
	k.Get("/t/jobs?format=text&array").Want(200, `"value":"1234567890123456789"`, `},{`, "not UTF-8")
	for _, format := range []string{"text", "base64"} {
		c.Topic(format, 1)
		postRecords(k, "/t/"+format, k.Get("/t/jobs?format="+format).Body).Want(200)
		if got, want := k.Get("/t/"+format).Body, k.Get("/t/jobs").Body; got != want {
			t.Errorf("a copy in %s: got %s, want %s", format, got, want)
		}
	}
	postRecords(k, "/t/jobs", `{"value":"!","format":"base64"}`).Want(422, "not base64")
}

func TestReadersAreToldOfDeletedRecords(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1)
	k := c.Admin()
	postJobs(k, "abcde")
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 1, -1)
	if err := c.Kadm().CommitAllOffsets(t.Context(), "readers", offsets); err != nil {
		t.Fatal(err)
	}
	offsets.AddOffset("jobs", 0, 3, -1)
	if _, err := c.Kadm().DeleteRecords(t.Context(), offsets); err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]string{"0:1": "0:1-2", "0:3": "", "earliest": ""} {
		if got := k.Get("/t/jobs?from=" + from).Header.Get("Deleted-Records"); got != want {
			t.Errorf("from %s: got Deleted-Records %q, want %q", from, got, want)
		}
	}
	const want = ": connected\n\nevent: deleted\ndata: " + `{"partition":0,"first":1,"last":2}` + "\n\nid: 0:4"
	for _, query := range []string{"from=0:1", "group=readers"} {
		request := k.Request("GET", "/t/jobs?"+query, nil)
		request.Header.Set("Accept", "text/event-stream")
		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		start, err := io.ReadAll(io.LimitReader(response.Body, 2*int64(len(want))))
		response.Body.Close()
		if got := strings.ReplaceAll(string(start), ": keep-alive\n\n", ""); !strings.HasPrefix(got, want) {
			t.Errorf("a stream with %s: got %q, %v, want it to begin with %q", query, got, err, want)
		}
	}
}

func TestIdleWorkersDoNotLockOutProducers(t *testing.T) {
	for streams, secured := range map[int]bool{8: true, 32: false} {
		t.Run(fmt.Sprint(streams), func(t *testing.T) {
			fewFiles := func(o *millrace.Options) { o.Files = 512 }
			k := startJobs(t, webtest.Options{Secured: secured, Change: fewFiles}, 1).Admin()
			for range streams {
				startPoll(t.Context(), k, "workers")
			}
			awaitPolls(t, k, streams)
			k.Do("POST", receivePath, "").Want(429, "streams")
			chunked := k.Request("POST", "/t/jobs", io.MultiReader(strings.NewReader("job")))
			response, err := http.DefaultTransport.RoundTrip(chunked)
			if err != nil || response.StatusCode != 200 {
				t.Fatalf("a chunked upload: got %v, %v, want 200", response, err)
			}
			response.Body.Close()
			awaitPolls(t, k, streams-1)
		})
	}
}

func TestOneGroupServesManyTopics(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	k := c.Admin()
	names := make([]string, 1000)
	if testing.Short() {
		names = names[:210] // more than a group has members
	}
	for i := range names {
		names[i] = fmt.Sprint("jobs-", i)
	}
	if _, err := c.Kadm().CreateTopics(t.Context(), 1, 1, nil, names...); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		k.Do("POST", "/t/"+name+"/receive?group=workers&wait=0s", "").Want(200)
	}
	served := startPoll(t.Context(), k, "workers")
	awaitPolls(t, k, 1)
	if _, err := c.Kadm().DeleteTopic(t.Context(), names[0]); err != nil {
		t.Fatal(err)
	}
	postJobs(k, "a")
	if status := <-served; status != 200 {
		t.Errorf("the long poll: got %d, want 200", status)
	}
	receives(t, k, 1, "")
	groups, err := c.Kadm().DescribeShareGroups(t.Context(), "workers")
	if got := len(groups["workers"].Members); err != nil || got != 1 {
		t.Errorf("got %d members, %v, want 1", got, err)
	}
}

func TestLongLocksDoNotUseUpMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("creates many groups")
	}
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	k := c.Admin()
	postJobs(k, "a")
	j := receiveOne(t, k, "&lock=12h")
	for i := range 130 {
		c.ConfigureGroup(fmt.Sprint(i), "share.auto.offset.reset=earliest")
		k.Do("POST", fmt.Sprint("/t/jobs/receive?lock=12h&group=", i), "").Want(200, "receipt")
	}
	settleJob(k, "accept", j).Want(200)
}

func TestGeneratedClient(t *testing.T) {
	python := os.Getenv("MILLRACE_OPENAPI_PYTHON")
	if python == "" {
		t.Skip("it needs a generator, which .ci/openapi/run installs")
	}
	c, dir := startJobs(t, webtest.Options{}, 1), t.TempDir()
	document, config := filepath.Join(dir, "api.json"), filepath.Join(dir, "config.yml")
	for path, text := range map[string]string{document: c.Admin().Get("/openapi.json").Body, config: "post_hooks: []"} {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, arguments := range [][]string{
		{"-m", "openapi_python_client", "generate", "--path", document, "--config", config, "--meta", "none",
			"--output-path", filepath.Join(dir, "generated")},
		{"../../../.ci/openapi/worker.py", c.URL(0)},
	} {
		command := exec.CommandContext(t.Context(), python, arguments...)
		command.Env = append(os.Environ(), "PYTHONPATH="+dir)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: got %v, want success:\n%s", arguments, err, out)
		}
	}
}
