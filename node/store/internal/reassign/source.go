package reassign

import (
	"slices"

	"millrace/internal/base/limits"
	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/partition"
)

// inlineStateDivisor makes state of up to limits.StateBytes/inlineStateDivisor travel in the manifest, which saves the
// calls for its chunks.
const inlineStateDivisor = 16

// outgoingMoves is what a node remembers of the moves whose source it serves. Losing it only costs time.
type outgoingMoves struct {
	lock locks.Lock
	all  *host.Snapshot[ordered.Map[catalog.PartitionID, *outgoingMove]]
}

// outgoingMove may be used only while outgoingMoves.lock is held, except for its number.
type outgoingMove struct {
	number uint64
	// latest is the last captured state, and base the one that the destination had then. It has one of the two.
	base, latest *capturedState
	gain         gainControl
}

// capturedState is a partition's state with the difference that leads to it. It never changes.
type capturedState struct {
	version, term uint64
	end           int64
	image         partition.StateImage
	diff          *partition.StateDiff
}

func newOutgoingMoves(t host.Tasks) outgoingMoves {
	return outgoingMoves{locks.NewLock(t), host.NewSnapshot(t, &ordered.Map[catalog.PartitionID, *outgoingMove]{})}
}

// with calls use under the lock, unless a later move of the partition is known.
func (o outgoingMoves) with(n catalog.Numbered, use func(*outgoingMove)) {
	o.lock.Do(func() {
		move, ok := o.all.Peek().Get(n.ID)
		if !ok || move.number < n.Number {
			move = &outgoingMove{number: n.Number}
			o.all.Store(new(o.all.Peek().Set(n.ID, move)))
		}
		if move.number == n.Number {
			use(move)
		}
	})
}

// prune forgets the moves that are decided or cancelled.
func (o outgoingMoves) prune(image *catalog.Image) {
	if o.all.Peek().Len() == 0 {
		return
	}
	o.lock.Do(func() {
		kept := *o.all.Peek()
		for id, move := range o.all.Peek().All {
			m, moving := image.Moves.Get(id)
			running := moving && m.Number == move.number && !m.Decided
			if !running && move.number <= image.Index {
				kept = kept.Delete(id)
			}
		}
		o.all.Store(&kept)
	})
}

// captured returns a state by its version, or nil.
func (o outgoingMoves) captured(n catalog.Numbered, version uint64) (found *capturedState) {
	o.with(n, func(move *outgoingMove) {
		for _, c := range []*capturedState{move.base, move.latest} {
			if c != nil && c.version == version {
				found = c
			}
		}
	})
	return found
}

// describeOutgoing runs on the leader of a source shard. It marks the requested partitions as Expected, rolls or seals
// them if asked to, and describes them. One that is not leaving has the zero value. A stale image is harmless: if a
// move was already cancelled, this shard's mover reopens the partition once the image shows that.
func (s *Manager) describeOutgoing(from uint64, all []moveQuery) ([]shard.Outgoing, error) {
	leaving, ok := s.Shards.Load().Get(ordered.Int(from))
	image, deadline := s.Node.Catalog(), s.Peers.Deadline(moveEntryTimeout)
	if listed, known := image.Shard(from); ok && known && listed.Fence != nil {
		return s.sealsOfFenced(listed, leaving, all, deadline)
	}
	if !ok || !leaving.Status().Serving {
		return nil, ErrNotReady
	}
	pending := make([]*shard.Pending, len(all))
	for i, q := range all {
		pending[i] = s.advanceSource(image, leaving, q)
	}
	results := make([]shard.Result, len(all))
	for i, p := range pending {
		if p == nil {
			continue
		}
		if results[i], ok = background.AwaitUntil(s.Tasks, p, deadline); !ok || results[i].Error != wire.ErrNone {
			return nil, ErrNotReady
		}
	}
	described, ok := s.describe(leaving, all, deadline)
	if !ok || !leaving.Status().Serving {
		return nil, ErrNotReady
	}
	for i, q := range all {
		if atRoll, rolled := results[i].Value.(shard.Outgoing); rolled {
			described[i] = atRoll
		}
		if o := &described[i]; o.Number != q.Number || (o.Stage != shard.Expected && o.Stage != shard.Sealed) {
			*o = shard.Outgoing{}
		}
	}
	return described, nil
}

// advanceSource proposes what a query asks for, and returns the last proposal or nil.
func (s *Manager) advanceSource(image *catalog.Image, leaving *shard.Shard, q moveQuery) (last *shard.Pending) {
	id := partitionOf(q.ID)
	m, moving := image.Moves.Get(q.ID)
	place, held := leaving.Held(id)
	sameMove := held && moving && m.Number == q.Number
	switch {
	case !sameMove || (m.From != leaving.ID() && !recovery.IsStray(image, q.ID, leaving.ID(), place)):
		return nil
	case place.Stage == shard.Open && place.Number < q.Number:
		last = leaving.Expect(id, q.Number, s.rollFrom(m))
	case place.Stage != shard.Expected || place.Number != q.Number:
		return nil
	}
	switch {
	case q.asks&askSeal != 0:
		return leaving.Seal(id, q.Number)
	case q.asks&askRoll != 0:
		return leaving.RollForMove(id, q.Number)
	}
	return last
}

