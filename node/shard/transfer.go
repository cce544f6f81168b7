package shard

const (
	// stuckTicks is how long the WAL or the segment writers may complete nothing before a leader that waits for them
	// transfers leadership. queuedTicks replaces it while the WAL completes other writes: the disk is then saturated,
	// and the load would follow the leadership.
	stuckTicks  = 30
	queuedTicks = 5 * stuckTicks
)

type transferEvent int32

func (t transferEvent) handle(r *replica) {
	if r.serving {
		r.transferLeadership(int32(t), LostByTransfer)
	}
}

// transferLeadership transfers leadership to the in-sync voter on a node or, if node is -1, to the one with the highest
// match index. It does nothing if there is no such voter.
func (r *replica) transferLeadership(node int32, cause LossCause) {
	if r.dead || r.alone() {
		return
	}
	r.updateISR()
	var to *peerState
	for _, m := range r.tracker.peers {
		if m.inSync && !m.Learner && (node < 0 || m.Node == node) && (to == nil || m.match > to.match) {
			to = m
		}
	}
	if to == nil {
		return
	}
	r.wake(nil)
	r.transferring = true
	r.lastTransfer = attemptedTransfer{term: r.term, tick: r.ticks, cause: cause}
	r.replicator.useLinks(0)
	// The target need not have the whole log yet: Raft sends it the rest before it tells it to campaign. Meanwhile new
	// requests stay in the backlog, so the log stops growing.
	r.node.TransferLeader(to.Replica)
}

// writerWatch measures for how long the node's segment writers have had work and completed none.
type writerWatch struct {
	completed  int64
	stuckTicks int
}

// watchWriters samples the writers at a tick. Followers do so too, so that one with a stalled volume does not lead for
// long if it is elected.
func (r *replica) watchWriters() {
	if r.machine != nil {
		return
	}
	if completed, busy := r.o.Partitions.WriterProgress(); busy && completed == r.writers.completed {
		r.writers.stuckTicks++
	} else {
		r.writers = writerWatch{completed: completed}
	}
}

// transferIfStalled transfers leadership when requests wait for a disk that makes no progress, unless the disks of the
// peers are slow too.
func (r *replica) transferIfStalled() {
	if !r.leading || r.transferring {
		return
	}
	var message string
	switch {
	case r.walStalled():
		message = "WAL write stalled; transferring leadership"
	case r.writersStalled():
		message = "segment writes stalled; transferring leadership"
	default:
		return
	}
	if r.o.PeersSlow != nil && r.o.PeersSlow() {
		return
	}
	r.transferLeadership(-1, LostByStalledDisk)
	if r.transferring {
		r.host.Log.Warn(message, "shard", r.id)
	}
}

// walStalled reports whether a serving leader's oldest WAL append is stuck. The followers commit without it, but only
// while the memory budget lasts, and acks=1 needs its disk.
func (r *replica) walStalled() bool {
	t := &r.pipeline
	if len(t.storing) == 0 || !r.serving {
		return false
	}
	if written := r.wal.Pressure().Written; written != t.walWritten {
		t.walWritten, t.walWrittenTick = written, r.ticks
	}
	submitted := t.storing[0].tick
	return r.ticks-max(submitted, t.walWrittenTick) >= stuckTicks || r.ticks-submitted >= queuedTicks
}

// writersStalled reports whether committed entries wait for segment writers that complete nothing. Until the writers'
// queues are full, no client notices their stall.
func (r *replica) writersStalled() bool {
	return r.writers.stuckTicks >= stuckTicks && r.loader.busy && r.o.Partitions.QueueFull()
}

// transferIfIncomplete tries, once per election timeout, to transfer leadership to an in-sync replica while local
// partitions are incomplete.
func (r *replica) transferIfIncomplete() {
	if r.partitions.Incomplete() > 0 && r.serving && !r.transferring && r.ticks%electionTicks == 0 {
		r.transferLeadership(-1, LostByMissingRecords)
	}
}
