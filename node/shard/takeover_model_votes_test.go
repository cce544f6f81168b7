package shard

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"
)

// This extends the model to elections among three replicas whose disks drop their last write, which may be entries or a
// vote. It checks the rules of takeover_tail.go and takeover_votes.go.

const (
	ruleMarkedVote  modelRule = "a marked vote counts only together with all others"
	ruleOwnVote     modelRule = "a candidate's own vote is marked like any other"
	ruleAllVotes    modelRule = "the votes of all replicas elect"
	ruleNarrowMark  modelRule = "a marked vote counts for a log that reaches the mark"
	ruleDroppedVote modelRule = "a mark covers the term of a dropped vote"
	ruleMergedMarks modelRule = "a second dropped write keeps the first mark"
	ruleConfirmed   modelRule = "a marked replica follows only a leader that has been elected or confirmed since"
)

const (
	modelVoters    = 3
	modelUnbounded = 1 << 15
)

// voterDisk is what one write of a replica replaces. vote is a set of at most one replica.
type voterDisk struct {
	log        modelLog
	term, vote uint8
}

type modelVoter struct {
	voterDisk
	// previous is the disk before the last write. mark is the rank of the log that the replica may have had, or 0.
	previous voterDisk
	mark     uint16

	candidate, leading bool
	// These are sets of replicas. A vote request reaches only the processes that ran when it was sent, which are asked.
	asked, votes, sure, accepted uint8
	// matched are the acknowledgements that a leader has received, which outlast those replicas' crashes.
	matched [modelVoters]uint8
}

type votesState struct {
	voters    [modelVoters]modelVoter
	committed modelLog
	// overwritten is set once a leader has committed a log without an earlier commit.
	overwritten bool
	tails       uint8
}

// votesModel has the limits of a search. If down is not 0, that replica takes no part.
type votesModel struct {
	terms, entries, tails, down uint8
	without                     modelRule
}

type votesStep func(name string, enabled bool, change func(s *votesState, r *modelVoter))

func (r *modelVoter) write(d voterDisk) {
	if d != r.voterDisk {
		r.previous, r.voterDisk = r.voterDisk, d
	}
}

func (r *modelVoter) stepDown() {
	*r = modelVoter{voterDisk: r.voterDisk, previous: r.previous, mark: r.mark}
}

func (m votesModel) counts(voter modelVoter, candidate modelLog) bool {
	reaches := candidate.rank() >= int(voter.mark) && m.without != ruleNarrowMark
	return voter.mark == 0 || reaches || m.without == ruleMarkedVote
}

func (m votesModel) ownSteps(s *votesState, self int, step votesStep) {
	r, bit := s.voters[self], uint8(1)<<self
	step("campaigns", !r.leading && r.term < m.terms, func(_ *votesState, r *modelVoter) {
		r.stepDown()
		r.write(voterDisk{r.log, r.term + 1, bit})
		r.candidate, r.asked, r.votes = true, (1<<modelVoters-1)&^bit, bit
		if m.counts(*r, r.log) || m.without == ruleOwnVote {
			r.sure = bit
		}
	})
	all := bits.OnesCount8(r.votes) == modelVoters && m.without != ruleAllVotes
	step("wins", r.candidate && (all || bits.OnesCount8(r.sure) > modelVoters/2), func(_ *votesState, r *modelVoter) {
		r.stepDown()
		r.leading = true
	})
	step("appends", r.leading && r.log.n < m.entries, func(_ *votesState, r *modelVoter) {
		next := r.voterDisk
		next.log.terms[r.log.n], next.log.n = r.term, r.log.n+1
		r.write(next)
	})
	index := slices.Max(r.matched[:]) // with the leader's own copy, one acknowledgement is a majority
	step("commits", index > 0 && r.log.terms[index-1] == r.term, func(s *votesState, r *modelVoter) {
		prefix := modelLog{n: index}
		copy(prefix.terms[:index], r.log.terms[:])
		if prefix.extends(s.committed) {
			s.committed = prefix
		} else if !s.committed.extends(prefix) {
			s.overwritten = true
		}
		r.mark = 0
	})
}

