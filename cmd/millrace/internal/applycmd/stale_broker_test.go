package applycmd

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/millracetest"
)

// changeThroughBrokerOne repeats a request until the response has no error, as during an election.
func changeThroughBrokerOne(c target, q kmsg.Request, code func(kmsg.Response) int16) {
	c.t.Helper()
	broker := c.direct().Admin.Kafka.Broker(1)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		a, err := broker.Request(c.t.Context(), q)
		if err == nil {
			err = kerr.ErrorForCode(code(a))
		}
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%T: got %v, want success", q, err)
		}
	}
}

func raiseRetention(c target, topic string) {
	c.t.Helper()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("999999999")}},
	}}
	changeThroughBrokerOne(c, q, func(a kmsg.Response) int16 {
		return a.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
	})
}

func deleteTopic(c target, topic string) {
	c.t.Helper()
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}
	changeThroughBrokerOne(c, q, func(a kmsg.Response) int16 {
		code := a.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode
		if code == kerr.UnknownTopicOrPartition.Code { // an attempt that timed out has deleted it
			return 0
		}
		return code
	})
}

// A broker that is cut off from its peers still responds to clients, with old metadata.
func TestStaleBrokerIsNotBelieved(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for timeouts")
	}
	t.Parallel()
	const deleted, raised = "topics: {deleted: }", "topics: {raised: {configs: {retention.ms: 1h}}}"
	cluster := millracetest.NewCluster(t, 3)
	c := target{t: t, address: cluster.Addrs()[2], dir: t.TempDir()}
	c.apply("a", deleted).want(ok)
	c.apply("b", raised).want(ok)
	cluster.MoveLeader("_millrace_apply", 0, 1)

	cluster.Partition([]int32{3})
	raiseRetention(c, "raised")
	deleteTopic(c, "deleted")
	for range 3 { // the client library takes the brokers in turn
		c.apply("a", deleted, "--dry-run").want(cli.ExitDrift, "+ topic deleted")
		c.apply("b", raised, "--dry-run").want(cli.ExitDrift, "DATA LOSS")
	}
	// The export is incomplete if broker 3, whose own configs it then lacks, is not fenced yet.
	r := c.run("export --no-schemas")
	if !strings.Contains(r.out, "999999999") || strings.Contains(r.out, "deleted:") {
		t.Errorf("got the export\n%s%s\nwant the raised retention, and not the deleted topic", r.out, r.err)
	}
}

func TestNoSuccessWithoutAController(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for timeouts")
	}
	t.Parallel()
	cluster := millracetest.NewCluster(t, 3)
	cluster.Topic("orders", 1)
	c := target{t: t, address: cluster.Addrs()[0], dir: t.TempDir()}
	for _, address := range cluster.Addrs() { // each broker learns of the topic
		target{t: t, address: address}.run("config describe topic orders").want(ok)
	}
	cluster.Partition([]int32{1}, []int32{2})
	c.flags = []string{"--timeout", "5s"}
	c.apply("a", "topics: {orders: }", "--dry-run").want(cli.ExitTimeout, "has not confirmed")
	c.run("export --no-schemas").want(cli.ExitInconclusive, "orders:", "any recent changes")
}
