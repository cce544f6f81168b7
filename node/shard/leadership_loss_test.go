package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/sim"
)

func TestLostLeadershipsAreCountedByCause(t *testing.T) {
	for want, disturb := range map[LossCause]func(*scripted, *groupNode) error{
		LostByTransfer: func(s *scripted, _ *groupNode) error { return s.handTo(s.follower(nil)) },
		LostByNoQuorum: func(s *scripted, leader *groupNode) error {
			s.isolate(leader, true)
			s.append(leader, -1, 2*time.Second)
			s.heal()
			return nil
		},
		LostByStalledDisk: func(s *scripted, leader *groupNode) error {
			leader.node.HangDisk(sim.DiskWrites | sim.DiskSyncs)
			s.append(leader, 1, 3*time.Second)
			leader.node.HangDisk(0)
			return nil
		},
	} {
		inGroup(t, nil, func(s *scripted) error {
			s.h.Clock.Sleep(time.Second) // until the partitions exist
			leader := s.leader()
			return errors.Join(disturb(s, leader), s.wantLoss(leader, want))
		})
	}
}

func TestLeaderWithStalledWritersTransfers(t *testing.T) {
	inGroup(t, func(o *groupOptions) { o.queueBytes = 16 << 10 }, func(s *scripted) error {
		s.h.Clock.Sleep(time.Second) // until the partitions exist
		leader := s.leader()
		leader.writersHang = true
		defer func() { leader.writersHang = false }()
		for i := 0; s.appendBytes(leader, 8000, 100*time.Millisecond) == wire.ErrNone; i++ {
			if i > 20 {
				return fmt.Errorf("got %d acknowledged batches, want them to wait for the full queue", i)
			}
		}
		s.h.Clock.Sleep(time.Second)
		early := s.leads(leader, true)()
		s.h.Clock.Sleep(time.Second)
		return errors.Join(early, s.wantLoss(leader, LostByStalledDisk))
	})
}

// wantLoss returns an error unless a node has lost one leadership, and has logged that if nobody asked for it.
func (s *scripted) wantLoss(n *groupNode, cause LossCause) error {
	return s.on(n, func(shard *Shard) error {
		metrics, _ := ask(shard, func(r *replica) *Metrics { return r.o.Metrics })
		all, caused := metrics.Get().Lost.Load(), metrics.Get().LostBy[cause].Load()
		logged := n.node.Said("lost a leadership without a transfer") > 0
		if all != 1 || caused != 1 || logged != (cause == LostByNoQuorum) {
			return fmt.Errorf("got %d lost leaderships, %d by %v, and a log line: %t; want one, logged without a transfer",
				all, caused, cause, logged)
		}
		return nil
	})
}
