package shard

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/sim"
)

// A node that is reachable again may have restarted without acknowledged entries. Its replica then retires, and never
// responds. If it counted as in sync meanwhile, `broker can-stop` would agree to the stop of another broker.
func TestReturningFollowerIsInSyncOnlyOnceItResponds(t *testing.T) {
	inGroup(t, nil, func(s *scripted) error {
		if err := s.awaitRest(); err != nil {
			return err
		}
		leader, follower := s.leader(), s.follower(nil)
		node := s.members[follower.index].Node
		wantInSync := func(want bool) error {
			if isr := s.leader().shard.status.Load().InSync; slices.Contains(isr, node) != want {
				return fmt.Errorf("got the ISR %v, want node %d in it: %v", isr, node, want)
			}
			return nil
		}
		follower.crash(sim.Kill)
		leader.withShard("restart", func(shard *Shard) {
			shard.Suspect(node)
			shard.Heard(node)
		})
		s.h.Clock.Sleep(3 * TickEvery)
		if err := wantInSync(false); err != nil {
			return err
		}
		follower.boot()
		return s.await("the follower's return", 10*time.Second, func() error { return wantInSync(true) })
	})
}
