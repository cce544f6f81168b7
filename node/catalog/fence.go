package catalog

import (
	"slices"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/level"
	"millrace/net/wire"
)

// FenceShard retires a shard that has lost its quorum. Its members promise never to participate in it again,
// and its partitions move to other shards. Repeating the command can only permit more loss.
type FenceShard struct {
	Shard uint64
	// Begun is the proposer's wall clock in Unix milliseconds. Reason records the initiator and the cause.
	Begun  int64
	Reason string
	Allows Loss
	// Elected are partitions that may lose records whatever their topic's configuration, because an unclean election named
	// them. It needs feature level 6, and Allows of at least LoseWhereAllowed.
	Elected []PartitionID
	// BeforeRecovery is set if the shard had stopped before the catalog was recovered, so that its partitions may have
	// continued elsewhere. Below level 10, only the Reason legacytext.LostFenceReason can express it.
	BeforeRecovery bool
}

// Loss specifies which partitions may leave a fenced shard even if acknowledged records may be missing.
type Loss uint8

// The data loss policies.
const (
	// LoseNothing lets partitions leave only once promises and files prove that nothing is missing.
	LoseNothing Loss = iota
	// LoseWhereAllowed permits loss in topics whose configuration allows it.
	LoseWhereAllowed
	// LoseAnywhere permits loss in all topics.
	LoseAnywhere
)

// DecideFence selects the replica of a fenced shard whose log is authoritative.
type DecideFence struct {
	Shard uint64
	// Number identifies the fence.
	Number uint64
	Source uint64
	// Clean reports that nothing is missing. Otherwise Lost describes what may be.
	Clean bool
	Lost  string
}

// Fence is the state of a shard that is being retired.
type Fence struct {
	// Number is the index of the command that fenced the shard.
	Number uint64
	Begun  int64
	Reason string
	Allows Loss
	// BeforeRecovery is that of the last FenceShard.
	BeforeRecovery bool
	// Elected is the sorted union of FenceShard.Elected.
	Elected []PartitionID
	// Source is the replica whose log is authoritative, or 0 until it is selected. Clean reports that nothing
	// is missing from it; Lost describes what may be.
	Source uint64
	Clean  bool
	Lost   string
	// Tried lists earlier sources whose logs turned out not to be the best.
	Tried []uint64
}

// Lets reports whether a partition may leave a fenced shard now. allowed is whether its topic's configuration
// permits data loss.
func (f *Fence) Lets(id PartitionID, allowed bool) bool {
	if _, elected := slices.BinarySearchFunc(f.Elected, id, PartitionID.Compare); elected {
		allowed = true
	}
	return f.Source != 0 && (f.Clean || f.Allows == LoseAnywhere || (f.Allows == LoseWhereAllowed && allowed))
}

// Serves reports whether a replica that has promised holds only data that is in the authoritative log, so
// that its files may be used.
func (f *Fence) Serves(replica uint64) bool {
	return replica == f.Source || !slices.Contains(f.Tried, replica)
}

// Fence returns a shard's fence, or nil if the shard is not fenced or does not exist.
func (i *Image) Fence(shard uint64) *Fence {
	if s, ok := i.Shard(shard); ok {
		return s.Fence
	}
	return nil
}

// Cancellable reports whether a reassignment can still be canceled.
func Cancellable(i *Image, m *Move) bool { return !m.Decided && i.Fence(m.From) == nil }

// Present returns the members of a shard whose brokers are up with their original directories.
func (i *Image) Present(s *Shard) []Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool {
		b, ok := i.Broker(m.Node)
		return !ok || b.Fenced || b.Directory != m.Directory
	})
}

func (c FenceShard) fence(i *Image) Result {
	was, ok := i.Shard(c.Shard)
	if !ok {
		return refuse(wire.ErrInvalidRequest, "shard %d does not exist", c.Shard)
	}
	f := Fence{Number: i.Index, Begun: c.Begun, Reason: c.Reason, Allows: c.Allows}
	if was.Fence != nil {
		reselect := i.Level() >= level.Ten && c.Allows != LoseNothing && i.hasLostSource(was)
		if was.Fence.Allows >= c.Allows && len(c.Elected) == 0 && !reselect {
			return Result{}
		}
		f = *was.Fence
		f.Allows, f.Reason = max(f.Allows, c.Allows), c.Reason
		if reselect {
			// The remaining partitions would wait for that replica for ever, although another one may have survived.
			f.Source, f.Clean, f.Lost = 0, false, ""
		}
	}
	f.BeforeRecovery = c.BeforeRecovery
	f.Elected = slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(f.Elected, c.Elected)), PartitionID.Compare))
	s := *was
	s.Fence = &f
	i.setShard(&s)
	i.restartMoves(func(m *Move) bool { return m.To == s.ID })
	return Result{}
}

