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

// TestDamageBelowTheLogStart: the log start passes a damaged segment before its filler comes to it. Then nothing is
// missing, and the filler has no work; it must let go of the damaged file all the same. Held, the file stayed on the disk
// for as long as the node lived, one for each time that this happened, and its directory after its topic.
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

// passDamage has a filler ask about each partition at such a moment, and waits until what was damaged is gone.
func (f *fillWorld) passDamage(h host.Host, s *Set) error {
	// Nobody runs this filler but the test: it comes late.
	s.fillers = newFillers(s)[:1]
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
		s.fillers[0].attempt(j)
		if v := log.View(); !v.Whole || v.LogStart < files[0].End {
			return fmt.Errorf("partition %d: the log start is %d, and it lacks %v", p, v.LogStart, v.Holes())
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
		return errors.New("there was nothing to damage")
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
