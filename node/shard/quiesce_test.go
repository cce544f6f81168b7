package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
)

// TestRetentionWakes checks that a proposal by retention wakes a quiesced shard.
func TestRetentionWakes(t *testing.T) {
	if err := inGroups(noCheckpoints, retainAtRest); err != nil {
		t.Error(err)
	}
}

// noCheckpoints disables checkpoints.
func noCheckpoints(o *groupOptions) { o.checkpointEvery = 0 }

func retainAtRest(s *scripted) error {
	leader := s.leader()
	if code := s.append(leader, -1, time.Second); code != wire.ErrNone {
		return fmt.Errorf("append: got error %d, want none", code)
	}
	if err := s.awaitRest(); err != nil {
		return err
	}
	last := leader.shard.Status().Last
	leader.withShard("retain", func(shard *Shard) {
		shard.Configure(groupPartition(1), Settings{Retention: partition.RetentionConfig{RetentionMs: 0, RetentionBytes: -1}})
		enforceRetention(shard)
	})
	return s.await("an awake leader that has proposed something", 2*TickEvery, func() error {
		switch now := leader.shard.Status(); {
		case now.Quiet:
			return errors.New("the leader is still quiesced")
		case now.Last == last:
			return errors.New("the leader has proposed nothing")
		}
		return nil
	})
}

func (s *scripted) awaitRest() error {
	return s.await("rest", 20*time.Second, func() error {
		for _, n := range s.nodes {
			if !n.shard.status.Load().Quiet {
				return fmt.Errorf("node %d is not quiesced", n.index+1)
			}
		}
		return nil
	})
}

// TestLateReportOfHolesLapses checks that a replica returns to the ISR of an idle shard, although an append response from
// before its repair arrives after the news that it is complete.
func TestLateReportOfHolesLapses(t *testing.T) {
	if err := inGroups(noCheckpoints, reportIncompleteLate); err != nil {
		t.Error(err)
	}
}

func reportIncompleteLate(s *scripted) error {
	if err := s.awaitRest(); err != nil {
		return err
	}
	leader, reported := s.leader(), false
	leader.withShard("late report", func(shard *Shard) {
		ask(shard, func(r *replica) bool {
			r.setIncomplete(r.tracker.peers[0], true)
			reported = r.tracker.inSync() < len(s.nodes)
			return true
		})
	})
	err := s.await("a complete ISR", 5*time.Second, func() error {
		if got := leader.shard.Status().InSync; !reported || len(got) != len(s.nodes) {
			return fmt.Errorf("got the ISR %v (it has shrunk: %t), want all replicas after it has shrunk", got, reported)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.awaitRest()
}

// TestCutOffLeaderStepsDown checks that a quiesced leader steps down when it is isolated.
func TestCutOffLeaderStepsDown(t *testing.T) {
	if err := inGroups(noCheckpoints, cutOffAtRest); err != nil {
		t.Error(err)
	}
}

func cutOffAtRest(s *scripted) error {
	if err := s.awaitRest(); err != nil {
		return err
	}
	leader := s.leader()
	s.isolate(leader, true)
	// The peers are suspected within half a second, and Raft needs up to two quorum checks to step down.
	return s.await("the end of its leadership", 500*time.Millisecond+3*electionTicks*TickEvery, func() error {
		if now := leader.shard.Status(); now.Serving {
			return fmt.Errorf("isolated leader still serves in term %d (quiesced: %v), want it to step down",
				now.Term, now.Quiet)
		}
		return nil
	})
}

// enforceRetention deletes what has expired under the shard's own settings.
func enforceRetention(s *Shard) {
	if found, running := s.FindExpired(LogRetention); running {
		s.DeleteExpired(LogRetention, found.Get())
	}
}
