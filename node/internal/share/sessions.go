package share

import (
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
)

// The session epochs that open and close a share session.
const (
	InitialEpoch = 0
	FinalEpoch   = -1
)

// maxSessionPartitions limits the partitions of all sessions together.
const maxSessionPartitions = 1 << 20

// Member names a member of a share group.
type Member struct{ Group, ID string }

// Hash stands for the member in calls between brokers, where a collision is harmless.
func (m Member) Hash() uint64 { return uint64(HashKey([]byte(m.Group + "\x00" + m.ID))) }

// Client is the origin of a request.
type Client struct {
	Connection           int64
	User, ClientID, Host string
}

// Partition names a partition in a session. It need not exist.
type Partition struct {
	Topic [16]byte
	Index int32
}

// Session is a share session: the partitions that one member fetches from this broker.
type Session struct {
	Member Member
	// Client opened the session. Only its user may continue it, and it ends with that connection.
	Client Client
	// Partitions is replaced when it changes, so other tasks may keep reading it.
	Partitions []Partition
	// Fetches counts the fetches that took records, so that the partitions can take turns.
	Fetches uint32
	// Pace is set by Sessions.Open. A fetch without one gets what it asks for.
	Pace *Pace
	// WaitsUntil is the deadline of the member's fetch that waits for an ordered queue. WorkElsewhereUntil is how long
	// another broker is taken to have ready keys for the member.
	WaitsUntil, WorkElsewhereUntil host.Instant
	// Ended is set once the session is closed or replaced.
	Ended bool
	epoch int32
	hash  uint64 // of Member
}

// Sessions holds the share sessions of a broker. The zero value is empty.
type Sessions struct {
	byMember     map[Member]*Session
	byConnection map[int64][]*Session
	partitions   int
	// changes counts the changes of sessions and of their partitions.
	changes int
}

// MemberCount caches a result of Sessions.Members. The zero value is valid.
type MemberCount struct{ members, changes int }

// Members returns how many sessions fetch from a queue. cache belongs to that queue.
func (t *Sessions) Members(key Key, cache *MemberCount) int {
	if cache.changes == t.changes {
		return cache.members
	}
	*cache = MemberCount{changes: t.changes}
	for m, s := range t.byMember { //host:ordered it only counts
		if m.Group == key.Group && slices.Contains(s.Partitions, Partition{key.Topic, key.Partition}) {
			cache.members++
		}
	}
	return cache.members
}

// Absent returns the ascending hashes of the members that read one of some queues, but have no fetch waiting.
func (t *Sessions) Absent(queues map[Key]bool, now host.Instant) (hashes []uint64) {
	for m, s := range t.byMember { //host:ordered the result is sorted
		listed := func(p Partition) bool { return queues[Key{Group: m.Group, Topic: p.Topic, Partition: p.Index}] }
		if now >= s.WaitsUntil && slices.ContainsFunc(s.Partitions, listed) {
			hashes = append(hashes, s.hash)
		}
	}
	slices.Sort(hashes)
	return hashes
}

// NoteWorkElsewhere takes another broker's result of Absent. It returns the groups in which such a member waits.
func (t *Sessions) NoteWorkElsewhere(hashes []uint64, until, now host.Instant) (waiting map[string]bool) {
	waiting = map[string]bool{}
	for m, s := range t.byMember { //host:ordered the sessions are independent
		if _, named := slices.BinarySearch(hashes, s.hash); named {
			s.WorkElsewhereUntil = until
			waiting[m.Group] = waiting[m.Group] || now < s.WaitsUntil
		}
	}
	return waiting
}

// Len returns the number of sessions.
func (t *Sessions) Len() int { return len(t.byMember) }

// Get returns a member's session, or nil.
func (t *Sessions) Get(m Member) *Session { return t.byMember[m] }

// Open begins a session in place of the member's earlier one, whose locks go on. limit is group.share.max.share.sessions.
func (t *Sessions) Open(m Member, c Client, partitions []Partition, limit int) (*Session, wire.ErrorCode) {
	sessions, held := t.Len(), t.partitions
	old := t.byMember[m]
	if old != nil {
		if old.Client.User != c.User {
			return nil, wire.ErrGroupAuthorizationFailed
		}
		sessions, held = sessions-1, held-len(old.Partitions)
	}
	if sessions >= limit || held+len(partitions) > maxSessionPartitions {
		return nil, wire.ErrShareSessionLimitReached
	}
	pace := new(Pace)
	if old != nil {
		pace = old.Pace
		t.Close(old)
	}
	if t.byMember == nil {
		t.byMember, t.byConnection = map[Member]*Session{}, map[int64][]*Session{}
	}
	s := &Session{Member: m, Client: c, Partitions: partitions, Pace: pace, epoch: 1, hash: m.Hash()}
	t.byMember[m] = s
	t.byConnection[c.Connection] = append(t.byConnection[c.Connection], s)
	t.partitions += len(partitions)
	t.changes++
	return s, wire.ErrNone
}

// Continue finds the session of a request with any epoch but the initial one, and advances its epoch.
func (t *Sessions) Continue(m Member, user string, epoch int32) (*Session, wire.ErrorCode) {
	s := t.byMember[m]
	switch {
	case epoch == InitialEpoch:
		return nil, wire.ErrInvalidShareSessionEpoch
	case s == nil || s.Client.User != user:
		return nil, wire.ErrShareSessionNotFound
	case epoch == FinalEpoch:
	case epoch != s.epoch:
		return nil, wire.ErrInvalidShareSessionEpoch
	case epoch == math.MaxInt32:
		s.epoch = 1
	default:
		s.epoch++
	}
	return s, wire.ErrNone
}

// Change adds partitions, which are distinct, to a session and then removes the forgotten ones.
func (t *Sessions) Change(s *Session, added, forgotten []Partition) wire.ErrorCode {
	const few = 8 // most requests name only the partitions that they acknowledge
	isNew := func(p Partition) bool { return !slices.Contains(s.Partitions, p) }
	if len(forgotten) == 0 && len(added) <= few && !slices.ContainsFunc(added, isNew) {
		return wire.ErrNone
	}
	omit := make(map[Partition]bool, len(s.Partitions))
	for _, p := range forgotten {
		omit[p] = true
	}
	var list []Partition
	for _, p := range slices.Concat(s.Partitions, added) {
		if !omit[p] {
			list, omit[p] = append(list, p), true
		}
	}
	total := t.partitions - len(s.Partitions) + len(list)
	if total > maxSessionPartitions {
		return wire.ErrShareSessionLimitReached
	}
	s.Partitions, t.partitions = list, total
	t.changes++
	return wire.ErrNone
}

// Close ends a session.
func (t *Sessions) Close(s *Session) {
	if s.Ended {
		return
	}
	s.Ended = true
	t.partitions -= len(s.Partitions)
	t.changes++
	delete(t.byMember, s.Member)
	id := s.Client.Connection
	if t.byConnection[id] = slices.DeleteFunc(t.byConnection[id], func(o *Session) bool { return o == s }); len(t.byConnection[id]) == 0 {
		delete(t.byConnection, id)
	}
}

// OfConnection returns the sessions that a connection has opened.
func (t *Sessions) OfConnection(id int64) []*Session { return slices.Clone(t.byConnection[id]) }
