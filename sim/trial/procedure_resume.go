package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// quietFor is how long leaders must have been stable for a cluster to count as quiet: the manual's ten seconds, and
	// a margin for the drift of clocks.
	quietFor = 11 * time.Second
	// maxLinkDelay is the longest time between the arrivals of two pipelined batches. It crosses quietFor.
	maxLinkDelay = 16 * time.Second
)

// resumption writes to the round's topic with producers that its partitions have forgotten.
type resumption struct {
	*round
	partitions int32
	// acknowledged are the values that producers have reported as delivered.
	acknowledged []string
}

// resumeProducers lets idempotent producers expire and continue: KafkaJS on a quiet cluster, librdkafka over a slow
// link after a reassignment, and KafkaJS again after a restart. It also lets a batch overtake one that another broker
// has rejected (O16).
func resumeProducers(r *round) {
	t := r.t
	for _, b := range t.brokers {
		if t.exempt(checks.ExemptProducerClock, b.node.WallOffset != 0) {
			b.node.WallOffset = 0
		}
	}
	restartWith(r, map[string]string{
		"producer.id.expiration.ms":                fmt.Sprint((maxLinkDelay + 2*time.Second).Milliseconds()),
		"producer.id.expiration.check.interval.ms": "1000",
	})
	s := &resumption{round: r, partitions: int32(r.d.Between(1, 4))}
	if r.d.Chance(0.3) && !t.plan.destroysData() { // as for every topic: checks.AvoidLossOfOnlyReplica
		r.c.SetReplicas(1)
	}
	r.createTopic(r.name, s.partitions)
	c, slow := r.newClient(), r.newClient()
	defer c.Close()
	defer slow.Close()
	h := r.newProducer()
	kafkaJS := client.NewKafkaJS(c, r.name, h.ProducerID, h.ProducerEpoch)
	librdkafka := client.NewProducer(slow, client.ProducerOptions{
		Rules: client.Librdkafka, Idempotent: true, Acks: -1, Delivery: deliveryTimeout, Done: s.noteDelivery,
	})
	for range 2 { // new producers, and then expired ones
		s.sendWhileQuiet(kafkaJS)
		s.pipeline(librdkafka, 0)
		s.awaitExpiry()
	}
	s.reassignAndReturn()
	s.pipeline(librdkafka, time.Duration(r.d.Below(int64(maxLinkDelay))))
	s.resumeAfterRestart(kafkaJS, c)
	s.checkContents()
	s.overtakeFirstBatch()
	restartWith(r, nil)
}

// newRecords returns n records without keys.
func (s *resumption) newRecords(n int) (records []client.Record) {
	for _, r := range s.records(n) {
		records = append(records, client.Record{Value: r.Value, Timestamp: r.Timestamp})
	}
	return records
}

func (s *resumption) noteDelivery(b *client.Batch) {
	if b.Outcome == client.Acked {
		s.acknowledge(b.Records)
	}
}

func (s *resumption) acknowledge(records []client.Record) {
	for _, r := range records {
		s.acknowledged = append(s.acknowledged, string(r.Value))
	}
}

// placement returns the leader, epoch and replicas of each partition, once all have a leader.
func (s *resumption) placement() (list []client.Partition) {
	s.step("find the leaders", func() error {
		if err := s.c.Refresh(s.name); err != nil {
			return err
		}
		list = slices.Clone(s.c.Topic(s.name).Partitions)
		if slices.ContainsFunc(list, func(p client.Partition) bool { return p.Leader < 0 }) {
			return wire.ErrLeaderNotAvailable
		}
		return nil
	})
	return list
}

// sameLeaders reports whether no partition has had an election or a reassignment between two placements.
func sameLeaders(before, after []client.Partition) bool {
	return slices.EqualFunc(before, after, func(a, b client.Partition) bool { return a.LeaderEpoch == b.LeaderEpoch })
}

// sendWhileQuiet waits for stable leaders, and has KafkaJS write to every partition. Kafka would give it no error. Any
// error can lose its records, so one that an election or a failed broker explains abandons the round.
func (s *resumption) sendWhileQuiet(p *client.KafkaJS) {
	var before []client.Partition
	for now := s.placement(); s.err == nil && !sameLeaders(before, now); now = s.placement() {
		before = now
		s.t.host.Clock.Sleep(quietFor)
	}
	for left := int(s.partitions); left > 0 && s.err == nil; {
		records := s.newRecords(int(s.d.Between(1, 5)))
		left -= len(records)
		if p.Send(records) == nil {
			s.acknowledge(records)
		}
	}
	if len(p.Errors) == 0 {
		return
	}
	stable := sameLeaders(before, s.placement())
	s.step("judge the errors of KafkaJS", func() error {
		if stable && client.IsCode(p.Errors[0], wire.ErrNotLeaderOrFollower) {
			return violation("KafkaJS got %v from stable leaders, want no error", p.Errors)
		}
		return errors.Join(errInDoubt, p.Errors[0])
	})
}

