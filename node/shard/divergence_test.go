package shard

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/sections"
	"millrace/net/wire"
	"millrace/sim"
)

func TestCanLead(t *testing.T) {
	first, second := leadership{id: 1, term: 2, first: 2}, leadership{id: 2, term: 3, first: 11}
	follower := &logSummary{last: 30, commit: 20, lineage: lineage{first, second}}
	deposed := &logSummary{last: 30, commit: 10, lineage: lineage{first, second}}
	recovered := func(id, first uint64) *logSummary {
		return &logSummary{first, first, lineage{{id: id, term: SurvivorGap + 4, first: first}}}
	}
	for name, c := range map[string]struct {
		leader, follower     *logSummary
		canLead, contradicts bool
	}{
		"the same log":          {follower, follower, true, false},
		"an outdated log":       {&logSummary{15, 15, lineage{first, second}}, follower, false, false},
		"an uncommitted tail":   {&logSummary{12, 12, lineage{first, {id: 3, term: 4, first: 11}}}, deposed, true, false},
		"a committed tail":      {&logSummary{40, 40, lineage{first, {id: 3, term: 4, first: 11}}}, follower, false, true},
		"a deposed leader":      {&logSummary{40, 10, lineage{first}}, follower, false, false},
		"a repeated term":       {&logSummary{40, 40, lineage{first, {id: 3, term: 3, first: 11}}}, deposed, false, true},
		"a recovery's term":     {recovered(4, SurvivorGap+20), recovered(5, 40), true, false},
		"rival recoveries":      {recovered(4, SurvivorGap+40), recovered(5, SurvivorGap+20), false, true},
		"a trimmed lineage":     {&logSummary{90, 90, lineage{{id: 9, term: 200, first: 50}}}, follower, true, false},
		"a leader of level 8":   {&logSummary{40, 40, nil}, follower, true, false},
		"a follower of level 8": {follower, &logSummary{20, 20, nil}, true, false},
	} {
		canLead, contradicts := c.leader.canLead(c.follower), c.leader.contradicts(c.follower)
		if canLead != c.canLead || contradicts != c.contradicts {
			t.Errorf("%s: got canLead %t and contradicts %t, want %t and %t", name, canLead, contradicts, c.canLead, c.contradicts)
		}
	}
}

func TestLineageEncoding(t *testing.T) {
	want := lineage{{id: 1 << 63, term: 2, first: 2, wrote: true}, {id: 7, term: 300, first: 1 << 40}}
	encoded := want.appendTo(nil)
	f := sections.Fields{Left: encoded}
	if got := readLineage(&f); !slices.Equal(got, want) || !f.Whole() {
		t.Errorf("got %v, want %v", got, want)
	}
	for name, b := range map[string][]byte{"truncated": encoded[:len(encoded)-1], "repeated": slices.Concat(encoded, encoded)} {
		f := sections.Fields{Left: b}
		got := readLineage(&f)
		if f.Whole() {
			t.Errorf("%s: got %v, want an error", name, got)
		}
	}
}

// returnCase is a return of all replicas to snapshots, of which only the newest has the abandoned records.
type returnCase struct {
	replicas int
	// elections are held before the abandoned records. With one, the two histories probably have the same term.
	elections int
	// written is the number of records after the return, and before the newest replica starts. There are 20 abandoned ones.
	written int
	// compacted makes the leader discard the entries that the newest replica lacks.
	compacted bool
}