func (s *Manager) describe(leaving *shard.Shard, all []moveQuery, deadline host.Instant) ([]shard.Outgoing, bool) {
	ids := make([]partition.ID, len(all))
	for i, q := range all {
		ids[i] = partitionOf(q.ID)
	}
	asked, ok := leaving.Describe(ids...)
	if !ok {
		return nil, false
	}
	return background.AwaitUntil(s.Tasks, asked, deadline)
}

// serveCapture serves peercall.Capture.
func (s *Manager) serveCapture(from uint64, all []moveQuery) ([]byte, error) {
	described, err := s.describeOutgoing(from, all)
	if err != nil {
		return nil, err
	}
	views := make([]sourceView, len(all))
	for i, q := range all {
		m, moving := s.Node.Catalog().Moves.Get(q.ID)
		o := &described[i]
		if o.Stage == shard.Open || !moving || m.Number != q.Number {
			continue
		}
		if err := truncateOutgoing(o, m.Truncation); err != nil {
			return nil, err
		}
		views[i] = s.viewState(q, o)
		if place, held := s.HeldIn(from, partitionOf(q.ID)); held && q.asks == 0 {
			views[i].lag = place.Log.BytesBetween(q.have, o.Manifest.End)
		}
	}
	return encodeViews(views), nil
}

// HeldIn returns a partition of a local shard.
func (s *Manager) HeldIn(from uint64, id partition.ID) (*shard.Place, bool) {
	at, ok := s.Shards.Load().Get(ordered.Int(from))
	if !ok {
		return nil, false
	}
	return at.Held(id)
}

// truncateOutgoing applies a move's truncation, if it has one.
func truncateOutgoing(o *shard.Outgoing, t *catalog.Truncation) error {
	if t == nil {
		return nil
	}
	m := o.WithState().Manifest
	if err := m.Truncate(truncationOf(t)); err != nil {
		return err
	}
	producers, err := partition.DecodeProducers(m.Producers)
	if err != nil {
		return err
	}
	o.State = partition.StateImage{Producers: producers.Image(), Queues: m.Queues}
	m.Producers, m.Queues = nil, nil
	o.Manifest, o.Unapplied = m, 0
	return nil
}

// viewState measures the state that the destination lacks. With askState, it also puts a small state into the
// manifest, or keeps the difference of a large one for peercall.State.
func (s *Manager) viewState(q moveQuery, o *shard.Outgoing) sourceView {
	v := sourceView{Seal: o.Seal, unapplied: o.Unapplied, sealedFor: o.SealedFor, stateBytes: int64(o.State.Size())}
	chunkBytes := limits.StateBytes.On(s.Host)
	if v.stateBytes <= int64(chunkBytes/inlineStateDivisor) {
		if q.asks&askState != 0 {
			v.Seal = o.WithState()
		}
		return v
	}
	var previous *partition.StateImage
	// A deposed leader's image may be older than records that a replica of the destination has applied. That replica
	// has ignored its chunks, so no later term may build on it.
	base := s.outgoing.captured(q.Numbered, q.version)
	if base != nil && base.term == o.Term {
		previous = &base.image
	}
	diff := partition.DiffState(previous, &o.State, chunkBytes)
	v.stateBytes, v.chunks = int64(diff.Bytes), int64(diff.Chunks())
	if q.asks&askState != 0 {
		limits.StateBytes.Reach(s.Host)
		v.version, v.counts = s.Host.Random.Uint64("move-state")|1, shard.CountState(&o.State)
		latest := &capturedState{version: v.version, term: o.Term, end: o.Manifest.End, image: o.State, diff: diff}
		s.outgoing.with(q.Numbered, func(move *outgoingMove) { move.base, move.latest = base, latest })
	}
	return v
}

// serveState serves peercall.State: q.have is the number of the chunk.
func (s *Manager) serveState(q moveQuery) ([]byte, error) {
	c := s.outgoing.captured(q.Numbered, q.version)
	if c == nil || q.have < 0 || q.have >= int64(c.diff.Chunks()) {
		return nil, ErrNotReady
	}
	return c.diff.Chunk(int(q.have), c.end), nil
}

// EpochExhausted reports whether a partition's leader epoch is too high for another reassignment.
func (s *Manager) EpochExhausted(image *catalog.Image, id catalog.PartitionID) bool {
	_, p, ok := image.Partition(id)
	if !ok || p.Base < catalog.MaxMovableEpoch/2 { // no term is that high
		return false
	}
	leader, _ := s.Node.Leader(p.Shard)
	return p.LeaderEpoch(leader.Term) > catalog.MaxMovableEpoch
}

// Movable returns the reassignments that can be decided, and warns of the others.
func (s *Manager) Movable(image *catalog.Image, all []catalog.Reassignment) (movable []catalog.Reassignment) {
	for _, r := range all {
		if s.EpochExhausted(image, r.ID) {
			s.warnExhausted(r.ID)
		} else {
			movable = append(movable, r)
		}
	}
	return movable
}

func (s *Manager) warnExhausted(id catalog.PartitionID) {
	s.Limited.Warn("cannot reassign a partition whose leader epoch is exhausted", "partition", partitionOf(id))
}

// rollFrom returns the minimum size at which a move rolls the active segment, so that it can be hard-linked. It returns
// 0 (no roll) if no broker is in both the old and the new assignment.
func (s *Manager) rollFrom(m *catalog.Move) int64 {
	if !slices.ContainsFunc(m.Replicas, func(node int32) bool { return slices.Contains(m.Was, node) }) {
		return 0
	}
	return s.LinkBytes
}
