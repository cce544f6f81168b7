package shard

import (
	"flag"
	"fmt"
	"slices"
	"testing"
)

// This is a model of the protocol in takeover.go, which a breadth-first search checks in every reachable state. It has
// Raft's elections and commits for two replicas, delayed responses, delayed catalog commands, stale images, restarts,
// snapshots that leave holes, and a catalog that is recovered from an earlier state. A claim needs no absence.

// modelRule is a rule of the protocol, which a search can leave out to show that it is needed.
type modelRule string

const (
	ruleExclusive    modelRule = "a claim fails while the other replica holds the grant"
	ruleEpoch        modelRule = "a command applies only to the epoch that it names"
	ruleIncarnation  modelRule = "a restarted holder claims again"
	ruleVotersFirst  modelRule = "both voters are restored before a release"
	ruleSpent        modelRule = "an epoch is not used again once its release has begun"
	ruleBarrier      modelRule = "a release waits for a later entry"
	ruleComplete     modelRule = "a release waits for a replica without holes"
	ruleDoubt        modelRule = "a recovery makes the holder unknown"
	ruleRegistration modelRule = "after a recovery, a release waits until the other replica has the new catalog"
)

const (
	modelNobody, modelUnknown = 2, 3
	modelMaxEntries           = 3
)

type modelLog struct {
	terms [modelMaxEntries]uint8
	n     uint8
}

func (l modelLog) extends(prefix modelLog) bool {
	return l.n >= prefix.n && slices.Equal(l.terms[:prefix.n], prefix.terms[:prefix.n])
}

func (l modelLog) rank() int {
	if l.n == 0 {
		return 0
	}
	return int(l.terms[l.n-1])<<8 | int(l.n)
}

type modelGrant struct{ epoch, holder, incarnation uint8 }

// modelResponse is a vote if index is 0, and otherwise an acknowledgement. With term 0 there is none.
type modelResponse struct {
	term, index uint8
	holes       bool
}

type modelCommand struct {
	sent               bool
	epoch, incarnation uint8
}

type modelReplica struct {
	// These survive a restart.
	log               modelLog
	term, incarnation uint8
	holes             bool
	image             modelGrant
	// corrupt is set if it lacks one old record, and unrepairable if it takes the other replica to lack that too.
	corrupt, unrepairable, droppedTail bool
	// These are in flight from the replica, for any length of time.
	response       modelResponse
	claim, release modelCommand

	candidate, leading, alone bool
	spent, barrier            uint8
}

type modelState struct {
	replicas  [2]modelReplica
	grant     modelGrant
	committed modelLog
	// recoveredAt is the epoch that the recovery has set, or 0.
	recoveredAt uint8
	// overwritten is set once a leader has committed a log without an earlier commit.
	overwritten bool
	// tails counts the dropped tails.
	tails uint8
}

// takeoverModel has the limits of a search.
type takeoverModel struct {
	terms, entries, epochs, restarts, tails uint8
	recovers, corrupts                      bool
	without                                 modelRule
}

// safe reports whether no commit is lost, and each replica that may continue alone has all committed records.
func (s *modelState) safe() bool {
	for i, r := range s.replicas {
		if r.unrepairable && !s.replicas[1-i].corrupt {
			return false // the operator would be advised to discard a record that exists
		}
		eligible := (s.grant.holder == modelNobody && !r.droppedTail) || s.grant.holder == uint8(i)
		// After a dropped tail, a snapshot can leave holes without a grant. They then keep the replica from claiming.
		holes := r.holes && (s.tails == 0 || s.grant.holder == uint8(i))
		if eligible && (holes || !r.log.extends(s.committed)) {
			return false
		}
	}
	a, b := s.replicas[0], s.replicas[1]
	return !s.overwritten && !(a.leading && b.leading && a.term == b.term)
}

func (s *modelState) commit(r *modelReplica, index uint8) {
	if index == 0 || r.log.terms[index-1] != r.term {
		return
	}
	prefix := modelLog{n: index}
	copy(prefix.terms[:index], r.log.terms[:])
	if prefix.extends(s.committed) {
		s.committed = prefix
	} else if !s.committed.extends(prefix) {
		s.overwritten = true
	}
}

func (r *modelReplica) follow(term uint8) {
	r.term, r.candidate, r.leading, r.barrier = term, false, false, 0
}

func (r *modelReplica) restart() {
	r.follow(r.term)
	r.incarnation++
	r.alone, r.spent = false, 0
}

