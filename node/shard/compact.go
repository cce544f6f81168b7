package shard

import (
	"millrace/node/host"
	"millrace/partition"
)

// BeginCompaction asks for a compaction of a partition, which runs outside the shard's task; nil when there is nothing to
// do. false says that the shard has stopped.
func (s *Shard) BeginCompaction(id partition.ID, wall int64) (*host.Future[*partition.Compaction], bool) {
	return ask(s, func(r *replica) *partition.Compaction {
		p := r.partitions.byID[id]
		if r.dead || p == nil || p.settings.Compaction == nil || p.migration.comes() {
			return nil
		}
		return p.log.BeginCompaction(*p.settings.Compaction, wall)
	})
}

// TakeCompaction hands a finished compaction to its partition; the answer is whether it was taken. false says that the
// shard has stopped: then the run is still the caller's.
func (s *Shard) TakeCompaction(id partition.ID, run *partition.Compaction) (*host.Future[bool], bool) {
	return s.hand(id, run, func(p *hostedPartition) bool {
		if p.migration.Stage != Open && run.LetsGo() { // another shard may have the records, and not the tombstones
			run.Abandon()
			return false
		}
		return p.log.TakeCompaction(run)
	})
}

// TakeFill hands a finished fill to its partition; the answer is whether it was wanted. false says that the shard has
// stopped: then the fill is still the caller's.
func (s *Shard) TakeFill(id partition.ID, fill *partition.Fill) (*host.Future[bool], bool) {
	return s.hand(id, fill, func(p *hostedPartition) bool { return p.log.Take(fill) })
}

// hand hands files to their partition, which takes them or not. Without it they are abandoned.
func (s *Shard) hand(id partition.ID, files interface{ Abandon() }, take func(*hostedPartition) bool) (*host.Future[bool], bool) {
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