func (m votesModel) dropSteps(s *votesState, self int, step votesStep) {
	r := s.voters[self]
	copies := 0
	for i, other := range s.voters {
		if i == self {
			other.log = r.previous.log
		}
		if other.log.extends(s.committed) {
			copies++
		}
	}
	// Nothing protects the last copy of an entry.
	drops := s.tails < m.tails && r.previous != r.voterDisk && copies > 0
	for _, name := range []string{"drops a payload", "drops a header"} {
		step(name, drops, func(s *votesState, r *modelVoter) {
			mark := uint16(r.log.rank())
			if (r.term != r.previous.term || r.vote != r.previous.vote) && m.without != ruleDroppedVote {
				mark = max(mark, uint16(r.term)<<8)
			}
			if name == "drops a header" {
				mark = modelUnbounded
			}
			if m.without != ruleMergedMarks {
				mark = max(mark, r.mark)
			}
			*r = modelVoter{voterDisk: r.previous, previous: r.previous, mark: mark}
			for i := range s.voters {
				s.voters[i].asked &^= 1 << self
			}
			s.tails++
		})
	}
}

func (m votesModel) peerSteps(s *votesState, self, other int, step votesStep) {
	r, peer, third := s.voters[self], s.voters[other], s.voters[modelVoters-self-other]
	bit, peerBit, name := uint8(1)<<self, uint8(1)<<other, string(rune('A'+other))
	free := peer.term > r.term || (peer.term == r.term && r.vote == 0)
	grants := peer.asked&bit != 0 && free && peer.log.rank() >= r.log.rank()
	step("votes for "+name, grants, func(s *votesState, r *modelVoter) {
		r.stepDown()
		r.write(voterDisk{r.log, peer.term, peerBit})
		r.accepted = peerBit
		s.voters[other].votes |= bit
		if m.counts(*r, peer.log) {
			s.voters[other].sure |= bit
		}
	})
	// The third replica confirms a leadership only if it follows that leader.
	follower := third.term == peer.term && !third.candidate && !third.leading
	confirmed := follower && (third.mark == 0 || third.accepted == peerBit)
	voted := r.accepted == peerBit && r.term == peer.term
	accepts := r.mark == 0 || voted || confirmed || m.without == ruleConfirmed
	step("follows "+name, peer.leading && peer.term >= r.term && accepts, func(s *votesState, r *modelVoter) {
		next := r.voterDisk
		if peer.term > r.term {
			next.term, next.vote = peer.term, 0
		}
		if !r.log.extends(peer.log) {
			next.log = peer.log
		}
		r.stepDown()
		r.write(next)
		r.accepted, s.voters[other].matched[self] = peerBit, peer.log.n
	})
	caughtUp := voted && peer.leading && r.log.extends(peer.log)
	step("clears its mark", r.mark != 0 && caughtUp, func(_ *votesState, r *modelVoter) {
		r.mark, r.previous = 0, r.voterDisk
	})
}

// search returns the number of states, and the shortest trace from first to a goal, or nil.
func (m votesModel) search(first votesState, goal func(*votesState) bool) (int, []string) {
	type visit struct {
		state votesState
		from  int32
		self  uint8
		name  string
	}
	queue, seen := []visit{{state: first}}, map[votesState]struct{}{first: {}}
	var s, next votesState
	for at := 0; at < len(queue); at++ {
		if s = queue[at].state; goal(&s) {
			var trace []string
			for v := queue[at]; v.name != ""; v = queue[v.from] {
				trace = slices.Insert(trace, 0, fmt.Sprintf("%c %s", 'A'+v.self, v.name))
			}
			return len(queue), trace
		}
		for self := range modelVoters {
			step := func(name string, enabled bool, change func(*votesState, *modelVoter)) {
				if !enabled || int(m.down) == self+1 {
					return
				}
				next = s
				change(&next, &next.voters[self])
				m.forgetObsolete(&next)
				if _, known := seen[next]; !known {
					seen[next] = struct{}{}
					queue = append(queue, visit{next, int32(at), uint8(self), name})
				}
			}
			m.ownSteps(&s, self, step)
			m.dropSteps(&s, self, step)
			m.peerSteps(&s, self, (self+1)%modelVoters, step)
			m.peerSteps(&s, self, (self+2)%modelVoters, step)
		}
	}
	return len(queue), nil
}

