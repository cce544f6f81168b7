package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim/client"
)

// TestAlterConfigsKeepsExtensions replaces the configs of each kind of resource, like a tool that knows only Kafka.
func TestAlterConfigsKeepsExtensions(t *testing.T) {
	type setting = catalog.Config
	for _, c := range []struct {
		kind     catalog.ResourceType
		resource string
		// before is set one by one, and then replaced with named.
		before []setting
		named  setting
		want   string
	}{{
		catalog.ResourceTopic, "t",
		[]setting{
			{Name: "segment.ms", Value: "60000"}, {Name: "millrace.deletion.protection", Value: "true"},
			{Name: "confluent.value.schema.validation", Value: "true"},
		},
		setting{Name: "retention.ms", Value: "5000"},
		"[{confluent.value.schema.validation true} {millrace.deletion.protection true} {retention.ms 5000}]",
	}, {
		catalog.ResourceTopic, "t",
		[]setting{{Name: "millrace.deletion.protection", Value: "true"}},
		setting{Name: "millrace.deletion.protection", Value: "false"},
		"[{millrace.deletion.protection false}]",
	}, {
		catalog.ResourceGroup, "g",
		[]setting{{Name: "millrace.share.order", Value: "key"}, {Name: "share.auto.offset.reset", Value: "earliest"}},
		setting{Name: "share.delivery.count.limit", Value: "3"},
		"[{millrace.share.order key} {share.delivery.count.limit 3}]",
	}, {
		catalog.ResourceBroker, "",
		[]setting{{Name: "millrace.topic.undelete.window.ms", Value: "9000"}, {Name: "log.roll.ms", Value: "60000"}},
		setting{Name: "message.max.bytes", Value: "2000000"},
		"[{message.max.bytes 2000000} {millrace.topic.undelete.window.ms 9000}]",
	}} {
		err := runConfigWorld(1, nil, func(x *configWorld) {
			x.must(x.eventually("the topic is created", func() error { return x.c.CreateTopic("t", 1) }))
			for _, s := range c.before {
				x.alter(c.kind, c.resource, s.Name, s.Value)
			}
			q := wire.NewAlterConfigsRequest()
			q.Resources = []wire.AlterConfigsRequestResource{{
				ResourceType: int8(c.kind), ResourceName: c.resource,
				Configs: []wire.AlterConfigsRequestAlterableConfig{{Name: c.named.Name, Value: &c.named.Value}},
			}}
			x.must(x.ask(x.c.Any(), q).(*wire.AlterConfigsResponse).Responses[0].ErrorCode.Err())
			got := fmt.Sprint(node.Newest(x.started[0]).Configs(c.kind, c.resource))
			x.want(got == c.want, "got the configs %s, want %s", got, c.want)
		})
		if err != nil {
			t.Errorf("replacing %v with %v: %v", c.before, c.named, err)
		}
	}
}

// Of two concurrent requests, the later one replaces the configs of the earlier, as in Kafka.
func TestConcurrentAlterConfigsLeaveOneSet(t *testing.T) {
	const protection = "millrace.deletion.protection"
	err := runConfigWorld(3, nil, func(x *configWorld) {
		for round := range 10 {
			topic := fmt.Sprint("t", round)
			x.must(x.eventually("the topic is created", func() error { return x.c.CreateTopic(topic, 1) }))
			x.alter(catalog.ResourceTopic, topic, protection, "true")
			var results []*host.Future[error]
			for i, name := range []string{"retention.ms", "segment.ms"} {
				result := host.NewFuture[error](x.h.Tasks)
				results = append(results, result)
				x.h.Tasks.Go("alter", func() { result.Set(x.replaceConfigsAt(i, topic, name)) })
			}
			for _, result := range results {
				x.must(result.Get())
			}
			x.h.Clock.Sleep(time.Second)
			got := node.Newest(x.started[0]).Configs(catalog.ResourceTopic, topic)
			x.want(len(got) == 2 && got[0].Name == protection, "got %v, want the protection and one more", got)
		}
	})
	if err != nil {
		t.Error(err)
	}
}

// replaceConfigsAt replaces a topic's configs with one, on a connection of its own to a broker.
func (x *configWorld) replaceConfigsAt(broker int, topic, name string) error {
	c := client.New(x.h, client.Options{Name: name, Brokers: x.listens, Timeout: time.Minute, Violated: x.world.Fail})
	defer c.Close()
	q := wire.NewAlterConfigsRequest()
	q.Resources = []wire.AlterConfigsRequestResource{{
		ResourceType: int8(catalog.ResourceTopic), ResourceName: topic,
		Configs: []wire.AlterConfigsRequestAlterableConfig{{Name: name, Value: new("60000")}},
	}}
	a, err := c.Do(x.listens[broker], q)
	if err != nil {
		return err
	}
	return a.(*wire.AlterConfigsResponse).Responses[0].ErrorCode.Err()
}
