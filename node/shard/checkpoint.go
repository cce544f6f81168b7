package shard

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/sections"
	"millrace/partition"
	"millrace/wal"
)

const (
	stateVersion    = 0 // of records other than "shard"
	shardVersion    = 1
	movedVersion    = 1 // of the record of a partition that has moved, or is on its way
	retiredVersion  = 2 // of the record of a replica that has retired
	changedVersion  = 3 // of the record of a shard whose members have changed
	fencedVersion   = 4 // of the record of a replica of a fenced shard, whose members never change
	stateShard      = "shard"
	statePartition  = "partition/"
	firstIndex      = 1 // a new shard begins as if after a snapshot at this index and term
	firstTerm       = 1
	smallStateGuess = 64
)

// PartitionsDir is the directory that holds those of all partitions.
const PartitionsDir = "partitions"

// SparesDir is where files of deleted segments wait for a new use. It is named like the directory of a partition that cannot be, so a
// start of any release deletes it.
const SparesDir = PartitionsDir + "/ffffffffffffffffffffffffffffffff-0"

// Directories are the names, below PartitionsDir, of the partitions that the checkpoint of a recovered shard holds.
func Directories(recovered wal.RecoveredShard) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, state := range recovered.State {
			name, ok := strings.CutPrefix(state.Key, statePartition)
			if !ok {
				continue
			}
			if f := (sections.Fields{Left: state.Value}); f.Byte() == movedVersion { // others are named by the partition
				f.Signed()
				name = directoryName(name, f.Unsigned())
			}
			if !yield(name) {
				return
			}
		}
	}
}

// directoryName is the name of a partition's directory in a shard: by its own, and by the move that brought it there.
func directoryName(id string, home uint64) string {
	if home == 0 {
		return id
	}
	return id + "." + strconv.FormatUint(home, 16)
}

// IsDirectory says that a name below PartitionsDir is that of a partition's directory.
func IsDirectory(name string) bool {
	id, home, moved := strings.Cut(name, ".")
	_, ok := partition.ParseID(id)
	n, err := strconv.ParseUint(home, 16, 64)
	return ok && (!moved || err == nil && directoryName(id, n) == name)
}

// partitionDir is the directory of a partition's files.
func partitionDir(id partition.ID, home uint64) string {
	return PartitionsDir + "/" + directoryName(id.String(), home)
}

// capture asks a shard for what its next checkpoint says.
type capture struct{ done *host.Future[*Captured] }

// Capture asks for what the shard's next checkpoint says; nil when nothing has changed. false says that the shard has
// stopped. A checkpoint is Capture, Collect, a sync of the whole disk, and Install, in this order.
func (s *Shard) Capture() (*host.Future[*Captured], bool) {
	c := &capture{done: host.NewFuture[*Captured](s.host.Tasks)}
	return c.done, s.inbox.Post(c)
}

// Captured is a shard as of one applied index, with the changes since the capture before.
type Captured struct {
	shard       *Shard
	index, term uint64
	members     []Member
	conf        *raftpb.ConfState // see others
	state       []wal.State
	partitions  []capturedPartition
	dropped     []*hostedPartition
	queues      queueChange
	// installed is set when the checkpoint is durable.
	installed *host.Future[struct{}]
	// level is the one whose formats the records have.
	level level.Level
}

type capturedPartition struct {
	standing
	held    *hostedPartition
	id      partition.ID
	pending *partition.PendingCheckpoint
}

// partitionRecord is a "partition/..." record.
type partitionRecord struct {
	standing
	partition.Checkpoint
}

// encode writes the record as a cluster of some level has it. Only a partition that has moved, or is about to, needs more
// than the first version.
func (r *partitionRecord) encode(at level.Level) wal.State {
	version := byte(stateVersion)
	if r.moves() {
		version = movedVersion
	}
	b := binary.AppendVarint([]byte{version}, int64(r.base))
	if version == movedVersion {
		b = putMigration(b, r.home, r.migration)
	}
	return wal.State{Key: statePartition + r.ID.String(), Value: r.Checkpoint.Encode(b, at)}
}

func (c *capture) handle(r *replica) {
	if r.dead {
		return
	}
	if !r.unsaved() && r.compactable() <= r.compacted {
		c.done.Set(nil)
		return
	}
	out := &Captured{
		shard: r.Shard, index: r.applied, term: r.appliedTerm, installed: host.NewFuture[struct{}](r.host.Tasks), level: r.o.level(),
		members: r.others.members, conf: r.others.conf,
	}
	r.partitions.letGo(r.applied)
	r.partitions.capture(out)
	if r.machine != nil {
		out.state = append(out.state, r.machine.Capture()...)
	}
	r.captured = r.applied
	r.capturing++
	c.done.Set(out)
}

