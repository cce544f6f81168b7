package trial

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	failoverJobs, failoverWorkers = "failover-jobs", "failover-workers"
	failoverLetters               = "dlq.failover"
	anyRepeats                    = math.MaxInt
)

// jobState is what the workers know of a job.
type jobState int

const (
	jobWaiting jobState = iota
	jobFinished
	// jobUncertain has an acknowledgement whose outcome is unknown.
	jobUncertain
)

// work adds jobs to a cluster's queue, and consumes.
func (k *stateKeeper) work(s *site, repeats int) bool {
	for range k.d.Between(2, 6) {
		if !k.on(s, checks.D17, "liveness: adding a job", func(*client.Client) error {
			key := ""
			if k.plan.Ordered {
				key = failoverKeys[min(len(k.jobs)%3, 1)]
			}
			b := k.send(s, failoverJobs, key, []byte("job"))
			if b.Outcome != client.Acked {
				return errors.New("it was not acknowledged")
			}
			k.jobs[b.Offset], k.ordered[b.Offset] = jobWaiting, &orderedJob{key: key}
			return nil
		}) {
			return false
		}
	}
	return k.consume(s, repeats) && k.consumeInOrder(s)
}

// consume has a worker acquire every waiting job, finish some, and leave. It may get so many finished jobs again (X10).
func (k *stateKeeper) consume(s *site, repeats int) bool {
	c := s.client("worker")
	defer c.Close()
	k.written++
	if !k.checkLetterTopic(s) {
		return false
	}
	held := map[int64]client.ShareAck{}
	worker := client.NewShareConsumer(c, client.ShareOptions{
		Group: failoverWorkers, Topic: failoverJobs, ID: fmt.Sprint("worker-", k.written), Library: client.ShareJava,
		MaxRecords: 100, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 100 * time.Millisecond,
		Opened: func(*client.ShareSession) {}, Ended: func(*client.ShareSession) {},
		Exchanged: func(e *client.ShareExchange) { k.noteExchange(e, held) },
	})
	ok := k.t.eventually(checks.X10, "mirror: a waiting job is not delivered in "+s.name, func() error {
		if err := worker.Heartbeat(); err != nil {
			return err
		}
		worker.Fetch(nil)
		for _, offset := range slices.Sorted(maps.Keys(k.jobs)) {
			if _, has := held[offset]; !has && k.jobs[offset] == jobWaiting {
				return fmt.Errorf("got the offsets %v, want also %d", slices.Sorted(maps.Keys(held)), offset)
			}
		}
		return nil
	})
	if !ok {
		return false
	}
	acks, again := k.chooseAcks(held)
	if len(again) > repeats {
		k.t.violate(checks.X10, "mirror: finished jobs run again in %s: got the offsets %v, want at most %d", s.name, again, repeats)
		return false
	}
	for _, a := range acks {
		k.jobs[a.Offset] = jobUncertain
	}
	worker.Acknowledge(acks)
	worker.Leave(nil)
	return true
}

// checkLetterTopic checks that the dead letter topic takes writes in the cluster where the workers run (X10).
func (k *stateKeeper) checkLetterTopic(s *site) bool {
	return k.on(s, checks.X10, "mirror: the dead letter topic has not followed its queue", func(*client.Client) error {
		if k.send(s, failoverLetters, "", []byte("letter")).Outcome != client.Acked {
			return errors.New("a write was not acknowledged")
		}
		return nil
	})
}

// chooseAcks accepts some of the acquired jobs, and all that had been finished. The first one usually goes on waiting.
func (k *stateKeeper) chooseAcks(held map[int64]client.ShareAck) (acks []client.ShareAck, again []int64) {
	for i, offset := range slices.Sorted(maps.Keys(held)) {
		finished := k.jobs[offset] == jobFinished
		if finished {
			again = append(again, offset)
		}
		chance := 0.7
		if i == 0 {
			chance = 0.1
		}
		if finished || k.d.Chance(chance) {
			acks = append(acks, held[offset])
		}
	}
	return acks, again
}

func (k *stateKeeper) noteExchange(e *client.ShareExchange, held map[int64]client.ShareAck) {
	for _, a := range e.Acquired {
		held[a.Offset] = client.ShareAck{Addr: e.Session.Addr, Offset: a.Offset, Type: client.AckAccept}
	}
	if e.Err != nil || len(e.AckErrors) > 0 {
		return
	}
	for _, a := range e.Acks {
		k.jobs[a.Offset] = jobFinished
	}
}