func (r *modelReplica) append() {
	r.log.terms[r.log.n] = r.term
	r.log.n++
}

// modelStep offers a step of one replica. change gets a copy of the state, that replica, and the other.
type modelStep func(name string, enabled bool, change func(s *modelState, r, peer *modelReplica))

func (m takeoverModel) raftSteps(r, peer modelReplica, step modelStep) {
	step("campaigns", !r.leading && r.term < m.terms, func(_ *modelState, r, _ *modelReplica) {
		r.term++
		r.candidate = true
	})
	grants := peer.candidate && peer.term > r.term && peer.log.rank() >= r.log.rank()
	step("votes", grants && !r.alone, func(_ *modelState, r, peer *modelReplica) {
		r.follow(peer.term)
		r.response = modelResponse{term: r.term}
	})
	step("learns a term", peer.term > r.term, func(_ *modelState, r, peer *modelReplica) { r.follow(peer.term) })
	elected := r.alone || peer.response == modelResponse{term: r.term}
	step("wins", r.candidate && elected, func(_ *modelState, r, _ *modelReplica) { r.candidate, r.leading = false, true })
	step("appends", r.leading && r.log.n < m.entries, func(_ *modelState, r, _ *modelReplica) { r.append() })
	step("commits alone", r.leading && r.alone, func(s *modelState, r, _ *modelReplica) { s.commit(r, r.log.n) })
	step("commits", r.leading && peer.response.term == r.term, func(s *modelState, r, peer *modelReplica) {
		s.commit(r, peer.response.index)
	})
	follows := peer.leading && peer.term >= r.term && peer.log.n > 0 && !r.alone
	for _, name := range []string{"replicates", "installs a snapshot"} {
		step(name, follows, func(s *modelState, r, peer *modelReplica) {
			r.follow(peer.term)
			r.holes = r.holes || (name != "replicates" && !r.log.extends(s.committed))
			if !r.log.extends(peer.log) {
				r.log = peer.log
			}
			r.response = modelResponse{r.term, peer.log.n, r.incomplete()}
		})
	}
	step("fills its holes", r.holes && !peer.holes, func(_ *modelState, r, _ *modelReplica) { r.holes = false })
	step("restarts", r.incarnation+peer.incarnation < m.restarts, func(_ *modelState, r, _ *modelReplica) {
		r.restart()
		r.droppedTail = r.droppedTail && m.without != ruleDurableMark
	})
}

func (m takeoverModel) grantSteps(s *modelState, self uint8, step modelStep) {
	r, peer := s.replicas[self], s.replicas[1-self]
	obeys := func(rule modelRule, holds bool) bool { return holds || m.without == rule }
	step("gets the image", r.image != s.grant, func(s *modelState, r, _ *modelReplica) {
		r.image, r.alone, r.spent, r.barrier = s.grant, false, 0, 0
	})
	step("claims", !r.alone && m.mayClaim(r, self), func(_ *modelState, r, _ *modelReplica) {
		r.claim = modelCommand{true, r.image.epoch, r.incarnation}
	})
	applies := func(c modelCommand) bool {
		return c.sent && s.grant.epoch < m.epochs && obeys(ruleEpoch, c.epoch == s.grant.epoch)
	}
	eligible := obeys(ruleExclusive, s.grant.holder == modelNobody || s.grant.holder == self)
	step("is granted its claim", applies(r.claim) && eligible, func(s *modelState, r, _ *modelReplica) {
		s.grant, r.claim = modelGrant{s.grant.epoch + 1, self, r.claim.incarnation}, modelCommand{}
	})
	usable := obeys(ruleIncarnation, r.image.incarnation == r.incarnation) && obeys(ruleSpent, r.spent < r.image.epoch)
	step("takes over", r.image.holder == self && usable, func(_ *modelState, r, _ *modelReplica) { r.alone = true })

	owes := r.image.holder == self || r.image.holder == modelUnknown
	registered := obeys(ruleRegistration, r.image.epoch < s.recoveredAt || peer.image.epoch >= s.recoveredAt)
	begins := owes && registered && r.leading && !r.holes && r.log.n < m.entries
	step("begins a release", begins, func(_ *modelState, r, _ *modelReplica) {
		r.append()
		r.alone, r.spent, r.barrier = r.alone && m.without == ruleVotersFirst, r.image.epoch, r.log.n
	})
	ack := peer.response
	proven := obeys(ruleBarrier, ack.term == r.term && ack.index >= r.barrier) && obeys(ruleComplete, !ack.holes)
	step("releases", r.barrier > 0 && proven, func(_ *modelState, r, _ *modelReplica) {
		r.release = modelCommand{sent: true, epoch: r.image.epoch}
	})
	step("is granted its release", applies(r.release), func(s *modelState, r, _ *modelReplica) {
		s.grant, r.release = modelGrant{epoch: s.grant.epoch + 1, holder: modelNobody}, modelCommand{}
	})
	recovers := m.recovers && s.recoveredAt == 0 && s.grant.epoch < m.epochs
	step("is the source of a recovery", recovers, func(s *modelState, r, _ *modelReplica) {
		s.recoveredAt = s.grant.epoch + 1
		s.grant = modelGrant{epoch: s.recoveredAt, holder: modelUnknown}
		if m.without == ruleDoubt {
			s.grant.holder = r.image.holder
		}
	})
}

