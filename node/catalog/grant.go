package catalog

import (
	"math"
	"slices"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// Grant records which replica of a shard of two may commit without the other (decision 67). It is zero below level 10.
type Grant struct {
	// Epoch is the index of the last change, or 0.
	Epoch uint64
	// Holder is the only replica that is known to have all committed entries. It is 0 if both have them.
	Holder uint64
	// Incarnation identifies the holder's process that has claimed this epoch. No other may use it.
	Incarnation ID
}

// UnknownHolder is Grant.Holder after a recovery, which may have lost a claim of either replica.
const UnknownHolder = math.MaxUint64

// Eligible reports whether a replica is known to have all committed entries.
func (g Grant) Eligible(replica uint64) bool { return g.Holder == 0 || g.Holder == replica }

// UsesGrant reports whether one replica of a shard can continue without the other.
func (i *Image) UsesGrant(s *Shard) bool {
	return len(s.Members) == 2 && s.Fence == nil && i.Level() >= level.Ten
}

// Suffice reports whether some members of a shard can commit without the others: they are a majority, or one holds the
// grant.
func (s *Shard) Suffice(members []Member) bool {
	holds := func(m Member) bool { return m.Replica == s.Grant.Holder }
	return s.IsMajority(members) || (s.Grant.Holder != 0 && slices.ContainsFunc(members, holds))
}

// AwaitsHolder reports whether a shard cannot work until a broker returns, although a new one on the same brokers could.
func (i *Image) AwaitsHolder(s *Shard) bool {
	if s.Grant.Holder == 0 {
		return false
	}
	present := i.Present(s)
	return len(present) == 1 && !s.Suffice(present)
}

// doubtGrant makes the holder of a shard unknown, if it can have one.
func (i *Image) doubtGrant(s *Shard) {
	if !i.UsesGrant(s) {
		return // the grant of a fenced shard is final
	}
	doubted := *s
	doubted.Grant = Grant{Epoch: i.Index, Holder: UnknownHolder}
	i.setShard(&doubted)
}

// DoubtGrants makes all holders of a catalog that is being rebuilt unknown. The image must already have its new index.
func DoubtGrants(i *Image) {
	for _, s := range i.Shards.All {
		i.doubtGrant(s)
	}
}

// ChangeGrants claims and releases the grants of one broker's shards. It skips a change that is not allowed, or whose
// epoch has passed, so it may be repeated or delayed.
type ChangeGrants struct {
	Node                   int32
	Directory, Incarnation ID
	Changes                []GrantChange
}

// GrantChange is a claim of the grant in an epoch, or its release. To release, the proposer must have stopped using the
// epoch for good, and must then have seen that both replicas have all committed records.
type GrantChange struct {
	Shard, Epoch uint64
	Release      bool
}

func (c ChangeGrants) apply(i *Image) Result {
	if result := givenUp(i, c.Directory); result.Error != wire.ErrNone {
		return result
	}
	for _, change := range c.Changes {
		was, listed := i.Shard(change.Shard)
		if !listed || !i.UsesGrant(was) || was.Grant.Epoch != change.Epoch {
			continue
		}
		own, member := was.Member(c.Node, c.Directory)
		s := *was
		switch {
		case !member:
			continue
		case change.Release:
			s.Grant = Grant{Epoch: i.Index}
		case was.Grant.Eligible(own.Replica):
			s.Grant = Grant{Epoch: i.Index, Holder: own.Replica, Incarnation: c.Incarnation}
		}
		i.setShard(&s)
	}
	return Result{}
}

func (ChangeGrants) kind() byte { return kindChangeGrants }

func (c ChangeGrants) put(w *writer) {
	w.int(int64(c.Node))
	w.id(c.Directory)
	w.id(c.Incarnation)
	putList(w, c.Changes, func(w *writer, change GrantChange) {
		w.uint(change.Shard)
		w.uint(change.Epoch)
		w.bool(change.Release)
	})
}

func getChangeGrants(r *reader) ChangeGrants {
	return ChangeGrants{
		Node: r.Int32(), Directory: r.ID(), Incarnation: r.ID(),
		Changes: getList(r, func(r *reader) GrantChange { return GrantChange{r.Unsigned(), r.Unsigned(), r.bool()} }),
	}
}

func (g Grant) put(w *writer) {
	w.uint(g.Epoch)
	if g.Epoch != 0 {
		w.uint(g.Holder)
		w.id(g.Incarnation)
	}
}

func getGrant(r *reader) Grant {
	epoch := r.Unsigned()
	if epoch == 0 {
		return Grant{}
	}
	return Grant{Epoch: epoch, Holder: r.Unsigned(), Incarnation: r.ID()}
}
