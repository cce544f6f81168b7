package shard

import "testing"

// This extends the model by disks that lose the last entry of a log, or one old record.

const (
	ruleDroppedTail modelRule = "a replica that has dropped a tail claims nothing"
	ruleDurableMark modelRule = "the mark of a dropped tail survives a restart"
	ruleWholeLog    modelRule = "that mark stays until the replica has the other's uncommitted entries too"
	ruleAllReport   modelRule = "a hole is unrepairable only if both replicas have it"
	ruleSharedHole  modelRule = "an unrepairable hole does not make a replica incomplete"
)

func (r *modelReplica) incomplete() bool { return r.holes || (r.corrupt && !r.unrepairable) }

// mayClaim has the conditions of a claim that depend on the replica's disk.
func (m takeoverModel) mayClaim(r modelReplica, self uint8) bool {
	doubted := r.droppedTail && m.without != ruleDroppedTail
	return r.image.holder == self || (!doubted && !r.incomplete())
}

func (m takeoverModel) diskSteps(s *modelState, self uint8, step modelStep) {
	r, peer := s.replicas[self], s.replicas[1-self]
	// Nothing protects the last copy of an entry, or the tail of a replica that has claimed the grant.
	lastCopy := r.log.n <= s.committed.n && !peer.log.extends(s.committed)
	claimed := s.grant.holder == self || r.claim.sent
	drops := s.tails < m.tails && r.log.n > 0 && !lastCopy && !claimed
	step("drops its tail", drops, func(s *modelState, r, _ *modelReplica) {
		s.tails++
		r.restart()
		r.log.n--
		r.log.terms[r.log.n], r.droppedTail = 0, true
	})
	needed := peer.log
	if m.without == ruleWholeLog {
		needed = s.committed
	}
	caughtUp := r.leading || r.log.extends(needed)
	step("clears its mark", r.droppedTail && caughtUp, func(_ *modelState, r, _ *modelReplica) {
		r.droppedTail = false
	})

	step("finds a corrupt record", m.corrupts, func(_ *modelState, r, _ *modelReplica) { r.corrupt = true })
	step("repairs it", r.corrupt && !peer.corrupt, func(_ *modelState, r, _ *modelReplica) { r.corrupt = false })
	shared := r.corrupt && (peer.corrupt || m.without == ruleAllReport)
	step("finds it unrepairable", shared && m.without != ruleSharedHole, func(_ *modelState, r, _ *modelReplica) {
		r.unrepairable = true
	})
}

func TestTakeoverModelWithBadDisks(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	tails := takeoverModel{terms: 2, entries: 2, epochs: 1, restarts: 2, tails: 2}
	holes := takeoverModel{terms: 1, entries: 2, epochs: 3, tails: 1, corrupts: true}
	if *largeModel {
		tails.epochs, holes.terms = 3, 2
	}
	for _, c := range []struct {
		model   takeoverModel
		without modelRule
	}{
		{tails, ""}, {tails, ruleDroppedTail}, {tails, ruleDurableMark}, {tails, ruleWholeLog},
		{holes, ""}, {holes, ruleAllReport},
	} {
		c.model.without = c.without
		states, trace := c.model.search()
		if got, want := trace != nil, c.without != ""; got != want {
			t.Errorf("without the rule %q: got an unsafe state: %v, want %v", c.without, got, want)
		}
		t.Logf("without the rule %q: %d states, %q", c.without, states, trace)
	}
}

// The rules must also leave a way out, here to a takeover and its release, if both disks are bad.
func TestTakeoverModelContinuesWithBadDisks(t *testing.T) {
	released := func(s *modelState) bool { return s.grant.epoch > 0 && s.grant.holder == modelNobody }
	for _, c := range []struct {
		both    modelReplica
		without modelRule
	}{
		{modelReplica{droppedTail: true}, ""},
		{modelReplica{corrupt: true}, ""},
		{modelReplica{corrupt: true}, ruleSharedHole},
	} {
		m := takeoverModel{terms: 1, entries: 2, epochs: 2, without: c.without}
		_, trace := m.searchFrom(c.both, released)
		if got, want := trace != nil, c.without == ""; got != want {
			t.Errorf("from %+v, without the rule %q: got a release: %v, want %v", c.both, c.without, got, want)
		}
	}
}
