package hosted

import (
	"fmt"

	"millrace/internal/base/level"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// Checkpoint is the partitions' part of a checkpoint in progress: their changes from the previous one up to an applied
// index.
type Checkpoint struct {
	partitions []capturedPartition
	dropped    []*hostedPartition
	queues     queueChange
	// level is the feature level at which the state records are encoded.
	level level.Level
	// wholeBytes is Partitions.wholeBytes.
	wholeBytes int
}

type capturedPartition struct {
	entry.PartitionMeta
	hosted  *hostedPartition
	id      partition.ID
	pending *partition.PendingCheckpoint
	chain   *partition.CheckpointChain
}

// Unsaved reports whether a partition or queue has changed since the last call of Capture.
func (s *Partitions) Unsaved() bool {
	return len(s.changed) > 0 || len(s.dropped) > 0 || s.queues.applied != s.queues.saved
}

// HasDropped reports whether the files of a dropped partition wait for the next checkpoint.
func (s *Partitions) HasDropped() bool { return len(s.dropped) > 0 }

// Capture begins a checkpoint at the applied index, and resets the tracking of changes. It also returns the deletions
// of the state records of dropped partitions.
func (s *Partitions) Capture() (out *Checkpoint, deletions []wal.State) {
	out = &Checkpoint{level: s.o.level(), wholeBytes: s.wholeBytes}
	s.releaseStaged(s.replica.State().Applied)
	for _, p := range s.lastCaptured {
		if !p.changed && !p.dropped {
			s.expireLarge(p)
			p.log.Idle()
		}
	}
	for _, p := range s.changed {
		p.changed = false
		if p.dropped {
			continue
		}
		s.expireLarge(p)
		out.partitions = append(out.partitions, capturedPartition{
			hosted: p, PartitionMeta: p.PartitionMeta, id: p.id, pending: p.log.BeginCheckpoint(),
			chain: s.chainOf(p.id),
		})
	}
	for _, p := range s.dropped {
		if s.byID[p.id] == nil { // keep the state record if the partition was added again
			deletions = s.appendDeletions(deletions, p.id)
		}
	}
	out.dropped = s.dropped
	out.queues = s.queues.capture()
	s.lastCaptured, s.changed, s.dropped = s.changed, nil, nil
	return out, deletions
}

// Collect waits until all captured batches are written to their segments, and appends the state records of partitions
// and queues. It runs in the checkpointer's task.
func (c *Checkpoint) Collect(state []wal.State) ([]wal.State, error) {
	for _, p := range c.partitions {
		image, err := p.pending.WaitImage()
		if err != nil {
			return nil, fmt.Errorf("flush partition %s: %w", p.id, err)
		}
		update := p.chain.Next(image, c.level, c.wholeBytes)
		state = p.AppendRecords(state, p.id, update)
	}
	state = c.queues.appendRecords(state)
	return state, c.collectOrphans()
}

// Checkpointed deletes the files that a durable checkpoint has made obsolete. That is safe only now: after an earlier
// crash, recovery would have opened the previous checkpoint, which lists them.
func (s *Partitions) Checkpointed(c *Checkpoint) {
	for _, p := range c.partitions {
		if !p.hosted.dropped {
			p.hosted.log.Checkpointed()
			s.noteComplete(p.hosted)
			s.chargeState(p.hosted)
		}
	}
	for _, p := range c.dropped {
		p.releaseFiles()
	}
}

// chainOf returns the chain of a partition's state records. It belongs to their keys and not to a hostedPartition,
// because a partition that is dropped and added again overwrites the records of its earlier copy.
func (s *Partitions) chainOf(id partition.ID) *partition.CheckpointChain {
	if s.chains[id] == nil {
		s.chains[id] = &partition.CheckpointChain{}
	}
	return s.chains[id]
}

// appendDeletions appends the deletion of all state records of a partition's log.
func (s *Partitions) appendDeletions(state []wal.State, id partition.ID) []wal.State {
	state = entry.AppendDeletions(state, id, s.chainOf(id))
	delete(s.chains, id)
	return state
}