// forgetObsolete removes what can have no effect any more, so that states which differ only in it are equal.
func (m votesModel) forgetObsolete(s *votesState) {
	for i := range s.voters {
		r := &s.voters[i]
		if s.tails == m.tails {
			r.previous = voterDisk{}
		}
		if r.mark == 0 {
			r.accepted = 0
		}
	}
}

// lostCommit reports whether a committed entry is overwritten, or a later leader lacks it.
func lostCommit(s *votesState) bool {
	return s.overwritten || slices.ContainsFunc(s.voters[:], func(r modelVoter) bool {
		return r.leading && int(r.term) > s.committed.rank()>>8 && !r.log.extends(s.committed)
	})
}

func TestVotesModel(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	one, two := votesModel{terms: 2, entries: 2, tails: 1}, votesModel{terms: 2, entries: 1, tails: 2}
	if *largeModel {
		one.terms, two.entries = 3, 2
	}
	for _, c := range []struct {
		model   votesModel
		without modelRule
	}{
		{one, ""}, {two, ""}, {one, ruleMarkedVote}, {one, ruleOwnVote}, {one, ruleDroppedVote}, {one, ruleConfirmed},
	} {
		c.model.without = c.without
		states, trace := c.model.search(votesState{}, lostCommit)
		if got, want := trace != nil, c.without != ""; got != want {
			t.Errorf("without the rule %q: got a lost commit: %v, want %v", c.without, got, want)
		}
		t.Logf("without the rule %q: %d states, %q", c.without, states, trace)
	}
}

// The search begins with two committed entries, which C has written together with their term, and of which B has one.
func TestVotesModelWithSecondCrash(t *testing.T) {
	both := voterDisk{log: modelLog{terms: [modelMaxEntries]uint8{1, 1}, n: 2}, term: 1}
	one := voterDisk{log: modelLog{terms: [modelMaxEntries]uint8{1}, n: 1}, term: 1}
	first := votesState{committed: both.log, voters: [modelVoters]modelVoter{
		{voterDisk: both, previous: both}, {voterDisk: one, previous: one}, {voterDisk: both},
	}}
	for _, without := range []modelRule{"", ruleMergedMarks} {
		_, trace := votesModel{terms: 2, entries: 2, tails: 2, without: without}.search(first, lostCommit)
		if want := without != ""; (trace != nil) != want {
			t.Errorf("without the rule %q: got the trace %q to a lost commit, want one: %v", without, trace, want)
		}
	}
}

// The rules must also leave a way out: after one crash, when all replicas return, and if a log reaches the mark.
func TestVotesModelElects(t *testing.T) {
	entry := voterDisk{log: modelLog{terms: [modelMaxEntries]uint8{1}, n: 1}, term: 1}
	intact, unknown := modelVoter{voterDisk: entry}, modelVoter{mark: modelUnbounded}
	narrow := modelVoter{mark: uint16(entry.log.rank())}
	recovered := func(s *votesState) bool { return s.committed.n == 2 && s.voters[0].mark == 0 }
	for name, c := range map[string]struct {
		voters  [modelVoters]modelVoter
		down    uint8
		without modelRule
		want    bool
	}{
		"one crash":                    {[modelVoters]modelVoter{unknown, intact, intact}, 0, ruleAllVotes, true},
		"all return":                   {[modelVoters]modelVoter{unknown, unknown, unknown}, 0, "", true},
		"all return, without the rule": {[modelVoters]modelVoter{unknown, unknown, unknown}, 0, ruleAllVotes, false},
		"narrow":                       {[modelVoters]modelVoter{narrow, intact, intact}, 3, "", true},
		"narrow, without the rule":     {[modelVoters]modelVoter{narrow, intact, intact}, 3, ruleNarrowMark, false},
		"two of three":                 {[modelVoters]modelVoter{unknown, intact, intact}, 3, "", false},
	} {
		m := votesModel{terms: 2, entries: 2, down: c.down, without: c.without}
		if _, trace := m.search(votesState{voters: c.voters}, recovered); (trace != nil) != c.want {
			t.Errorf("%s: got the trace %q to a commit, want one: %v", name, trace, c.want)
		}
	}
}
