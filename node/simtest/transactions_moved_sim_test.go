package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim/client"
)

// TestTransactionsSurviveMovesOnTheirLeader changes a topic's route, which moves its partitions to other shards of the same
// brokers. Some produce requests get their ticket from the old shard, and are appended to the new one.
func TestTransactionsSurviveMovesOnTheirLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	c := dynamicCase{nodes: 3, replicas: 3, tiered: true, run: func(x *configWorld) {
		stop := host.NewFuture[struct{}](x.h.Tasks)
		var results []*host.Future[error]
		for i := range 6 {
			result := host.NewFuture[error](x.h.Tasks)
			results = append(results, result)
			x.h.Tasks.Go("transactions", func() { result.Set(x.commitUntil(fmt.Sprint("id-", i), stop)) })
		}
		for _, route := range []string{"mixed", "link", "mixed"} {
			x.route(route)
		}
		stop.Set(struct{}{})
		for _, result := range results {
			x.must(result.Get())
		}
	}}
	if err := c.runFor(catalog.ResourceTopic, "t", config.Route); err != nil {
		t.Error(err)
	}
}

// commitUntil commits one transaction after the other, and returns the first error.
func (x *configWorld) commitUntil(id string, stop *host.Future[struct{}]) error {
	c := client.New(x.h, client.Options{Name: id, Brokers: x.listens, Timeout: 10 * time.Second, Violated: x.world.Fail})
	defer c.Close()
	p := client.NewTransactor(c, client.TransactorOptions{ID: id, Library: client.JavaSecond, Timeout: time.Minute, Patience: 20 * time.Second,
		Producer: client.ProducerOptions{Delivery: 20 * time.Second}})
	if err := p.Init(); err != nil {
		return err
	}
	for {
		p.Begin()
		b := &client.Batch{Topic: "t", Records: []client.Record{{Value: []byte("v")}}}
		if err := errors.Join(p.Send(b), p.Flush()); err != nil {
			return fmt.Errorf("produce: %w", err)
		}
		if err := p.End(true); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
		if _, stopped := stop.Try(); stopped {
			return nil
		}
	}
}
