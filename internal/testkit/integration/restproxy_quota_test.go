package integration_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

func TestExceededQuotaGives429(t *testing.T) {
	c := start(t, 1, true)
	c.Topic("orders", 1)
	bob, cluster := c.User("bob"), clusterPath(c.Admin())
	c.Allow("bob", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "orders")
	c.Allow("bob", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "g")
	results, err := c.Kadm().AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("bob")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}, {Key: "consumer_byte_rate", Value: 1000}},
	}})
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	wantThrottled := func(r webtest.Response) {
		t.Helper()
		if seconds, _ := strconv.Atoi(r.Want(429, "quota").Header.Get("Retry-After")); seconds < 1 {
			t.Errorf("got Retry-After %q, want a number of seconds", r.Header.Get("Retry-After"))
		}
	}
	const small = `{"records":[{"value":1}]}`
	produce(bob, "json", "/topics/orders", `{"records":[{"value":"`+strings.Repeat("x", 500_000)+`"}]}`).Want(200)
	wantThrottled(produce(bob, "json", "/topics/orders", small))
	wantThrottled(send(bob, "POST", cluster+"/topics/orders/records", `{"value":{"type":"JSON","data":1}}`))
	produce(c.Admin(), "json", "/topics/orders", small).Want(200, `"offset":1`)

	const in = "/consumers/g/instances/one"
	send(bob, "POST", "/consumers/g", `{"name":"one","auto.offset.reset":"earliest","auto.commit.enable":false}`).Want(200)
	send(bob, "POST", in+"/assignments", `{"partitions":[{"topic":"orders","partition":0}]}`).Want(204)
	var last webtest.Response
	webtest.Eventually(t, "the consumer's quota", func() bool {
		last = bob.Get(in + "/records?timeout=50")
		return last.Status != 200
	})
	wantThrottled(last)
}
