package shard

import (
	"time"

	"millrace/node/host"
	"millrace/partition"
)

// RetentionKind selects one of a topic's two retentions.
type RetentionKind int

const (
	// LogRetention is Settings.Retention. The serving leader enforces it for all replicas.
	LogRetention RetentionKind = iota
	// LocalRetention is Settings.LocalRetention. Each replica enforces it for its own segments.
	LocalRetention
)

// Expired describes the first records of a partition, which a retention no longer keeps.
type Expired struct {
	Partition partition.ID
	// Settings are those under which the records have expired. The caller replaces them with confirmed ones.
	Settings Settings
	// The records below end had expired at wall, in Unix milliseconds.
	end, wall int64
}

// deletionTime returns the time that decides deletions, given a current reading of the wall clock in milliseconds.
func (o *Options) deletionTime(wall int64) int64 {
	if o.ClockLead == nil {
		return wall
	}
	return wall - o.ClockLead(time.UnixMilli(wall)).Milliseconds()
}

// FindExpired returns what a retention would delete under the shard's settings, which may be outdated. It deletes
// nothing. false means that the shard has stopped.
func (s *Shard) FindExpired(kind RetentionKind) (*host.Future[[]Expired], bool) {
	return ask(s, func(r *replica) (found []Expired) {
		pass, enforces := r.beginRetention(kind)
		if !enforces {
			return nil
		}
		wall := r.o.deletionTime(r.host.Clock.Wall().UnixMilli())
		for p := range r.partitions.all {
			if _, known := r.partitions.settings[p.id]; !known {
				continue // without settings from the catalog, the zero limits would delete everything
			}
			if end, due := pass.expiredEnd(p, &p.settings, wall); due {
				found = append(found, Expired{Partition: p.id, Settings: p.settings, end: end, wall: wall})
			}
		}
		return found
	})
}

// DeleteExpired deletes the records that FindExpired has returned, as far as they are expired under their Settings too.
func (s *Shard) DeleteExpired(kind RetentionKind, expired []Expired) {
	s.inbox.Post(retentionEvent{kind, expired})
}

// retentionEvent is the event of Shard.DeleteExpired.
type retentionEvent struct {
	kind    RetentionKind
	expired []Expired
}

func (e retentionEvent) handle(r *replica) {
	pass, enforces := r.beginRetention(e.kind)
	if !enforces {
		return
	}
	for _, x := range e.expired {
		p := r.partitions.byID[x.Partition]
		if p == nil {
			continue
		}
		end, due := pass.expiredEnd(p, &x.Settings, x.wall)
		switch {
		case !due:
		case e.kind == LogRetention:
			// The leader deletes nothing itself. The new log start is an entry, so every replica discards the same
			// records, and a deposed leader's decision has no effect unless it commits.
			e.submit(r, &request{kind: kindLogStart, partition: p.id, value: min(end, x.end)})
		case p.log.Evict(*x.Settings.LocalRetention, x.wall, x.end):
			r.partitions.change(p)
			r.partitions.frees(r.applied)
		}
	}
}

// retentionPass evaluates one kind of retention for the partitions of a replica.
type retentionPass struct {
	replica      *replica
	kind         RetentionKind
	unreplicated map[*hostedPartition]int64
}

// beginRetention returns false if this replica does not enforce that kind of retention now.
func (r *replica) beginRetention(kind RetentionKind) (retentionPass, bool) {
	pass := retentionPass{replica: r, kind: kind}
	if kind == LocalRetention {
		return pass, !r.dead
	}
	if r.dead || !r.serving {
		return pass, false
	}
	pass.unreplicated = r.unreplicated()
	return pass, true
}

// expiredEnd returns the offset below which some settings keep no records, and whether any can be deleted now.
func (x retentionPass) expiredEnd(p *hostedPartition, settings *Settings, wall int64) (int64, bool) {
	if x.kind == LocalRetention {
		// The destination of a reassignment may have an older list of remote extents, and needs the segments.
		if settings.LocalRetention == nil || p.migration.Stage != Open {
			return 0, false
		}
		return p.log.EvictionEnd(*settings.LocalRetention, wall)
	}
	if !p.acceptsRequests() {
		return 0, false
	}
	start, due := x.replica.retentionStart(p, settings.Retention, wall)
	if !due {
		return 0, false
	}
	if settings.TableHoldBytes > 0 {
		start = x.replica.holdForTable(p, start, settings.TableHoldBytes)
	}
	if needed, lags := x.unreplicated[p]; lags {
		start = min(start, needed)
	}
	return start, start > p.log.View().LogStart
}

// unreplicated returns, for each partition, the first offset that an awaited follower lacks and that only a segment
// has. Deleting that segment would cost the follower a snapshot.
func (r *replica) unreplicated() map[*hostedPartition]int64 {
	from := r.applied
	for _, m := range r.tracker.peers {
		if m.awaited {
			from = min(from, m.match)
		}
	}
	first := map[*hostedPartition]int64{}
	for index := r.appliedDurable(); index > from && index >= r.window.first; index-- {
		s := r.window.slot(index)
		if !s.location.HasExternalParts() {
			continue
		}
		r.partitions.forEachRecord(s.entry.GetData(), func(p *hostedPartition, rec *record) {
			if known, found := first[p]; rec.hasPayload() && (!found || rec.baseOffset < known) {
				first[p] = rec.baseOffset
			}
		})
	}
	return first
}

// retentionStart is Log.RetentionStart, held back by the share groups that ask for it.
func (r *replica) retentionStart(p *hostedPartition, limits partition.RetentionConfig, wall int64) (int64, bool) {
	start, ok := p.log.RetentionStart(limits, wall)
	if !ok || r.o.RetentionHold == nil {
		return start, ok
	}
	for group, q := range r.partitions.queues.of(p.id).All {
		if hold := r.o.RetentionHold(p.id, group); hold > 0 && q.Start < start {
			bySize, _ := p.log.RetentionStart(partition.RetentionConfig{RetentionMs: -1, RetentionBytes: hold}, wall)
			start = min(start, max(q.Start, bySize))
			ok = start > p.log.View().LogStart
		}
	}
	return start, ok
}

// submit adds a request to the backlog and wakes the shard if it is quiesced.
func (retentionEvent) submit(r *replica, q *request) {
	q.handle(r)
}
