package simtest_test

import (
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node/catalog"
)

// TestCoordinatorsObeyMaxMessageBytes lowers and raises the limit of a running coordinator's topic, in each layer.
func TestCoordinatorsObeyMaxMessageBytes(t *testing.T) {
	large := strings.Repeat("x", 2000)
	commit := func(x *configWorld) error { return x.c.CommitOffset("g", "t", 0, 1, large) }
	initProducer := func(x *configWorld) error {
		x.ask(x.listens[0], &wire.FindCoordinatorRequest{KeyType: 1, CoordinatorKeys: []string{large}})
		q := wire.NewInitProducerIdRequest()
		q.TransactionalId, q.TransactionTimeoutMs = &large, 1000
		return x.ask(x.listens[0], q).(*wire.InitProducerIdResponse).ErrorCode.Err()
	}
	for _, c := range []struct {
		kind           catalog.ResourceType
		resource, name string
		write          func(*configWorld) error
	}{
		{catalog.ResourceTopic, "__consumer_offsets", "max.message.bytes", commit},
		{catalog.ResourceTopic, "__transaction_state", "max.message.bytes", initProducer},
		{catalog.ResourceBroker, "", "message.max.bytes", commit},
		{catalog.ResourceBroker, "1", "message.max.bytes", initProducer},
	} {
		err := runConfigWorld(1, nil, func(x *configWorld) {
			x.must(x.createTopic("t", 1))
			x.must(x.eventually("the first write", func() error { return c.write(x) }))
			x.alter(c.kind, c.resource, c.name, "1000")
			x.want(c.write(x) != nil, "a record of 2000 bytes was written with a limit of 1000, want an error")
			x.alter(c.kind, c.resource, c.name, "5000")
			x.must(c.write(x))
		})
		if err != nil {
			t.Errorf("%s of %q: %v", c.name, c.resource, err)
		}
	}
}
