package simtest_test

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/catalog"
)

// TestDescribedReplicationConfigsAreInEffect covers the configs that are capped at the number of brokers.
func TestDescribedReplicationConfigsAreInEffect(t *testing.T) {
	const (
		topics       = "default.replication.factor"
		offsets      = "offsets.topic.replication.factor"
		transactions = "transaction.state.log.replication.factor"
		minISR       = "transaction.state.log.min.isr"
	)
	for _, c := range []struct {
		brokers   int
		set, want map[string]string
	}{
		{1, nil, map[string]string{topics: "1", offsets: "1", transactions: "1", minISR: "1"}},
		{3, nil, map[string]string{topics: "3", offsets: "3", transactions: "3", minISR: "2"}},
		{3, map[string]string{transactions: "1"}, map[string]string{transactions: "1", minISR: "1"}},
		// CreateTopics does not cap a default.replication.factor that is set.
		{1, map[string]string{topics: "3", offsets: "3"}, map[string]string{topics: "3", offsets: "1"}},
	} {
		err := runConfigWorld(c.brokers, c.set, func(x *configWorld) {
			x.c.SetReplicas(1)
			x.must(x.createTopic("t", 1))
			for name, want := range c.want {
				q := &wire.DescribeConfigsRequest{Resources: []wire.DescribeConfigsRequestResource{
					{ResourceType: int8(catalog.ResourceBroker), ResourceName: "1", ConfigurationKeys: []string{name}},
				}}
				got := *x.ask(x.listens[0], q).(*wire.DescribeConfigsResponse).Results[0].Configs[0].Value
				x.want(got == want, "%s is described as %s, want %s", name, got, want)
			}
		})
		if err != nil {
			t.Errorf("%d brokers with %v: %v", c.brokers, c.set, err)
		}
	}
}
