package catalog

import (
	"millrace/internal/base/legacytext"
	"millrace/internal/base/level"
)

func (MovePartitions) kind() byte { return kindMovePartitions }
func (CancelMoves) kind() byte    { return kindCancelMoves }
func (DecideMoves) kind() byte    { return kindDecideMoves }
func (FinishMoves) kind() byte    { return kindFinishMoves }
func (BearPartitions) kind() byte { return kindBearPartitions }
func (RemoveShards) kind() byte   { return kindRemoveShards }

func (p PartitionID) put(w *writer) {
	w.id(p.Topic)
	w.int(int64(p.Index))
}

func getPartitionID(r *reader) PartitionID { return PartitionID{Topic: r.ID(), Index: r.Int32()} }

func (n Numbered) put(w *writer) {
	n.ID.put(w)
	w.uint(n.Number)
}

func getNumbered(r *reader) Numbered { return Numbered{ID: getPartitionID(r), Number: r.Unsigned()} }

func putPartitionID(w *writer, p PartitionID) { p.put(w) }

func (c MovePartitions) put(w *writer) {
	w.id(c.Token)
	w.int(c.Begun)
	w.string(c.Reason)
	putList(w, c.Moves, func(w *writer, m Reassignment) {
		m.ID.put(w)
		w.nodes(m.Replicas)
	})
	putReasonCode(w, c.Reclaims)
	c.Origin.put(w)
}

// putReasonCode writes a flag that formats below level 10 express by the text of a reason.
func putReasonCode(w *writer, flag bool) {
	if w.at >= level.Ten {
		w.bool(flag)
	}
}

// getReasonCode reads that flag if the format has it, and otherwise returns what the text says.
func getReasonCode(r *reader, coded, byText bool) bool {
	if coded {
		return r.bool()
	}
	return byText
}

func getMovePartitions(r *reader, version byte) MovePartitions {
	c := MovePartitions{
		Token: r.ID(), Begun: r.Signed(), Reason: r.string(),
		Moves: getList(r, func(r *reader) Reassignment { return Reassignment{ID: getPartitionID(r), Replicas: r.nodes()} }),
	}
	c.Reclaims = getReasonCode(r, version >= 1, legacytext.IsReclaim(c.Reason))
	c.Origin = getMoveOrigin(r, version >= 1, c.Reason)
	return c
}

func (c CancelMoves) put(w *writer) { putList(w, c.Partitions, putPartitionID) }

func (c DecideMoves) put(w *writer) {
	putList(w, c.Decisions, func(w *writer, d Decision) {
		d.Numbered.put(w)
		w.int(int64(d.Epoch))
	})
}

func getDecision(r *reader) Decision { return Decision{Numbered: getNumbered(r), Epoch: r.Int32()} }

func (c FinishMoves) put(w *writer) {
	putList(w, c.Done, func(w *writer, n Numbered) { n.put(w) })
}

func (c BearPartitions) put(w *writer) {
	putList(w, c.Births, func(w *writer, b Birth) {
		w.uint(b.Shard)
		w.int(int64(b.Base))
		putList(w, b.Partitions, putPartitionID)
	})
}

func getBirth(r *reader) Birth {
	return Birth{Shard: r.Unsigned(), Base: r.Int32(), Partitions: getList(r, getPartitionID)}
}

func (c RemoveShards) put(w *writer) { putList(w, c.Shards, (*writer).uint) }

func (m *Move) put(w *writer) {
	m.ID.put(w)
	w.uint(m.Number)
	w.uint(m.From)
	w.uint(m.To)
	w.nodes(m.Replicas)
	w.nodes(m.Was)
	w.bool(m.Decided)
	w.id(m.Token)
	w.int(m.Begun)
	w.string(m.Reason)
	putReasonCode(w, m.Reclaims)
	m.Origin.put(w)
	if m.Truncation != nil {
		m.Truncation.put(w)
	}
}

func getMove(r *reader, version byte) *Move {
	m := &Move{
		ID: getPartitionID(r), Number: r.Unsigned(), From: r.Unsigned(), To: r.Unsigned(), Replicas: r.nodes(), Was: r.nodes(),
		Decided: r.bool(), Token: r.ID(), Begun: r.Signed(), Reason: r.string(),
	}
	m.Reclaims = getReasonCode(r, version >= 1, legacytext.IsReclaim(m.Reason))
	m.Origin = getMoveOrigin(r, version >= 1, m.Reason)
	m.Truncation = getTruncation(r)
	return m
}

// getMoveCommand reads a command about partitions that move; nil when the kind is none of them.
func getMoveCommand(kind, version byte, r *reader) Command {
	switch kind {
	case kindMovePartitions:
		return getMovePartitions(r, version)
	case kindRestartMoves:
		return RestartMoves{Moves: getList(r, getNumbered)}
	case kindChangeGrants:
		return getChangeGrants(r)
	case kindAdoptPartitions:
		return getAdoptPartitions(r)
	case kindSpreadPartitions:
		return getSpreadPartitions(r)
	case kindCancelMoves:
		return CancelMoves{Partitions: getList(r, getPartitionID)}
	case kindDecideMoves:
		return DecideMoves{Decisions: getList(r, getDecision)}
	case kindFinishMoves:
		return FinishMoves{Done: getList(r, getNumbered)}
	case kindBearPartitions:
		return BearPartitions{Births: getList(r, getBirth)}
	case kindRemoveShards:
		return RemoveShards{Shards: getList(r, func(r *reader) uint64 { return r.Unsigned() })}
	case kindFenceShard:
		return getFenceShard(r, version >= 1)
	case kindDecideFence:
		return getDecideFence(r)
	}
	return getImportCommand(kind, r)
}
