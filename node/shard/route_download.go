package shard

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/wal"
)

// maxQueuedAppends limits a follower's downloadQueue. A leader has fewer appends in flight.
const maxQueuedAppends = 2*inflightMessages + 1

var errNoRelay = errors.New("this broker has no bucket for replication")

// downloadQueue holds a follower's appends from the first one whose payload is being downloaded. Raft would reject a later
// one that overtook it. Other shards, and this shard's heartbeats, do not wait.
type downloadQueue []*queuedAppend

// queuedAppend is an append in a downloadQueue.
type queuedAppend struct {
	event *messageEvent
	// downloading is set until the payload has arrived. dropped is set if the append has left the queue unprocessed.
	downloading, dropped bool
}

// queueAppend takes an append that must wait for its own payload or an earlier one, and reports whether it did.
func (r *replica) queueAppend(e *messageEvent) bool {
	m := e.m
	if n := len(r.downloads); n > 0 {
		last := r.downloads[n-1].event.m
		continues := m.GetTerm() == last.GetTerm() && m.GetIndex() >= last.GetIndex()+uint64(len(last.GetEntries()))
		switch {
		case m.GetTerm() < last.GetTerm(): // from a deposed leader, so Raft ignores or rejects it
			return false
		case !continues || n >= maxQueuedAppends: // the leader sends everything again
			r.dropDownloads()
		case len(last.GetEntries()) == 0: // heartbeats repeat its commit index
			r.discard(r.downloads[n-1].event)
			r.downloads = r.downloads[:n-1]
		}
	}
	routed := len(m.GetContext()) > 0 && len(m.GetEntries()) == 1
	if !routed && len(r.downloads) == 0 {
		return false
	}
	q := &queuedAppend{event: e, downloading: routed}
	r.downloads = append(r.downloads, q)
	if routed {
		r.download(q)
	}
	return true
}

func (r *replica) download(q *queuedAppend) {
	inbox := r.inbox
	deliver := func(p wal.Payload, err error) {
		if !inbox.Post(downloadEvent{q, p, err}) {
			p.Release()
		}
	}
	if r.o.Relay == nil {
		deliver(wal.Payload{}, errNoRelay)
		return
	}
	r.o.Relay.Fetch(q.event.m.GetContext(), deliver)
}

// downloadEvent is the result of a download. It owns a reference to the payload.
type downloadEvent struct {
	append  *queuedAppend
	payload wal.Payload
	err     error
}

func (d downloadEvent) handle(r *replica) {
	q := d.append
	if q.dropped {
		d.payload.Release()
		return
	}
	if d.err != nil {
		m := q.event.m
		r.dropDownloads()
		if r.participates() {
			r.signal(raftpb.MsgHeartbeatResp, m.GetFrom(), m.GetTerm(), signalDownloadFailed)
		}
		return
	}
	release(q.event.payloads)
	q.event.payloads, q.downloading = []wal.Payload{d.payload}, false
	for len(r.downloads) > 0 && !r.downloads[0].downloading {
		e := r.downloads[0].event
		r.downloads[0], r.downloads = nil, r.downloads[1:]
		r.receive(e)
	}
}

// dropDownloads empties the queue. Raft has not seen its appends, so they are as good as lost on the way.
func (r *replica) dropDownloads() {
	for _, q := range r.downloads {
		q.dropped = true
		r.discard(q.event)
	}
	r.downloads = nil
}

// discard releases a message that Raft will not see.
func (r *replica) discard(e *messageEvent) {
	r.markRead(e)
	release(e.payloads)
}
