package simtest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/node/schemas"
	"millrace/sim"
	"millrace/sim/client"
)

// A broker without a replica of the registry's topic has only what it has read before an outage.
func TestARegistryThatWasNeverReadIsNotEmpty(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		m, err := x.started[1].Schemas().Latest(time.Minute)
		x.want(err == nil && m.Len() == 0, "without the topic: got %d schemas and %v, want none", m.Len(), err)
		x.registerSchema("int")
		x.await("the topic is reassigned", func() bool {
			return client.Reassign(x.c, x.listens[0], schemas.Topic, 0, []int32{1}) == nil
		})
		x.await("only the first broker has the topic", func() bool {
			return x.c.Refresh(schemas.Topic) == nil && len(x.c.Topic(schemas.Topic).Partitions[0].Replicas) == 1
		})
		x.h.Clock.Sleep(10 * time.Second)
		x.brokers[0].Crash(sim.Kill)

		m, err = x.started[1].Schemas().Latest(5 * time.Second)
		stale := err != nil && !errors.Is(err, schemas.ErrNotLoaded)
		x.want(stale && m.Len() == 1, "after a read: got %d schemas and %v, want a stale image with one", m.Len(), err)
		_, err = x.started[2].Schemas().Latest(5 * time.Second)
		failed := errors.Is(err, schemas.ErrNotLoaded) && !errors.Is(err, schemas.ErrLoading)
		x.want(failed, "without a read: got %v, want ErrNotLoaded after a failed attempt", err)

		x.boot(0)
		m, err = x.started[2].Schemas().Latest(time.Minute)
		x.want(err == nil && m.Len() == 1, "after the outage: got %d schemas and %v, want one", m.Len(), err)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestARestartedRegistryReportsItsLoad(t *testing.T) {
	err := runConfigWorld(1, nil, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		const count = 100 // enough that their load waits for a core
		for i := range count {
			x.registerSchema(fmt.Sprint(i, strings.Repeat("x", 900)))
		}
		before := x.started[0]
		x.blackout()
		x.await("the broker has started", func() bool { return x.started[0] != before })
		_, err := x.started[0].Schemas().Latest(0)
		loading := errors.Is(err, schemas.ErrNotLoaded) && errors.Is(err, schemas.ErrLoading)
		x.want(loading, "at once: got %v, want ErrNotLoaded with ErrLoading", err)
		m, err := x.started[0].Schemas().Latest(time.Minute)
		x.want(err == nil && m.Len() == count, "later: got %d schemas and %v, want %d", m.Len(), err, count)
	})
	if err != nil {
		t.Error(err)
	}
}
