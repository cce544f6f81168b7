package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
	"millrace/sim/client"
)

// TestQuotaChangeReleasesConnection overdraws a mistyped quota, which blocks the connection for minutes, and then corrects it.
func TestQuotaChangeReleasesConnection(t *testing.T) {
	for key, use := range map[string]func(*simBrokers, *client.Client, *host.Counter) error{
		"producer_byte_rate": produceAs, "consumer_byte_rate": fetchAs,
	} {
		for _, corrected := range []int64{0, 1_000_000} {
			if err := runQuotaChange(key, corrected, use); err != nil {
				t.Errorf("%s changed to %d: %v", key, corrected, err)
			}
		}
	}
}

func runQuotaChange(key string, corrected int64, use func(*simBrokers, *client.Client, *host.Counter) error) error {
	x := newSimBrokers(1, time.Hour, 1, node.Config{Lanes: 1})
	return x.drive(time.Minute, func() error {
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		if err := produceAs(x, x.c, nil); err != nil {
			return err
		}
		own, other := &quotaRun{simBrokers: x, entity: quotaEntries[1].entity}, &quotaRun{simBrokers: x}
		other.entity = []wire.AlterClientQuotasRequestEntityData{{EntityType: "client-id", EntityName: new("other")}}
		if err := own.setQuota(key, 10); err != nil {
			return err
		}
		c := client.New(x.h, client.Options{Name: "greedy", Brokers: x.listens, Timeout: 20 * time.Minute, Violated: x.world.Fail})
		defer c.Close()
		if err := c.Refresh("t"); err != nil {
			return err
		}
		done := host.NewFuture[error](x.h.Tasks)
		x.h.Tasks.Go("greedy", func() {
			_ = use(x, c, host.NewCounter(x.h.Tasks)) // fetchAs rejects a response that overdraws the quota
			done.Set(use(x, c, host.NewCounter(x.h.Tasks)))
		})
		x.h.Clock.Sleep(time.Second)
		if err := other.setQuota(key, 5000); err != nil {
			return err
		}
		if err, ended := done.GetUntil(x.h.Clock.Now().Add(40 * time.Second)); ended {
			return fmt.Errorf("the second request ended with %v after a change of another quota, want it blocked", err)
		}
		if err := own.setQuota(key, corrected); err != nil {
			return err
		}
		err, ended := done.GetUntil(x.h.Clock.Now().Add(time.Second))
		if !ended {
			return fmt.Errorf("got no response a second after the change, want the connection released")
		}
		return err
	})
}
