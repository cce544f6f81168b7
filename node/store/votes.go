package store

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/node/voters"
)

// SetVoter promotes a catalog replica to voter, or demotes it, at an operator's request, and turns automatic voter
// selection off. It returns when the change is complete. Errors: DUPLICATE_VOTER, VOTER_NOT_FOUND, INVALID_REQUEST for
// the last voter, REQUEST_TIMED_OUT.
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
		return wire.ErrVoterNotFound, fmt.Sprintf("node %d with data directory %s has no replica of the cluster metadata",
			node, directory)
	case vote && !m.Learner:
		return wire.ErrDuplicateVoter, fmt.Sprintf("node %d is already a voter", node)
	case !vote && m.Learner:
		return wire.ErrVoterNotFound, fmt.Sprintf("node %d is not a voter", node)
	case !vote && len(s.VotingNodes()) == 1:
		return wire.ErrInvalidRequest, fmt.Sprintf("node %d is the only voter", node)
	}
	if !voters.Chosen(s.Catalog()) {
		if r := s.Change(catalog.SetFeature{Name: voters.ChosenFeature, Level: 1}, deadline); r.Error != wire.ErrNone {
			return r.Error, r.Message
		}
	}
	change := shard.ConfChange{Promote: []uint64{m.Replica}}
	if !vote {
		change = shard.ConfChange{Demote: []uint64{m.Replica}}
	}
	reason := "no active controller"
	for {
		if m, ok := find(); ok && m.Learner != vote {
			return s.awaitVote(m, deadline)
		}
		if s.host.Clock.Now() >= deadline || s.tasks.StoppedOrFailed() {
			return wire.ErrRequestTimedOut, reason
		}
		if rejection, ok := s.requestConfChange(change, deadline); ok && rejection != "" {
			reason = rejection
		}
		s.host.Clock.Sleep(retryEvery)
	}
}

// awaitVote waits until the active controller also reports the member's new role, voter or learner.
func (s *Set) awaitVote(m shard.Member, deadline host.Instant) (wire.ErrorCode, string) {
	matches := func(v Voter) bool { return v.Node == m.Node && v.Directory == m.Directory && v.Learner == m.Learner }
	reason := s.awaitVoters(deadline, func(voters []Voter) string {
		if slices.ContainsFunc(voters, matches) {
			return ""
		}
		return "a majority of the voters has not confirmed the change yet"
	})
	if reason != "" {
		return wire.ErrRequestTimedOut, reason
	}
	return wire.ErrNone, ""
}

// voteCount summarizes the controller quorum.
type voteCount struct {
	// votes is the number of voters. available counts those that are reachable and unfenced, and not about to be
	// removed.
	votes, available int
	// lost are the nodes of the voters whose directories were declared lost.
	lost []int32
	// transferPending is set if the vote of a lost directory is about to be transferred or removed.
	transferPending bool
}

// countVotes summarizes the voters, counting the node without as unavailable. Pass -1 to exclude none.
func countVotes(image *catalog.Image, voters []Voter, without int32, alive func(int32) bool) (b voteCount) {
	left, spare := false, false
	for _, v := range voters {
		_, gone := image.Gone.Get(v.Directory)
		broker, registered := image.Broker(v.Node)
		available := !gone && registered && broker.Directory == v.Directory && !broker.Fenced && alive(v.Node)
		switch {
		case v.Learner:
			spare = spare || available
			continue
		case gone:
			b.lost, left = append(b.lost, v.Node), left || !registered
		case available && v.Node != without:
			b.available++
		}
		b.votes++
	}
	b.transferPending = left || (spare && len(b.lost) > 0)
	return b
}

// summary describes how many voters are available and how many are needed.
func (b voteCount) summary() string {
	text := fmt.Sprintf("%d of %d controller quorum voters available, and %d are needed", b.available, b.votes, b.votes/2+1)
	if len(b.lost) > 0 {
		text += fmt.Sprintf("; the vote of %s, whose disk was declared lost, has not been transferred yet",
			recovery.DescribeBrokers(b.lost))
	}
	return text
}

