package rehearsal

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// shape is how a client with a backlog fills its requests. It has five in flight to each broker.
type shape struct {
	name                string
	batches, batchBytes int64
}

var (
	// Java sends batch.size for each partition that fits into max.request.size, with or without keys.
	java = shape{"java", 64, 16_000}
	// librdkafka sends one batch a request. Keys spread its queue of 100,000 records over all partitions, and make the
	// batches smaller.
	librdkafka      = shape{"librdkafka", 1, 900_000}
	librdkafkaKeyed = shape{"librdkafka with keys", 1, 100_000}
)

// backlogCase is a load that the volumes limit.
type backlogCase struct {
	profile                         string
	shape                           shape
	producers, partitions, replicas int
	// light adds a client that writes a small record every 10 ms.
	light bool
	// minShare is the least share of a volume's bandwidth that the records must get.
	minShare float64
}

func (c backlogCase) String() string {
	return fmt.Sprintf("%s/%d %s/%d partitions/%d replicas/light=%v",
		c.profile, c.producers, c.shape.name, c.partitions, c.replicas, c.light)
}

// backlog is the state of a backlogCase.
type backlog struct {
	backlogCase
	*run
	topic        *topic
	acknowledged int64
}

// create creates a topic on the first broker, or on all three.
func (b *backlog) create(name string, partitions int) (*topic, error) {
	t := newTopic(name, partitions, b.plan.Record)
	created := wire.CreateTopicsRequestCreatableTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range int32(partitions) {
		replicas := []int32{1}
		if b.replicas > 1 {
			replicas = []int32{p%3 + 1, (p+1)%3 + 1, (p+2)%3 + 1}
		}
		created.Assignments = append(created.Assignments,
			wire.CreateTopicsRequestCreatableReplicaAssignment{PartitionIndex: p, BrokerIds: replicas})
	}
	q := wire.NewCreateTopicsRequest()
	q.Topics = append(q.Topics, created)
	_, err := b.admin.Do(b.admin.Any(), q)
	b.wait(time.Second)
	b.awaitRedundancy()
	return t, err
}

// produce keeps five requests in flight to one broker, until the measurement ends.
func (b *backlog) produce(addr string) error {
	p, err := b.newProducer(b.topic, 0)
	if err != nil {
		return err
	}
	var led []int32
	for i := range int32(b.partitions) {
		if p.client.Leader(b.topic.name, i) == addr {
			led = append(led, i)
		}
	}
	if want := b.partitions / b.replicas; len(led) != want {
		return fmt.Errorf("got %d partitions led by %s, want %d", len(led), addr, want)
	}
	records, batches := b.shape.batchBytes/b.plan.Record, min(int(b.shape.batches), len(led))
	var calls []*client.Call
	for n := 0; b.world.Now() < b.meter.end; {
		topic := wire.ProduceRequestTopicProduceData{Name: b.topic.name, TopicId: p.client.Topic(b.topic.name).ID}
		for end := n + batches; n < end; n++ {
			p.header.BaseSequence = batch.AddSequence(0, int32(int64(n/len(led))*records))
			encoded, err := p.encode(records)
			if err != nil {
				return err
			}
			topic.PartitionData = append(topic.PartitionData,
				wire.ProduceRequestPartitionProduceData{Index: led[n%len(led)], Records: encoded})
		}
		q := &wire.ProduceRequest{Acks: -1, TimeoutMs: 30_000, TopicData: []wire.ProduceRequestTopicProduceData{topic}}
		call, err := p.client.Start(addr, q)
		if err != nil {
			return err
		}
		calls = append(calls, call)
		if len(calls) < 5 {
			continue
		}
		if err := b.count(calls[0].Wait(), records); err != nil {
			return err
		}
		calls = calls[1:]
	}
	return nil
}

func (b *backlog) count(a client.Answer, records int64) error {
	if a.Err != nil {
		return a.Err
	}
	for _, p := range a.Message.(*wire.ProduceResponse).Responses[0].PartitionResponses {
		if p.ErrorCode != wire.ErrNone {
			return p.ErrorCode
		}
		if b.meter.covers(b.world.Now()) {
			b.acknowledged += records * b.plan.Record
		}
	}
	return nil
}

