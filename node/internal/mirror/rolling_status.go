package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/partition"
)

// stalledAfter is for how long a held group must run nowhere to be a problem.
const stalledAfter = 30 * time.Second

// trafficOf joins the reports of a topic's partitions. Observed is 0 if one of them does not follow the source.
func (g gathered) trafficOf(t *catalog.Topic) traffic {
	all := traffic{Observed: math.MaxInt64}
	for index := range int32(len(t.Partitions)) {
		id := partition.ID{Topic: t.ID, Index: index}
		one := g.traffic[id]
		switch p := g.partitions[id]; {
		case p == nil || !p.Matched || p.LagSeconds > maxForwardLag.Seconds():
			one.Observed = 0
		case p.LastStable < p.End: // an open transaction is a direct write in progress
			all.Direct = append(all.Direct, 0)
		}
		all.Observed = min(all.Observed, one.Observed)
		all.Direct = append(all.Direct, one.Direct...)
		all.Failure = cmp.Or(all.Failure, one.Failure)
		all.Wait = max(all.Wait, one.Wait)
	}
	slices.Sort(all.Direct)
	return all
}

// rollingStatus returns what is left to move, or nil unless the mirror rolls.
func (s *Service) rollingStatus(image *catalog.Image, l *Link, g gathered) *adminapi.MirrorRolling {
	if !l.rolls() {
		return nil
	}
	status := &adminapi.MirrorRolling{
		Pattern: l.Rolling, CuttingOver: l.Attempt != nil, GroupsKnown: g.synced.Surveyed,
		Topics: []adminapi.MirrorWriters{}, Groups: append([]adminapi.MirrorMovingGroup{}, g.held...),
		RefusedTopics: slices.Compact(slices.Sorted(slices.Values(g.refused))),
	}
	for _, t := range activeTopics(image, l.Name) {
		if slices.Contains(g.synced.Deleted, t.Name) {
			continue
		}
		seen := g.trafficOf(t)
		w := adminapi.MirrorWriters{Topic: t.Name, Forwarded: s.Forwards(image, t), Problem: seen.Failure}
		w.WaitSeconds = seen.Wait.Seconds()
		quiet := seen.Observed
		if len(seen.Direct) > 0 {
			w.Direct = seen.Direct[0] < max(shortestSilence, silenceNeeded(seen.Direct))
			quiet = min(quiet, seen.Direct[0])
		}
		if w.Direct {
			quiet = seen.Direct[0]
		}
		w.Known, w.QuietSeconds = w.Direct || seen.Observed >= shortestSilence, quiet.Seconds()
		status.Topics = append(status.Topics, w)
	}
	for _, name := range slices.Sorted(maps.Keys(g.synced.Topics)) {
		t, exists := image.Topic(name)
		if exists && image.ImportOf(t.ID).Mirror == l.Name {
			continue
		}
		status.Topics = append(status.Topics, adminapi.MirrorWriters{Topic: name}) // without a copy, nothing is known
	}
	for _, unmoved := range g.synced.Unmoved {
		i := slices.IndexFunc(g.held, func(h adminapi.MirrorMovingGroup) bool { return h.Group == unmoved.Group })
		if i < 0 {
			status.Groups = append(status.Groups, unmoved)
			continue
		}
		isReason := func(text string) bool { return text == g.held[i].Reason }
		status.Groups[i].Warnings = slices.DeleteFunc(slices.Clone(unmoved.Warnings), isReason)
	}
	slices.SortFunc(status.Groups, func(a, b adminapi.MirrorMovingGroup) int { return cmp.Compare(a.Group, b.Group) })
	return status
}

// hideRolling removes the topics and groups that a client may not describe.
func hideRolling(c *core.Request, r *adminapi.MirrorRolling) {
	if r == nil {
		return
	}
	r.Topics = slices.DeleteFunc(r.Topics, func(t adminapi.MirrorWriters) bool {
		return !c.Allowed(core.OnTopic(access.Describe, t.Topic))
	})
	r.RefusedTopics = slices.DeleteFunc(r.RefusedTopics, func(topic string) bool {
		return !c.Allowed(core.OnTopic(access.Describe, topic))
	})
	all := len(r.Groups)
	r.Groups = slices.DeleteFunc(r.Groups, func(g adminapi.MirrorMovingGroup) bool {
		return !c.Allowed(core.OnGroup(access.Describe, g.Group))
	})
	r.GroupsKnown = r.GroupsKnown && len(r.Groups) == all
}

// migrationProblems returns the topics whose forwarding fails or is slow, and the groups that need the operator.
func (b brokerStatus) migrationProblems(mirror string) (all []health.Problem) {
	for _, t := range b.Topics {
		if i := slices.IndexFunc(t.Traffic, func(p traffic) bool { return p.FailedFor >= pauseAfter }); i >= 0 {
			message := fmt.Sprintf("mirror %s cannot forward writes to topic %s", mirror, t.Name)
			subject := health.Subject{Mirror: mirror, Topic: t.Name}
			all = append(all, health.MirrorForwarding.Because(subject, message, t.Traffic[i].Failure))
		}
		if wait := t.longestWait(); wait >= slowWait {
			message := fmt.Sprintf("writes that mirror %s forwards to topic %s have waited for up to %v",
				mirror, t.Name, wait.Round(time.Second))
			subject := health.Subject{Mirror: mirror, Topic: t.Name}
			all = append(all, health.MirrorForwardingSlow.Problem(subject, message))
		}
	}
	about := func(id string) health.Subject { return health.Subject{Mirror: mirror, Group: id} }
	for _, g := range b.Held {
		if g.StalledSeconds >= stalledAfter.Seconds() {
			message := fmt.Sprintf("group %q waits for mirror %s, but is not seen to run at the source", g.Group, mirror)
			all = append(all, health.MirrorGroupStalled.Because(about(g.Group), message, g.Reason))
		}
	}
	if b.Synced == nil {
		return all
	}
	for _, g := range b.Synced.Unmoved {
		if g.State == adminapi.GroupSplit {
			message := fmt.Sprintf("group %q has members on both sides of mirror %s", g.Group, mirror)
			all = append(all, health.MirrorGroupSplit.Problem(about(g.Group), message))
		}
	}
	for _, id := range b.Synced.Contested {
		message := fmt.Sprintf("group %q has committed at the source of mirror %s since it moved here", id, mirror)
		all = append(all, health.MirrorOffsetsContested.Problem(about(id), message))
	}
	for _, id := range b.Synced.Vanished {
		message := fmt.Sprintf("the offsets of group %q have vanished at the source of mirror %s", id, mirror)
		all = append(all, health.MirrorOffsetsVanished.Problem(about(id), message))
	}
	for _, id := range b.Synced.Readers {
		all = append(all, health.MirrorLateReaders.Problem(about(id), lateReaderText(mirror, id)))
	}
	return all
}

func (t *ledTopic) longestWait() (wait time.Duration) {
	for _, p := range t.Traffic {
		wait = max(wait, p.Wait)
	}
	return wait
}
