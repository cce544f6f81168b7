package shard

// Retain makes the shard propose what retention asks for, in the partitions that it leads. An idle producer is remembered
// for expiration milliseconds.
func (s *Shard) Retain(expiration int64) { s.inbox.Post(retain{expiration}) }

// retain makes a shard propose what retention asks for, in the partitions that it leads.
type retain struct {
	// expiration is how long an idle producer is remembered, in milliseconds.
	expiration int64
}

func (e retain) handle(r *replica) {
	if r.dead || !r.serving {
		return
	}
	wall := r.host.Clock.Wall().UnixMilli()
	producers := false
	for p := range r.partitions.all {
		producers = producers || p.log.Producers().Len() > 0
		if _, known := r.partitions.settings[p.id]; !known || !p.lives() {
			continue // since the start the catalog has not told them: no limits would be limits of zero
		}
		if start, ok := p.log.RetentionStart(p.settings.Retention, wall); ok {
			e.ask(r, &request{kind: kindLogStart, partition: p.id, value: start})
		}
	}
	if producers {
		e.ask(r, &request{kind: kindExpire, value: e.expiration})
	}
}

// ask has the shard propose something.
func (retain) ask(r *replica, q *request) {
	q.handle(r)
}
