package trial

import (
	"time"

	"millrace/net/wire"
	"millrace/sim/internal/checks"
)

// awaitReplicas waits until every replica on a running, live broker has applied its partition up to the high watermark
// and has no holes. On a timeout it fails the run and returns false. ISR membership is not enough for comparing files:
// an in-sync follower may lag slightly, and a leader stays in sync while it repairs a lost segment.
func (t *trial) awaitReplicas() bool {
	deadline := t.host.Clock.Now().Add(convergenceTimeout + catchUpTime(t.liveBrokers(), t.plan.Broker.FillRate))
	for _, b := range t.liveBrokers() {
		for _, l := range t.trackedPartitions(true) {
			for b.running != nil {
				end := b.running.HeldTo(wire.UUID(l.topic.id), l.index)
				complete := b.running.Whole(wire.UUID(l.topic.id), l.index)
				if end < 0 || (end >= l.high && complete) {
					break
				}
				if t.host.Clock.Now() > deadline {
					t.violate(checks.D17, "liveness: %v: %s has applied up to %d of %d, complete: %v, %v after the last fault",
						l, b.node.Name(), end, l.high, complete, convergenceTimeout)
					return false
				}
				t.host.Clock.Sleep(10 * time.Millisecond)
			}
		}
	}
	return true
}
