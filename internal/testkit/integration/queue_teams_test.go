package integration_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
	"millrace/node/config"
)

// queueOwner returns the client of a user who owns the group workers, and may read the topics.
func queueOwner(t *testing.T, c *webtest.Cluster, topics ...string) admin.Client {
	const name = "shop"
	c.User(name)
	c.Allow(name, kmsg.ACLOperationAll, kmsg.ACLResourceTypeGroup, "workers")
	for _, topic := range topics {
		c.Allow(name, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, topic)
		c.Allow(name, kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeTopic, topic)
	}
	login := scram.Auth{User: name, Pass: webtest.Password(name)}.AsSha256Mechanism()
	k, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.SASL(login))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return admin.NewClient(k, time.Minute)
}

func setConfig(t *testing.T, k admin.Client, kind, resource, name, value string) error {
	t.Helper()
	r, err := admin.ParseConfigResource([]string{kind, resource})
	if err != nil {
		t.Fatal(err)
	}
	change := admin.ConfigChange{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value}
	return k.AlterConfigs(t.Context(), r, []admin.ConfigChange{change}, false)
}

// wantOutcome checks that an error has a text, or with "" that there is none.
func wantOutcome(t *testing.T, what string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("%s: got the error %v, want %q", what, err, text)
	}
}

func TestADeadLetterTopicNeedsWrite(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	shop := queueOwner(t, c)
	set := func(name, value string) error { return setConfig(t, shop, "group", "workers", name, value) }
	const refusal = `needs WRITE on the dead letter topic "dlq.payroll"`
	wantOutcome(t, "another team's topic", set(config.DeadLetterTopic, "dlq.payroll"), refusal)
	c.AwaitAudit("refused", "User:shop", "dlq.payroll")

	c.ConfigureGroup("workers", config.DeadLetterTopic+"=dlq.payroll")
	wantOutcome(t, "an unchanged value", set(config.DeadLetterTopic, "dlq.payroll"), "")
	wantOutcome(t, "another config", set("share.delivery.count.limit", "3"), "")
	wantOutcome(t, "copies of records", set(config.DeadLetterCopies, "true"), refusal)
	wantOutcome(t, "no topic", set(config.DeadLetterTopic, ""), "")

	c.Allow("shop", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "dlq.shop")
	wantOutcome(t, "its own topic", set(config.DeadLetterTopic, "dlq.shop"), "")

	postJobs(c.Admin(), "a")
	receiveOne(t, c.Admin(), "")
	wantOutcome(t, "copies of unreadable records", set(config.DeadLetterCopies, "true"), "need READ on one of")
	c.Allow("shop", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "jobs")
	wantOutcome(t, "copies of readable records", set(config.DeadLetterCopies, "true"), "")
}

func TestAnOperatorsHoldCoversOnlyTheFirstSubscription(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1, config.ShareRetentionHold+"=1000000")
	c.Topic("private", 1)
	shop, operator := queueOwner(t, c, "jobs", "private"), admin.NewClient(c.Kafka(), time.Minute)
	create := func(k admin.Client, topic string) error {
		q := admin.QueueRequest{Group: "workers", Topic: topic, Partitions: -1}
		q.Configs = map[string]string{config.DeadLetterTopic: ""}
		_, err := k.CreateQueue(t.Context(), q)
		return err
	}
	const applies, ignored = "workers holds back retention", "workers is ignored in topic private"
	wantOutcome(t, "the first topic", create(shop, "jobs"), "")
	c.Admin().Get("/ui/topics/jobs").Want(200, applies)
	wantOutcome(t, "the second topic", create(shop, "private"), "needs ALTER_CONFIGS on topic private")

	c.As("shop", webtest.Password("shop")).Do("POST", "/t/private/receive?group=workers&wait=0s", "").Want(200)
	c.Admin().Get("/ui/topics/private").Want(200, ignored)
	c.Admin().Get("/ui/queues/workers").Want(200, applies, ignored)
	c.Allow("owner", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "private")
	lacks(t, c.User("owner").Get("/ui/topics/private").Want(200, "a share group that you may not describe"), "workers")

	wantOutcome(t, "the operator's command", create(operator, "private"), "")
	c.Admin().Get("/ui/topics/private").Want(200, applies)
	wantOutcome(t, "lowering", setConfig(t, shop, "group", "workers", config.ShareRetentionHold, "5"), "")
	if got := c.AwaitAudit("changed", "User:shop", "workers"); got.ResourceType != "GROUP" {
		t.Errorf("got the audit line %+v, want one about the group", got)
	}
}

