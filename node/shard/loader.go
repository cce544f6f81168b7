package shard

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
)

// The shard's task never waits for a disk operation (decision 61). An entry that needs one stays unapplied, with those after it,
// while another task reads. The replica meanwhile replicates, votes and sends heartbeats.

const (
	// One task reads for at most maxLoadedEntries entries, and about loadedEntrySizes*Options.EntryBytes of payload.
	maxLoadedEntries = 4096
	loadedEntrySizes = 8
	// preloadPause precedes each read of a preload, so that a failover does not exhaust the disk's operations.
	preloadPause = 10 * time.Millisecond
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

// loader is the state of the tasks that read for a replica.
type loader struct {
	// busy is set while committed entries or a snapshot wait for a task, and preloading while one runs that nothing waits for.
	busy, preloading bool
	// preload lists the partitions whose last block a leader has yet to read.
	preload []*hostedPartition
	// ended and preloadEnded are set when the latest task of each kind has ended. They are nil before the first.
	ended, preloadEnded *host.Future[struct{}]
}

// wait returns when no task uses the disk any more.
func (l *loader) wait() {
	for _, ended := range []*host.Future[struct{}]{l.ended, l.preloadEnded} {
		if ended != nil {
			ended.Get()
		}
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

// refusesAppend reports whether a follower must drop m, which Raft then repeats. Payloads stay in memory until they are applied,
// so a disk whose reads hang would otherwise let them grow without a limit.
func (r *replica) refusesAppend(m *raftpb.Message) bool {
	return r.loader.busy && r.pipeline.inflight.full() && m.GetType() == raftpb.MsgApp && len(m.GetEntries()) > 0
}

// loadEntries reads what the entry at first needs, and what later ones up to last need within the limits of a task.
func (r *replica) loadEntries(first, last uint64) {
	reads := newDiskReads()
	last = min(last, first+maxLoadedEntries-1)
	for index := first; index <= last && reads.payloadBytes < loadedEntrySizes*r.o.EntryBytes; index++ {
		reads.addEntry(r.partitions, r.window.slot(index))
	}
	r.load(reads)
}

// loadDirectories starts to read the directories of the partitions that a snapshot adds. It returns false if that is not needed.
func (r *replica) loadDirectories(listed []manifestPartition) bool {
	reads, missing := newDiskReads(), false
	for i := range listed {
		if p := &listed[i]; !r.partitions.hosts(p.ID, p.home) {
			dir := partitionDir(p.ID, p.home)
			reads.dirs = append(reads.dirs, dir)
			missing = missing || r.partitions.loaded.leftovers[dir] == nil
		}
	}
	if missing {
		r.load(reads)
	}
	return missing
}

func (r *replica) load(reads *diskReads) {
	ended := host.NewFuture[struct{}](r.host.Tasks)
	r.loader.busy, r.loader.ended = true, ended
	r.host.Tasks.Go("shard loader", func() {
		reads.run(r.wal, r.o.Partitions)
		if !r.inbox.Post(loadedEvent{reads}) {
			reads.release()
		}
		ended.Set(struct{}{})
	})
}

// loadedEvent continues what waited for the loader.
type loadedEvent struct{ reads *diskReads }

func (e loadedEvent) handle(r *replica) {
	r.loader.busy = false
	if r.dead {
		e.reads.release()
		return
	}
	for _, b := range e.reads.blocks {
		b.log.TakeLastBlock(b.block)
	}
	// Payloads and listings serve this event only. Whatever it leaves unused may be out of date by the next.
	r.partitions.loaded = *e.reads
	r.applyCommitted()
	r.tryInstall()
	r.partitions.loaded = diskReads{}
	e.reads.release()
	r.publishLoaded()
}

// publishLoaded shows the new applied index, which no tick would do in a quiesced or fenced shard.
// A retiring replica is about to publish anyway.
func (r *replica) publishLoaded() {
	if r.state != retiring && !r.dead {
		r.publishStatus()
	}
}

// startPreload makes a new leader read the last blocks that its partitions lack since the node started. A later stall of its disk
// then delays no append. If the other replicas are no majority, appends wait for this disk anyway.
func (r *replica) startPreload() {
	if len(r.tracker.peers) < r.tracker.majority() {
		return
	}
	r.loader.preload = nil
	for p := range r.partitions.all {
		if p.log.NeedsLastBlock() {
			r.loader.preload = append(r.loader.preload, p)
		}
	}
	r.preloadNext()
}

func (r *replica) preloadNext() {
	l := &r.loader
	for !l.preloading && len(l.preload) > 0 {
		log := l.preload[0].log
		l.preload[0], l.preload = nil, l.preload[1:]
		if !r.serving || !log.NeedsLastBlock() {
			continue
		}
		read, ended := preloadedEvent{log, log.BeginLastBlock()}, host.NewFuture[struct{}](r.host.Tasks)
		l.preloading, l.preloadEnded = true, ended
		r.host.Tasks.Go("shard preloader", func() {
			r.host.Clock.Sleep(preloadPause)
			read.block.Read()
			r.inbox.Post(read)
			ended.Set(struct{}{})
		})
	}
}

type preloadedEvent blockRead

func (e preloadedEvent) handle(r *replica) {
	r.loader.preloading = false
	if r.dead {
		return
	}
	if e.block.Err() == nil { // an error may be transient, so the first append reads again
		e.log.TakeLastBlock(e.block)
	}
	r.preloadNext()
}
