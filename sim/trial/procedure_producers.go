package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// producerStateLimit is millrace.producer.state.max.entries in a round that evicts.
const producerStateLimit = 24

// idleProducer is an idempotent producer that has written one record.
type idleProducer struct {
	header batch.Header
	record batch.Record
	// sent is a time before its write.
	sent time.Duration
}

// producerStates checks which producers a partition remembers.
type producerStates struct {
	*round
	// old and young producers have written further apart than the brokers' clocks differ.
	old, young []idleProducer
	// transactional has written before all of them, and its transaction is open.
	transactional int64
	// retained is how long a producer must be remembered; 0 in a round that evicts.
	retained time.Duration
}

// forgetProducers lets producer state expire, or exceed its limit, while brokers crash (O11).
func forgetProducers(r *round) {
	t, s := r.t, &producerStates{round: r}
	skew := time.Second + t.world.Now()/100 // two clocks drift apart by at most 1%
	properties := map[string]string{"millrace.producer.state.max.entries": fmt.Sprint(producerStateLimit)}
	count := producerStateLimit
	if r.d.Chance(0.5) {
		s.retained, count = skew, 3
		properties = map[string]string{
			"producer.id.expiration.ms": fmt.Sprint(2 * skew.Milliseconds()), "producer.id.expiration.check.interval.ms": "300",
		}
	}
	for _, b := range t.brokers {
		if t.exempt(checks.ExemptProducerClock, b.node.WallOffset != 0) {
			b.node.WallOffset = 0
		}
	}
	restartWith(r, properties)
	r.createTopic(r.name, 1)
	c := r.newClient()
	defer c.Close()
	x := openTransaction(r, c, r.name)
	s.transactional, s.old = x.ID, s.start(count)
	t.host.Clock.Sleep(skew)
	s.young = s.start(3)
	r.site().withCrashes(r.d, int(r.d.Below(2)), func() bool {
		s.await("the oldest producer to be forgotten", func(known map[int64]int32) error {
			return differs("its state is kept",
				len(remembered(s.old[:1], known)) > 0 || len(known) > producerStateLimit, false)
		})
		return true
	})

	// With the default limits the state no longer changes, unless recovery brings it back.
	restartWith(r, nil)
	var kept []idleProducer
	s.await("the restart", func(known map[int64]int32) error {
		kept = remembered(slices.Concat(s.old, s.young), known)
		return mustEqual("forgotten producers that have returned", len(remembered(s.old[:1], known)), 0)
	})
	for _, p := range kept[max(len(kept)-4, 0):] {
		r.atLeader("retry a remembered batch", func(addr string) error {
			again := []batch.Record{p.record}
			err := r.produce(addr, p.header, again)
			return cmp.Or(err, mustEqual("the offset", again[0].Offset, p.record.Offset))
		})
	}
	resumed := s.old[0].header
	resumed.BaseSequence = 1
	r.atLeader("resume a forgotten producer", func(addr string) error { return r.produce(addr, resumed, r.records(1)) })
	r.step("commit the transaction", func() error { return x.End(true) })
	r.read(r.name, func(got *contents) error { return differs("committed records", len(got.committed), len(got.all)) })
}

// restartWith crashes all brokers, and starts them with additional static configs.
func restartWith(r *round, properties map[string]string) {
	r.properties = properties
	for _, b := range r.t.liveBrokers() {
		b.node.Crash(sim.Pick(r.d, sim.Kill, sim.Power))
	}
	r.c.Close()
	r.site().boot()
}

func (s *producerStates) start(n int) []idleProducer {
	producers := make([]idleProducer, n)
	for i := range producers {
		h, records, sent := s.newProducer(), s.records(1), s.t.world.Now()
		s.atLeader("produce", func(addr string) error { return s.produce(addr, h, records) })
		producers[i] = idleProducer{h, records[0], sent}
	}
	return producers
}

func remembered(producers []idleProducer, known map[int64]int32) []idleProducer {
	return slices.DeleteFunc(slices.Clone(producers), func(p idleProducer) bool {
		_, ok := known[p.header.ProducerID]
		return !ok
	})
}

// await polls the partition's producers until reached succeeds, and checks each time that none was forgotten wrongly.
func (s *producerStates) await(what string, reached func(known map[int64]int32) error) {
	s.atLeader("wait for "+what, func(addr string) error {
		// Without a majority, Metadata names a survivor as the read-only leader. It may not have applied the last writes.
		if len(s.c.Topic(s.name).Partitions[0].InSync) == 0 {
			return wire.ErrLeaderNotAvailable
		}
		known, err := s.describeProducers(addr)
		if err != nil {
			return err
		}
		if _, ok := known[s.transactional]; !ok {
			return violation("producer %d was forgotten during its transaction", s.transactional)
		}
		older := len(remembered(s.old, known))
		for _, p := range s.young {
			idle := s.t.world.Now() - p.sent
			if _, ok := known[p.header.ProducerID]; !ok && (older > 0 || idle < s.retained) {
				return violation("producer %d was forgotten after %v, while %d older ones are kept",
					p.header.ProducerID, idle, older)
			}
		}
		return reached(known)
	})
}
