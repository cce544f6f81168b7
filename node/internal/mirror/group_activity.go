package mirror

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
)

const (
	// groupSilence is how long a group must have neither members nor commits at the source to count as stopped. It
	// exceeds the default auto.commit.interval.ms.
	groupSilence = 6 * time.Second
	// longestCommitPause is the longest commit interval by which a consumer without membership is recognized.
	longestCommitPause = time.Minute + refreshEvery
	// activityMemory is how long a group is remembered after the source has last listed it.
	activityMemory = 2 * time.Minute

	committingText = "it has no members at the source, but still commits there: " +
		"stop all consumers that assign their partitions manually"
)

// groupActivity remembers when the source's groups have changed. A consumer that assigns its own partitions is no
// member, so only its commits show it. Any task may use it.
type groupActivity struct {
	lock  tasks.Lock
	seen  map[string]activity
	swept host.Instant
}

// activity is what successive readings have shown of one group.
type activity struct {
	read     host.Instant
	occupied bool
	digest   uint64
	// quietSince is the first of the readings without members that have the present offsets.
	quietSince host.Instant
	// commits are the last readings, newest first, at which the offsets had changed without members.
	commits []host.Instant
}

// digestOf does not depend on the order of the offsets.
func digestOf(offsets []source.Offset) (sum uint64) {
	for _, o := range offsets {
		sum += uint64(crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %d %d", o.Topic, o.Partition, o.Offset)))
	}
	return sum
}

// observe records a reading of groups, each with all of its offsets.
func (a *groupActivity) observe(all []source.Group, now host.Instant) {
	a.lock.Do(func() {
		if now.Sub(a.swept) > activityMemory {
			maps.DeleteFunc(a.seen, func(_ string, g activity) bool { return now.Sub(g.read) > activityMemory })
			a.swept = now
		}
		for _, g := range all {
			if g.State == "" { // before Kafka 2.6, only a stable reading has it
				continue
			}
			was, known := a.seen[g.ID]
			next := activity{read: now, occupied: g.Active, digest: digestOf(g.Offsets), quietSince: now}
			switch {
			case !known || was.occupied || g.Active:
			case next.digest == was.digest:
				next.quietSince, next.commits = was.quietSince, was.commits
			case g.ProtocolType == "" && len(was.commits) == 0: // only a commit creates such a group
				next.commits = []host.Instant{now, was.quietSince}
			case !g.Share:
				next.commits = append([]host.Instant{now}, was.commits[:min(len(was.commits), recentWrites)]...)
			}
			a.seen[g.ID] = next
		}
	})
}

func (a *groupActivity) of(id string) (found activity) {
	a.lock.Do(func() { found = a.seen[id] })
	return found
}

// committing reports whether the group has recently committed without members. With patient, it must also have been
// silent for longer than it has paused before.
func (g activity) committing(now host.Instant, patient bool) bool {
	needed := groupSilence
	for i := 1; patient && i < len(g.commits); i++ {
		if pause := g.commits[i-1].Sub(g.commits[i]); pause <= longestCommitPause {
			needed = max(needed, pause*3/2)
		}
	}
	return len(g.commits) > 0 && now.Sub(g.commits[0]) < needed
}

// doubt returns why the silence of a group without members is no proof that it has stopped, or "".
func (g activity) doubt(listed source.Group, now host.Instant) string {
	quiet := now.Sub(g.quietSince)
	if !g.suspectsManual(listed) || quiet >= longestCommitPause {
		return ""
	}
	return fmt.Sprintf("it commits without members, and has been seen silent for only %v", quiet.Round(time.Second))
}

// suspectsManual reports whether a group without members may have a consumer that assigns its own partitions.
func (g activity) suspectsManual(listed source.Group) bool {
	return listed.ProtocolType == "" || len(g.commits) > 0
}

// watchCommits reads the selected groups until each one that may have a consumer without membership has either
// committed again, or been silent for groupSilence. It does so once in a failover.
func (f *failover) watchCommits() error {
	if f.watchedCommits {
		return nil
	}
	f.watchedCommits = true
	_ = f.readGroups(true) // the caller reads them again, and reports the error
	began := f.now()
	undecided := func(g source.Group) bool {
		seen := f.activity().of(g.ID)
		suspected := f.link.rolls() || seen.suspectsManual(g)
		if g.Share || seen.occupied || !suspected {
			return false
		}
		return seen.quietSince <= began && f.now().Sub(seen.quietSince) < groupSilence
	}
	for slices.ContainsFunc(f.groups, undecided) {
		if !f.tasks.Tasks().Sleep(releaseEvery) {
			return tasks.ErrStopped
		}
		if err := f.readGroups(true); err != nil {
			return err
		}
	}
	return nil
}

// activity returns what this broker has seen of the mirror's groups.
func (s *syncer) activity() *groupActivity {
	if r, err := s.runnerOf(s.link); err == nil {
		return r.activity
	}
	if s.ownActivity == nil { // the mirror is being checked, or is starting
		s.ownActivity = s.newGroupActivity()
	}
	return s.ownActivity
}

func (s *Service) newGroupActivity() *groupActivity {
	return &groupActivity{lock: tasks.NewLock(s.broker.Host.Tasks), seen: map[string]activity{}}
}

func (s *syncer) committing(id string) bool {
	return s.activity().of(id).committing(s.now(), s.link.rolls())
}

// subscribes reports whether a member of a group may read a selected topic. It need not have committed yet.
func (f *failover) subscribes(g source.Group) bool {
	image := f.broker.Store.Catalog()
	m, _ := f.client.Members(g) // after an error, its offsets decide
	return m.AnyTopic || slices.ContainsFunc(m.Topics, func(topic string) bool {
		return f.mirrored(image, topic) != nil && f.pattern.MatchString(topic)
	})
}
