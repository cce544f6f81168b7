package hosted

import (
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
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
	// Settings are those under which the records have expired. The caller replaces them with those that the controller
	// has confirmed.
	Settings Settings
	// The records below end had expired at wall, in Unix milliseconds.
	end, wall int64
}

// FindExpired returns what a retention would delete under the shard's settings, which may be outdated. It deletes
// nothing. false means that the shard has stopped.
func (h *Handle) FindExpired(kind RetentionKind) (*host.Future[[]Expired], bool) {
	return ask(h, func(s *Partitions) (found []Expired) {
		pass, enforces := s.beginRetention(kind)
		if !enforces {
			return nil
		}
		wall := s.o.deletionTime(s.host.Clock.Wall().UnixMilli())
		for p := range s.all {
			if _, known := s.settings[p.id]; !known {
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
func (h *Handle) DeleteExpired(kind RetentionKind, expired []Expired) {
	h.inbox.Post(retentionEvent{kind, expired}.handle)
}

// retentionEvent is the event of Handle.DeleteExpired.
type retentionEvent struct {
	kind    RetentionKind
	expired []Expired
}

func (e retentionEvent) handle(s *Partitions) {
	pass, enforces := s.beginRetention(e.kind)
	if !enforces {
		return
	}
	for _, x := range e.expired {
		p := s.byID[x.Partition]
		if p == nil {
			continue
		}
		end, due := pass.expiredEnd(p, &x.Settings, x.wall)
		switch {
		case !due:
		case e.kind == LogRetention:
			// The leader deletes nothing itself. The new log start is an entry, so every replica discards the same
			// records, and a deposed leader's decision has no effect unless it commits.
			s.admitter.Enqueue(&Request{kind: entry.KindLogStart, partition: p.id, value: min(end, x.end)})
		case p.log.Evict(*x.Settings.LocalRetention, x.wall, x.end):
			s.change(p)
			s.frees(s.replica.State().Applied)
		}
	}
}

// retentionPass evaluates one kind of retention for the partitions of a replica.
type retentionPass struct {
	partitions   *Partitions
	kind         RetentionKind
	unreplicated map[*hostedPartition]int64
}

// beginRetention returns false if this replica does not enforce that kind of retention now.
func (s *Partitions) beginRetention(kind RetentionKind) (retentionPass, bool) {
	pass := retentionPass{partitions: s, kind: kind}
	if kind == LocalRetention {
		return pass, !s.failed()
	}
	if s.failed() || !s.serving() {
		return pass, false
	}
	pass.unreplicated = s.unreplicated()
	return pass, true
}

// expiredEnd returns the offset below which some settings keep no records, and whether any can be deleted now.
func (x retentionPass) expiredEnd(p *hostedPartition, settings *Settings, wall int64) (int64, bool) {
	if x.kind == LocalRetention {
		// The destination of a reassignment may have an older list of remote extents, and needs the segments.
		if settings.LocalRetention == nil || p.Migration.Stage != entry.Open {
			return 0, false
		}
		return p.log.EvictionEnd(*settings.LocalRetention, wall)
	}
	if !p.acceptsRequests() {
		return 0, false
	}
	start, due := x.partitions.retentionStart(p, settings.Retention, wall)
	if !due {
		return 0, false
	}
	if settings.TableHoldBytes > 0 {
		start = x.partitions.holdForTable(p, start, settings.TableHoldBytes)
	}
	if needed, lags := x.unreplicated[p]; lags {
		start = min(start, needed)
	}
	return start, start > p.log.View().LogStart
}

// unreplicated returns, for each partition, the first offset that a healthy follower lacks and that only a segment has,
// because it was staged. Deleting that segment would cost the follower a snapshot.
func (s *Partitions) unreplicated() map[*hostedPartition]int64 {
	first := map[*hostedPartition]int64{}
	from, through := s.replica.Unreplicated()
	for index := from; index <= through; index++ {
		e, _ := s.replica.Entry(index)
		if !e.At.HasExternalParts() {
			continue
		}
		s.forEachRecord(e.Data, func(p *hostedPartition, rec *entry.Record) {
			if known, found := first[p]; rec.HasPayload() && (!found || rec.BaseOffset < known) {
				first[p] = rec.BaseOffset
			}
		})
	}
	return first
}

// retentionStart is Log.RetentionStart, held back by the share groups that ask for it.
func (s *Partitions) retentionStart(p *hostedPartition, limits partition.RetentionConfig, wall int64) (int64, bool) {
	start, ok := p.log.RetentionStart(limits, wall)
	if !ok || s.o.RetentionHold == nil {
		return start, ok
	}
	for group, q := range s.queues.of(p.id).All {
		if hold := s.o.RetentionHold(p.id, group); hold > 0 && q.Start < start {
			start = min(start, p.log.Retained().QueueStart(q.Start, hold, wall))
			ok = start > p.log.View().LogStart
		}
	}
	return start, ok
}

// holdForTable lowers the log start that retention asks for, to keep the records that the topic's table lacks.
func (s *Partitions) holdForTable(p *hostedPartition, start, holdBytes int64) int64 {
	if s.o.TableHold == nil {
		return start
	}
	needed, spaceLow := s.o.TableHold(p.id)
	spaceLow = spaceLow || s.replica.Quorum().PeerDiskFull
	// Deleting records that only the object store has would free no disk space.
	if spaceLow && start > p.log.View().LocalStart {
		return start
	}
	return p.log.Retained().TableStart(start, needed, holdBytes)
}
