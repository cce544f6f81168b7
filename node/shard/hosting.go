package shard

import (
	"slices"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
	"millrace/partition"
	"millrace/wal"
)

// This file is all that package hosted gets from a replica.

// hosting implements hosted.Replica.
type hosting struct{ r *replica }

func (h hosting) State() hosted.ReplicaState {
	r := h.r
	return hosted.ReplicaState{
		Term: r.term, Applied: r.applied, CommittedAt: r.committedAt,
		Leading: r.leading, Serving: r.serving, Failed: r.dead,
	}
}

func (h hosting) Quorum() hosted.Quorum {
	k := &h.r.tracker
	return hosted.Quorum{
		Members: len(k.members), Peers: len(k.peers), InSync: k.inSync(), Majority: k.majority(),
		PeerDiskFull: slices.ContainsFunc(k.peers, func(m *peerState) bool { return m.diskFull }),
		LacksSpace:   k.quorumDiskFull(h.r.ticks),
	}
}

func (h hosting) Entry(index uint64) (wal.Entry, bool) {
	w := h.r.window
	if index < w.first || index > w.last() {
		return wal.Entry{}, false
	}
	return w.slot(index).walEntry(), true
}

func (h hosting) Unreplicated() (first, last uint64) {
	r := h.r
	replicated := r.applied
	for _, m := range r.tracker.peers {
		if m.awaited {
			replicated = min(replicated, m.match)
		}
	}
	return max(replicated+1, r.window.first), r.appliedDurable()
}

func (h hosting) Wake() { h.r.wake(nil) }

func (h hosting) IncompleteChanged(previous int) {
	h.r.reportCompleteness(previous)
	if h.r.partitions.Incomplete() > previous && h.r.node != nil {
		h.r.wake(nil) // ISR updates and leadership transfer need ticks
	}
}

func (h hosting) RequestRepair(id partition.ID) {
	if h.r.o.Fill != nil {
		h.r.o.Fill(h.r.Shard, id)
	}
}

func (h hosting) RequestArchiving() {
	if h.r.o.Archiving != nil {
		h.r.o.Archiving(h.r.Shard)
	}
}

// hostedInbox implements hosted.Inbox. Each of its events is one pointer, so that wrapping it allocates nothing.
type hostedInbox struct{ inbox *host.Queue[event] }

func (i hostedInbox) Put(q *hosted.Request) bool { return i.inbox.Put(requestEvent{q}) }

func (i hostedInbox) Post(run func(*hosted.Partitions)) bool {
	return i.inbox.Post(partitionsEvent(run))
}

type requestEvent struct{ request *hosted.Request }

func (e requestEvent) handle(r *replica) { r.admitter.Enqueue(e.request) }

type partitionsEvent func(*hosted.Partitions)

func (e partitionsEvent) handle(r *replica) { e(r.partitions) }
