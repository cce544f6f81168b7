package rescue_test

import (
	"errors"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/partition/queue"
	"millrace/sim"
)

// TestQueueGoesBackWithItsLog loses the two replicas that have the newest records and acknowledgements. The queue is
// the survivor's, without its locks.
func TestQueueGoesBackWithItsLog(t *testing.T) {
	err := storetest.RunLost(1, func(l *storetest.LostWorld, h host.Host) error {
		if err := l.Begin(h, "t"); err != nil {
			return err
		}
		topic := l.Topics[0]
		locked := &queue.Queue{
			Group: storetest.QueueGroup, Start: 5, Next: 10,
			Ranges: []queue.Range{{First: 5, End: 10, State: queue.Locked, Count: 1, Owner: "member"}},
		}
		if err := errors.Join(l.Queue(h, topic, queue.Action{Kind: queue.Open, Start: 5},
			queue.Action{Kind: queue.Take, Owner: "member", Spans: storetest.Spans(5, 10, 0)}),
			l.AwaitQueue(h, topic, locked)); err != nil {
			return err
		}
		l.Crash(2, sim.Kill)
		if err := errors.Join(l.Load(h, "lost", 3),
			l.Queue(h, topic, queue.Action{Kind: queue.Resolve,
				Spans: storetest.Spans(5, 23, queue.Acknowledged)})); err != nil {
			return err
		}
		l.Crash(0, sim.Power)
		l.Crash(1, sim.Power)
		if err := errors.Join(l.Up(h, 2), l.Lose(h)); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		if _, err := l.Accept(h, catalog.LoseAnywhere); err != nil {
			return err
		}
		return l.AwaitQueue(h, topic, &queue.Queue{
			Group: storetest.QueueGroup, Start: 5, Next: 10,
			Ranges: []queue.Range{{First: 5, End: 10, Count: 1, Cause: queue.Expired}},
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}
