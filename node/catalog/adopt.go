package catalog

import (
	"cmp"
	"slices"
	"strconv"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// AdoptPartitions repeats decisions that a recovery has lost: it makes a shard the owner of partitions that were opened
// there, and lists the shard again if necessary. Any replica of the shard may propose it, so it needs no quorum. It
// skips a partition whose owner is from a later reassignment, and is therefore idempotent.
type AdoptPartitions struct {
	Shard uint64
	// Members are the shard's replicas, with the preferred leader first.
	Members []Member
	// Begun is the proposer's wall clock in Unix milliseconds.
	Begun      int64
	Partitions []Adoption
}

// Adoption is a partition as the proposer's replica has it.
type Adoption struct {
	// Numbered names the reassignment that brought it into the shard, or has the number 0 if it was created there.
	Numbered
	// Base is its epoch base.
	Base int32
	// Incomplete is set if the replica still lacks records that the previous owner has.
	Incomplete bool
}

// adoptReason is the reason that `millrace move explain` shows for an adoption.
const adoptReason = "its newest copy is there: the metadata was recovered without that reassignment"

// relistedKey is the document that exists while a shard is listed because of AdoptPartitions.
func relistedKey(shard uint64) string { return "recovery/shard/" + strconv.FormatUint(shard, 10) }

// Relisted reports whether a shard was running before this catalog listed it. A member without a replica may have had one.
func (i *Image) Relisted(shard uint64) bool { return i.HasDocument(relistedKey(shard)) }

// Adoptable reports whether a replica that was opened by the given reassignment is newer than the partition's owner.
func (i *Image) Adoptable(n Numbered) bool {
	_, p, exists := i.Partition(n.ID)
	if !exists || !i.WasRecovered() {
		return false
	}
	return p.Unborn || (n.Number > p.Moved && i.MayHaveLostMove(n.Number))
}

func (c AdoptPartitions) apply(i *Image) Result {
	replicas := (&Shard{Members: c.Members}).nodes()
	if len(replicas) == 0 || c.Shard == 0 || c.Shard >= i.NextShard {
		return refuse(wire.ErrInvalidRequest, "shard %d is not from this cluster's history", c.Shard)
	}
	e := edit{image: i}
	var moved []Moved
	for _, a := range c.Partitions {
		if !i.Adoptable(a.Numbered) {
			continue
		}
		c.relist(i, replicas[0])
		p := e.partition(a.ID)
		moved = append(moved, Moved{a.ID, p.Replicas, replicas})
		i.endMove(a.ID)
		i.addLoad(c.Shard, 1)
		if a.Incomplete && a.Number != 0 && p.Shard != c.Shard {
			// The previous owner keeps its files, and serves repairs, until this reassignment is finished.
			i.Moves = i.Moves.Set(a.ID, &Move{
				ID: a.ID, Number: a.Number, From: p.Shard, To: c.Shard, Replicas: replicas, Was: p.Replicas,
				Decided: true, Begun: c.Begun, Reason: adoptReason,
			})
		} else {
			i.addLoad(p.Shard, -1)
		}
		*p = Partition{Shard: c.Shard, Replicas: replicas, Base: a.Base, Moved: max(a.Number, Recovered)}
		// The previous owner may have taken writes since the recovery.
		i.recordLoss(a.ID, i.Index)
	}
	e.done()
	(&MovePartitions{Begun: c.Begun, Reason: adoptReason}).remember(i, moved)
	return Result{}
}

// relist adds the shard to the image, unless it is there.
func (c AdoptPartitions) relist(i *Image, preferred int32) {
	if _, listed := i.Shard(c.Shard); listed {
		return
	}
	for _, m := range c.Members {
		// The recovery may have lost a member's admission too. It is listed as down, so that it can be declared lost.
		if _, registered := i.Broker(m.Node); !registered {
			absent := &Broker{Node: m.Node, Directory: m.Directory, Lanes: 1, Fenced: true}
			i.Brokers = i.Brokers.Set(ordered.Int(m.Node), absent)
		}
	}
	members := slices.Clone(c.Members)
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	s := &Shard{ID: c.Shard, Preferred: preferred, Members: members}
	i.setShard(s)
	i.doubtGrant(s)
	i.putDocument(relistedKey(c.Shard), true)
}

func (AdoptPartitions) kind() byte { return kindAdoptPartitions }

func (c AdoptPartitions) put(w *writer) {
	w.uint(c.Shard)
	putList(w, c.Members, putMember)
	w.int(c.Begun)
	putList(w, c.Partitions, func(w *writer, a Adoption) {
		a.Numbered.put(w)
		w.int(int64(a.Base))
		w.bool(a.Incomplete)
	})
}

func getAdoptPartitions(r *reader) AdoptPartitions {
	return AdoptPartitions{
		Shard: r.Unsigned(), Members: getList(r, getMember), Begun: r.Signed(),
		Partitions: getList(r, func(r *reader) Adoption { return Adoption{getNumbered(r), r.Int32(), r.bool()} }),
	}
}