func TestADelayMustNotOutlastTheRetention(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, "share.delivery.count.limit=2")
	k, operator := c.Admin(), admin.NewClient(c.Kafka(), time.Minute)
	configure := func(name, value string) {
		wantOutcome(t, name, setConfig(t, operator, "topic", "jobs", name, value), "")
	}
	configure("retention.ms", "3600000")
	postJobs(k, "abc")
	job := receiveOne(t, k, "")
	settleWith(k, "release", job, "&delay=2h").Want(400, "retention.ms", config.ShareRetentionHold)
	settleWith(k, "release", job, "&delay=0s").Want(200)
	settleWith(k, "release", job, "&delay=2h").Want(409)
	last := receiveOne(t, k, "", `"delivery_count":2`)
	settleWith(k, "release", last, "&delay=2h").Want(200) // it is given up, and does not wait
	settleWith(k, "release", receiveOne(t, k, ""), "&delay=30m").Want(200)

	job = receiveOne(t, k, "")
	c.ConfigureGroup("workers", config.ShareRetentionHold+"=1000000")
	configure(config.ShareMaxHold, "0")
	settleWith(k, "release", job, "&delay=2h").Want(400, config.ShareMaxHold)
	configure(config.ShareMaxHold, "-1")
	settleWith(k, "release", job, "&delay=2h").Want(200)
}

func TestALockThatOutlastsTheRetentionWarns(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1)
	k, operator := c.Admin(), admin.NewClient(c.Kafka(), time.Minute)
	wantOutcome(t, "retention.ms", setConfig(t, operator, "topic", "jobs", "retention.ms", "3600000"), "")
	check := func(lock string, want bool) {
		t.Helper()
		postJobs(k, "a")
		received := k.Do("POST", receivePath+"&lock="+lock, "").Want(200)
		renewed := settleWith(k, "renew", jobsOf(t, received.Body)[0], "&lock="+lock).Want(200)
		for _, r := range []webtest.Response{received, renewed} {
			if got := r.Header.Get("Retention-Warning"); (got != "") != want {
				t.Errorf("a lock of %s with %s: got the warning %q, want one: %v", lock, r.Body, got, want)
			}
		}
	}
	check("30m", false)
	check("2h", true)
	c.ConfigureGroup("workers", config.ShareRetentionHold+"=1000000")
	check("2h", false)
	c.ConfigureGroup("workers", config.ShareRetentionHold+"=1")
	check("2h", true)
}

func TestDeadLettersAreCounted(t *testing.T) {
	c := startJobs(t, webtest.Options{}, 1, config.DeadLetterTopic+"=dlq.workers")
	c.Topic("dlq.workers", 2, "errors.deadletterqueue.group.enable", "true")
	k := c.Admin()
	postJobs(k, "abcd")
	for range 3 {
		settleJob(k, "reject", receiveOne(t, k, "")).Want(200)
	}
	for path, text := range map[string]string{
		"/ui/queues/workers": `<dd>3 <small>in <a href="/ui/topics/dlq.workers/records">`,
		"/metrics":           `millrace_queue_recent_dead_letters{group="workers",topic="jobs"} 3`,
	} {
		webtest.Eventually(t, path+" with "+text, func() bool { return strings.Contains(k.Get(path).Body, text) })
	}
}

func TestADeniedLetterTopicGetsNoAdviceOnTheHold(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	q := admin.QueueRequest{Group: "workers", Topic: "jobs", Partitions: -1}
	q.Configs = map[string]string{config.ShareRetentionHold: "1000000"}
	_, err := queueOwner(t, c, "jobs").CreateQueue(t.Context(), q)
	wantOutcome(t, "the creation", err, "needs WRITE on the dead letter topic")
	if refusal, ok := errors.AsType[*admin.Error](err); ok && strings.Contains(refusal.Hint, "--retention-hold") {
		t.Errorf("got the hint %q, want none about the hold", refusal.Hint)
	}
}

