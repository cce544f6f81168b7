package shard

import (
	"errors"
	"fmt"
)

// assertInvariants panics if the replica's state is inconsistent at the end of a turn. It does nothing unless the host
// enables invariant checks. A failed replica is exempt, because it may have stopped in the middle of an update.
func (r *replica) assertInvariants() {
	if !r.checksInvariants || r.dead {
		return
	}
	if err := r.checkInvariants(); err != nil {
		panic(fmt.Sprintf("shard %d, replica %d: invariant violated: %v", r.id, r.o.Replica, err))
	}
}

// checkInvariants verifies the order of indexes and recounts derived state. It modifies nothing and has no scheduling
// point, so a simulation has the same trace with and without it. Each partition.Log checks itself.
func (r *replica) checkInvariants() error {
	if err := r.checkIndexes(); err != nil {
		return err // checkWindow relies on the indexes
	}
	return errors.Join(
		r.checkWindow(), r.checkPipeline(), r.checkRole(), r.checkPeers(), r.checkLineage(),
		r.partitions.Check(r.pendingSnapshot != nil),
	)
}

func (r *replica) checkIndexes() error {
	w, saved := r.window, &r.record
	switch {
	case w.first-1 > r.applied || r.applied > w.last():
		return fmt.Errorf("want first-1 <= applied <= last, got %d, %d, %d", w.first-1, r.applied, w.last())
	case w.hard.Commit > w.last():
		return fmt.Errorf("want commit <= last, got %d, %d", w.hard.Commit, w.last())
	case r.applied > w.hard.Commit && saved.fence == 0: // FinishFenced applies uncommitted entries
		return fmt.Errorf("want applied <= commit, got %d, %d", r.applied, w.hard.Commit)
	case r.compacted > saved.index || saved.index > r.captured || r.captured > r.applied:
		return fmt.Errorf("want compacted <= checkpoint <= captured <= applied, got %d, %d, %d, %d",
			r.compacted, saved.index, r.captured, r.applied)
	case r.compacted != saved.compact:
		return fmt.Errorf("compacted is %d, but the state record has %d", r.compacted, saved.compact)
	case w.first-1 > r.pipeline.durable || r.pipeline.durable > w.last():
		return fmt.Errorf("want first-1 <= durable <= last, got %d, %d, %d", w.first-1, r.pipeline.durable, w.last())
	case saved.index > r.pipeline.durable:
		return fmt.Errorf("want checkpoint <= durable, got %d, %d", saved.index, r.pipeline.durable)
	case r.capturing < 0:
		return fmt.Errorf("%d checkpoints are in progress", r.capturing)
	}
	return nil
}

// checkWindow visits the last entry that is applied and durable, and all later ones. Earlier entries, of which there may
// be tens of thousands, were checked before.
func (r *replica) checkWindow() error {
	w := r.window
	term, err := w.Term(r.applied)
	if err != nil {
		return fmt.Errorf("read the term of the applied entry: %w", err)
	}
	if term != r.appliedTerm {
		return fmt.Errorf("the applied term is %d, but entry %d has term %d", r.appliedTerm, r.applied, term)
	}
	bytes, done := 0, r.appliedDurable()
	term, _ = w.Term(done)
	for index := max(done, w.first); index <= w.last(); index++ {
		s := w.slot(index)
		if s.entry.GetIndex() != index || s.entry.GetTerm() < term || s.entry.GetTerm() > r.term {
			return fmt.Errorf("slot %d has entry %d of term %d, want a term in [%d, %d]",
				index, s.entry.GetIndex(), s.entry.GetTerm(), term, r.term)
		}
		if index == done && (s.payload.Size() > 0 || len(s.waits) > 0) {
			return fmt.Errorf("applied entry %d still has %d bytes and %d waiters", index, s.payload.Size(), len(s.waits))
		}
		term = s.entry.GetTerm()
		bytes += s.payload.Size()
	}
	return checkCount("in-flight bytes", r.pipeline.inflight.Bytes(), bytes)
}

// checkLineage verifies that the last leadership is that of the last entry.
func (r *replica) checkLineage() error {
	last := r.window.last()
	term, _ := r.window.Term(last)
	if len(r.lineage) > 0 && !r.lineage.through(last).endsIn(term) {
		return fmt.Errorf("the log ends with entry %d of term %d, but the lineage is %v", last, term, r.lineage)
	}
	return nil
}

func (r *replica) checkPipeline() error {
	if len(r.pipeline.proposed) > 0 || len(r.stash) > 0 {
		return fmt.Errorf("%d proposals and %d stashed payloads outlive the turn", len(r.pipeline.proposed), len(r.stash))
	}
	if n := len(r.committed.entries); n > 0 && !r.loader.busy {
		return fmt.Errorf("%d committed entries wait, but the loader is idle", n)
	}
	for i, a := range r.pipeline.storing {
		// A finished append stays in the list only while an earlier one is unfinished.
		if a.unfinished < 0 || (a.unfinished == 0 && i == 0) {
			return fmt.Errorf("pending append %d has %d unfinished writes", i, a.unfinished)
		}
	}
	for _, w := range r.minISRWaiters {
		if w.index > r.applied {
			return fmt.Errorf("entry %d waits for min.insync.replicas, but applied is %d", w.index, r.applied)
		}
	}
	return nil
}

func (r *replica) checkRole() error {
	switch {
	case r.term != r.window.hard.Term:
		return fmt.Errorf("the term is %d, but the hard state has %d", r.term, r.window.hard.Term)
	case r.leading && (r.leader != r.o.Replica || r.state != participating):
		return fmt.Errorf("leading with leader = %d and retired = %q", r.leader, r.record.retired)
	case r.serving && (!r.leading || r.appliedTerm != r.term):
		return fmt.Errorf("serving in term %d with leading = %t and applied term %d", r.term, r.leading, r.appliedTerm)
	}
	return nil
}

func (r *replica) checkPeers() error {
	for _, m := range r.tracker.peers {
		if r.leading && m.match > r.window.last() {
			return fmt.Errorf("replica %d: want match <= last, got %d, %d", m.Replica, m.match, r.window.last())
		}
		bytes := 0
		for _, sent := range m.flow.sent {
			bytes += sent.bytes
		}
		if err := checkCount("send window bytes", m.flow.bytes, bytes); err != nil {
			return fmt.Errorf("replica %d: %w", m.Replica, err)
		}
	}
	return nil
}

func checkCount(what string, tracked, recounted int) error {
	if tracked != recounted {
		return fmt.Errorf("%s: tracked %d, recounted %d", what, tracked, recounted)
	}
	return nil
}
