package hosted

import (
	"errors"
	"fmt"

	"millrace/node/shard/internal/entry"
)

// Check recounts derived state, and returns an error if it is inconsistent. It modifies nothing and has no scheduling
// point. snapshotPending tells whether the replica has a PendingSnapshot.
func (s *Partitions) Check(snapshotPending bool) error {
	return errors.Join(s.checkAdmissions(snapshotPending), s.checkCounts(), s.checkQueues())
}

// checkAdmissions verifies that the leader will neither assign an offset twice nor skip one.
func (s *Partitions) checkAdmissions(snapshotPending bool) error {
	replica := s.replica.State()
	_, unapplied := s.replica.Entry(replica.Applied + 1)
	for p := range s.all {
		switch a := &p.admission; {
		case a.term == 0:
		case !replica.Serving || a.term != replica.Term:
			return fmt.Errorf("partition %s has appended state of term %d in term %d, with serving = %t",
				p.id, a.term, replica.Term, replica.Serving)
		case !p.acceptsRequests() || snapshotPending: // these extend the log without admission
		case a.next < p.log.End() || (!unapplied && a.next != p.log.End()):
			return fmt.Errorf("partition %s: the next offset is %d, but the log ends at %d", p.id, a.next, p.log.End())
		}
	}
	return nil
}

func (s *Partitions) checkCounts() error {
	var hosted, incomplete, large, migrating, changed, stalled, producers int
	for p := range s.all {
		if p.dropped || s.byID[p.id] != p {
			return fmt.Errorf("partition %s is listed, but dropped or not indexed", p.id)
		}
		place, ok := s.directory.Get(p.id)
		if !ok || place.Log != p.log || place.Passage != p.Migration ||
			place.base != p.Base || place.sealing != p.sealing {
			return fmt.Errorf("partition %s has a stale directory entry", p.id)
		}
		hosted++
		incomplete += oneIf(p.incomplete)
		large += oneIf(p.staging.large)
		migrating += oneIf(p.Migration.Stage != entry.Open || p.sealing)
		changed += oneIf(p.changed)
		stalled += oneIf(p.staging.stalledUntil > 0)
		producers += p.ownProducers()
	}
	return errors.Join(
		checkCount("indexed partitions", len(s.byID), hosted),
		checkCount("directory entries", s.directory.Len(), hosted),
		checkCount("vacant positions", s.vacant, len(s.order)-hosted),
		checkCount("incomplete partitions", s.incomplete, incomplete),
		checkCount("staging partitions", s.staging.large, large),
		checkCount("migrating partitions", s.migrating.Len(), migrating),
		checkCount("changed partitions", countHosted(s.changed), changed),
		checkCount("stalled partitions", countHosted(s.staging.stalled), stalled),
		checkCount("producer entries", int(s.handle.producerEntries.Peek()), producers),
	)
}

func (s *Partitions) checkQueues() error {
	bytes, archiving := 0, int64(0)
	for id, set := range s.queues.applied.All {
		if s.byID[id] == nil {
			return fmt.Errorf("partition %s has queues, but is not hosted", id)
		}
		bytes += set.Size()
		archiving += set.Archiving()
	}
	return errors.Join(
		checkCount("queue bytes", s.queues.bytes, bytes),
		checkCount("archiving records", s.queues.archiving, archiving),
	)
}

func countHosted(list []*hostedPartition) int {
	n := 0
	for _, p := range list {
		n += oneIf(!p.dropped)
	}
	return n
}

func checkCount[T int | int64](what string, tracked, recounted T) error {
	if tracked != recounted {
		return fmt.Errorf("%s: tracked %d, recounted %d", what, tracked, recounted)
	}
	return nil
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
