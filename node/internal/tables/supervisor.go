package tables

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
)

const (
	supervisorInterval = 200 * time.Millisecond
	monitorInterval    = 5 * time.Second
)

// supervise is the task that keeps a committer for each table while this broker is the active controller.
func (s *Service) supervise() {
	g := s.tasks.Tasks()
	g.Go("tables.heartbeat", s.keepHeartbeat)
	g.Go("tables.monitor", s.monitor)
	g.Go("tables.cleanup", s.cleanUp)
	var running topicMap
	for pause := time.Duration(0); g.Sleep(pause); pause = supervisorInterval {
		var wanted topicMap
		if s.broker.IsController() {
			wanted = withUnfinished(s.broker.Store.Catalog(), *s.enabled.Load())
		}
		s.adjustCommitters(running, wanted)
		running = wanted
		s.wakeForRebuilds()
		s.wakeForDeletions()
	}
	s.adjustCommitters(running, topicMap{})
}

func (s *Service) adjustCommitters(running, wanted topicMap) {
	all := *s.committers.Load()
	ordered.Diff(running, wanted, func(name ordered.String, was, is **catalog.Topic) {
		c, _ := all.Get(name)
		if was != nil && is != nil && (*was).ID == (*is).ID {
			if !slices.Equal((*was).Configs, (*is).Configs) {
				c.waiter.Wake()
			}
			return
		}
		if was != nil {
			c.stop()
			s.releaseHold(c.topicID)
			all = all.Delete(name)
		}
		if is != nil {
			all = all.Set(name, s.startCommitter(*is))
		}
	})
	s.committers.Store(&all)
}

func (s *Service) wakeForRebuilds() {
	image := s.broker.Store.Catalog()
	for _, name := range documentNames(image, rebuildDocuments) {
		version := image.Document(rebuildDocuments+name, new(rebuildRequest))
		if c, ok := s.committers.Load().Get(ordered.String(name)); ok && c.wokenFor != version {
			c.wokenFor = version
			c.waiter.Wake()
		}
	}
}

func (s *Service) wakeForDeletions() {
	committers := s.committers.Peek()
	for id, d := range s.broker.Store.DeletedTopics().All {
		c, runs := committers.Get(ordered.String(d.Topic.Name))
		if runs && c.topicID == id && c.wokenForDeletion != d.Number {
			c.wokenForDeletion = d.Number
			c.waiter.Wake()
		}
	}
}

// cleanUp is the task that deletes the documents and files which no table needs any more.
func (s *Service) cleanUp() {
	var nextWarning host.Instant
	for s.tasks.Tasks().Sleep(monitorInterval) {
		if !s.broker.IsController() {
			continue
		}
		image := s.broker.Store.Catalog()
		_ = s.forgetHolds(image) // the next turn repeats it
		if err := s.deleteDropped(image); err != nil && s.now() >= nextWarning {
			nextWarning = s.now().Add(warningInterval)
			s.broker.Host.Log.Warn("the files of a dropped table cannot be deleted; retrying", "reason", err)
		}
	}
}

// keepHeartbeat is the task that stays ahead of copies of the cluster while its tables are idle.
func (s *Service) keepHeartbeat() {
	s.owner.noteStart()
	for s.tasks.Tasks().Sleep(maxHeartbeat) {
		s.owner.noteStart()
		if s.committers.Load().Len() > 0 {
			_, _ = s.owner.confirm(minHeartbeat) // committers report the error
		}
	}
}

// monitor is the task that measures lag and announces gaps, also while committers wait for the bucket or the catalog.
func (s *Service) monitor() {
	for s.tasks.Tasks().Sleep(monitorInterval) {
		var all []*committer
		for _, c := range s.committers.Load().All {
			all = append(all, c)
		}
		for i, status := range s.surveyedStatus(all, surveyTimeout) {
			c, now := all[i], measureLag(status)
			if now.atRisk > 0 {
				if c.lag.Load().atRisk == 0 {
					s.broker.Host.Log.Warn("retention or compaction may remove records before they reach their table",
						"topic", c.name, "partitions", now.atRisk)
				}
				if status.State == adminapi.TableActive { // the commit interval is too long for these limits
					c.waiter.Wake()
				}
			}
			c.lag.Store(&now)
		}
	}
}

// tableLag is the monitor's last measurement.
type tableLag struct {
	offsets int64
	atRisk  int
}

func measureLag(status adminapi.TableStatus) tableLag {
	lag := tableLag{offsets: status.Lag}
	for _, p := range status.Partitions {
		if p.AtRisk {
			lag.atRisk++
		}
	}
	return lag
}
