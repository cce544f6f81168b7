package simtest_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// TestQuotas has a greedy client with several connections, and a modest one beside it, while quotas change.
func TestQuotas(t *testing.T) {
	for seed := range seedsOf(12) {
		if err := runQuotas(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// The load of runQuotas: bytes and seconds.
const (
	quotaValue  = 20_000 // in each batch
	quotaWindow = 11     // over which a rate is taken
)

// quotaEntries are entries that can bound the greedy client.
var quotaEntries = []struct {
	entity []wire.AlterClientQuotasRequestEntityData
	// shared says that the modest client has no account of its own.
	shared bool
}{
	{entity: []wire.AlterClientQuotasRequestEntityData{{EntityType: "client-id"}}},
	{entity: []wire.AlterClientQuotasRequestEntityData{{EntityType: "client-id", EntityName: new("greedy")}}},
	{entity: []wire.AlterClientQuotasRequestEntityData{{EntityType: "user", EntityName: new("ANONYMOUS")}}, shared: true},
	{entity: []wire.AlterClientQuotasRequestEntityData{{EntityType: "user"}, {EntityType: "client-id"}}},
}

// quotaRun is one kind of load under an entry whose rate changes.
type quotaRun struct {
	*simBrokers
	random *rand.Rand
	greedy int64 // connections of the greedy client
	entity []wire.AlterClientQuotasRequestEntityData
	shared bool
	used   *host.Counter // by all connections that the entry bounds together
}

func runQuotas(seed uint64) error {
	x := newSimBrokers(seed, 30*time.Minute, 1, node.Config{Lanes: 1})
	random := rand.New(rand.NewPCG(seed, 0))
	return x.drive(10*time.Minute, func() error {
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		if err := produceAs(x, x.c, nil); err != nil { // for who fetches
			return err
		}
		for _, load := range []struct {
			key string
			use func(x *simBrokers, c *client.Client, used *host.Counter) error
		}{{"producer_byte_rate", produceAs}, {"consumer_byte_rate", fetchAs}} {
			entry := quotaEntries[random.IntN(len(quotaEntries))]
			run := &quotaRun{x, random, 1 + random.Int64N(5), entry.entity, entry.shared, host.NewCounter(x.h.Tasks)}
			if err := run.check(load.key, load.use); err != nil {
				return fmt.Errorf("%s: %w", load.key, err)
			}
			if err := run.setQuota(load.key, 0); err != nil {
				return err
			}
		}
		return nil
	})
}

// check lets the clients use what they can while the rate changes. At each change, and at the end, no more may have passed
// than the rates gave in their times, and one span of windows at the highest one. When the rate never falls, no less passes.
func (x *quotaRun) check(key string, use func(*simBrokers, *client.Client, *host.Counter) error) error {
	rates := make([]int64, 2+x.random.IntN(4))
	for i := range rates {
		rates[i] = 50_000 << x.random.IntN(4)
	}
	rises := x.random.IntN(2) == 0
	if rises {
		slices.Sort(rates)
	}
	if err := x.setQuota(key, rates[0]); err != nil {
		return err
	}
	done, stop := x.load(use)
	given := 0.0
	for i, rate := range rates {
		began := x.h.Clock.Now()
		if err := x.setQuota(key, rate); err != nil {
			return err
		}
		x.h.Clock.Sleep(time.Duration(5+x.random.IntN(20)) * time.Second)
		given += float64(rate) * x.h.Clock.Now().Sub(began).Seconds()
		// Each connection may have one use on its way.
		most := int64(given) + quotaWindow*slices.Max(rates[:i+1]) + (x.greedy+1)*(quotaValue+500)
		if used := x.used.Load(); used > most || (rises && used < int64(given)*95/100) {
			return fmt.Errorf("%d bytes passed at %v, and not %d to %d", used, rates[:i+1], int64(given), most)
		}
	}
	stop()
	for _, f := range done {
		if err := f.Get(); err != nil {
			return err
		}
	}
	return nil
}

// load starts the clients. They end after stop.
func (x *quotaRun) load(use func(*simBrokers, *client.Client, *host.Counter) error) (done []*host.Future[error], stop func()) {
	stopped := false
	start := func(name string, run func(c *client.Client) error) {
		f := host.NewFuture[error](x.h.Tasks)
		done = append(done, f)
		x.h.Tasks.Go(name, func() {
			c := client.New(x.h, client.Options{Name: name, Brokers: x.listens, Timeout: 10 * time.Minute, Violated: x.world.Fail})
			defer c.Close()
			err := c.Refresh("t")
			for err == nil && !stopped {
				err = run(c)
			}
			f.Set(err)
		})
	}
	for range x.greedy {
		start("greedy", func(c *client.Client) error { return use(x.simBrokers, c, x.used) })
	}
	start("modest", func(c *client.Client) error {
		x.h.Clock.Sleep(time.Second)
		if x.shared {
			return use(x.simBrokers, c, x.used)
		}
		asked := x.h.Clock.Now()
		err := use(x.simBrokers, c, nil)
		if took := x.h.Clock.Now().Sub(asked); took > 500*time.Millisecond {
			return fmt.Errorf("a client below its quota waited for %v", took)
		}
		return err
	})
	return done, func() { stopped = true }
}

// setQuota sets it, or removes it when it is 0.
func (x *quotaRun) setQuota(key string, rate int64) error {
	q := wire.NewAlterClientQuotasRequest()
	q.Entries = []wire.AlterClientQuotasRequestEntryData{{
		Entity: x.entity, Ops: []wire.AlterClientQuotasRequestOpData{{Key: key, Value: float64(rate), Remove: rate == 0}},
	}}
	a, err := x.c.Do(x.listens[0], q)
	if err != nil {
		return err
	}
	return a.(*wire.AlterClientQuotasResponse).Entries[0].ErrorCode.Err()
}

// produceAs appends one batch. Used counts its bytes; nil belongs to a client that must not be throttled.
func produceAs(x *simBrokers, c *client.Client, used *host.Counter) error {
	b, err := batch.Encode(nil, batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1},
		[]batch.Record{{Timestamp: x.h.Clock.Wall().UnixMilli(), Value: make([]byte, quotaValue)}}, nil)
	if err != nil {
		return err
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 5000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: "t", TopicId: c.Topic("t").ID,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: b}}}}
	message, err := c.Do(c.Leader("t", 0), q)
	if err != nil {
		return err
	}
	a := message.(*wire.ProduceResponse)
	if used != nil {
		used.Add(int64(len(b)))
	} else if a.ThrottleTimeMs != 0 {
		return fmt.Errorf("a client below its quota is throttled for %d ms", a.ThrottleTimeMs)
	}
	return a.Responses[0].PartitionResponses[0].ErrorCode.Err()
}

// fetchAs reads a few batches from the beginning.
func fetchAs(x *simBrokers, c *client.Client, used *host.Counter) error {
	q := wire.NewFetchRequest()
	q.MaxWaitMs, q.MinBytes, q.MaxBytes, q.SessionEpoch = 500, 1, quotaValue+500, -1
	p := wire.NewFetchRequestPartition()
	p.PartitionMaxBytes = quotaValue + 500
	q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
	message, err := c.Do(c.Leader("t", 0), q)
	if err != nil {
		return err
	}
	a := message.(*wire.FetchResponse)
	switch {
	case a.ErrorCode != wire.ErrNone:
		return a.ErrorCode.Err()
	case a.ThrottleTimeMs != 0 && used == nil:
		return fmt.Errorf("a client below its quota is throttled for %d ms", a.ThrottleTimeMs)
	case a.ThrottleTimeMs != 0 && len(a.Responses) > 0:
		return fmt.Errorf("a throttled fetch is answered with records")
	case a.ThrottleTimeMs != 0:
		return nil
	}
	if used != nil {
		used.Add(a.Responses[0].Partitions[0].Records.Size())
	}
	return a.Responses[0].Partitions[0].ErrorCode.Err()
}
