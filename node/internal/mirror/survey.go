package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/mirror/source"
)

const (
	// releaseMemory is how long the release of a group is kept that has neither members nor offsets.
	releaseMemory = 10 * time.Minute
	splitText     = "it has members here and at the source, so records are processed twice: stop those on one side"
	// registryProtocol is the protocol type of the group in which Schema Registries elect their leader.
	registryProtocol = "sr"
	registryText     = "it is a Schema Registry, whose topic is mirrored: give its clients this cluster's registry, " +
		"and stop it before the cutover"
	idleText = "it has committed there, and has not run here since: deploy it; if that is done, confirm it with " +
		"`millrace mirror failover %s --planned --groups GROUP`; if it is obsolete, delete it there or name it in " +
		"--exclude-groups"
	unmirroredAdvice = "mirror these topics, delete the offsets at the source if they are obsolete, or leave a group " +
		"that stays there out with --exclude-groups"
)

// groupSurvey is one call of surveyGroups.
type groupSurvey struct {
	*syncer
	rolling *rollingLink
	before  *catalog.Image
	at      *source.Cluster
}

// surveyGroups records which groups have not finished their move. It needs a complete round, which has begun with the
// metadata before.
func (s *syncer) surveyGroups(before *catalog.Image, at *source.Cluster, all []source.Group) error {
	x := &groupSurvey{s, s.link.compile(), before, at}
	s.Unmoved, s.Surveyed = nil, true
	s.surveyOffsets()
	var described []describedGroup
	returned, stored := map[string]bool{}, map[string]bool{}
	for _, g := range all {
		relevant := s.link.rolls() || x.split(g)
		if !relevant || strings.HasPrefix(g.ID, adminapi.CopyBackPrefix) {
			continue
		}
		m, _ := s.client.Members(g) // the group is listed whether or not they can be named
		described = append(described, describedGroup{g, m})
		returned[g.ID] = occupied(g) && !slices.Contains(s.local.Occupied, g.ID)
		stored[g.ID] = len(g.Offsets) > 0
	}
	unrecorded := cmp.Or(s.recordStarts(described, s.moved), s.recordSubscriptions())
	for _, g := range described {
		unrecorded = cmp.Or(unrecorded, x.recordUnmirrored(g))
		found := adminapi.MirrorMovingGroup{Group: g.ID, Members: g.members.Members, Warnings: x.warnings(g)}
		found.State, found.Reason = x.stateOf(g)
		if found.State != "" || len(found.Warnings) > 0 {
			found.State = cmp.Or(found.State, adminapi.GroupUnsettled)
			s.Unmoved = append(s.Unmoved, found)
		}
	}
	// A group that has gone back to the source as a whole must wait again when it comes a second time.
	commands := dropReleases(before, s.link.Name, func(r release) bool {
		used := slices.Contains(s.local.Occupied, r.Group) || slices.Contains(s.local.MirroredGroups, r.Group)
		expired := !used && !stored[r.Group] && s.wall()-r.Since > releaseMemory.Milliseconds()
		return returned[r.Group] || expired
	})
	return cmp.Or(s.change(append(commands, s.expireStarts(all)...)...), unrecorded)
}

// surveyOffsets records which offsets this cluster owns, and which of them the source has changed or lost.
func (s *syncer) surveyOffsets() {
	s.moved, s.Contested, s.Vanished = map[position]bool{}, nil, nil
	guarded := s.link.rolls()
	for _, o := range s.local.Offsets {
		if o.Owner <= group.OwnerSource {
			continue
		}
		s.moved[position{o.Group, o.Topic, o.Partition}] = true
		if guarded && o.Owner == group.OwnerBoth {
			s.Contested = append(s.Contested, o.Group)
		}
		if guarded && o.AtSource == group.SourceVanished {
			s.Vanished = append(s.Vanished, o.Group)
		}
	}
	s.Contested, s.Vanished = slices.Compact(s.Contested), slices.Compact(s.Vanished)
	for _, id := range s.Vanished {
		s.notef("the offsets of group %q have vanished at the source: it skips or repeats records if it runs there "+
			"without `millrace mirror copy-back --groups`", id)
	}
}

// occupied reports whether a group is known to have members.
func occupied(g source.Group) bool { return g.Active && g.State != "" }

func (x *groupSurvey) split(g source.Group) bool {
	return occupied(g) && slices.Contains(x.local.Reading, g.ID)
}

func (x *groupSurvey) released(id string) bool {
	return x.before.HasDocument(releaseKey(x.link.Name, id))
}