// resumeAfterRestart has the expired KafkaJS producer write when only the partitions' stored state can vouch for it:
// all brokers have restarted, and a replica is down. c is the producer's client.
func (s *resumption) resumeAfterRestart(p *client.KafkaJS, c *client.Client) {
	if s.err != nil {
		return
	}
	restartWith(s.round, s.properties)
	c.Close()
	health := awaitHealth(s.round, nil)
	replicas := s.assigned()
	if s.err != nil || len(replicas) == 0 {
		return
	}
	victim := s.t.brokers[sim.Pick(s.d, replicas...)-1]
	if !s.t.hasFailedBroker() && healthOf(health, victim).CanStop {
		victim.node.Crash(sim.Kill)
		defer victim.boot()
	}
	s.sendWhileQuiet(p)
}

// pipeline has librdkafka send two batches to partition 0. The second is in flight before the first has its response,
// but arrives after a delay.
func (s *resumption) pipeline(p *client.Producer, delay time.Duration) {
	if s.err != nil {
		return
	}
	for _, pause := range []time.Duration{0, delay} {
		s.t.host.Clock.Sleep(pause)
		p.Send(&client.Batch{Topic: s.name, Records: s.newRecords(1)})
		p.Launch()
	}
	for p.Pump() {
	}
}

// awaitExpiry waits until partition 0 has forgotten its producers. The others expire within the same few seconds.
func (s *resumption) awaitExpiry() {
	s.t.host.Clock.Sleep(maxLinkDelay)
	s.atLeader("wait for the producers to expire", func(addr string) error {
		known, err := s.describeProducers(addr)
		if err != nil {
			return err
		}
		return differs("known producers", len(known), 0)
	})
}

// reassignAndReturn gives partition 0 another leader, and then its previous replicas again.
func (s *resumption) reassignAndReturn() {
	placed, live := s.placement(), s.t.liveBrokers()
	if s.err != nil || len(live) < 2 || s.t.hasFailedBroker() {
		return
	}
	home := placed[0].Replicas
	away := slices.Concat(home[1:], home[:1])
	if len(home) == 1 {
		other := slices.IndexFunc(live, func(b *broker) bool { return int32(b.id) != home[0] })
		away = []int32{int32(live[other].id)}
	}
	for _, replicas := range [][]int32{away, home} {
		s.step("reassign", func() error { return client.Reassign(s.c, s.c.Any(), s.name, 0, replicas) })
		s.step("wait for the reassignment", func() error { return differs("replicas", s.assigned(), replicas) })
	}
}

// assigned returns the replicas of partition 0 in the newest metadata, or nil during its reassignment.
func (s *resumption) assigned() []int32 {
	image := s.t.oracle.shards.newest()
	topic, ok := image.Topic(s.name)
	if !ok {
		return nil
	}
	if _, moving := image.Moves.Get(catalog.PartitionID{Topic: topic.ID}); moving {
		return nil
	}
	return topic.Partitions[0].Replicas
}

// overtakeFirstBatch sends a new producer's first batch to a broker that does not lead, and its second to the leader.
// If the former is a replica, it may crash in between.
func (s *resumption) overtakeFirstBatch() {
	live := s.t.liveBrokers()
	if len(live) < 2 {
		return
	}
	s.t.host.Clock.Sleep(quietFor)
	s.atLeader("overtake a first batch", func(leader string) error {
		first := s.newProducer()
		other := live[s.d.Below(int64(len(live)))]
		err := s.produce(other.addr(), first, s.records(1))
		if !client.IsCode(err, wire.ErrNotLeaderOrFollower) {
			return fmt.Errorf("the first batch was not rejected: %v", err)
		}
		if slices.Contains(s.assigned(), int32(other.id)) && s.d.Chance(0.3) {
			other.node.Crash(sim.Kill)
			defer other.boot()
		}
		second := first
		second.BaseSequence = 1
		return mustRefuse(s.produce(leader, second, s.records(1)), wire.ErrNotLeaderOrFollower)
	})
}

// checkContents requires each acknowledged value to be stored once.
func (s *resumption) checkContents() {
	stored := map[string]int{}
	for i := range s.partitions {
		s.step("read the topic", func() error {
			x, err := readContents(s.c, client.TopicPartition{Topic: s.name, Partition: i})
			if err != nil {
				return err
			}
			for _, r := range x.all {
				stored[string(r.Value)]++
			}
			return nil
		})
	}
	s.step("compare the contents", func() error {
		for _, value := range s.acknowledged {
			if stored[value] != 1 {
				return violation("got %d copies of the acknowledged value %s, want 1", stored[value], value)
			}
		}
		return nil
	})
}
