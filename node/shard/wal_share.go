package shard

import "millrace/node/host"

// A full WAL delays leaders, but never followers: with all WALs full, no entry would commit, and none could be freed.
// Followers alone can therefore keep it full, so their appends earn the waiting leaders a share (decision 88).

// WALShare divides a full WAL between the followers and the leaders of a node.
type WALShare struct {
	waiting *host.Queue[*Shard]
	// waiters is at least the length of waiting, and cheaper to read.
	waiters *host.Counter
}

// NewWALShare returns the share for the shards that use one WAL.
func NewWALShare(t host.Tasks) *WALShare {
	return &WALShare{waiting: host.NewQueue[*Shard](t, 1, nil), waiters: host.NewCounter(t)}
}

// walCredit is a leader's account with the WALShare.
type walCredit struct {
	// bytes may be proposed to a full WAL. They are negative after a batch that exceeded them.
	bytes int64
	// requested is set while the shard is in WALShare.waiting.
	requested bool
}

// earnWALShare credits the waiting leaders for a follower's append. All followers of an entry together earn half of its
// size, so brokers with full WALs cannot keep each other writing.
func (r *replica) earnWALShare(bytes int64) {
	share := r.o.WALShare
	if r.leading || share.waiters.Peek() == 0 {
		return
	}
	leaders, _ := share.waiting.Drain(nil)
	share.waiters.Add(-int64(len(leaders)))
	for _, leader := range leaders {
		leader.inbox.Post(walCreditEvent(bytes / int64(2*max(len(r.tracker.peers), 1)*len(leaders))))
	}
}

type walCreditEvent int64

func (e walCreditEvent) handle(r *replica) {
	r.walCredit = walCredit{bytes: r.walCredit.bytes + int64(e)}
}

// fullWALAllows returns how many of the first requests may be proposed to a full WAL, and charges for them.
func (r *replica) fullWALAllows() int {
	waiting, credit := r.admitter.Waiting(), &r.walCredit
	if r.id == 0 {
		return waiting
	}
	n := r.admitter.PromoteWALExempt()
	for allowed := r.replicator.throttleAllows(waiting); n < allowed && credit.bytes > 0; n++ {
		credit.bytes -= int64(r.admitter.Size(n) + entryOverhead)
	}
	if credit.bytes <= 0 && !credit.requested {
		credit.requested = true
		r.o.WALShare.waiters.Add(1)
		r.o.WALShare.waiting.Post(r.Shard)
	}
	return n
}
