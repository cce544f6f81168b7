package main

import (
	"encoding/json"
	"errors"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// awaitTopClient repeats act until `top --json` lists a client that satisfies ok. A sample covers only the last seconds.
func awaitTopClient(t *testing.T, addr, id string, act func(), ok func(*admin.TopClient) bool) (found admin.TopClient) {
	t.Helper()
	webtest.Eventually(t, "top lists "+id, func() bool {
		act()
		var top admin.Top
		r := millrace("", "top", "--json", "--brokers", addr)
		if err := json.Unmarshal([]byte(r.out), &top); err != nil {
			t.Fatalf("got %+v and error %v, want a sample", r, err)
		}
		i := slices.IndexFunc(top.Clients, func(c admin.TopClient) bool { return c.ClientID == id })
		if i >= 0 {
			found = top.Clients[i]
		}
		return i >= 0 && ok(&found)
	})
	return found
}

func sendForTop(t *testing.T, producer *kgo.Client, r kgo.Record) {
	t.Helper()
	if err := producer.ProduceSync(t.Context(), &r).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestTopMergesBrokersAndItsQuotaCommandThrottles(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("the command is for a POSIX shell")
	}
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	c.Topic("t", 3)
	const id = `-it's "$HOME" <b>`
	addr := c.Brokers[0].Addr()
	producer := c.Kafka(kgo.ClientID(id), kgo.SoftwareNameAndVersion("lib", "1.2"), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	send := func() { sendForTop(t, producer, kgo.Record{Topic: "t", Value: make([]byte, 50_000)}) }
	got := awaitTopClient(t, addr, id, send, func(c *admin.TopClient) bool { return len(c.Brokers) > 1 && len(c.Topics) > 0 })
	want := adminapi.ClientIdentity{User: "ANONYMOUS", ClientID: id, Address: "127.0.0.1", Library: "lib", Version: "1.2"}
	if got.ClientIdentity != want || got.Topics[0].Topic != "t" || int(got.BatchBytes)/1000 != 50 || got.BytesIn < got.Topics[0].BytesIn {
		t.Errorf("got %+v, want %+v with batches of 50 KB to t", got, want)
	}
	words, err := exec.Command("sh", "-c", `printf '%s\n' `+got.Quota.Command).Output()
	if err != nil {
		t.Fatalf("%s: %v", got.Quota.Command, err)
	}
	if r := millrace("", strings.Split(strings.TrimSpace(string(words)), "\n")[1:]...); r.code != cli.ExitOK {
		t.Fatalf("%s: got %+v, want success", got.Quota.Command, r)
	}
	awaitTopClient(t, addr, id, send, func(c *admin.TopClient) bool { return c.ThrottleMs > 0 })

	millrace("", "top", "--broker", "9", "--brokers", addr).wantError(t, cli.ExitNotFound, "broker 9 does not exist")
	c.Stop(2)
	webtest.Eventually(t, "top names broker 3 alone", func() bool {
		r := millrace("", "top", "--brokers", addr)
		return r.code == cli.ExitInconclusive && strings.Contains(r.out, "on brokers 1 and 2") &&
			strings.Contains(r.out, "the clients of broker 3 are unknown")
	})
}

func TestTopFindsOldRecordsOnlyInABacklog(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 1})
	c.Topic("t", 1)
	producer := c.Kafka(kgo.ProducerBatchCompression(kgo.NoCompression()))
	old := kgo.Record{Topic: "t", Value: make([]byte, 900_000), Timestamp: time.Now().Add(-2 * time.Hour)}
	for range 3 {
		sendForTop(t, producer, old)
	}
	readFrom := func(id string, offset int64) func() {
		return func() {
			consumer := c.Kafka(kgo.ClientID(id), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(offset)}}))
			defer consumer.Close()
			consumer.PollFetches(t.Context())
		}
	}
	addr := c.Brokers[0].Addr()
	got := awaitTopClient(t, addr, "replay", readFrom("replay", 0), func(c *admin.TopClient) bool { return len(c.Advice) > 0 })
	if a := got.Advice[0]; a.Kind != admin.AdviceOldRecords || a.Topic != "t" || a.AgeSeconds/3600 != 2 {
		t.Errorf("got %+v, want records of t that are two hours old", a)
	}
	got = awaitTopClient(t, addr, "tail", readFrom("tail", 2), func(c *admin.TopClient) bool { return c.BytesOut > 50_000 })
	if len(got.Advice) != 0 {
		t.Errorf("got %+v for a consumer at the end, want no advice", got.Advice)
	}
}

func TestTopShowsOnlyWhatTheUserMayDescribe(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 1, Secured: true})
	c.Topic("secret-topic", 1)
	as := func(user string) admin.Client {
		c.User(user)
		k, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()),
			kgo.SASL(scram.Auth{User: user, Pass: webtest.Password(user)}.AsSha256Mechanism()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(k.Close)
		return admin.NewClient(k, hang)
	}
	ann, operator, root := as("ann"), as("operator"), admin.NewClient(c.Kafka(), hang)
	c.Allow("operator", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	sample := func(k admin.Client) string {
		top, err := k.Top(t.Context(), admin.TopQuery{})
		text, _ := json.Marshal(top)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	misbehave := func() {
		for range 8 {
			producer := c.Kafka(kgo.ClientID("sender"))
			sendForTop(t, producer, kgo.Record{Topic: "secret-topic"})
			producer.Close()
		}
		member := c.Kafka(kgo.ClientID("member"))
		defer member.Close()
		for range 70 {
			if _, err := (&kmsg.HeartbeatRequest{Group: "secret-group", MemberID: "m"}).RequestWith(t.Context(), member); err != nil {
				t.Fatal(err)
			}
		}
	}
	complete := func(text string) bool {
		return strings.Contains(text, `"producer-per-send"`) && strings.Contains(text, "Heartbeat gets UNKNOWN_MEMBER_ID")
	}
	var all, withoutNames, own string
	webtest.Eventually(t, "both pieces of advice", func() bool {
		misbehave()
		all, own, withoutNames = sample(root), sample(ann), sample(operator)
		return complete(all) && complete(withoutNames)
	})
	if !strings.Contains(all, "to topic secret-topic") || !strings.Contains(all, "in group secret-group") {
		t.Errorf("a super user got %s, want the topic and the group", all)
	}
	if strings.Contains(withoutNames, "secret") {
		t.Errorf("with DESCRIBE on the cluster got %s, want no topic and no group", withoutNames)
	}
	if !strings.Contains(own, `"ownOnly":true`) || strings.Count(own, `"user":`) != strings.Count(own, `"user":"ann"`) {
		t.Errorf("without ACLs got %s, want only ann's clients", own)
	}
	for _, c := range []struct {
		q    admin.TopQuery
		want error
	}{
		{admin.TopQuery{User: "User:ann"}, nil},
		{admin.TopQuery{User: webtest.Admin}, kerr.ClusterAuthorizationFailed},
		{admin.TopQuery{Topic: "secret-topic"}, kerr.TopicAuthorizationFailed},
	} {
		if _, err := ann.Top(t.Context(), c.q); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v, want %v", c.q, err, c.want)
		}
	}
}

func TestTopUsage(t *testing.T) {
	for flag, want := range map[string]string{"--sort=size": "want one of bytes", "--limit=-1": "negative", "--topic=": "is empty"} {
		t.Run(flag, func(t *testing.T) { millrace("", "top", flag).wantError(t, cli.ExitUsage, want) })
	}
}
