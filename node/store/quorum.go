package store

import (
	"encoding/binary"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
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
	// Learner is set if the replica has no vote.
	Learner   bool
	Node      int32
	Directory catalog.ID
	// Match is the index up to which the replica's log is known to be durable.
	Match uint64
	// LastContact and LastCaughtUp are when the replica was last reachable and when it last had the leader's entire
	// log, in Unix milliseconds; -1 if unknown.
	LastContact, LastCaughtUp int64
}

// Quorum returns the active controller's view of the quorum, or NOT_CONTROLLER if that cannot be obtained. If no
// controller is known, the result still lists the replicas, with this node's last contact to each.
func (s *Set) Quorum(deadline host.Instant) (Quorum, wire.ErrorCode) {
	leader := s.Controller()
	if leader < 0 {
		return Quorum{Leader: -1, Voters: s.localVoters()}, wire.ErrNotController
	}
	if leader == s.o.Node {
		return s.ownQuorum()
	}
	response, err := s.peers.Call(leader, peercall.Quorum, nil, deadline)
	if err != nil {
		return Quorum{}, wire.ErrNotController
	}
	defer response.Release()
	q, err := decodeQuorum(response.Bytes())
	if err != nil {
		return Quorum{}, wire.ErrNotController
	}
	q.Leader = leader
	return q, wire.ErrNone
}

// localVoters lists the catalog's replicas from local knowledge only, without their log positions.
func (s *Set) localVoters() []Voter {
	wall, now := s.host.Clock.Wall().UnixMilli(), s.host.Clock.Now()
	var voters []Voter
	for _, m := range s.catalog.Members() {
		v := Voter{Learner: m.Learner, Node: m.Node, Directory: m.Directory, LastContact: -1, LastCaughtUp: -1}
		if s.Alive(m.Node) {
			v.LastContact = wall
		} else if s.cluster != nil {
			if at, known := s.cluster.view.Load().unreachableSince.Get(ordered.Int(m.Node)); known {
				v.LastContact = wall - now.Sub(at).Milliseconds()
			}
		}
		voters = append(voters, v)
	}
	return voters
}

// ownQuorum builds the result of Quorum on the active controller.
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
			progress := status.Matches[i]
			v.Match, v.LastContact, v.LastCaughtUp = progress.Match, ago(progress.LastContact), ago(progress.CaughtUp)
		}
		switch b, ok := s.Catalog().Broker(m.Node); {
		case m.Node == s.o.Node:
			v.Match, v.LastContact, v.LastCaughtUp = status.Last, wall, wall
		case ok && b.Directory == m.Directory && s.Alive(m.Node):
			// A quiesced replica sends no Raft messages, so a live connection to its node counts as contact.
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
		return nil, peercall.ErrMalformed
	}
	return encodeQuorum(q), nil
}

// quorumVersionLearners is the version of a quorum response that includes learners.
const quorumVersionLearners = 1

func encodeQuorum(q Quorum) []byte {
	version := byte(peercall.Version)
	if slices.ContainsFunc(q.Voters, func(v Voter) bool { return v.Learner }) {
		version = quorumVersionLearners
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
		case version == peercall.Version:
		case v.Learner:
			b = append(b, 1)
		default:
			b = append(b, 0)
		}
	}
	return b
}

func decodeQuorum(b []byte) (q Quorum, err error) {
	f := peercall.FieldsOf(b)
	version := f.Byte()
	if version > quorumVersionLearners {
		return q, peercall.ErrMalformed
	}
	q.Term, q.Commit = f.Unsigned(), f.Unsigned()
	for n := f.Count(20); n > 0; n-- {
		v := Voter{Node: f.Int32(), Directory: f.ID(), Match: f.Unsigned(), LastContact: f.Signed(), LastCaughtUp: f.Signed()}
		v.Learner = version == quorumVersionLearners && f.Byte() == 1
		q.Voters = append(q.Voters, v)
	}
	return q, f.Done()
}