// forgetObsolete removes the messages that can have no effect any more, so that states which differ only in them are equal.
func (m takeoverModel) forgetObsolete(s *modelState) {
	for i := range s.replicas {
		r, peer := &s.replicas[i], s.replicas[1-i]
		if r.response.term != peer.term || (!peer.candidate && !peer.leading) {
			r.response = modelResponse{}
		}
		for _, c := range []*modelCommand{&r.claim, &r.release} {
			outdated := c.epoch < s.grant.epoch && m.without != ruleEpoch
			if outdated || s.grant.epoch == m.epochs {
				*c = modelCommand{}
			}
		}
	}
}

// search returns the number of states, and the shortest trace that ends in an unsafe one, or nil.
func (m takeoverModel) search() (int, []string) {
	return m.searchFrom(modelReplica{}, func(s *modelState) bool { return !s.safe() })
}

// searchFrom is search for any goal, with both replicas in a given state at first.
func (m takeoverModel) searchFrom(first modelReplica, goal func(*modelState) bool) (int, []string) {
	type visit struct {
		state   modelState
		replica uint8
		from    int32
		name    string
	}
	free := modelGrant{holder: modelNobody}
	first.image = free
	queue := []visit{{state: modelState{grant: free, replicas: [2]modelReplica{first, first}}}}
	seen := map[modelState]struct{}{queue[0].state: {}}
	var s, next modelState
	for at := 0; at < len(queue); at++ {
		if s = queue[at].state; goal(&s) {
			var trace []string
			for v := queue[at]; v.name != ""; v = queue[v.from] {
				trace = slices.Insert(trace, 0, fmt.Sprintf("%c %s", 'A'+v.replica, v.name))
			}
			return len(queue), trace
		}
		for self := range uint8(2) {
			step := func(name string, enabled bool, change func(*modelState, *modelReplica, *modelReplica)) {
				if !enabled {
					return
				}
				next = s
				change(&next, &next.replicas[self], &next.replicas[1-self])
				m.forgetObsolete(&next)
				if _, known := seen[next]; !known {
					seen[next] = struct{}{}
					queue = append(queue, visit{next, self, int32(at), name})
				}
			}
			m.raftSteps(s.replicas[self], s.replicas[1-self], step)
			m.grantSteps(&s, self, step)
			m.diskSteps(&s, self, step)
		}
	}
	return len(queue), nil
}

var largeModel = flag.Bool("takeover.large", false, "search 12 million states, which takes minutes and gigabytes")

func TestTakeoverModel(t *testing.T) {
	m := takeoverModel{terms: 2, entries: 2, epochs: 3, restarts: 1, recovers: true}
	if *largeModel {
		m = takeoverModel{terms: 3, entries: 3, epochs: 4, restarts: 1, recovers: true}
	}
	states, trace := m.search()
	if trace != nil {
		t.Fatalf("got an unsafe state after %q, want none", trace)
	}
	t.Logf("%d states", states)
}

func TestTakeoverModelNeedsEachRule(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for _, rule := range []modelRule{
		ruleExclusive, ruleEpoch, ruleIncarnation, ruleVotersFirst, ruleSpent, ruleBarrier, ruleComplete, ruleDoubt,
		ruleRegistration,
	} {
		m := takeoverModel{terms: 2, entries: 2, epochs: 3, without: rule}
		m.recovers = rule == ruleDoubt || rule == ruleRegistration
		if rule == ruleIncarnation {
			m.restarts = 1
		}
		_, trace := m.search()
		if trace == nil {
			t.Errorf("without the rule that %s: got no unsafe state, want one", rule)
		}
		t.Logf("without the rule that %s: %q", rule, trace)
	}
}
