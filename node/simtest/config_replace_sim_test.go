package simtest_test

import (
	"fmt"
	"testing"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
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
