package trial

import (
	"errors"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/internal/checks"
)

// reachedStateLimit is the key of Result.Reached that counts the refusals of new producers.
const reachedStateLimit = "(age) new producers refused"

// offer is produce for new producers, which a partition may refuse. It reports whether it has accepted all.
func (x *oldCluster) offer(p *oldPartition, batches ...oldBatch) (accepted bool) {
	x.atLeader(p, "produce", func(b *broker) error {
		err := x.send(b.addr(), p, batches...)
		accepted = err == nil
		if errors.Is(err, wire.ErrKafkaStorageError) {
			return nil
		}
		return err
	})
	return accepted
}

// outlastStateLimit checks a cluster whose ballast has reached the limit on state, and then lets the ballast become
// old enough to be evicted (A8).
func (x *oldCluster) outlastStateLimit() {
	const firstID = 1 << 41
	x.t.world.Reach(reachedStateLimit)
	if got, want := x.producerBytes(), int64(oldWALBytes/4); got < want {
		x.violate(checks.A8, "got a refusal with %d bytes of producers, want none below %d", got, want)
	}
	newcomer := batch.Header{LeaderEpoch: -1, ProducerID: firstID + int64(x.items)}
	if !x.offer(x.busy, x.encode(newcomer, "newcomer", 1)) {
		x.violate(checks.A8, "a topic without ballast has refused a new producer, want it accepted")
	}
	x.skip(10 * time.Minute)
	x.repeatLastWrite(x.aged) // it is older than the ballast that has caused the refusal
	x.skip(6 * time.Minute)
	x.write(x.aged, 1)
}

// checkProducerLimit checks that the ballast has stayed within its part of the WAL (A8).
func (x *oldCluster) checkProducerLimit() {
	x.atLeader(x.aged, "count the producers", func(b *broker) error {
		producers, err := (&round{name: x.aged.topic, c: x.c}).describeProducers(b.addr())
		if got, want := len(producers), oldWALBytes/2/producerEntryBytes; got > want {
			return checks.A8.Errorf("got %d producers, want at most %d", got, want)
		}
		return err
	})
}

// checkWrongClock sets the clock of a partition's leader a year ahead while every periodic deletion runs (A9).
func (x *oldCluster) checkWrongClock(p *oldPartition) {
	x.sleep(6 * time.Second) // until the brokers have compared their clocks since the last start
	var wrong *broker
	x.atLeader(p, "find the leader", func(b *broker) error {
		wrong = b
		return nil
	})
	if x.ended() {
		return
	}
	wrong.node.WallOffset += 365 * day
	for range 3 { // some removals need more than one round
		x.skip(11 * time.Minute)
	}
	wrong.node.WallOffset -= 365 * day
	for _, e := range x.expiringState() {
		x.atLeader(p, "look for the state of "+e.config, func(b *broker) error {
			exists, err := e.exists(p, b.addr())
			if err == nil && !exists {
				return checks.A9.Errorf("%s has taken effect by the clock of broker %d alone", e.config, wrong.id)
			}
			return err
		})
	}
}
