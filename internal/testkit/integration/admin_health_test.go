package integration_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/api/health"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

func TestCauseOfAWarningNeedsDescribeOnItsTopic(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{"table.url": "file://" + t.TempDir()}})
	c.Topic("orders", 1, "table.commit.interval.ms", "100")
	if err := c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.NewClient(c.Kafka(), time.Minute).DeleteRecords(t.Context(), []string{"orders"}, admin.Cutoff{Offset: 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Kadm().AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "table.enable", Value: new("true")}}, "orders"); err != nil {
		t.Fatal(err)
	}
	c.User("monitor")
	c.Allow("monitor", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	credentials := scram.Auth{User: "monitor", Pass: webtest.Password("monitor")}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.SASL(credentials.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	monitor := admin.NewClient(client, time.Minute)
	causeOfGap := func() (cause string) {
		webtest.Eventually(t, "a gap in the table", func() bool {
			report, err := monitor.Health(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(report.Warnings, health.TableGap.Is)
			if i >= 0 {
				cause = report.Warnings[i].Cause
			}
			return i >= 0
		})
		return cause
	}
	if got := causeOfGap(); !strings.Contains(got, "needs DESCRIBE") {
		t.Errorf("without an ACL for the topic: got the cause %q, want it withheld", got)
	}
	c.Allow("monitor", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	if got := causeOfGap(); got != health.TableGap.Cause {
		t.Errorf("with an ACL for the topic: got the cause %q, want %q", got, health.TableGap.Cause)
	}
}
