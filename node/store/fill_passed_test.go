package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
)

// TestDamageBelowTheLogStart advances the log start past a corrupt segment before its repair starts. The filler has
// nothing to repair, but must release the file, or it stays on disk until the next restart.
func TestDamageBelowTheLogStart(t *testing.T) {
	for seed := range seedCount(3, 1) {
		if err := runPassed(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runPassed(seed uint64) error {
	return inFillWorld(seed, (*fillWorld).passDamage)
}

// passDamage marks a segment of each partition as corrupt, deletes its records, attempts a repair, and waits until the
// file is deleted.
func (f *fillWorld) passDamage(h host.Host, s *Set) error {
	// This filler has no task, so the test decides when it runs.
	s.filler = newFiller(s)
	passed := 0
	for p := range f.acked {
		j, log, err := f.jobAt(s, p)
		if err != nil {
			return err
		}
		files, err := log.Files()
		if err != nil || len(files) == 0 {
			continue
		}
		passed++
		j.shard.MarkDamaged(j.id, files[0].Base, files[0].Generation)
		for log.View().LogStart < files[0].End {
			f.deleteUpTo(h, s, j, files[0].End)
			h.Clock.Sleep(100 * time.Millisecond)
		}
		s.filler.attempt(j)
		if v := log.View(); !v.Whole || v.LogStart < files[0].End {
			return fmt.Errorf("partition %d: got log start %d and holes %v, want a complete log after the corrupt segment",
				p, v.LogStart, v.Holes())
		}
		name := fmt.Sprintf("%020d.log", files[0].Base)
		if err := errors.Join(s.Checkpoint(), until(h, 10*time.Second, name+" is deleted", func() bool {
			names, err := h.Disk.List(shard.PartitionsDir + "/" + j.id.String())
			return err == nil && !slices.Contains(names, name)
		})); err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
	}
	if passed == 0 {
		return errors.New("got no segment to corrupt, want some")
	}
	return nil
}

// deleteUpTo asks the leader of a partition to move its log start.
func (f *fillWorld) deleteUpTo(h host.Host, s *Set, j *fillJob, offset int64) {
	leader, ok := s.Leader(j.shard.ID())
	if !ok {
		return
	}
	_ = f.on(h, int(leader.Node-1), func(h host.Host, s *Set) error {
		if shard, ok := s.shardOf(j.id); ok {
			shard.DeleteRecords(j.id, offset).GetUntil(h.Clock.Now().Add(time.Second))
		}
		return nil
	})
}
