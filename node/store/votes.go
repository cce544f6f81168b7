package store

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
)

// SetVoter promotes a catalog replica to voter, or demotes it, at an operator's request, and turns automatic voter selection
// off. It returns when the change is complete. Errors: DUPLICATE_VOTER, VOTER_NOT_FOUND, INVALID_REQUEST for the last voter,
// REQUEST_TIMED_OUT.
func (s *Set) SetVoter(node int32, directory catalog.ID, vote bool, deadline host.Instant) (wire.ErrorCode, string) {
	find := func() (shard.Member, bool) {
		members := s.catalog.Members()
		i := slices.IndexFunc(members, func(m shard.Member) bool { return m.Node == node && m.Directory == directory })
		if i < 0 {
			return shard.Member{}, false
		}
		return members[i], true
	}
	m, ok := find()
	switch {
	case !ok:
		return wire.ErrVoterNotFound, fmt.Sprintf("node %d with data directory %s has no replica of the cluster metadata", node, directory)
	case vote && !m.Learner:
		return wire.ErrDuplicateVoter, fmt.Sprintf("node %d is already a voter", node)
	case !vote && m.Learner:
		return wire.ErrVoterNotFound, fmt.Sprintf("node %d is not a voter", node)
	case !vote && len(s.VotingNodes()) == 1:
		return wire.ErrInvalidRequest, fmt.Sprintf("node %d is the only voter", node)
	}
	if !votersChosen(s.Catalog()) {
		if r := s.Change(catalog.SetFeature{Name: VotersChosen, Level: 1}, deadline); r.Error != wire.ErrNone {
			return r.Error, r.Message
		}
	}
	change := shard.Reform{Vote: []uint64{m.Replica}}
	if !vote {
		change = shard.Reform{Rest: []uint64{m.Replica}}
	}
	why := "no active controller"
	for {
		if m, ok := find(); ok && m.Learner != vote {
			return s.awaitVote(m, deadline)
		}
		if s.host.Clock.Now() >= deadline || s.over() {
			return wire.ErrRequestTimedOut, why
		}
		if said, ok := s.requestConfChange(change, deadline); ok && said != "" {
			why = said
		}
		s.host.Clock.Sleep(retryEvery)
	}
}

// awaitVote waits until the catalog's leader tells of a member what this node has applied.
func (s *Set) awaitVote(m shard.Member, deadline host.Instant) (wire.ErrorCode, string) {
	told := func(v Voter) bool { return v.Node == m.Node && v.Directory == m.Directory && v.Learner == m.Learner }
	why := s.awaitVoters(deadline, func(voters []Voter) string {
		if slices.ContainsFunc(voters, told) {
			return ""
		}
		return "a majority of the voters has not confirmed the change yet"
	})
	if why != "" {
		return wire.ErrRequestTimedOut, why
	}
	return wire.ErrNone, ""
}

// voteCount summarizes the controller quorum.
type voteCount struct {
	// votes is the number of voters, available the number of those that can vote now and later.
	votes, available int
	// gone are the nodes whose votes are with directories that never come back.
	gone []int32
	// moves says that those votes are about to go to others, or away.
	moves bool
}

// count counts votes. That of one node does not count as there; -1 is for none.
func count(image *catalog.Image, voters []Voter, without int32, alive func(int32) bool) (b voteCount) {
	left, spare := false, false
	for _, v := range voters {
		_, gone := image.Gone.Get(v.Directory)
		broker, registered := image.Broker(v.Node)
		here := !gone && registered && broker.Directory == v.Directory && !broker.Fenced && alive(v.Node)
		switch {
		case v.Learner:
			spare = spare || here
			continue
		case gone:
			b.gone, left = append(b.gone, v.Node), left || !registered
		case here && v.Node != without:
			b.available++
		}
		b.votes++
	}
	b.moves = left || spare && len(b.gone) > 0
	return b
}

