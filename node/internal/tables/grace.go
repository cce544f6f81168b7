package tables

import (
	"time"

	"millrace/node/config"
	"millrace/node/internal/copyguard"
)

// sinceEver is heartbeat.RunningSince in the run that has created the owner. Nothing in its tables is older.
const sinceEver = 1

// noteStart remembers the heartbeat that this broker has started with, unless that is known. Its own metadata may lag,
// and catching up would look like a heartbeat of a running cluster.
func (g *ownerGuard) noteStart() {
	if g.atStart.Load() != nil {
		return
	}
	if image, err := g.broker.Latest(); err == nil {
		h, _ := recordedHeartbeat(image)
		g.atStart.Store(&h)
	}
}

// runningSince returns heartbeat.RunningSince for the heartbeat after last.
func (g *ownerGuard) runningSince(last heartbeat) int64 {
	return clusterStart(g.atStart.Load(), g.recorded.Load(), last, g.wall())
}

// clusterStart decides whether this broker continues a run of the cluster, or begins one at now. atStart and own are the
// fields atStart and recorded of its ownerGuard. A rolling restart is no start: no copy can begin that way.
func clusterStart(atStart, own *heartbeat, last heartbeat, now int64) int64 {
	advanced := atStart != nil && atStart.Beat != last.Beat
	switch {
	case own == nil && !advanced:
		return now
	case last.RunningSince > 0:
		return last.RunningSince
	case own != nil && own.Sequence == 0: // this broker has just created the owner
		return own.RunningSince
	}
	return now
}

// grace says for how long the files from before the cluster's start stay.
func (s *Service) grace() copyguard.Grace {
	if s.private() {
		return copyguard.Grace{}
	}
	period := s.broker.Layers(s.broker.Store.Catalog()).Duration(config.RemoteGrace)
	uptime := s.now().Sub(s.started)
	if own := s.owner.recorded.Load(); own != nil && own.RunningSince > 0 {
		uptime = max(uptime, time.Duration(s.wall()-own.RunningSince)*time.Millisecond)
	}
	return copyguard.Grace{Period: period, Uptime: uptime}
}
