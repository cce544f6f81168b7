package web_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web"
	"millrace/internal/server/web/webtest"
	"millrace/node"
)

func TestSecuredClusterActsAsTheUser(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3, Secured: true})
	var urls []string
	for i := range c.Brokers {
		urls = append(urls, serveSample(t, c, i, web.Config{}).URL())
	}
	c.Topic("orders", 3)
	alice := c.User("alice").At(urls[0])
	alice.Do("POST", "/sample/produce/orders/0", "x").Want(422, "AUTHORIZATION_FAILED")
	alice.Do("PUT", "/sample/change/orders", "").Want(403)

	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	for broker, url := range urls {
		for p := range 3 {
			alice.At(url).Do("POST", fmt.Sprint("/sample/produce/orders/", p), "x").Want(200, fmt.Sprintf("partition %d offset %d", p, broker))
		}
	}
	alice.Get("/sample/consume/orders?count=1").Want(422, "TOPIC_AUTHORIZATION_FAILED")
	c.Admin().At(urls[1]).Get("/sample/consume/orders?count=9").Want(200, "[0:1]", "[1:1]", "[2:1]")
	alice.Do("PUT", "/sample/change/orders", "").Want(200)
	if l := c.AwaitAudit("changed", "User:alice", "orders"); l.API != "PUT /sample/change/{topic}" || l.Change != "sampled" {
		t.Errorf("got the audit line %+v, want the route and the change", l)
	}
	for _, api := range []string{"Fetch", "PUT /sample/change/{topic}"} {
		webtest.Eventually(t, "the audited denial of "+api, func() bool {
			return slices.ContainsFunc(c.Audit(), func(l node.AuditLine) bool {
				return l.Event == "refused" && l.API == api && l.User == "User:alice" && l.Host == "127.0.0.1" && l.ClientID == "millrace-http"
			})
		})
	}

	alice.Do("POST", "/sample/relay/3", "hello", "Millrace-Relayed-User", "principal=User:admin").Want(200, "broker 3 got hello from User:alice at 127.0.0.1")
	alice.Do("POST", "/sample/relay/9", "").Want(502, "broker 9")

	login := c.Stranger().At(urls[0]).Do("POST", "/sample/login?name=alice&secret="+webtest.Password("alice"), "").Want(200)
	cookie, _, _ := strings.Cut(login.Header.Get("Set-Cookie"), ";")
	c.Stranger().At(urls[2]).Get("/sample/who/x", "Cookie", cookie).Want(200, "User:alice")
}

func TestBrokersWithUnreachableAddresses(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3, Change: func(o *millrace.Options) { o.Advertise = fmt.Sprintf("broker-%d.invalid:9092", o.NodeID) }})
	k := c.Admin().At(serveSample(t, c, 0, web.Config{}).URL())
	c.Topic("orders", 3)
	for p := range 3 {
		k.Do("POST", fmt.Sprint("/sample/produce/orders/", p), strings.Repeat("x", 300_000)).Want(200, "offset 0")
	}
	k.Get("/sample/consume/orders?count=3").Want(200, "[0:300000]", "[1:300000]", "[2:300000]")
}

// TestClientFollowsTopics uses a shared client across changes that franz-go would notice late or never.
func TestClientFollowsTopics(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin().At(serveSample(t, c, 0, web.Config{}).URL())
	k.Do("POST", "/sample/produce/orders/0", "x").Want(422, "UNKNOWN_TOPIC_OR_PARTITION")
	c.Topic("orders", 1)
	k.Do("POST", "/sample/produce/orders/0", "x").Want(200, "offset 0")
	k.Do("POST", "/sample/produce/orders/0", strings.Repeat("x", 2<<20)).Want(422, "MESSAGE_TOO_LARGE")
	if _, err := c.Kadm().DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	c.Topic("orders", 4, "max.message.bytes", "3000000")
	k.Do("POST", "/sample/produce/orders/3", strings.Repeat("x", 2<<20)).Want(200, "partition 3 offset 0")
	k.Get("/sample/consume/orders?count=1").Want(200, "[3:2097152]")
	used := map[string]bool{}
	for range 20 {
		partition, _, _ := strings.Cut(k.Do("POST", "/sample/produce/orders/-1", "x").Want(200).Body, " offset")
		used[partition] = true
	}
	if len(used) < 2 {
		t.Errorf("records without a key went to %v, want several partitions", used)
	}
}

func TestQuotaThrottlesTheUser(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	url := serveSample(t, c, 0, web.Config{}).URL()
	c.Topic("orders", 1)
	alice := c.User("alice").At(url)
	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	results, err := c.Kadm().AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}}})
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	alice.Do("POST", "/sample/produce/orders/0", strings.Repeat("x", 500_000)).Want(200)
	alice.Do("POST", "/sample/produce/orders/0", "x").Want(429)
	c.Admin().At(url).Do("POST", "/sample/produce/orders/0", "x").Want(200, "offset 1")
}
