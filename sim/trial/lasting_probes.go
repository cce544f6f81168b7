package trial

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The topics of the probes. They have a partition for each broker, and are deleted afterwards.
const (
	probedTopic     = "lasting"
	probedPairTopic = "lasting-pairs" // has replication factor 2
)

// probe is a client that repeats one kind of operation during a lasting fault. It normally has the Java client's 30s
// request timeout, so a broker that sits on a request makes it exceed the time limit.
type probe struct {
	name string
	// needs names the topic that the probe depends on. exempt lifts the time limit while that topic is offline.
	needs  string
	exempt bool
	// grace is added to the time limit for this probe.
	grace time.Duration
	// began is the start time of the current operation. completed is the start time of the last finished one.
	began, completed host.Instant
	err              error
}

func (x *lastingFault) newClient(name string, first int) *client.Client {
	t := x.t
	o := client.Options{
		Name:     name,
		Timeout:  cmp.Or(x.plan.powerLossTimeout(), 30*time.Second),
		Coders:   t.coders,
		Roams:    true,
		Violated: func(err error) { t.violate(clientCheck(err), "%s: %w", name, err) },
	}
	for i := range t.brokers {
		if b := t.brokers[(i+first)%len(t.brokers)]; b.lost == "" {
			o.Brokers = append(o.Brokers, b.addr())
		}
	}
	o.Responded = t.keepResponse
	return client.New(t.host, o)
}

// topics returns the topics of the probes with their replication factors.
func (x *lastingFault) topics() []TopicPlan {
	return []TopicPlan{{Name: probedTopic, Replicas: 3}, {Name: probedPairTopic, Replicas: 2}}
}

// admin applies change to each probe topic, with retries. The error code made means that an earlier attempt succeeded.
func (x *lastingFault) admin(made wire.ErrorCode, change func(c *client.Client, topic TopicPlan) error) bool {
	c := x.newClient("lasting admin", 0)
	defer c.Close()
	for _, topic := range x.topics() {
		err := c.Retry(x.t.host.Clock.Now().Add(convergenceTimeout), func() error { return change(c, topic) })
		if err != nil && !client.IsCode(err, made) {
			x.t.violate(checks.D17, "liveness: change the topic %s: %w", topic.Name, err)
			return false
		}
	}
	return true
}

func (x *lastingFault) startProbes() bool {
	partitions := int32(len(x.t.brokers))
	if !x.admin(wire.ErrTopicAlreadyExists, func(c *client.Client, topic TopicPlan) error {
		c.SetReplicas(topic.Replicas)
		if x.plan.affectsDisks() {
			return c.CreateTopic(topic.Name, partitions, "internal.segment.bytes", probedSegmentBytes)
		}
		return c.CreateTopic(topic.Name, partitions)
	}) {
		return false
	}
	for _, topic := range x.topics() {
		for i := range partitions {
			p := &probe{name: fmt.Sprintf("a produce and fetch of %s-%d", topic.Name, i), needs: topic.Name}
			x.startProbe(p, func(c *client.Client) func() error { return x.produceAndFetch(c, topic.Name, i) })
		}
	}
	x.startProbe(&probe{name: "an offset commit", needs: "__consumer_offsets"}, func(c *client.Client) func() error {
		return func() error { return c.CommitOffset("lasting", probedTopic, 0, 0, "") }
	})
	x.startProbe(&probe{name: "a transaction", needs: "__transaction_state"}, x.transact)
	return true
}

// startProbe starts a task that repeats the operation returned by prepare, retrying each until it succeeds.
func (x *lastingFault) startProbe(p *probe, prepare func(*client.Client) func() error) {
	clock, first := x.t.host.Clock, len(x.probes)
	p.began = clock.Now()
	x.probes = append(x.probes, p)
	x.tasks++
	x.t.host.Tasks.Go(p.name, func() {
		c, draws := x.newClient(p.name, first), x.t.world.Draws(p.name)
		attempt := prepare(c)
		for !x.done {
			began := clock.Now()
			for p.began = began; ; clock.Sleep(50 * time.Millisecond) {
				p.err = attempt()
				if p.err == nil || !x.inTime(p) {
					break
				}
				for range draws.Below(int64(len(x.t.brokers))) { // switch to a random broker for the next attempt
					c.Turn()
				}
			}
			x.inTime(p)
			p.began, p.completed = clock.Now(), began
			clock.Sleep(300 * time.Millisecond)
			for x.paused {
				p.began = clock.Now()
				clock.Sleep(300 * time.Millisecond)
			}
		}
		c.Close()
		x.tasks--
	})
}

func (x *lastingFault) stopProbes() bool {
	x.done = true
	for _, p := range x.probes {
		p.began, p.exempt = x.t.host.Clock.Now(), false
	}
	return x.t.await("the end of the probes", func() bool { return x.tasks == 0 }) &&
		x.admin(wire.ErrUnknownTopicOrPartition, func(c *client.Client, topic TopicPlan) error {
			return c.DeleteTopic(topic.Name)
		})
}

func (x *lastingFault) batch(topic string, partition int32) *client.Batch {
	now := x.t.host.Clock.Wall()
	return &client.Batch{
		Topic:     topic,
		Partition: partition,
		Records:   []client.Record{{Value: fmt.Append(nil, now.UnixNano()), Timestamp: now.UnixMilli()}},
	}
}

// produceAndFetch returns an operation that writes a record and reads it back.
func (x *lastingFault) produceAndFetch(c *client.Client, topic string, partition int32) func() error {
	producer := client.NewProducer(c, client.ProducerOptions{Acks: -1, Delivery: convergenceTimeout})
	var written *client.Batch
	return func() error {
		if written == nil {
			b := x.batch(topic, partition)
			producer.Send(b)
			for producer.Pump() {
			}
			if b.Outcome != client.Acked {
				return fmt.Errorf("produce: %v: %w", b.Outcome, errors.Join(b.Err, c.Refresh(topic)))
			}
			written = b
		}
		f := client.NewFetcher(c, client.FetchOptions{
			MaxWait: 100 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 10, PartitionMaxBytes: 1 << 10,
		})
		f.Add(&client.Position{Topic: topic, Partition: partition, Offset: written.Offset})
		got, err := f.Poll()
		if len(got) == 0 || len(got[0].Records) == 0 {
			return fmt.Errorf("fetch offset %d: no record: %w", written.Offset, errors.Join(err, c.Refresh(topic)))
		}
		if r, want := got[0].Records[0], written.Records[0].Value; !bytes.Equal(r.Value, want) {
			x.t.violate(checks.D1, "liveness: offset %d of %s-%d: got %q, want %q", r.Offset, topic, partition, r.Value, want)
		}
		written = nil
		return nil
	}
}

// transact returns an operation that commits a transaction across all partitions. It also times the markers, since the
// next transaction must wait for them.
func (x *lastingFault) transact(c *client.Client) func() error {
	var tx *client.Transactor
	return func() (err error) {
		if tx == nil {
			tx = client.NewTransactor(c, client.TransactorOptions{
				ID:       "lasting",
				Library:  client.JavaSecond,
				Timeout:  time.Minute,
				Patience: convergenceTimeout,
				Producer: client.ProducerOptions{Delivery: convergenceTimeout},
			})
			err = tx.Init()
		}
		if err == nil {
			tx.Begin()
		}
		for i := 0; i < len(x.t.brokers) && err == nil; i++ {
			err = tx.Send(x.batch(probedTopic, int32(i)))
		}
		if err == nil {
			err = tx.Flush()
		}
		if err == nil {
			err = tx.End(true)
		}
		if err != nil {
			tx = nil
		}
		return err
	}
}
