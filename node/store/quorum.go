package store

import (
	"encoding/binary"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
)

// Quorum is the active controller's view of the catalog's replicas.
type Quorum struct {
	Leader int32
	Term   uint64
	// Commit is the index up to which the catalog's log is committed.
	Commit uint64
	Voters []Voter
}

// Voter is a replica of the catalog.
type Voter struct {
	// Learner says that it has no vote.
	Learner   bool
	Node      int32
	Directory catalog.ID
	// Match is the index up to which its log is known to be durable.
	Match uint64
	// LastContact and LastCaughtUp are when it was last heard of and when it last had everything, in milliseconds since
	// 1970; -1 when that is not known.
	LastContact, LastCaughtUp int64
}

// Quorum asks the catalog's leader. Errors: NOT_CONTROLLER when none is known or it is just changing, REQUEST_TIMED_OUT. When none
// is known, the voters come with the error, and with no more than when this node heard of them last.
func (s *Set) Quorum(deadline host.Instant) (Quorum, wire.ErrorCode) {
	leader := s.Controller()
	if leader < 0 {
		return Quorum{Leader: -1, Voters: s.heardVoters()}, wire.ErrNotController
	}
	if leader == s.o.Node {
		return s.ownQuorum()
	}
	answer, err := s.links.Call(leader, callQuorum, nil, deadline)
	if err != nil {
		return Quorum{}, wire.ErrNotController
	}
	defer answer.Release()
	q, err := decodeQuorum(answer.Bytes())
	if err != nil {
		return Quorum{}, wire.ErrNotController
	}
	q.Leader = leader
	return q, wire.ErrNone
}

// heardVoters are the replicas of the catalog as far as this node can tell by itself.
func (s *Set) heardVoters() []Voter {
	wall, now := s.host.Clock.Wall().UnixMilli(), s.host.Clock.Now()
	var voters []Voter
	for _, m := range s.catalog.Members() {
		v := Voter{Learner: m.Learner, Node: m.Node, Directory: m.Directory, LastContact: -1, LastCaughtUp: -1}
		if s.Alive(m.Node) {
			v.LastContact = wall
		} else if s.cluster != nil {
			if at, known := s.cluster.view.Load().gone.Get(ordered.Int(m.Node)); known {
				v.LastContact = wall - now.Sub(at).Milliseconds()
			}
		}
		voters = append(voters, v)
	}
	return voters
}

// ownQuorum is Quorum on the leader.
func (s *Set) ownQuorum() (Quorum, wire.ErrorCode) {
	local, ok := s.shards.Load().Get(0)
	if !ok {
		return Quorum{}, wire.ErrNotController
	}
	status := local.Status()
	if !status.Serving {
		return Quorum{}, wire.ErrNotController
	}
	wall, now := s.host.Clock.Wall().UnixMilli(), s.host.Clock.Now()
	ago := func(at host.Instant) int64 {
		if at == 0 {
			return -1
		}
		return wall - now.Sub(at).Milliseconds()
	}
	q := Quorum{Leader: s.o.Node, Term: status.Term, Commit: status.Commit}
	for _, m := range status.Members {
		v := Voter{Learner: m.Learner, Node: m.Node, Directory: m.Directory, LastContact: -1, LastCaughtUp: -1}
		if i := slices.IndexFunc(status.Matches, func(k shard.Match) bool { return k.Replica == m.Replica }); i >= 0 {
			v.Match, v.LastContact, v.LastCaughtUp = status.Matches[i].Match, ago(status.Matches[i].LastContact), ago(status.Matches[i].CaughtUp)
		}
		switch b, ok := s.Catalog().Broker(m.Node); {
		case m.Node == s.o.Node:
			v.Match, v.LastContact, v.LastCaughtUp = status.Last, wall, wall
		case ok && b.Directory == m.Directory && s.Alive(m.Node): // who has nothing to say is silent, but its node is heard
			v.LastContact = wall
			if v.Match == status.Last {
				v.LastCaughtUp = wall
			}
		}
		q.Voters = append(q.Voters, v)
	}
	return q, wire.ErrNone
}

func (h handler) serveQuorum() ([]byte, error) {
	s := h.set
	q, code := s.ownQuorum()
	if code != wire.ErrNone {
		return nil, errNote
	}
	return encodeQuorum(q), nil
}

// quorumOfFour is the version of an answer with learners, which are there from level 4 on.
const quorumOfFour = 1

func encodeQuorum(q Quorum) []byte {
	version := byte(noteVersion)
	if slices.ContainsFunc(q.Voters, func(v Voter) bool { return v.Learner }) {
		version = quorumOfFour
	}
	b := []byte{version}
	b = binary.AppendUvarint(b, q.Term)
	b = binary.AppendUvarint(b, q.Commit)
	b = binary.AppendUvarint(b, uint64(len(q.Voters)))
	for _, v := range q.Voters {
		b = binary.AppendVarint(b, int64(v.Node))
		b = append(b, v.Directory[:]...)
		b = binary.AppendUvarint(b, v.Match)
		b = binary.AppendVarint(b, v.LastContact)
		b = binary.AppendVarint(b, v.LastCaughtUp)
		switch {
		case version == noteVersion:
		case v.Learner:
			b = append(b, 1)
		default:
			b = append(b, 0)
		}
	}
	return b
}

func decodeQuorum(b []byte) (q Quorum, err error) {
	f := fieldsOf(b)
	version := f.Byte()
	if version > quorumOfFour {
		return q, errNote
	}
	q.Term, q.Commit = f.Unsigned(), f.Unsigned()
	for n := f.Count(20); n > 0; n-- {
		v := Voter{Node: f.Int32(), Directory: f.ID(), Match: f.Unsigned(), LastContact: f.Signed(), LastCaughtUp: f.Signed()}
		v.Learner = version == quorumOfFour && f.Byte() == 1
		q.Voters = append(q.Voters, v)
	}
	return q, f.done()
}
