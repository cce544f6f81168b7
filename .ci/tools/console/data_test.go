package console

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// hostile is a text that would become markup, run a script, or change how its neighbors look. A page must show it as escaped.
const (
	markup  = `"'></textarea><img data-injected src=x onerror=alert(1)><script data-injected>alert(2)</script>`
	hostile = markup + "\x1b[31m\u202e"
	escaped = markup + `\u001b[31m\u202e`
)

// orderCount is the number of records in the topic orders, which has no traffic.
const orderCount = 600

// firstOrder is the time of the first order. The others follow a second apart.
var firstOrder = time.Now().Add(-orderCount * time.Second).Truncate(time.Second)

func order(i int) *kgo.Record {
	customers := []string{"Ada Lovelace", "Grace Hopper", "Edsger Dijkstra", "Barbara Liskov", "Leslie Lamport"}
	return &kgo.Record{Topic: "orders", Key: fmt.Append(nil, "order-", 1000+i), Timestamp: firstOrder.Add(time.Duration(i) * time.Second),
		Value:   fmt.Appendf(nil, `{"id":%d,"customer":%q,"total":%d.50,"status":%q}`, 1000+i, customers[i%5], 5+i*37%300, []string{"paid", "shipped", "open"}[i%3]),
		Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("checkout")}}}
}

func (c *cluster) createTopic(t *testing.T, name string, partitions int32, replicas int16) {
	t.Helper()
	_, err := c.admin.CreateTopic(t.Context(), partitions, replicas, nil, name)
	must(t, err)
}

// commit sets a group's offset in the first partitions of a topic.
func (c *cluster) commit(t *testing.T, group, topic string, offsets ...int64) {
	t.Helper()
	all := kadm.Offsets{}
	for p, offset := range offsets {
		all.AddOffset(topic, int32(p), offset, -1)
	}
	eventually(t, func() error { return c.admin.CommitAllOffsets(t.Context(), group, all) })
}

// addUser creates a user whose password is its name and "-secret".
func (c *cluster) addUser(t *testing.T, name string) {
	t.Helper()
	results, err := c.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: name + "-secret"}})
	must(t, cmp.Or(err, results.Error()))
}

// openShop gives the cluster the topics, groups and traffic of a small shop.
func (c *cluster) openShop(t *testing.T) {
	for name, partitions := range map[string]int32{"orders": 3, "payments": 6, "page-views": 12, "shipments": 3} {
		c.createTopic(t, name, partitions, 3)
	}
	var orders []*kgo.Record
	for i := range orderCount {
		orders = append(orders, order(i))
	}
	producer := c.client(t)
	must(t, producer.ProduceSync(t.Context(), orders...).FirstErr())
	c.commit(t, "analytics", "orders", 100, 100, 100)
	c.commit(t, "warehouse", "orders", 180, 170, 175)

	var running sync.WaitGroup
	for _, id := range []string{"billing-1", "billing-2"} {
		member := c.client(t, kgo.ClientID(id), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("payments", "page-views"),
			kgo.AutoCommitInterval(time.Second), kgo.HeartbeatInterval(500*time.Millisecond))
		running.Go(func() {
			for t.Context().Err() == nil {
				member.PollFetches(t.Context())
			}
		})
	}
	running.Go(func() { produceTraffic(t.Context(), producer) })
	t.Cleanup(running.Wait)
}

// produceTraffic writes at a rate that varies, so that the charts have a shape.
func produceTraffic(ctx context.Context, producer *kgo.Client) {
	for step := 0.0; ctx.Err() == nil; step++ {
		for i := range int(60 + 25*math.Sin(step/9) + 20*rand.Float64()) {
			r := &kgo.Record{Topic: "page-views", Key: fmt.Append(nil, "visitor-", rand.IntN(5000)),
				Value: fmt.Appendf(nil, `{"path":"/products/%d","session":"%x"}`, rand.IntN(900), rand.Uint64())}
			if i%4 == 0 {
				r.Topic, r.Value = "payments", fmt.Appendf(nil, `{"amount":%d,"currency":"EUR"}`, rand.IntN(300))
			}
			producer.Produce(ctx, r, nil)
		}
		time.Sleep(500 * time.Millisecond)
	}
}
