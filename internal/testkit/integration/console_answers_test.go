package integration_test

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/server/web/webtest"
)

// produceAged writes records with one key to a partition in one batch, each with one of the ages.
func produceAged(t *testing.T, c *webtest.Cluster, topic string, partition int32, key string, ages ...time.Duration) {
	t.Helper()
	k := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing())
	defer k.Close()
	for _, age := range ages {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key), Timestamp: time.Now().Add(-age)}
		k.Produce(t.Context(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("producing: got %v, want no error", err)
			}
		})
	}
	noError(t, k.Flush(t.Context()))
}

func aged(n int, age time.Duration) []time.Duration { return slices.Repeat([]time.Duration{age}, n) }

// unescaped returns a response whose body has no HTML escapes.
func unescaped(r webtest.Response) webtest.Response {
	r.Body = html.UnescapeString(r.Body)
	return r
}

func TestResetCoversPartitionsWithoutACommit(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	c.Topic("sales", 3)
	produceAged(t, c, "sales", 0, "old", aged(1200, time.Hour)...)
	commitOffset(t, c, "billing", "sales", 1200)
	for _, partition := range []int32{0, 2} {
		produceAged(t, c, "sales", partition, "new", aged(100, time.Minute)...)
	}
	k.Get("/ui/groups/billing").Want(200, "≥ 100", "The lag omits sales:2,", "1–3 of 3 partitions",
		"No committed offset, so the lag is unknown", "No committed offset, and no records")

	const path = "/ui/groups/billing/reset"
	k.Form(path).Submit("strategy", "to-latest").Want(200, "1 of 1 partition", "leaves out sales:1,2,")
	k.Form(path).Submit("strategy", "to-earliest").Want(200, "3 of 3 partitions")
	k.Form(path).Submit("strategy", "to-earliest", "topics", "sales:0").Want(200, "1 of 1 partition")
	k.Form(path).Submit("strategy", "to-offset", "value", "1,000").Want(200, "<strong>1,000</strong>")
	preview := k.Form(path).Submit("strategy", "to-datetime", "value", "30m").
		Want(200, "3 of 3 partitions", "<small>No committed offset</small>", "reads 100 records and skips 0 in 2")
	preview.Form().Submit("confirm", "billing").Want(303)
	k.Get("/ui/groups/billing?json").Want(200, `"lag":200,"lagIncomplete":false`)
}

func TestBehindIsTheAgeOfTheRecord(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	produceAged(t, c, "orders", 0, "k", 65*time.Hour, 11*time.Hour, time.Hour)
	commitOffset(t, c, "billing", "orders", 1)
	var page struct{ BehindSeconds float64 }
	webtest.Eventually(t, "an age", func() bool {
		c.Admin().Get("/ui/groups/billing?json").Want(200).JSON(&page)
		return page.BehindSeconds > 0
	})
	if hours := int(page.BehindSeconds / 3600); hours != 11 {
		t.Errorf("got %d hours behind, want 11", hours)
	}
}

func searchRows(k webtest.Client, topic, query string) (rows []string) {
	var page struct{ Records []browse.Match }
	k.Get("/ui/topics/" + topic + "/records?json&" + query).Want(200).JSON(&page)
	for _, m := range page.Records {
		rows = append(rows, fmt.Sprint(m.Partition, "@", m.Offset))
	}
	return rows
}

func TestSearchOrderHoldsAcrossPartitions(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	// In "backfill" the records after the newest match are older than all others.
	for topic, later := range map[string]time.Duration{"states": time.Second, "backfill": 5 * time.Hour} {
		c.Topic(topic, 2)
		produceAged(t, c, topic, 0, "K", time.Hour)
		produceAged(t, c, topic, 1, "K", time.Minute)
		produceAged(t, c, topic, 1, "other", aged(2000, later)...)
		if got := searchRows(k, topic, "key=K"); !slices.Equal(got, []string{"1@0", "0@0"}) {
			t.Errorf("%s, newest first: got %v, want 1@0 and 0@0", topic, got)
		}
	}

	c.Topic("pages", 2)
	produceAged(t, c, "pages", 0, "other", aged(2000, 3*time.Hour)...)
	produceAged(t, c, "pages", 0, "K", aged(60, 2*time.Hour)...)
	produceAged(t, c, "pages", 1, "K", aged(60, time.Hour)...)
	produceAged(t, c, "pages", 1, "other", aged(2000, time.Minute)...)
	for from, want := range map[string][2]string{"newest": {"1@59", "1@10"}, "oldest": {"0@2000", "0@2049"}} {
		got := searchRows(k, "pages", "filter=key%3D%3D%22K%22&from="+from)
		if len(got) != 50 || got[0] != want[0] || got[49] != want[1] {
			t.Errorf("%s first: got %v, want 50 rows from %s to %s", from, got, want[0], want[1])
		}
	}
}