// AwaitQuorumWithout waits until the quorum can do without the vote of a broker whose directory is to be declared lost; losing
// the quorum that way would be permanent. It returns "" on success, and otherwise the obstacle.
func (s *Set) AwaitQuorumWithout(node int32, deadline host.Instant) string {
	return s.awaitVoters(deadline, func(voters []Voter) string {
		b := countVotes(s.Catalog(), voters, node, s.Alive)
		votes := slices.ContainsFunc(voters, func(v Voter) bool { return v.Node == node && !v.Learner })
		if !votes || b.available > b.votes/2 {
			return ""
		}
		return fmt.Sprintf("without broker %d there would be %s", node, b.summary())
	})
}

// AwaitVotes waits until the votes of lost directories have moved to other replicas, if there are any. Until then,
// losing another broker could cost the quorum. It returns "" on success, and otherwise the obstacle.
func (s *Set) AwaitVotes(deadline host.Instant) string {
	return s.awaitVoters(deadline, func(voters []Voter) string {
		if b := countVotes(s.Catalog(), voters, -1, s.Alive); b.transferPending {
			return "there are " + b.summary()
		}
		return ""
	})
}

// awaitVoters polls the controller quorum until wrong returns "" for its replicas. At the deadline it returns the last
// obstacle.
func (s *Set) awaitVoters(deadline host.Instant, wrong func([]Voter) string) string {
	reason := "the state of the controller quorum is unavailable"
	for !s.tasks.StoppedOrFailed() {
		if q, code := s.Quorum(deadline); code == wire.ErrNone {
			reason = wrong(q.Voters)
			if reason == "" {
				return ""
			}
		}
		if s.host.Clock.Now() >= deadline {
			break
		}
		s.host.Clock.Sleep(retryEvery)
	}
	return reason
}

// requestConfChange asks the active controller for a change of the voters, and returns the reason if it declines.
func (s *Set) requestConfChange(change shard.ConfChange, deadline host.Instant) (string, bool) {
	leader := s.Controller()
	if leader < 0 {
		return "", false
	}
	if leader == s.o.Node {
		return s.proposeConfChange(change, deadline)
	}
	response, err := s.peers.Call(leader, peercall.ConfChange, encodeConfChange(change), deadline)
	if err != nil {
		return "", false
	}
	defer response.Release()
	return string(response.Bytes()), true
}

func (s *Set) proposeConfChange(change shard.ConfChange, deadline host.Instant) (string, bool) {
	own, hosted := s.shards.Load().Get(0)
	if !hosted {
		return "", false
	}
	response, ok := own.ProposeConfChange(change)
	if !ok {
		return "", false
	}
	return background.AwaitUntil(s.tasks, response, deadline)
}

// encodeConfChange encodes the request of peercall.ConfChange: the replicas to promote and those to demote.
func encodeConfChange(change shard.ConfChange) []byte {
	b := []byte{peercall.Version}
	for _, list := range [][]uint64{change.Promote, change.Demote} {
		b = binary.AppendUvarint(b, uint64(len(list)))
		for _, replica := range list {
			b = binary.AppendUvarint(b, replica)
		}
	}
	return b
}

func (h handler) serveConfChange(request []byte) ([]byte, error) {
	f := peercall.FieldsOf(request)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	var change shard.ConfChange
	for _, list := range []*[]uint64{&change.Promote, &change.Demote} {
		for n := f.Count(1); n > 0; n-- {
			*list = append(*list, f.Unsigned())
		}
	}
	if err := f.Done(); err != nil {
		return nil, err
	}
	reason, ok := h.set.proposeConfChange(change, h.set.peers.Deadline(proposalTimeout))
	if !ok {
		return nil, peercall.ErrMalformed
	}
	return []byte(reason), nil
}
