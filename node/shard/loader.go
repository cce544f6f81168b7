package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
)

// The shard's task never waits for a disk operation (decision 61). An entry that needs a read, or space in the
// queues of the segment writers, stays unapplied with those after it, while another task reads or waits. The replica
// meanwhile replicates, votes and sends heartbeats.

const (
	// One task reads for at most maxLoadedEntries entries, and about loadedEntrySizes*Options.EntryBytes of payload.
	maxLoadedEntries = 4096
	loadedEntrySizes = 8
)

// committedEntries are the entries that Raft has handed out to be applied, and the responses that it awaits for them. Between
// events there are none, unless the loader is busy.
type committedEntries struct {
	entries   []*raftpb.Entry
	responses []*raftpb.Message
}

func (c *committedEntries) add(m *raftpb.Message) {
	if len(c.entries) == 0 {
		c.entries, c.responses = slices.Clip(m.GetEntries()), slices.Clip(m.GetResponses())
		return
	}
	c.entries = append(c.entries, m.GetEntries()...)
	c.responses = append(c.responses, m.GetResponses()...)
}

// takeResponses removes and returns the responses for the entries up to an index. It splits one that reaches beyond.
func (c *committedEntries) takeResponses(applied uint64) (taken []*raftpb.Message) {
	for len(c.responses) > 0 {
		m := c.responses[0]
		n := slices.IndexFunc(m.GetEntries(), func(e *raftpb.Entry) bool { return e.GetIndex() > applied })
		if n < 0 {
			taken, c.responses = append(taken, m), c.responses[1:]
			continue
		}
		if n > 0 {
			taken = append(taken, &raftpb.Message{Type: m.Type, From: m.From, To: m.To, Entries: m.Entries[:n]})
			m.Entries = m.Entries[n:]
		}
		break
	}
	return taken
}

// loader is the state of the task that reads for a replica.
type loader struct {
	// busy is set while committed entries or a snapshot wait for a task.
	busy bool
	// dropping is set while a follower drops appends, because too many entries wait.
	dropping bool
	// ended is set when the latest task has ended. It is nil before the first.
	ended *host.Future[struct{}]
}

// wait returns when the loader no longer uses the disk.
func (l *loader) wait() {
	if l.ended != nil {
		l.ended.Get()
	}
}

// applyCommitted applies the committed entries up to the first one that needs the disk, and starts the loader for that.
func (r *replica) applyCommitted() {
	if r.loader.busy {
		return
	}
	c := r.committed
	n := r.apply(c.entries)
	switch {
	case r.dead:
	case n < len(c.entries):
		r.committed.entries = c.entries[n:]
		// The window may discard applied entries, and Raft reads all that it takes for unapplied before it campaigns.
		r.deliver(r.committed.takeResponses(r.applied))
		r.loadEntries(r.applied+1, r.window.last())
	default:
		r.committed = committedEntries{}
		r.deliver(c.responses)
		r.campaignIfLeftAlone()
	}
}

// refusesAppend reports whether a follower must drop m, which Raft then repeats. Payloads stay in memory until they are
// applied, so a slow or hung disk would otherwise let them grow without a limit.
func (r *replica) refusesAppend(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || len(m.GetEntries()) == 0 {
		return false
	}
	if m.GetLogTerm() < m.GetTerm() && m.GetEntries()[0].GetTerm() == m.GetTerm() {
		return false // a new leader serves nobody until its first entry is committed, which has no payload
	}
	// After a drop the leader sends its whole window again, which pays only once there is space for a part of it.
	inflight := r.pipeline.inflight
	r.loader.dropping = r.loader.busy && (inflight.Full() || (r.loader.dropping && inflight.NearlyFull()))
	return r.loader.dropping || r.pipeline.congested()
}

// loadEntries reads what the entry at first needs, and what later ones up to last need within the limits of a task.
func (r *replica) loadEntries(first, last uint64) {
	last = min(last, first+maxLoadedEntries-1)
	r.load(r.partitions.PlanReads(first, last, loadedEntrySizes*r.o.EntryBytes))
}

func (r *replica) load(reads *hosted.DiskReads) {
	ended := host.NewFuture[struct{}](r.host.Tasks)
	r.loader.busy, r.loader.ended = true, ended
	r.host.Tasks.Go("shard loader", func() {
		reads.Run(r.wal)
		if !r.inbox.Post(loadedEvent{reads}) {
			reads.Release()
		}
		ended.Set(struct{}{})
	})
}

// loadedEvent continues what waited for the loader.
type loadedEvent struct{ reads *hosted.DiskReads }

func (e loadedEvent) handle(r *replica) {
	r.loader.busy = false
	if r.dead {
		e.reads.Release()
		return
	}
	r.partitions.TakeReads(e.reads)
	r.applyCommitted()
	r.tryInstall()
	r.partitions.ReleaseReads()
	r.publishLoaded()
}

// publishLoaded shows the new applied index, which no tick would do in a quiesced or fenced shard.
// A retiring replica is about to publish anyway.
func (r *replica) publishLoaded() {
	if r.state != retiring && !r.dead {
		r.publishStatus()
	}
}