func TestSearchTakesWhatPagesShow(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	c.Topic("orders", 1)
	produceAged(t, c, "orders", 0, "\x00\xff\x1a", 48*time.Hour)
	produceAged(t, c, "orders", 0, "ab", 0)
	yesterday := time.Now().UTC().Add(-24 * time.Hour).Format("2006-01-02+15:04")
	for query, want := range map[string]string{
		"key=00+ff+1a": "0@0", "key=61+62": "", "key=61+62&key-format=hex": "0@1",
		"filter=timestamp>=%22" + yesterday + "%22": "0@1", "filter=%22" + yesterday + "%22>timestamp": "0@0",
		"filter=timestamp>%222001-02%22": "0@1 0@0",
	} {
		if got := strings.Join(searchRows(k, "orders", query), " "); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	k.Get(ordersPage+"records?filter=timestamp>%22soon%22").Want(422, "is not a time such as")
	k.Get(ordersPage+"records?filter=timestamp==%222026-01-31%22").Want(422, "only the beginning of a time")

	const hidden = `id="search-export" hidden`
	lacks(t, k.Get(ordersPage+"records?key=ab").Want(200, `id="search-export"`), hidden)
	unjudged := ordersPage + "records?filter=key>5"
	k.Get(unjudged+"&json").Want(200, `"noExport":true`)
	awaitPage(t, k, strings.TrimPrefix(unjudged, "/ui/"), hidden, "cannot be exported")
}

func TestReadUncommittedGroupIsNotBlocked(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	open := c.Kafka(kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
	noError(t, open.BeginTransaction())
	for range 3 {
		noError(t, open.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	k := admin.NewClient(c.Kafka(), time.Minute)
	for offset, want := range map[int64]int{0: 1, 2: 0} {
		group := fmt.Sprint("at-", offset)
		commitOffset(t, c, group, "orders", offset)
		g, err := k.DescribeGroup(t.Context(), group)
		noError(t, err)
		if got := k.BlockingTransactions(t.Context(), g); len(got) != want {
			t.Errorf("a group at offset %d: got the blocked partitions %+v, want %d", offset, got, want)
		}
	}
}

func TestConfigFormsShowWhatValuesMean(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	for _, broker := range []string{"all", "1"} {
		k.Get("/ui/brokers/"+broker+"/configs/log.retention.ms").Want(200, "which is 7 days (from log.retention.hours)")
	}
	create := k.Form("/ui/new-topic").With("name", "short")
	create.Submit("configs", "retention.ms=1d\nretention.ms=2d").Want(422, "given twice")
	create.Submit("configs", "max.message.bytes=5GB").Want(422, "cannot exceed 2147483647, which is 2.1 GB")
	asked := create.Submit("configs", "retention.ms=30").Want(200, "is only 30ms", "as in 30d", "Create topic anyway")
	k.Get("/ui/topics/short").Want(404)
	asked.Form().Submit("configs", "retention.ms=604800").Want(200, "is only 10m4.8s").Form().Submit().Want(303)

	produceAged(t, c, "short", 0, "k", 0)
	k.Form("/ui/brokers/all/configs/log.retention.ms").Submit("value", "1h").
		Want(200, "log.retention.ms of all brokers")
	lacks(t, k.Form("/ui/topics/short/configs/retention.bytes").Submit("value", "100KB").
		Want(200, "frees nothing in a partition with one segment"), "at once")
	c.Topic("compacted", 1, "cleanup.policy", "compact")
	lacks(t, k.Form("/ui/topics/compacted/configs/retention.ms").Submit("value", "1h").Want(200, "has no effect"),
		"can remove records", "to confirm")

	const limit = "/ui/brokers/all/configs/message.max.bytes"
	k.Form(limit).Submit("value", "5GB").Want(422, "cannot exceed 2147483647")
	k.Form(limit).Submit("value", "10").Want(200, "is only 10 B").Form().Submit().Want(303)
	lacks(t, awaitPage(t, k, "", "refuses every record", `href="`+limit), "No problems")
}

func TestPagesWhileBrokersFail(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}})
	k := c.Admin()
	created, err := c.Kadm().CreateTopics(t.Context(), 3, 1, nil, "single")
	noError(t, err)
	noError(t, created.Error())
	c.Topic("triple", 1)
	var onThird int32
	webtest.Eventually(t, "a partition on broker 3", func() bool {
		topics, _ := c.Kadm().ListTopics(t.Context(), "single")
		for _, p := range topics["single"].Partitions {
			if p.Leader == 3 {
				onThird = p.Partition
				return true
			}
		}
		return false
	})
	offline := func() (found admin.Finding) {
		var page struct{ Findings []admin.Finding }
		if r := k.Get("/ui/?json"); r.Status == 200 {
			r.JSON(&page)
		}
		if i := slices.IndexFunc(page.Findings, func(f admin.Finding) bool { return f.Kind == "offline" }); i >= 0 {
			return page.Findings[i]
		}
		return found
	}
	c.Stop(2)
	webtest.Eventually(t, "a partition without a leader", func() bool { return !offline().Since.IsZero() })
	preview := k.Form("/ui/topics/single/configs/retention.ms").Submit("value", "1h")
	preview.Want(200, "(a partition has no leader, or its leader did not respond)")

	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("single", onThird, []int32{1})
	_, err = c.Kadm().AlterPartitionAssignments(t.Context(), move)
	noError(t, err)
	lacks(t, awaitPage(t, k, "brokers/reassignments", "Size unknown"), "0 B of 0 B")

	second := time.Now()
	c.Stop(1)
	webtest.Eventually(t, "the time of the second failure", func() bool {
		f := offline()
		return f.Since.After(second) && !f.SomeSince.IsZero() && f.SomeSince.Before(second)
	})
}

func TestButtonsThatWouldFailAreNotOffered(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	k := c.Admin()
	for _, schema := range []string{`"int"`, `"long"`} {
		post(k, "/ui/new-schema", "subject=s&type=AVRO&register=on&schema="+schema).Want(303)
	}
	lacks(t, k.Get("/ui/topics/_schemas").Want(200), "Add partitions", "/empty")
	c.Topic("compacted", 1, "cleanup.policy", "compact")
	lacks(t, k.Get("/ui/topics/compacted").Want(200, "Add partitions"), "/empty")
	lacks(t, c.User("reader").Get("/ui/topics").Want(200), "Create topic")

	post(k, "/ui/schemas/s/delete?version=2", "confirm=s").Want(303)
	k.Get("/ui/schemas/s/compare?json").Want(200, `"from":"Version 1`, `"to":"Version 2`)
}

func TestDeadLettersShowTheirSourceAndReplay(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k, e := c.Admin(), &formTest{t: t, cluster: c, name: "jobs"}
	e.steps([]string{"topic", "queue", "reject", "queues/NAME/replay topic=dlq.NAME&apply=on", "reject"})
	k.Get("/ui/queues").Want(200, "1–1 of 1 queue<")
	k.Get("/ui/queues/jobs").Want(200, "Replay dead letters")
	var page struct{ Records []browse.Match }
	k.Get("/ui/topics/dlq.jobs/records?json&from=oldest").Want(200).JSON(&page)
	for i, want := range []bool{false, true} {
		l := page.Records[i].Letter
		if l == nil || l.Topic != "jobs" || l.Reason == "" || l.AwaitsReplay == nil || *l.AwaitsReplay != want {
			t.Errorf("letter %d: got %+v, want its topic, a reason, and AwaitsReplay %t", i, l, want)
		}
	}
	k.Get("/ui/topics/dlq.jobs/records").Want(200, "Offset 0 of jobs-0, in queue jobs: ", "Not replayed", "Replayed or")

	c.ConfigureGroup("jobs", "errors.deadletterqueue.topic.name=")
	lacks(t, k.Get("/ui/queues/jobs").Want(200), "Replay dead letters")
}
