package trial

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// orderedWorkers is a second group on failoverJobs, which keeps the order of each key.
const orderedWorkers = "ordered-workers"

// failoverKeys are the keys of the jobs. Every second worker leaves the first of them stuck, which keeps the start offset before
// the jobs that it finishes of the other. Those run again after a disaster.
var failoverKeys = [2]string{"stuck", "moving"}

// orderedJob is an acknowledged record of failoverJobs, as orderedWorkers knows it.
type orderedJob struct {
	key string
	// accepted is set once a worker in either cluster has sent an accept.
	accepted bool
}

// configureOrder sets the config at the source, from where the first mirror must copy it.
func (k *stateKeeper) configureOrder() bool {
	if !k.plan.Ordered {
		return true
	}
	return k.on(k.source, checks.D17, "liveness: configuring an ordered group", func(c *client.Client) error {
		return c.AlterGroup(orderedWorkers, "share.auto.offset.reset", "earliest", "millrace.share.order", "key")
	})
}

// consumeInOrder has a worker accept jobs until it has had the last one of each key that is not stuck.
func (k *stateKeeper) consumeInOrder(s *site) bool {
	if !k.plan.Ordered {
		return true
	}
	c := s.client("ordered-worker")
	defer c.Close()
	k.orderedRounds++
	stuck := func(j *orderedJob) bool { return j.key == failoverKeys[0] && k.orderedRounds%2 == 0 }
	var acks []client.ShareAck
	latest := make(map[string]int64)
	worker := client.NewShareConsumer(c, client.ShareOptions{
		Group: orderedWorkers, Topic: failoverJobs, ID: fmt.Sprint("ordered-", k.orderedRounds), Library: client.ShareJava,
		MaxRecords: 100, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 100 * time.Millisecond,
		Opened: func(*client.ShareSession) {}, Ended: func(*client.ShareSession) {},
		Exchanged: func(e *client.ShareExchange) {
			for _, a := range e.Acquired {
				if j := k.ordered[a.Offset]; j == nil || (k.checkTurn(s, e, a.Offset, latest) && !stuck(j)) {
					acks = append(acks, client.ShareAck{Addr: e.Session.Addr, Offset: a.Offset, Type: client.AckAccept})
				}
			}
		},
	})
	defer worker.Leave(nil)
	return k.t.eventually(checks.Q13, "mirror: a key does not go on in "+s.name, func() error {
		if err := worker.Heartbeat(); err != nil {
			return err
		}
		for worker.Fetch(nil); len(acks) > 0; worker.Fetch(nil) {
			for _, a := range acks {
				if j := k.ordered[a.Offset]; j != nil {
					j.accepted = true
				}
			}
			sent := acks
			acks = nil
			worker.Acknowledge(sent)
		}
		for _, offset := range slices.Sorted(maps.Keys(k.ordered)) {
			if j := k.ordered[offset]; !j.accepted && !stuck(j) {
				return fmt.Errorf("offset %d of key %q is not delivered", offset, j.key)
			}
		}
		return nil
	})
}

// checkTurn checks Q12 for a delivery. latest has the offset of each key that this worker has received last.
func (k *stateKeeper) checkTurn(s *site, e *client.ShareExchange, offset int64, latest map[string]int64) bool {
	key := k.ordered[offset].key
	for _, other := range slices.Sorted(maps.Keys(k.ordered)) {
		together := slices.ContainsFunc(e.Acquired, func(a client.Acquired) bool { return a.Offset == other })
		switch j := k.ordered[other]; {
		case j.key != key || other == offset:
		case together, other < offset && !j.accepted, other > offset && other == latest[key]:
			k.t.violate(checks.Q12, "mirror: in %s, offset %d of key %q is delivered out of order with offset %d", s.name, offset, key, other)
			return false
		}
	}
	if k.ordered[offset].accepted {
		k.t.world.Reach("(mirror) a job of an ordered queue has run again")
	}
	latest[key] = offset
	return true
}