func TestARefusedQueueLeavesNoHold(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	shop := queueOwner(t, c, "jobs")
	q := admin.QueueRequest{Group: "workers", Topic: "jobs", Partitions: -1}
	q.Configs = map[string]string{config.DeadLetterTopic: "", config.ShareRetentionHold: "1000000"}
	_, err := shop.CreateQueue(t.Context(), q)
	wantOutcome(t, "with a hold", err, "needs ALTER_CONFIGS on topic jobs")
	delete(q.Configs, config.ShareRetentionHold)
	_, err = shop.CreateQueue(t.Context(), q)
	wantOutcome(t, "a repetition with the default", err, "needs ALTER_CONFIGS on topic jobs")
	q.Configs[config.ShareRetentionHold] = "0"
	_, err = shop.CreateQueue(t.Context(), q)
	wantOutcome(t, "without a hold", err, "")
	if got := shop.TopicHolds(t.Context(), "jobs").Holds; len(got) > 0 {
		t.Errorf("got the holds %v, want none", got)
	}
}

func TestTheDefaultHoldNeedsPermissionOrAMaximum(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	shop, operator := queueOwner(t, c, "jobs"), admin.NewClient(c.Kafka(), time.Minute)
	q := admin.QueueRequest{Group: "workers", Topic: "jobs", Partitions: -1}
	q.Configs = map[string]string{config.DeadLetterTopic: ""}
	done, err := shop.CreateQueue(t.Context(), q)
	refusal, _ := errors.AsType[*admin.Error](err)
	if done != nil || refusal == nil || !strings.Contains(refusal.Hint, "--retention-hold 0") {
		t.Fatalf("got %+v and the error %#v, want no change, and a refusal that names the flag", done, err)
	}
	wantOutcome(t, "a maximum", setConfig(t, operator, "topic", "jobs", config.ShareMaxHold, "5000"), "")
	_, err = shop.CreateQueue(t.Context(), q)
	wantOutcome(t, "with a maximum", err, "")
	if got := shop.TopicHolds(t.Context(), "jobs").Holds; len(got) != 1 || got[0].Effective != 5000 {
		t.Errorf("got the holds %v, want one of 5000 bytes", got)
	}
}

func TestAProducerLearnsOfDelaysWithoutDescribingConfigs(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	c.Topic("later", 1, admin.DeliverAtConfig, "timestamp")
	shop := queueOwner(t, c)
	for topic, want := range map[string]string{"jobs": "would run at once", "later": ""} {
		c.Allow("shop", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, topic)
		wantOutcome(t, topic, shop.CheckDelay(t.Context(), topic, time.Minute), want)
	}
}

func TestCopiesOfALaterTopicNeedPermission(t *testing.T) {
	c := startJobs(t, webtest.Options{Secured: true}, 1)
	c.Topic("dlq.shop", 1, "errors.deadletterqueue.group.enable", "true")
	c.Topic("secret", 1)
	shop, worker := queueOwner(t, c, "jobs"), c.User("worker")
	c.Allow("shop", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "dlq.shop")
	c.Allow("worker", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "workers")
	c.Allow("worker", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "jobs")
	c.Allow("worker", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "secret")
	wantOutcome(t, "the topic", setConfig(t, shop, "group", "workers", config.DeadLetterTopic, "dlq.shop"), "")
	wantOutcome(t, "copies", setConfig(t, shop, "group", "workers", config.DeadLetterCopies, "true"), "")

	letters := 0
	reject := func(topic, value string, wantCopy bool) {
		t.Helper()
		c.Admin().Do("POST", "/t/"+topic, value).Want(200)
		job := jobsOf(t, worker.Do("POST", "/t/"+topic+"/receive?group=workers&wait=60s", "").Want(200).Body)[0]
		worker.Do("POST", "/t/"+topic+"/reject?group=workers&receipt="+job.Receipt, "").Want(200)
		letters++
		var got string
		webtest.Eventually(t, "the letter of "+value, func() bool {
			got = c.Admin().Get("/t/dlq.shop").Body
			return strings.Count(got, "__dlq.errors.offset") == letters
		})
		if strings.Contains(got, value) != wantCopy {
			t.Errorf("got the letters %s, want a copy of %s: %v", got, value, wantCopy)
		}
	}
	reject("jobs", "readable", true)
	reject("secret", "confidential", false)
	c.Admin().Get("/t/dlq.shop").Want(200, "not permitted")

	q := admin.QueueRequest{Group: "workers", Topic: "secret", Partitions: -1}
	_, err := admin.NewClient(c.Kafka(), time.Minute).CreateQueue(t.Context(), q)
	wantOutcome(t, "the operator's command", err, "")
	reject("secret", "chosen", true)
}
