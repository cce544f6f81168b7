package simtest_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/client"
)

const (
	offsetsRetention = "offsets.retention.minutes"
	idExpiration     = "transactional.id.expiration.ms"
)

func (x *configWorld) initializeID(i int) error {
	q := wire.NewInitProducerIdRequest()
	q.TransactionalId, q.TransactionTimeoutMs = new(fmt.Sprint("job-", i)), 1000
	addr, err := client.TransactionCoordinator(x.c, *q.TransactionalId)
	if err != nil {
		return err
	}
	return x.ask(addr, q).(*wire.InitProducerIdResponse).ErrorCode.Err()
}

func (x *configWorld) commitAs(i int) error {
	return x.c.CommitOffset(fmt.Sprint("job-", i), "t", 0, 1, "")
}

// fillCoordinator adds groups or transactional ids until one is refused, and returns how many were accepted.
func (x *configWorld) fillCoordinator(add func(int) error) int {
	x.must(x.eventually("the first request", func() error { return add(0) }))
	return x.repeatUntilRefused(wire.ErrCoordinatorLoadInProgress, add)
}

func TestFloodOfTransactionalIDsLeavesTheOtherShares(t *testing.T) {
	const memory = 512 << 10
	err := runConfigWorld(1, nil, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.restartWithMemory(memory)
		ids := x.fillCoordinator(x.initializeID)
		share := memory / 32 / 310
		x.want(ids > share*3/2 && ids < 3*share, "got %d ids, want about twice their share of %d", ids, share)
		x.must(x.initializeID(0))

		groups := x.fillCoordinator(x.commitAs)
		x.want(groups >= memory/8/2300, "got %d groups, want their share of %d", groups, memory/8/2300)
		producers := x.repeatUntilRefused(wire.ErrKafkaStorageError, func(i int) error { return x.produceAs(i, 0, 0) })
		x.want(producers >= memory/11/128, "got %d producers, want their share of %d", producers, memory/11/128)
	})
	if err != nil {
		t.Error(err)
	}
}

// stateUsed returns millrace_partition_state_used_ratio of the producers on the fullest broker.
func (x *configWorld) stateUsed() (used float64) {
	x.onEachBroker(func(b *node.Broker) {
		for _, m := range b.Metrics() {
			if m.Name == "millrace_partition_state_used_ratio" {
				used = max(used, m.Samples[0].Value)
			}
		}
	})
	return used
}

func TestCopyOfAMoveDoesNotCountAgainstClients(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		x.restartWithMemory(512 << 10)
		producers := 0
		for ; x.stateUsed() < 0.45; producers++ {
			x.must(x.produceAs(producers, 0, 0))
		}
		for range 20 {
			x.produce(x.record("ballast", 4<<10))
		}
		before := x.stateUsed()
		x.alter(catalog.ResourceBroker, "", "follower.replication.throttled.rate", "4096")
		x.configureTopic("follower.replication.throttled.replicas", "*")
		x.must(client.Reassign(x.c, x.listens[0], "t", 0, []int32{1, 2}))
		for range 100 {
			got := x.stateUsed()
			x.want(got <= before, "got a usage of %.2f during the move, want %.2f as before", got, before)
		}
		x.must(x.produceAs(producers, 0, 0))
		x.alter(catalog.ResourceBroker, "", "follower.replication.throttled.rate", "100000000")
		x.h.Clock.Sleep(time.Minute)
		got := x.stateUsed()
		// The newest producers count with an estimate until they are encoded.
		x.want(got > 0.9*before && got < 1.1*before, "got a usage of %.2f after the move, want %.2f", got, before)
	})
	if err != nil {
		t.Error(err)
	}
}

// expiringEntry is the state job-0 of a coordinator, and the config by which it expires.
type expiringEntry struct {
	config, topic string
	// perMinute is the config's value for one minute.
	perMinute int
	create    func(*configWorld, int) error
	exists    func(*configWorld) bool
}

var (
	expiringOffset = expiringEntry{
		offsetsRetention, "__consumer_offsets", 1, (*configWorld).commitAs, (*configWorld).hasOffsetOfJob,
	}
	expiringID = expiringEntry{
		idExpiration, "__transaction_state", 60_000, (*configWorld).initializeID, (*configWorld).hasIDOfJob,
	}
)

func (e expiringEntry) minutes(n int) string { return strconv.Itoa(n * e.perMinute) }

func (x *configWorld) hasOffsetOfJob() bool {
	var offset int64
	x.must(x.eventually("fetch the offset", func() (err error) {
		offset, _, err = x.c.FetchOffset("job-0", "t", 0)
		return err
	}))
	return offset >= 0
}

func (x *configWorld) hasIDOfJob() bool {
	q := wire.NewDescribeTransactionsRequest()
	q.TransactionalIds = []string{"job-0"}
	code := x.ask(x.listens[0], q).(*wire.DescribeTransactionsResponse).TransactionStates[0].ErrorCode
	x.want(code == wire.ErrNone || code == wire.ErrTransactionalIdNotFound, "got %v, want the id or none", code)
	return code == wire.ErrNone
}

// obeys is a case of dynamicCases.
func (e expiringEntry) obeys(x *configWorld) {
	x.must(x.eventually("create", func() error { return e.create(x, 0) }))
	x.h.Clock.Sleep(2 * time.Minute)
	x.set(e.minutes(3))
	x.want(e.exists(x), "got an expiry after two minutes, want none before three")
	x.set(e.minutes(1))
	x.h.Clock.Sleep(5 * time.Second)
	x.want(!e.exists(x), "got no expiry after two minutes, want one")
}

func TestOutdatedConfigsExpireNothing(t *testing.T) {
	properties := map[string]string{
		"offsets.topic.replication.factor": "1", "transaction.state.log.replication.factor": "1",
		"transaction.state.log.min.isr": "1", "transaction.remove.expired.transaction.cleanup.interval.ms": "1000",
	}
	for _, e := range []expiringEntry{expiringOffset, expiringID} {
		err := runConfigWorld(3, properties, func(x *configWorld) {
			x.placeOnFirst()
			x.must(x.eventually("create", func() error { return e.create(x, 0) }))
			x.must(client.Reassign(x.c, x.listens[0], e.topic, 0, []int32{1}))
			x.h.Clock.Sleep(20 * time.Second)
			x.alter(catalog.ResourceBroker, "", e.config, e.minutes(1))
			x.isolateFirst(func(c *client.Client) {
				majority := &configWorld{simBrokers: &simBrokers{h: x.h, c: c}}
				majority.alter(catalog.ResourceBroker, "", e.config, e.minutes(60))
			})
			x.want(e.exists(x), "got an expiry by a value that was replaced, want none")
			x.alter(catalog.ResourceBroker, "", e.config, e.minutes(1))
			x.await("it expires", func() bool { return !e.exists(x) })
		})
		if err != nil {
			t.Errorf("%s: %v", e.config, err)
		}
	}
}
