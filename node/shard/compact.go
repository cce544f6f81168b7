package shard

import (
	"millrace/node/host"
	"millrace/partition"
)

// BeginCompaction plans a log compaction of a partition, which the caller runs outside the shard's task. The future
// yields nil if there is nothing to compact, or the partition is not hosted, has compaction disabled or is migrating
// into the shard. The run leaves the records of the holds alone. false means that the shard has stopped.
func (s *Shard) BeginCompaction(id partition.ID, holds ...partition.Hold) (*host.Future[*partition.Compaction], bool) {
	return ask(s, func(r *replica) *partition.Compaction {
		p := r.partitions.byID[id]
		if r.dead || p == nil || p.settings.Compaction == nil || p.migration.incoming() {
			return nil
		}
		own := r.host.Clock.Wall().UnixMilli()
		wall := r.o.deletionTime(own)
		return p.log.BeginCompaction(p.settings.Compaction.WithClocks(own, wall).WithHolds(p.log.View(), holds), wall)
	})
}

// TakeCompaction installs the output of a finished compaction. The future reports whether the partition accepted it.
// false means that the shard has stopped, and the caller still owns run.
func (s *Shard) TakeCompaction(id partition.ID, run *partition.Compaction) (*host.Future[bool], bool) {
	return s.offerFiles(id, run, func(p *hostedPartition) bool {
		// A migration's destination may have copied records, but not yet the tombstones that this run removes.
		if p.migration.Stage != Open && run.LetsGo() {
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
func (s *Shard) TakeFill(id partition.ID, fill *partition.Fill) (*host.Future[bool], bool) {
	return s.offerFiles(id, fill, func(p *hostedPartition) bool { return p.log.Take(fill) })
}

// offerFiles offers new segment files to a partition by calling take in the shard's task. It abandons them if the
// partition is gone or the shard has failed.
func (s *Shard) offerFiles(id partition.ID, files interface{ Abandon() }, take func(*hostedPartition) bool) (*host.Future[bool], bool) {
	return ask(s, func(r *replica) bool {
		p := r.partitions.byID[id]
		if r.dead || p == nil {
			files.Abandon()
			return false
		}
		taken := take(p)
		if taken {
			r.partitions.change(p)
			r.noteComplete(p)
		}
		return taken
	})
}