// Collect waits until the segments hold everything that was captured, and makes the records of partitions and queues. It runs
// in the checkpointer's task.
func (c *Captured) Collect() error {
	for _, p := range c.partitions {
		checkpoint, err := p.pending.Wait()
		if err != nil {
			return fmt.Errorf("flush partition %s: %w", p.id, err)
		}
		record := partitionRecord{p.standing, checkpoint}
		c.state = append(c.state, record.encode(c.level))
	}
	c.state = c.queues.appendRecords(c.state)
	return nil
}

// compactable is the index up to which the write-ahead log may forget entries. Followers may need what is before it, as
// long as the log has space for it. The leader knows what they have. The others know it when the shard rests; until then
// they keep as much as there is space for, since one of them may lead next.
func (r *replica) compactable() uint64 {
	if r.alone() {
		return r.applied
	}
	p := r.wal.Pressure()
	keep := r.safe
	if r.leading {
		keep = r.applied
		for _, m := range r.others.list {
			keep = min(keep, m.match)
		}
	}
	switch share := p.Limit / 4; {
	case r.leading && r.window.extended && !p.Full && p.Bytes <= 3*share: // else the snapshot on its way would be in vain
	case p.Full || p.Bytes > 2*share && slices.Contains(p.Oldest, r.id):
		keep = r.applied
	case p.Bytes > 2*share || p.Bytes > share && !r.leading:
		keep = max(keep, r.window.tail(r.applied, uint64(p.Limit/16)))
	}
	return min(r.applied, max(keep, r.window.first-1))
}

// Install makes the checkpoint durable. What it returns is set when it is.
func (c *Captured) Install() *host.Future[struct{}] {
	c.shard.inbox.Post(install{c})
	return c.installed
}

// install makes a checkpoint durable that was collected and synced.
type install struct{ *Captured }

func (c install) handle(r *replica) {
	if r.dead {
		return
	}
	hard := r.window.hard
	hard.Commit = max(hard.Commit, c.index)
	compact, term := c.index, c.term
	if keep := max(r.compactable(), r.compacted); keep < compact {
		compact = keep
		term, _ = r.window.Term(compact)
	}
	r.record.members, r.record.conf = c.members, c.conf
	state := append(c.state, r.record.next(c.index, c.term, compact, term))
	r.compacted = compact
	done := func(err error) { r.inbox.Post(installed{c.Captured, compact, err}) }
	if !r.wal.Submit(wal.Append{Shard: r.id, HardState: r.partitions.ahead.hardState(hard), State: state, Compact: compact, Done: done}) {
		r.fail(wal.ErrClosed)
	}
}

// installed says that a checkpoint is durable.
type installed struct {
	*Captured
	compact uint64
	err     error
}

func (c installed) handle(r *replica) {
	if r.dead {
		return
	}
	if c.err != nil {
		r.fail(c.err)
		return
	}
	for _, p := range c.partitions {
		if !p.held.gone {
			p.held.log.Checkpointed()
			r.noteComplete(p.held)
		}
	}
	for _, p := range c.dropped {
		p.log.Checkpointed()
	}
	r.capturing--
	r.window.forget(min(c.compact, r.applied))
	c.Captured.installed.Set(struct{}{})
	r.tryInstall()
}

// level is the one whose formats this replica writes.
func (o *Options) level() level.Level {
	if o.Level == nil {
		return level.Newest
	}
	return *o.Level.Load()
}

// decodePartition reads a "partition/..." record, as a program does that knows a level.
func decodePartition(s wal.State, knows level.Level) (r partitionRecord, err error) {
	fail := func(err error) (partitionRecord, error) {
		return r, fmt.Errorf("read the checkpoint record %q: %w", s.Key, err)
	}
	f := sections.Fields{Left: s.Value}
	version := f.Byte()
	if f.Bad || version > movedVersion || version == movedVersion && knows < level.Four {
		return fail(fmt.Errorf("corrupt, or written by a newer release"))
	}
	r.base = f.Int32()
	if version == movedVersion {
		r.home, r.migration = takeMigration(&f)
	}
	if f.Bad {
		return fail(fmt.Errorf("corrupt record"))
	}
	if of := partition.LevelOf(f.Left); of > knows {
		return fail(fmt.Errorf("it has feature level %d, but this release supports levels up to %d only", of, knows))
	}
	if r.Checkpoint, err = partition.DecodeCheckpoint(f.Left); err != nil {
		return fail(err)
	}
	if strings.TrimPrefix(s.Key, statePartition) != r.ID.String() {
		return fail(fmt.Errorf("it belongs to partition %s", r.ID))
	}
	return r, nil
}
