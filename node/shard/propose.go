package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/wal"
)

const (
	// entryBytes is the default of Options.EntryBytes.
	entryBytes = 1 << 20
	// mostRecords bounds the records of an entry, so that its data stays small.
	mostRecords = 1024
	// mostFlying bounds the payload of entries that are proposed and not applied, in bytes, together with one part in
	// flyingShare of the write-ahead log: what is proposed at once is appended at once, and should not need a file of its
	// own there. What is above it waits in the backlog, which the server's budget for requests bounds.
	mostFlying  = 32 << 20
	flyingShare = 8
	// busy is how many appends may be at the write-ahead log before small requests wait to share an entry.
	// While one is written and others wait, an entry more would not become durable sooner.
	busy = 4
	// eager is how many bytes of requests do not wait.
	eager = 256 << 10
)

// proposal is an entry that is being built.
type proposal struct {
	most    int // Options.EntryBytes
	data    []byte
	payload wal.Payload
	bytes   int // of the payload
	records int
	waits   []waiting
}

// takes says whether the request fits. A command begins an entry, because the Machine tells commands apart by their index.
func (p *proposal) takes(q *request) bool {
	return p.records == 0 || q.kind != kindCommand && p.records < mostRecords &&
		p.bytes+len(q.batch.Bytes) <= p.most && len(p.data)+len(q.command) <= p.most
}

// add appends a record, and lets its request wait until it is applied.
func (p *proposal) add(rec *record, q *request) {
	p.data = rec.put(p.data)
	p.waits = append(p.waits, waiting{pending: q.pending, record: p.records, acks: -1})
	p.records++
}

// propose packs requests from the backlog into entries and steps raft with all of them at once. It returns whether it did
// anything.
func (r *replica) propose() bool {
	a := &r.admitter
	if len(a.backlog) == 0 {
		return false
	}
	if !r.serving {
		a.refuseAll(Result{Error: wire.ErrNotLeaderOrFollower})
		return true
	}
	if r.transferring || r.transit.flying.full() || len(r.transit.storing) >= busy && a.few() || r.full() {
		return false
	}
	built, duplicates := a.build(r.term, r.ticks)
	r.transit.join(duplicates, r.applied)
	if r.partitions.publish(r.places, r.passing) { // a seal refuses requests before it is on its way
		r.changes.Wake()
	}
	if len(built) == 0 {
		return true
	}
	m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &r.o.Replica}
	for _, p := range built {
		endEntry(p.data, p.records)
		m.Entries = append(m.Entries, &raftpb.Entry{Data: p.data})
	}
	if err := r.node.Step(m); err != nil {
		a.undo(built, err)
	} else {
		r.transit.proposed = append(r.transit.proposed, built...)
	}
	return true
}

// full says that the write-ahead log is full. Then a nudge comes when it may not be any more.
func (r *replica) full() bool {
	if !r.wal.Pressure().Full {
		return false
	}
	if r.o.Full != nil && !r.nudged {
		r.nudged = true
		r.o.Full()
	}
	return true
}