func TestNewestSnapshotStartsLast(t *testing.T) {
	for name, c := range map[string]returnCase{
		"same term":             {replicas: 3, elections: 1, written: 40},
		"lower term":            {replicas: 3, written: 40},
		"higher term":           {replicas: 3, elections: 4, written: 40},
		"beyond the leader":     {replicas: 3, elections: 1, written: 2},
		"nothing written":       {replicas: 3, elections: 1},
		"behind the leader's":   {replicas: 3, elections: 1, written: 40, compacted: true},
		"five replicas":         {replicas: 5, elections: 1, written: 40},
		"five, and higher term": {replicas: 5, elections: 3, written: 2},
	} {
		limit := func(o *groupOptions) {
			if c.compacted {
				o.limits.Window = 1024
			}
		}
		if err := inGroupsOf(c.replicas, limit, c.run); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func (s *scripted) awaitLeader() error {
	return s.await("a leader with the partitions", 20*time.Second, func() error {
		if leader := s.leader(); leader != nil {
			if _, held := leader.shard.Held(groupPartition(1)); held {
				return nil
			}
		}
		return errors.New("there is none")
	})
}

func (s *scripted) appendAll(n int) error {
	err := s.awaitLeader()
	for ; n > 0 && err == nil; n-- {
		err = s.want("a batch", s.append(s.leader(), -1, 5*time.Second), wire.ErrNone)
	}
	return err
}

// staggerSnapshots restores all nodes, and leaves them down. The last node's snapshot is newer than the others'.
func (s *scripted) staggerSnapshots(elections int) error {
	err := s.appendAll(5)
	s.h.Clock.Sleep(time.Second)
	var disks []*sim.Image
	for _, n := range s.nodes[1:] {
		disks = append(disks, s.nodes[n.index-1].node.CopyDisk())
	}
	for ; elections > 0 && err == nil; elections-- {
		s.leader().withShard("transfer", func(shard *Shard) { shard.Transfer(-1) })
		s.h.Clock.Sleep(time.Second)
	}
	err = errors.Join(err, s.appendAll(20))
	s.h.Clock.Sleep(time.Second)
	for _, n := range s.nodes {
		n.crash(sim.Power)
	}
	s.h.Clock.Sleep(time.Second)
	for i, disk := range disks {
		s.nodes[i].node.RestoreDisk(disk)
	}
	s.truth[1], s.served = s.truth[1][:min(5, len(s.truth[1]))], map[uint64]int{}
	return err
}

func (c returnCase) run(s *scripted) error {
	if err := s.staggerSnapshots(c.elections); err != nil {
		return err
	}
	newest := s.nodes[len(s.nodes)-1]
	for _, n := range s.nodes[:newest.index] {
		n.boot()
	}
	if err := s.appendAll(c.written); err != nil {
		return err
	}
	s.h.Clock.Sleep(2 * time.Second)
	s.unaudited = newest
	for range 2 { // the second round has another leader, and a restart of the retired replica
		newest.boot()
		if err := s.await("the retirement", 20*time.Second, func() error { return c.checkRetired(s, newest) }); err != nil {
			return err
		}
		newest.crash(sim.Power)
		s.leader().withShard("transfer", func(shard *Shard) { shard.Transfer(-1) })
		s.h.Clock.Sleep(2 * time.Second)
	}
	return s.appendAll(1)
}

func (c returnCase) checkRetired(s *scripted, n *groupNode) error {
	if s.leader() == nil || n.shard == nil {
		return errors.New("no leader, or the node is starting")
	}
	status, want := s.leader().shard.Status(), []DivergedPeer{{Node: int32(n.index + 1), Overtaken: c.written > 0}}
	if !slices.Equal(status.DivergedPeers, want) || len(status.InSync) != c.replicas-1 || n.shard.Status().Cause != Diverged {
		return fmt.Errorf("the leader has %+v and the replica %+v, want it retired as %+v", status, n.shard.Status(), want)
	}
	if place, held := n.shard.Held(groupPartition(1)); !held || place.Log.View().End < 24 || !place.Log.Whole() {
		return errors.New("the replica lacks its abandoned records, want them kept")
	}
	return nil
}

// TestOtherHistoryGetsNoVote leaves one replica of each history. The abandoned one has the higher term, so Raft would elect it.
func TestOtherHistoryGetsNoVote(t *testing.T) {
	inGroup(t, nil, func(s *scripted) error {
		if err := s.staggerSnapshots(4); err != nil {
			return err
		}
		s.nodes[0].boot()
		s.nodes[1].boot()
		if err := s.appendAll(1); err != nil {
			return err
		}
		s.nodes[0].crash(sim.Power)
		s.nodes[1].crash(sim.Power)
		s.unaudited = s.nodes[2]
		s.nodes[1].boot()
		s.nodes[2].boot()
		s.h.Clock.Sleep(10 * time.Second)
		if leader := s.leader(); leader != nil {
			return fmt.Errorf("node %d leads, want no leader", leader.index+1)
		}
		s.nodes[0].boot()
		return s.await("the retirement", 20*time.Second, func() error {
			return returnCase{replicas: 3, written: 1}.checkRetired(s, s.nodes[2])
		})
	})
}

func TestNewestSnapshotStartsFirst(t *testing.T) {
	keepEntries := func(o *groupOptions) { o.checkpointEvery = 0 } // these replicas cannot fetch records after a Raft snapshot
	inGroup(t, keepEntries, func(s *scripted) error {
		if err := s.staggerSnapshots(1); err != nil {
			return err
		}
		s.nodes[2].boot()
		s.nodes[1].boot()
		err := s.appendAll(1)
		s.nodes[0].boot()
		return errors.Join(err, s.await("agreement", 20*time.Second, s.settled))
	})
}
