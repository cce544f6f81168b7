package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

const (
	shardVersion    = 1
	retiredVersion  = 2 // shard record of a retired replica
	changedVersion  = 3 // shard record after a membership change
	fencedVersion   = 4 // shard record of a fenced shard, whose members never change
	stateShard      = "shard"
	firstIndex      = 1 // a new shard begins as if after a snapshot at this index and term
	firstTerm       = 1
	smallStateGuess = 64
)

// captureEvent is the event of Shard.Capture.
type captureEvent struct {
	done     *host.Future[*Captured]
	captured *Captured
}

// Capture starts a checkpoint. The future yields nil if there is nothing to save or compact; false means that the shard
// has stopped. A checkpoint is Capture, Collect, a sync of the whole disk, and Install. Installing before the sync
// would let a power failure lose segment data whose WAL entries are already discarded. Each checkpoint continues the
// state records of the previous one, which must have been installed before.
func (s *Shard) Capture() (*host.Future[*Captured], bool) {
	c := &captureEvent{done: host.NewFuture[*Captured](s.host.Tasks)}
	return c.done, s.inbox.Post(c)
}

// Captured is a checkpoint in progress: the changes of a shard from the previous capture up to one applied index.
type Captured struct {
	shard       *Shard
	index, term uint64
	members     []Member
	conf        *raftpb.ConfState // see replicaTracker.conf
	state       []wal.State
	partitions  *hosted.Checkpoint
	// installed is set when the checkpoint is durable.
	installed *host.Future[struct{}]
}

func (c *captureEvent) handle(r *replica) {
	if r.dead {
		return
	}
	if !r.unsaved() && r.compactable() <= r.compacted {
		c.done.Set(nil)
		return
	}
	out := &Captured{
		shard: r.Shard, index: r.applied, term: r.appliedTerm, installed: host.NewFuture[struct{}](r.host.Tasks),
		members: r.tracker.members, conf: r.tracker.conf,
	}
	out.partitions, out.state = r.partitions.Capture()
	if r.machine != nil {
		out.state = append(out.state, r.machine.Capture()...)
	}
	out.state = r.saveLineage(out.state, r.applied)
	r.captured = r.applied
	r.capturing++
	c.captured = out
	r.captures = append(r.captures, c)
	r.completeCaptures()
}

// completeCaptures hands out the captures whose entries are durable locally. An earlier checkpoint could delete a
// segment that an unsettled entry refers to, and recovery would then drop entries that the checkpoint covers.
func (r *replica) completeCaptures() {
	for len(r.captures) > 0 && r.captures[0].captured.index <= r.pipeline.durable {
		c := r.captures[0]
		r.captures = slices.Delete(r.captures, 0, 1)
		c.done.Set(c.captured)
	}
}

// Collect waits until all captured batches are written to their segments, and encodes the state records of partitions
// and queues. It runs in the checkpointer's task.
func (c *Captured) Collect() (err error) {
	c.state, err = c.partitions.Collect(c.state)
	return err
}

// Orphans returns the partitions that the checkpoint drops, and for which Keeper.MayKeep was true.
func (c *Captured) Orphans() []*Orphan { return c.partitions.Orphans() }

// DroppedDirectories returns the names of the directories of all partitions that the checkpoint drops.
func (c *Captured) DroppedDirectories() []string { return c.partitions.DroppedDirectories() }

// compactable returns the index up to which the WAL may discard entries; it is <= applied. Entries that a follower may
// lack are retained within the WAL size limits that the package comment lists. The leader knows each follower's match
// index. A follower, which may lead next, knows only what all replicas had when the shard last quiesced. No
// entry is retained once the WAL has declared it expired, because its records may have been deleted.
func (r *replica) compactable() uint64 {
	if r.alone() {
		return r.applied
	}
	p := r.wal.Pressure()
	keep := r.replicatedIndex
	if r.leading {
		keep = r.applied
		for _, m := range r.tracker.peers {
			keep = min(keep, m.match)
		}
	}
	switch share := p.Limit / 4; {
	case r.leading && r.window.extended && !p.Full && p.Bytes <= 3*share: // a snapshot's receiver needs the later entries
	case p.Full || (p.Bytes > 2*share && slices.Contains(p.Oldest, r.id)):
		// A follower may lack these entries, but discarding them loses nothing. The checkpoint has their effects, and
		// the follower gets a snapshot and then fetches the records.
		keep = r.applied
	case p.Bytes > 2*share || (p.Bytes > share && !r.leading):
		keep = max(keep, r.window.tail(r.applied, uint64(p.Limit/16)))
	}
	keep = min(r.applied, max(keep, r.window.first-1))
	if !p.HasExpired() {
		return keep
	}
	for index := r.applied; index > keep; index-- {
		if p.Expired(r.window.slot(index).location) {
			return index
		}
	}
	return keep
}

// Install writes the checkpoint to the WAL. The future completes when it is durable.
func (c *Captured) Install() *host.Future[struct{}] {
	c.shard.inbox.Post(installEvent{c})
	return c.installed
}

// installEvent is the event of Captured.Install.
type installEvent struct{ *Captured }

func (c installEvent) handle(r *replica) {
	if r.dead {
		return
	}
	hard := r.window.hard
	// Recovery starts Raft with the checkpoint's index as applied, and Raft requires a commit index that is no lower.
	hard.Commit = max(hard.Commit, c.index)
	// More entries may have been applied since the capture, but their records are not synced. So the compaction point
	// never passes the index of this checkpoint.
	compact, term := c.index, c.term
	if keep := max(r.compactable(), r.compacted); keep < compact {
		compact = keep
		term, _ = r.window.Term(compact)
	}
	r.record.members, r.record.conf = c.members, c.conf
	// The state records and the compaction point share one append, so that no crash discards entries without the
	// checkpoint that replaces them.
	state := append(c.state, r.record.next(c.index, c.term, compact, term))
	r.compacted = compact
	done := func(err error) { r.inbox.Post(installedEvent{c.Captured, compact, err}) }
	if !r.wal.Submit(wal.Append{
		Shard: r.id, HardState: r.hardState(hard), State: state, Compact: compact, Done: done,
	}) {
		r.fail(wal.ErrClosed)
	}
}

// installedEvent is the event that reports the completion of a checkpoint's WAL append.
type installedEvent struct {
	*Captured
	compact uint64
	err     error
}

func (c installedEvent) handle(r *replica) {
	if r.dead {
		return
	}
	if c.err != nil {
		r.fail(c.err)
		return
	}
	r.partitions.Checkpointed(c.partitions)
	r.capturing--
	r.window.discardThrough(min(c.compact, r.applied))
	c.Captured.installed.Set(struct{}{})
	r.tryInstall()
}
