package shard

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/level"
	"millrace/internal/base/sections"
	"millrace/node/host"
	"millrace/partition"
	"millrace/wal"
)

const (
	stateVersion    = 0 // state records other than "shard"
	shardVersion    = 1
	movedVersion    = 1 // partition record with migration state
	retiredVersion  = 2 // shard record of a retired replica
	changedVersion  = 3 // shard record after a membership change
	fencedVersion   = 4 // shard record of a fenced shard, whose members never change
	stateShard      = "shard"
	statePartition  = "partition/"
	firstIndex      = 1 // a new shard begins as if after a snapshot at this index and term
	firstTerm       = 1
	smallStateGuess = 64
)

// PartitionsDir is the parent directory of all partition directories.
const PartitionsDir = "partitions"

// SparesDir holds the files of deleted segments for reuse. It is named like the directory of a partition that cannot
// exist, so every release deletes it at startup as an orphan.
const SparesDir = PartitionsDir + "/ffffffffffffffffffffffffffffffff-0"

// Directories returns the directory names, below PartitionsDir, of the partitions in a recovered shard's checkpoint.
func Directories(recovered wal.RecoveredShard) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, state := range recovered.State {
			name, ok := strings.CutPrefix(state.Key, statePartition)
			if !ok {
				continue
			}
			if f := (sections.Fields{Left: state.Value}); f.Byte() == movedVersion { // only this version has a home
				f.Signed()
				name = directoryName(name, f.Unsigned())
			}
			if !yield(name) {
				return
			}
		}
	}
}

// directoryName returns the name of a partition's directory: its ID, followed by its home if it migrated into the
// shard.
func directoryName(id string, home uint64) string {
	if home == 0 {
		return id
	}
	return id + "." + strconv.FormatUint(home, 16)
}

// IsDirectory reports whether name has the form of a partition directory's name.
func IsDirectory(name string) bool {
	_, _, ok := ParseDirectory(name)
	return ok
}

// ParseDirectory returns the partition and the home in the name of a partition's directory.
func ParseDirectory(name string) (id partition.ID, home uint64, ok bool) {
	prefix, suffix, _ := strings.Cut(name, ".")
	id, ok = partition.ParseID(prefix)
	home, _ = strconv.ParseUint(suffix, 16, 64) // the comparison below rejects an invalid suffix
	return id, home, ok && directoryName(prefix, home) == name
}

// partitionDir is the directory of a partition's files.
func partitionDir(id partition.ID, home uint64) string {
	return PartitionsDir + "/" + directoryName(id.String(), home)
}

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
	partitions  []capturedPartition
	dropped     []*hostedPartition
	queues      queueChange
	// installed is set when the checkpoint is durable.
	installed *host.Future[struct{}]
	// level is the feature level at which the state records are encoded.
	level level.Level
	// wholeBytes is partitions.wholeBytes.
	wholeBytes int
}

type capturedPartition struct {
	partitionMeta
	hosted  *hostedPartition
	id      partition.ID
	pending *partition.PendingCheckpoint
	chain   *partition.CheckpointChain
}

// partitionRecord is a "partition/..." record.
type partitionRecord struct {
	partitionMeta
	partition.Checkpoint
	chain *partition.CheckpointChain
}

// appendRecords appends the state records that store a checkpoint of a partition. It uses movedVersion only for a
// partition with migration state.
func (r *partitionMeta) appendRecords(state []wal.State, id partition.ID, u partition.ChainUpdate) []wal.State {
	version := byte(stateVersion)
	if r.hasMigration() {
		version = movedVersion
	}
	b := binary.AppendVarint([]byte{version}, int64(r.base))
	if version == movedVersion {
		b = putMigration(b, r.home, r.migration)
	}
	name := id.String()
	for i, part := range u.Parts {
		state = append(state, wal.State{Key: partKey(name, u.First+i), Value: part})
	}
	return append(state, wal.State{Key: statePartition + name, Value: append(b, u.Head...)})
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
		level: r.o.level(), wholeBytes: r.partitions.wholeBytes,
		members: r.tracker.members, conf: r.tracker.conf,
	}
	r.partitions.releaseStaged(r.applied)
	r.partitions.capture(out)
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
func (c *Captured) Collect() error {
	for _, p := range c.partitions {
		image, err := p.pending.WaitImage()
		if err != nil {
			return fmt.Errorf("flush partition %s: %w", p.id, err)
		}
		update := p.chain.Next(image, c.level, c.wholeBytes)
		c.state = p.appendRecords(c.state, p.id, update)
	}
	c.state = c.queues.appendRecords(c.state)
	return c.collectOrphans()
}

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
	// Obsolete files may be deleted only now: after an earlier crash, recovery would have opened the previous
	// checkpoint, which lists them.
	for _, p := range c.partitions {
		if !p.hosted.dropped {
			p.hosted.log.Checkpointed()
			r.noteComplete(p.hosted)
			r.partitions.chargeState(p.hosted)
		}
	}
	for _, p := range c.dropped {
		p.releaseFiles()
	}
	r.capturing--
	r.window.discardThrough(min(c.compact, r.applied))
	c.Captured.installed.Set(struct{}{})
	r.tryInstall()
}

// level returns the feature level whose formats this replica writes.
func (o *Options) level() level.Level {
	if o.Level == nil {
		return level.Newest
	}
	return *o.Level.Load()
}

// decodePartition decodes a "partition/..." state record, with its parts from all records of the shard.
func decodePartition(s wal.State, all []wal.State) (r partitionRecord, err error) {
	fail := func(err error) (partitionRecord, error) {
		return r, fmt.Errorf("read the checkpoint record %q: %w", s.Key, err)
	}
	f := sections.Fields{Left: s.Value}
	version := f.Byte()
	if f.Bad || version > movedVersion {
		return fail(fmt.Errorf("corrupt, or written by a newer release"))
	}
	r.base = f.Int32()
	if version == movedVersion {
		r.home, r.migration = takeMigration(&f)
	}
	if f.Bad {
		return fail(fmt.Errorf("corrupt record"))
	}
	name := strings.TrimPrefix(s.Key, statePartition)
	part := func(number int) []byte { return findState(all, partKey(name, number)) }
	if r.Checkpoint, r.chain, err = partition.DecodeChain(f.Left, part); err != nil {
		return fail(err)
	}
	if name != r.ID.String() {
		return fail(fmt.Errorf("it belongs to partition %s", r.ID))
	}
	return r, nil
}
