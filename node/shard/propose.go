package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/wal"
)

const (
	// defaultEntryBytes is the default of Options.EntryBytes.
	defaultEntryBytes = 1 << 20
	// maxRecords bounds the records of an entry, so that its data stays small.
	maxRecords = 1024
	// The payload of unapplied entries is limited to min(maxInflightBytes, WAL limit/inflightWALDivisor) by default.
	// Entries proposed together form one append, which should not need a WAL file of its own. Further requests wait in
	// the backlog, which the server's request memory budget limits.
	maxInflightBytes   = 32 << 20
	inflightWALDivisor = 8
	// With busyAppends unapplied WAL appends in flight, small requests wait to share an entry. Another append would only queue,
	// and not become durable sooner.
	busyAppends = 4
	// eagerBytes is the backlog size from which requests are proposed even if the WAL is busy.
	eagerBytes = 256 << 10
)

// proposal is an entry that is being built.
type proposal struct {
	maxBytes  int // Options.EntryBytes
	data      []byte
	payload   wal.Payload
	bytes     int // payload size
	records   int
	seals     int // how many of the records are seals
	hasMarker bool
	waits     []entryWaiter
}

// fits reports whether the entry stays within maxRecords and maxBytes with the request added. An empty entry takes any
// request. A command begins an entry, because the Machine tells commands apart by their index.
func (p *proposal) fits(q *request) bool {
	if p.records == 0 {
		return true
	}
	return q.kind != kindCommand && p.records < maxRecords &&
		p.bytes+len(q.batch.Bytes) <= p.maxBytes && len(p.data)+len(q.command) <= p.maxBytes
}

// mixesMarker reports whether the request would put a marker and largeBatch bytes into one entry, which would then be
// written twice (see skippable).
func (p *proposal) mixesMarker(q *request, largeBatch int) bool {
	return p.records > 0 && (p.hasMarker || q.marker != nil) && p.bytes+len(q.batch.Bytes) >= largeBatch
}

// add appends a record, and lets its request wait until it is applied.
func (p *proposal) add(rec *record, q *request) {
	p.data = rec.put(p.data)
	p.waits = append(p.waits, entryWaiter{pending: q.pending, record: p.records, acks: -1})
	p.records++
}

// propose packs requests from the backlog into entries and steps Raft with all of them at once. If the replica is not
// serving, it fails them instead. It returns false if the backlog is empty or must wait: during a leadership transfer,
// at the limit on in-flight bytes, for its share of a full WAL, while the WAL is busy and the backlog is small, or for a
// round of the WriteScheduler.
func (r *replica) propose() bool {
	a := &r.admitter
	if len(a.backlog) == 0 {
		return false
	}
	if !r.serving {
		// These requests are in no entry yet, so their clients can safely repeat them on another leader.
		a.refuseAll(Result{Error: wire.ErrNotLeaderOrFollower})
		return true
	}
	batching := r.pipeline.awaited(r.applied, busyAppends) == busyAppends && !a.backlogReaches(eagerBytes)
	if r.transferring || r.pipeline.inflight.full() || batching {
		return false
	}
	if r.throttleAllows(a.backlog[:1]) == 0 {
		return false
	}
	if r.identifyLate() {
		return true
	}
	var requests int
	if r.walFull() {
		requests = r.fullWALAllows()
	} else {
		requests = r.arrangeBacklog()
	}
	if requests == 0 {
		return false
	}
	built, duplicates := a.build(r.throttleAllows(a.backlog[:requests]), r.term, r.ticks)
	r.throttle.charge(built)
	r.attachDuplicates(duplicates)
	r.publishPlaces() // readers must see an admitted seal before it can commit
	if len(built) == 0 {
		return true
	}
	m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &r.o.Replica}
	for _, p := range built {
		endEntry(p.data, p.records)
		m.Entries = append(m.Entries, &raftpb.Entry{Data: p.data})
	}
	r.adaptRoutes(built)
	if err := r.node.Step(m); err != nil {
		// Raft accepts or drops the entries of one message together, so none of them is in the log. Their offsets can
		// be assigned again.
		a.undo(built, err)
		r.publishPlaces()
	} else {
		r.pipeline.proposed = append(r.pipeline.proposed, built...)
	}
	return true
}

// attachDuplicates makes duplicate requests wait for the last entry, whose index is >= that of their originals.
func (r *replica) attachDuplicates(waits []entryWaiter) {
	if last := r.window.last(); last > r.applied {
		s := r.window.slot(last)
		s.waits = append(s.waits, waits...)
		return
	}
	for _, w := range waits {
		r.completeApplied(r.applied, w)
	}
}

// walFull reports whether the WAL is full. If so, it calls Options.Full once; the node calls Shard.Nudge when there may
// be space again.
func (r *replica) walFull() bool {
	if !r.wal.Pressure().Full {
		return false
	}
	if r.o.Full != nil && !r.awaitingNudge {
		r.awaitingNudge = true
		r.o.Full()
	}
	return true
}
