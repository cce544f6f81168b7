package integration_test

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// startActivity returns a secured broker on which the group billing lags in the topic orders, behind the open transaction payments.
func startActivity(t *testing.T, clock *webtest.WallClock) (_ *webtest.Cluster, transaction *kgo.Client) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true, Change: clock.Install, Properties: map[string]string{"transaction.state.log.num.partitions": "1"}})
	c.Topic("orders", 1)
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 0, -1)
	webtest.Eventually(t, "a commit", func() bool { return c.Kadm().CommitAllOffsets(t.Context(), "billing", offsets) == nil })
	k := c.Kafka(kgo.TransactionalID("payments"), kgo.TransactionTimeout(10*time.Minute))
	if err := errors.Join(k.BeginTransaction(), k.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr()); err != nil {
		t.Fatal(err)
	}
	return c, k
}

func activityClient(t *testing.T, c *webtest.Cluster, user string) admin.Client {
	k, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.SASL(scram.Auth{User: user, Pass: webtest.Password(user)}.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return admin.NewClient(k, time.Minute)
}

func TestReportShowsOnlyWhatTheUserMayDescribe(t *testing.T) {
	c, _ := startActivity(t, new(webtest.WallClock))
	everything := adminapi.ActivityQuery{History: true, Load: true, Topics: []string{"orders", "missing"}, AllTopics: true, Consumers: true, Lag: true}
	ofGroup := adminapi.ActivityQuery{History: true, Group: new("billing")}
	for _, test := range []struct {
		user string
		on   []kmsg.ACLResourceType
		// want are the parts of the two reports that are not empty.
		want string
	}{
		{"nobody", nil, " | "},
		{"topic", []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic}, " | "},
		{"group", []kmsg.ACLResourceType{kmsg.ACLResourceTypeGroup}, " | "},
		{"cluster", []kmsg.ACLResourceType{kmsg.ACLResourceTypeCluster}, "samples total | "},
		{"consumer", []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup}, "consumers lag | samples"},
		{"operator", []kmsg.ACLResourceType{kmsg.ACLResourceTypeCluster, kmsg.ACLResourceTypeTopic}, "samples topics total unstable | "},
	} {
		c.User(test.user)
		for _, on := range test.on {
			name := map[kmsg.ACLResourceType]string{kmsg.ACLResourceTypeTopic: "orders", kmsg.ACLResourceTypeGroup: "billing", kmsg.ACLResourceTypeCluster: "kafka-cluster"}[on]
			c.Allow(test.user, kmsg.ACLOperationDescribe, on, name)
		}
		k := activityClient(t, c, test.user)
		first, second := report(t, k, everything), report(t, k, ofGroup)
		if got := parts(t, first) + " | " + parts(t, second); got != test.want {
			t.Errorf("%s: got the parts %q, want %q, in %+v and %+v", test.user, got, test.want, first, second)
		}
	}
}

func report(t *testing.T, k admin.Client, q adminapi.ActivityQuery) (r *adminapi.ActivityReport) {
	webtest.Eventually(t, "a report", func() bool {
		r = k.Activity(t.Context(), q)[1]
		return r != nil
	})
	return r
}

// parts lists the fields of a report, except the two that depend on timing and need the same permission as total.
func parts(t *testing.T, r *adminapi.ActivityReport) string {
	var fields map[string]any
	text, err := json.Marshal(r)
	if err = errors.Join(err, json.Unmarshal(text, &fields)); err != nil {
		t.Fatal(err)
	}
	if r.Total != nil {
		delete(fields, "measured")
		delete(fields, "faults")
	}
	delete(fields, "listsUnknownLag") // it depends on the release, not on the user
	return strings.Join(slices.Sorted(maps.Keys(fields)), " ")
}

func TestLongTransactionIsAFinding(t *testing.T) {
	clock := new(webtest.WallClock)
	clock.Shift(-2 * time.Minute)
	c, producer := startActivity(t, clock)
	findings := func(k admin.Client) []admin.Finding {
		h, err := k.Health(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		all := k.Diagnose(t.Context(), h, admin.Activity{1: report(t, k, admin.DiagnosisQuery())})
		return slices.DeleteFunc(all, func(f admin.Finding) bool { return f.Kind != "long-transaction" })
	}
	k := activityClient(t, c, webtest.Admin)
	var got []admin.Finding
	webtest.Eventually(t, "the finding", func() bool {
		got = findings(k)
		return len(got) > 0
	})
	if f := got[0]; !f.Warning || time.Since(f.Since) < 2*time.Minute || !strings.Contains(f.Why, "orders") || !strings.Contains(f.Action, "transaction abort payments") {
		t.Errorf("got %+v, want a warning since two minutes ago that names the topic and the command", f)
	}

	c.User("bob")
	c.Allow("bob", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	c.Allow("bob", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	if got := findings(activityClient(t, c, "bob")); len(got) > 0 {
		t.Errorf("without DESCRIBE on the transactional ID: got %+v, want nothing", got)
	}
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := findings(k); len(got) > 0 {
		t.Errorf("after the commit: got %+v, want nothing", got)
	}
}
