package hosted

import (
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

// BeginCompaction plans a log compaction of a partition, which the caller runs outside the shard's task. The future
// yields nil if there is nothing to compact, or the partition is not hosted, has compaction disabled or is migrating
// into the shard. The compaction keeps the records that holds select. false means that the shard has stopped.
func (h *Handle) BeginCompaction(id partition.ID, holds ...partition.Hold) (*host.Future[*partition.Compaction], bool) {
	return ask(h, func(s *Partitions) *partition.Compaction {
		p := s.byID[id]
		if s.failed() || p == nil || p.settings.Compaction == nil || p.Migration.Arriving() {
			return nil
		}
		own := s.host.Clock.Wall().UnixMilli()
		wall := s.o.deletionTime(own)
		return p.log.BeginCompaction(p.settings.Compaction.WithClocks(own, wall).WithHolds(p.log.View(), holds), wall)
	})
}

// TakeCompaction installs the output of a finished compaction. The future reports whether the partition accepted it.
// false means that the shard has stopped, and the caller still owns run.
func (h *Handle) TakeCompaction(id partition.ID, run *partition.Compaction) (*host.Future[bool], bool) {
	return h.offerFiles(id, run, func(p *hostedPartition) bool {
		// A migration's destination may have copied records, but not yet the tombstones that this compaction removes.
		if p.Migration.Stage != entry.Open && run.LetsGo() {
			run.Abandon()
			return false
		}
		if !run.PermittedBy(p.settings.Compaction) {
			run.Abandon()
			return false
		}
		return p.log.TakeCompaction(run)
	})
}

// TakeFill installs records that were fetched to repair a partition. The future reports whether the partition accepted
// them. false means that the shard has stopped, and the caller still owns fill.
func (h *Handle) TakeFill(id partition.ID, fill *partition.Fill) (*host.Future[bool], bool) {
	return h.offerFiles(id, fill, func(p *hostedPartition) bool { return p.log.Take(fill) })
}

// offerFiles offers new segment files to a partition by calling take in the shard's task. It abandons them if the
// partition is gone or the shard has failed.
func (h *Handle) offerFiles(
	id partition.ID, files interface{ Abandon() }, take func(*hostedPartition) bool,
) (*host.Future[bool], bool) {
	return ask(h, func(s *Partitions) bool {
		p := s.byID[id]
		if s.failed() || p == nil {
			files.Abandon()
			return false
		}
		taken := take(p)
		if taken {
			s.change(p)
			s.noteComplete(p)
		}
		return taken
	})
}
