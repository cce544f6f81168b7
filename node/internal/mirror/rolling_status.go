package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/internal/adminapi"
	"millrace/internal/health"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

const (
	// releaseMemory is how long the release of a group is kept that has neither members nor offsets here.
	releaseMemory = 10 * time.Minute
	splitText     = "it has members here and at the source, so records are processed twice: stop those on one side"
)

// surveyGroups records which groups still run at the source, or on both sides. It needs a complete round, which has
// begun with the metadata before.
func (s *syncer) surveyGroups(before *catalog.Image, all []source.Group) error {
	link := s.link.compile()
	s.Unmoved, s.Surveyed = nil, true
	returned := map[string]bool{}
	for _, g := range all {
		occupied := g.Active && g.State != ""
		found := adminapi.MirrorMovingGroup{Group: g.ID, State: adminapi.GroupAtSource}
		doubt := s.activity().of(g.ID).doubt(g, s.now())
		switch {
		case occupied && slices.Contains(s.local.Reading, g.ID):
			found.State, found.Reason = adminapi.GroupSplit, splitText
		case !link.rolls():
			continue
		case occupied:
			returned[g.ID] = !slices.Contains(s.local.Occupied, g.ID)
		case s.committing(g.ID):
			found.Reason = committingText
		case doubt != "" && !before.HasDocument(releaseKey(link.Name, g.ID)):
			found.Reason = doubt
		default:
			continue
		}
		m, _ := s.client.Members(g) // the group is listed whether or not they can be named
		if found.Reason == "" && mustStop(m.Kind) {
			found.Reason = refusalText(link.Name, m.Kind)
		}
		found.Members = m.Members
		if link.reads(before, m.Entry) || m.Kind == adminapi.GroupConnect {
			s.Unmoved = append(s.Unmoved, found)
		}
	}
	// A group that has gone back to the source as a whole must wait again when it comes a second time.
	return s.change(dropReleases(before, link.Name, func(r release) bool {
		used := slices.Contains(s.local.Occupied, r.Group) || slices.Contains(s.local.MirroredGroups, r.Group)
		expired := !used && s.wall()-r.Since > releaseMemory.Milliseconds()
		return returned[r.Group] || expired
	})...)
}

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
	}
	for _, t := range activeTopics(image, l.Name) {
		if slices.Contains(g.synced.Deleted, t.Name) {
			continue
		}
		seen := g.trafficOf(t)
		w := adminapi.MirrorWriters{Topic: t.Name, Forwarded: s.Forwards(image, t), Problem: seen.Failure}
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
		if !slices.ContainsFunc(g.held, func(h adminapi.MirrorMovingGroup) bool { return h.Group == unmoved.Group }) {
			status.Groups = append(status.Groups, unmoved)
		}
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
	all := len(r.Groups)
	r.Groups = slices.DeleteFunc(r.Groups, func(g adminapi.MirrorMovingGroup) bool {
		return !c.Allowed(core.OnGroup(access.Describe, g.Group))
	})
	r.GroupsKnown = r.GroupsKnown && len(r.Groups) == all
}

// migrationProblems returns the topics whose forwarding keeps failing, and the groups that run on both sides.
func (b brokerStatus) migrationProblems(mirror string) (all []health.Problem) {
	for _, t := range b.Topics {
		if i := slices.IndexFunc(t.Traffic, func(p traffic) bool { return p.FailedFor >= pauseAfter }); i >= 0 {
			message := fmt.Sprintf("mirror %s cannot forward writes to topic %s", mirror, t.Name)
			subject := health.Subject{Mirror: mirror, Topic: t.Name}
			all = append(all, health.MirrorForwarding.Because(subject, message, t.Traffic[i].Failure))
		}
	}
	if b.Synced == nil {
		return all
	}
	for _, g := range b.Synced.Unmoved {
		if g.State == adminapi.GroupSplit {
			message := fmt.Sprintf("group %q has members on both sides of mirror %s", g.Group, mirror)
			all = append(all, health.MirrorGroupSplit.Problem(health.Subject{Mirror: mirror, Group: g.Group}, message))
		}
	}
	return all
}