func (b *backlog) drive(warmUp, length time.Duration) (err error) {
	for range founders {
		b.addBroker()
	}
	b.awaitSettled()
	light, err := b.create("light", 1)
	if err != nil {
		return err
	}
	if b.topic, err = b.create("backlog", b.partitions); err != nil {
		return err
	}
	producers := tasks.NewGroup(b.host)
	b.topics = []*topic{light}
	if b.light {
		b.startLoad()
	}
	for range b.producers {
		for _, broker := range b.brokers[:b.replicas] {
			producers.Go("producer", func() {
				if err := b.produce(clientAddress(broker.id)); err != nil {
					b.world.Fail(err)
				}
			})
		}
	}
	b.host.Clock.Sleep(warmUp)
	b.meter.start(b.world.Now())
	b.meter.end = b.meter.begin + length
	producers.Stop()
	producers.Wait()
	return nil
}

// check judges the median of five seeds, because single ones differ by up to 0.06.
func (c backlogCase) check(t *testing.T) {
	var shares []float64
	for seed := range uint64(5) {
		shares = append(shares, c.share(t, seed+1))
	}
	slices.Sort(shares)
	if median := shares[len(shares)/2]; median < c.minShare {
		t.Errorf("got a median of %.3f of the volume's bandwidth, want at least %.2f", median, c.minShare)
	}
}

// share returns the share of the volume's bandwidth that the records get.
func (c backlogCase) share(t *testing.T, seed uint64) float64 {
	p := DefaultPlan()
	p.Seed = seed
	// The network has no limit that matters, because its sharing shifts the arrivals, and with them the volume's share.
	p.Hardware = sim.Hardware{Profile: c.profile, Network: 100e9}
	p.RoundTrip, p.Consumers = 200*time.Microsecond, 0
	p.Batch, p.Rate = p.Record, 100*p.Record
	limits, _ := p.Hardware.Resolve()
	length := min(2*time.Second, time.Duration(500e6*int64(time.Second)/limits.Bandwidth))
	b := &backlog{backlogCase: c, run: newRun(p, Calm, Options{})}
	b.configure = func(c *node.Config) { c.Properties = map[string]string{"balance.enable": "false"} }
	if err := b.execute(func() error { return b.drive(max(length, time.Second), length) }); err != nil {
		t.Fatal(err)
	}
	report := b.meter.report(b.world.Now())
	share := float64(b.acknowledged) / length.Seconds() / float64(limits.Bandwidth)
	use := report.Volumes[0].Use
	busy := func(w Work) float64 { return use[w].Busy.Seconds() / length.Seconds() }
	t.Logf("%.2f of the bandwidth; the WAL has %.2f of the time, segments %.2f; the light client's p99 is %v",
		share, busy(WorkWAL), busy(WorkSegments), report.Latency.P99)
	return share
}

// TestBacklogUsesTheVolume runs the first case. With MILLRACE_TEST_CAPACITY=1 it runs all.
func TestBacklogUsesTheVolume(t *testing.T) {
	if testing.Short() {
		t.Skip("each case takes seconds")
	}
	cases := []backlogCase{
		{"baseline", java, 3, 12, 1, false, 0.8},
		{"baseline", java, 3, 12, 3, false, 0.8},
		{"baseline", java, 3, 12, 1, true, 0.65},
		{"baseline", java, 1, 12, 1, false, 0.48},
		{"baseline", java, 3, 200, 1, false, 0.4},
		{"baseline", librdkafka, 3, 12, 1, false, 0.9},
		{"baseline", librdkafkaKeyed, 3, 12, 1, false, 0.7},
		// Three producers have too little in flight to make writes to these volumes slow (decision 26).
		{"fast", java, 3, 12, 1, false, 0.45},
		{"nvme", java, 3, 12, 1, false, 0.45},
		{"fast", java, 24, 12, 1, false, 0.75},
		{"nvme", java, 48, 12, 1, false, 0.75},
	}
	if os.Getenv("MILLRACE_TEST_CAPACITY") == "" {
		cases = slices.Clip(cases[:1])
	}
	for _, c := range cases {
		t.Run(c.String(), c.check)
	}
}