// stateOf returns no state for a group that has moved, or that the mirror does not concern.
func (x *groupSurvey) stateOf(g describedGroup) (state, reason string) {
	registry := g.ProtocolType == registryProtocol && x.mirrored(x.before, catalog.SchemasTopic) != nil
	doubt := x.activity().of(g.ID).doubt(g.Group, x.now())
	switch kind := g.members.Kind; {
	case registry && occupied(g.Group):
		return adminapi.GroupAtSource, registryText
	case !x.rolling.reads(x.before, g.members.Entry) && kind != adminapi.GroupConnect:
		return "", ""
	case x.split(g.Group):
		return adminapi.GroupSplit, splitText
	case occupied(g.Group) && mustStop(kind):
		return adminapi.GroupAtSource, refusalText(x.link.Name, kind)
	case occupied(g.Group):
		return adminapi.GroupAtSource, ""
	case x.committing(g.ID):
		return adminapi.GroupAtSource, committingText
	case doubt != "" && !x.released(g.ID):
		return adminapi.GroupAtSource, doubt
	case x.idle(g.Group):
		return adminapi.GroupIdle, fmt.Sprintf(idleText, x.link.Name)
	}
	return "", ""
}

// idle reports whether a group without members at the source has committed there last, as a nightly job between runs.
func (x *groupSurvey) idle(g source.Group) bool {
	// Without --rolling, and for a share group, a release does not make this cluster the owner of every offset.
	onlyReleased := x.released(g.ID) && (g.Share || !x.link.rolls())
	if onlyReleased || slices.Contains(x.local.Occupied, g.ID) {
		return false
	}
	return slices.ContainsFunc(g.Offsets, func(o source.Offset) bool {
		return !o.Assumed && x.rolling.concerns(x.before, o.Topic) && !x.moved[position{g.ID, o.Topic, o.Partition}]
	})
}

// recordUnmirrored keeps a group's subscriptions to unmirrored topics. Once its members begin to move, those at the
// source no longer show all of them.
func (x *groupSurvey) recordUnmirrored(g describedGroup) error {
	if !x.link.rolls() || len(g.members.Subscribed) == 0 || !x.rolling.reads(x.before, g.members.Entry) {
		return nil
	}
	image := x.broker.Store.Catalog()
	d, topics := startsOf(image, x.link.Name, g.ID), g.members.Subscribed
	if x.hasArrived(g.ID) {
		topics = slices.Concat(topics, d.Unmirrored)
	}
	topics = slices.Compact(slices.Sorted(slices.Values(x.rolling.unmirrored(image, x.at, topics))))
	if slices.Equal(topics, d.Unmirrored) {
		return nil
	}
	d.Unmirrored = topics
	if err := x.change(d.command()); !errors.Is(err, catalog.Conflict) { // the next round tries again
		return err
	}
	return nil
}

// warnings returns what a group could skip or repeat.
func (x *groupSurvey) warnings(g describedGroup) (all []string) {
	if !x.link.rolls() {
		return nil
	}
	image := x.broker.Store.Catalog()
	if _, undecided := x.openStarts(image, g.Group); len(undecided) > 0 && !x.released(g.ID) {
		all = append(all, undecidedText(x.link.Name, g.ID, undecided))
	}
	recorded := startsOf(image, x.link.Name, g.ID).Unmirrored
	if topics := x.rolling.unmirrored(image, x.at, g.members.Topics); len(topics) > 0 {
		all = append(all, fmt.Sprintf("it reads topics that are not mirrored (%s): %s",
			shortList(topics), unmirroredAdvice))
	} else if former := x.rolling.unmirrored(image, x.at, recorded); len(former) > 0 {
		all = append(all, fmt.Sprintf("it has subscribed to topics that are not mirrored (%s): mirror them, or "+
			"confirm with %s that it no longer needs them",
			shortList(former), adminapi.SettleCommand(x.link.Name, adminapi.UseHere, g.ID)))
	}
	if slices.Contains(x.Contested, g.ID) {
		all = append(all, fmt.Sprintf("it has committed at the source since its move, and has repeated or skipped "+
			"records there: choose its offsets with %s, or --use source",
			adminapi.SettleCommand(x.link.Name, adminapi.UseHere, g.ID)))
	}
	return all
}

// unmirrored returns those of some topics that the source has, and that no mirror brings here.
func (l *rollingLink) unmirrored(image *catalog.Image, at *source.Cluster, topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(name string) bool {
		if there := at.Topic(name); there.Err != nil || there.Internal {
			return true
		}
		if t, exists := image.Topic(name); exists {
			return image.ImportOf(t.ID).Mirror != ""
		}
		return l.selectsTopic(name)
	})
}