// summary describes how many voters are available and how many are needed.
func (b voteCount) summary() string {
	text := fmt.Sprintf("%d of %d controller quorum voters available, and %d are needed", b.available, b.votes, b.votes/2+1)
	if len(b.gone) > 0 {
		text += fmt.Sprintf("; the vote of %s, whose disk was declared lost, has not been transferred yet", brokers(b.gone))
	}
	return text
}

// SpareVote waits until the quorum can do without the vote of a broker whose directory is to be declared lost; losing the
// quorum that way would be permanent. It returns "" on success, and otherwise the obstacle.
func (s *Set) SpareVote(node int32, deadline host.Instant) string {
	return s.awaitVoters(deadline, func(voters []Voter) string {
		b := count(s.Catalog(), voters, node, s.Alive)
		votes := slices.ContainsFunc(voters, func(v Voter) bool { return v.Node == node && !v.Learner })
		if !votes || b.available > b.votes/2 {
			return ""
		}
		return fmt.Sprintf("without broker %d there would be %s", node, b.summary())
	})
}

// AwaitVotes waits until the votes of lost directories have moved to other replicas, if there are any. Until then, losing
// another broker could cost the quorum. It returns "" on success, and otherwise the obstacle.
func (s *Set) AwaitVotes(deadline host.Instant) string {
	return s.awaitVoters(deadline, func(voters []Voter) string {
		if b := count(s.Catalog(), voters, -1, s.Alive); b.moves {
			return "there are " + b.summary()
		}
		return ""
	})
}

// awaitVoters asks who has a vote until nothing is wrong with that any more, or returns what is.
func (s *Set) awaitVoters(deadline host.Instant, wrong func([]Voter) string) string {
	why := "the state of the controller quorum is unavailable"
	for !s.over() {
		if q, code := s.Quorum(deadline); code == wire.ErrNone {
			if why = wrong(q.Voters); why == "" {
				return ""
			}
		}
		if s.host.Clock.Now() >= deadline {
			break
		}
		s.host.Clock.Sleep(retryEvery)
	}
	return why
}

// requestConfChange asks the active controller for a change of the voters, and returns the reason if it declines.
func (s *Set) requestConfChange(change shard.Reform, deadline host.Instant) (string, bool) {
	leader := s.Controller()
	if leader < 0 {
		return "", false
	}
	if leader == s.o.Node {
		return s.proposeConfChange(change, deadline)
	}
	answer, err := s.links.Call(leader, callConfChange, encodeConfChange(change), deadline)
	if err != nil {
		return "", false
	}
	defer answer.Release()
	return string(answer.Bytes()), true
}

func (s *Set) proposeConfChange(change shard.Reform, deadline host.Instant) (string, bool) {
	own, here := s.shards.Load().Get(0)
	if !here {
		return "", false
	}
	answer, ok := own.Reform(change)
	if !ok {
		return "", false
	}
	return awaitUntil(s.tasks, answer, deadline)
}

// encodeConfChange writes the question of callReform: who gets a vote and who loses it.
func encodeConfChange(change shard.Reform) []byte {
	b := []byte{noteVersion}
	for _, list := range [][]uint64{change.Vote, change.Rest} {
		b = binary.AppendUvarint(b, uint64(len(list)))
		for _, replica := range list {
			b = binary.AppendUvarint(b, replica)
		}
	}
	return b
}

func (h handler) serveConfChange(question []byte) ([]byte, error) {
	f := fieldsOf(question)
	if f.Byte() != noteVersion {
		return nil, errNote
	}
	var change shard.Reform
	for _, list := range []*[]uint64{&change.Vote, &change.Rest} {
		for n := f.Count(1); n > 0; n-- {
			*list = append(*list, f.Unsigned())
		}
	}
	if err := f.done(); err != nil {
		return nil, err
	}
	said, ok := h.set.proposeConfChange(change, h.set.host.Clock.Now().Add(servedFor))
	if !ok {
		return nil, errNote
	}
	return []byte(said), nil
}