// hasLostSource reports whether the directory of a fenced shard's authoritative replica is declared lost.
func (i *Image) hasLostSource(s *Shard) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool {
		_, gone := i.Gone.Get(m.Directory)
		return gone && m.Replica == s.Fence.Source
	})
}

func (c DecideFence) decide(i *Image) Result {
	was, ok := i.Shard(c.Shard)
	if !ok || was.Fence == nil || was.Fence.Number != c.Number || was.Fence.Clean {
		return Result{}
	}
	s, f := *was, *was.Fence
	if f.Source != 0 && f.Source != c.Source && !slices.Contains(f.Tried, f.Source) {
		f.Tried = append(slices.Clip(f.Tried), f.Source)
	}
	f.Source, f.Clean, f.Lost = c.Source, c.Clean, c.Lost
	s.Fence = &f
	i.setShard(&s)
	return Result{}
}

// requested reports whether a client has chosen the replicas of a reassignment, and with them the replication factor.
func requested(i *Image, origin MoveOrigin, reclaims bool) bool {
	return origin == OriginRequest && !reclaims && i.Level() >= level.Ten
}

// wants is how many replicas a partition should have when it has moved.
func wants(i *Image, p *Partition, m *Move) int32 {
	switch had := int32(len(p.Replicas)); {
	case requested(i, m.Origin, m.Reclaims) && i.Fence(m.From) == nil:
		return 0
	case int32(len(m.Replicas)) == had:
		return p.Wants
	case int32(len(m.Replicas)) > had && int32(len(m.Replicas)) < p.Wants && i.Level() >= level.Ten:
		return p.Wants // it has regained only some of its replicas
	case int32(len(m.Replicas)) < had && i.Fence(m.From) != nil:
		return max(p.Wants, had)
	}
	return 0
}

func (FenceShard) kind() byte  { return kindFenceShard }
func (DecideFence) kind() byte { return kindDecideFence }

func (c FenceShard) put(w *writer) {
	w.uint(c.Shard)
	w.int(c.Begun)
	w.string(c.Reason)
	putReasonCode(w, c.BeforeRecovery)
	if len(c.Elected) == 0 {
		w.byte(byte(c.Allows))
		return
	}
	w.byte(byte(c.Allows) | electedFollow)
	putList(w, c.Elected, putPartitionID)
}

// electedFollow is set in the byte of the loss policy if a list of partitions follows.
const electedFollow = 0x80

func getFenceShard(r *reader, coded bool) FenceShard {
	c := FenceShard{Shard: r.Unsigned(), Begun: r.Signed(), Reason: r.string()}
	c.BeforeRecovery = getReasonCode(r, coded, legacytext.IsLostFence(c.Reason))
	policy := r.Byte()
	if policy&electedFollow != 0 {
		c.Elected = getList(r, getPartitionID)
	}
	c.Allows = Loss(policy &^ electedFollow)
	electedMissing := policy&electedFollow != 0 && len(c.Elected) == 0
	if c.Allows > LoseAnywhere || electedMissing {
		r.Fail()
	}
	return c
}

func (c DecideFence) put(w *writer) {
	w.uint(c.Shard)
	w.uint(c.Number)
	w.uint(c.Source)
	w.bool(c.Clean)
	w.string(c.Lost)
}

func getDecideFence(r *reader) DecideFence {
	return DecideFence{Shard: r.Unsigned(), Number: r.Unsigned(), Source: r.Unsigned(), Clean: r.bool(), Lost: r.string()}
}

// putFence writes the end of a shard, if it has one.
func putFence(w *writer, f *Fence) {
	w.bool(f != nil)
	if f == nil {
		return
	}
	w.uint(f.Number)
	FenceShard{
		Begun: f.Begun, Reason: f.Reason, Allows: f.Allows, Elected: f.Elected, BeforeRecovery: f.BeforeRecovery,
	}.put(w)
	DecideFence{Source: f.Source, Clean: f.Clean, Lost: f.Lost}.put(w)
	putList(w, f.Tried, (*writer).uint)
}

func getFence(r *reader, coded bool) *Fence {
	if !r.bool() {
		return nil
	}
	number, c, d := r.Unsigned(), getFenceShard(r, coded), getDecideFence(r)
	return &Fence{
		Number: number, Begun: c.Begun, Reason: c.Reason, Allows: c.Allows, Elected: c.Elected, Source: d.Source, Clean: d.Clean, Lost: d.Lost,
		BeforeRecovery: c.BeforeRecovery, Tried: getList(r, func(r *reader) uint64 { return r.Unsigned() }),
	}
}
