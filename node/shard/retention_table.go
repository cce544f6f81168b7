package shard

// holdForTable lowers the log start that retention asks for, to keep the records that the topic's table lacks.
func (r *replica) holdForTable(p *hostedPartition, start, holdBytes int64) int64 {
	if r.o.TableHold == nil {
		return start
	}
	needed, spaceLow := r.o.TableHold(p.id)
	for _, m := range r.tracker.peers {
		spaceLow = spaceLow || m.diskFull
	}
	// Deleting records that only the object store has would free no disk space.
	if spaceLow && start > p.log.View().LocalStart {
		return start
	}
	return p.log.HeldStart(start, needed, holdBytes)
}
