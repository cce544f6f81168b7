package mirror

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
)

// syncStatus is the result of a round that copies everything but records.
type syncStatus struct {
	// Problems concern the whole mirror, and Topics single topics, which may not exist here.
	Problems []string
	Topics   map[string]string
	// TopicCodes has the codes of the reasons in Topics.
	TopicCodes map[string]string `json:",omitempty"`
	// Unwatched is why the round could not look for late writes.
	Unwatched string `json:",omitempty"`
	// Groups is the number of groups with copied offsets, and GroupsAt when all of them were last copied.
	Groups   int
	GroupsAt time.Time
	// InUse are the groups whose offsets were not copied, because they have members here.
	InUse []string
	// Notes say what is left out on purpose, and Deleted are the mirrored topics that the source has deleted.
	Notes, Deleted []string `json:",omitempty"`
	// Late counts the offsets that only the source has, for the topics that have failed over and of which that is known.
	Late map[string]int64 `json:",omitempty"`
	// Unmoved are the groups on both sides and, for a rolling mirror, those at the source. Without Surveyed, they are
	// from an earlier round.
	Unmoved  []adminapi.MirrorMovingGroup `json:",omitempty"`
	Surveyed bool                         `json:",omitempty"`
	// Contested groups have committed at the source since their move, and Vanished ones have lost their offsets there.
	// Readers have read there since a cutover.
	Contested, Vanished, Readers []string `json:",omitempty"`
	// moved are the offsets that this cluster owns. Each survey makes a new map.
	moved map[position]bool
}

// syncer copies topics, configs, ACLs and group offsets. It belongs to one task.
type syncer struct {
	*Service
	link   *Link
	client *source.Client
	syncStatus
	// skipped is set when offsets are left out because their partition is about to follow its source.
	skipped bool
	dryRun  bool
	// previews makes a dry run assume that the source's losses are accepted. removed are the ACLs and settings that it would lose.
	previews bool
	removed  []string
	// handOver makes this cluster the owner of the offsets that are copied.
	handOver bool
	// settings are the source's as it has last sent them.
	settings adminapi.MirrorSettings
	// settingsFailure is why the last round could not copy them. previewed is the metadata that a dry run would leave.
	settingsFailure error
	previewed       *catalog.Image
	shares          shareGroups
	// history is the source's, if millrace is set.
	history                  adminapi.MirrorHistory
	millrace, copiesSettings bool
	// rounds counts the calls of definitions.
	rounds int
	// differing are the offsets that differed from the source's in the last round. contested are the groups that have
	// consumers here, and newer offsets at the source.
	differing []adminapi.MirrorOffset
	contested []string
	// rewrites are the last results of comparing the topics that have failed over.
	rewrites map[catalog.ID]rewriteCheck
	// local is what the coordinators here have reported to the last copy of offsets.
	local       followResponse
	ownActivity *groupActivity
	// unlisted has the times since which the source has not listed the groups with starts.
	unlisted map[string]host.Instant
	// readers is the last reading of the source's groups in readTopics, which have cut over.
	readers    map[string]lateReader
	readTopics []string
}

const (
	// configsPerRound is about how many existing topics have their configs read in a round. Each costs the source 1.5 KB.
	configsPerRound = 64
	maxNotes        = 200
)

func (s *Service) newSyncer(l *Link) *syncer {
	return &syncer{Service: s, link: l, client: s.client(s.tasks.Tasks(), l.Source)}
}

func (s *syncer) notef(format string, args ...any) {
	switch note := fmt.Sprintf(format, args...); {
	case len(s.Notes) == maxNotes:
		s.Notes = append(s.Notes, "further notes are left out")
	case len(s.Notes) < maxNotes && !slices.Contains(s.Notes, note):
		s.Notes = append(s.Notes, note)
	}
}

// change applies commands together, unless the mirror was changed or has failed over meanwhile.
func (s *syncer) change(commands ...catalog.Command) error {
	if s.dryRun || len(commands) == 0 {
		return nil
	}
	return s.broker.Change(catalog.Atomic{Document: s.link.key(), Version: s.link.version, Commands: commands})
}

func (s *syncer) problem(what string, err error) {
	if err != nil {
		s.Problems = append(s.Problems, what+err.Error())
	}
}

// sync is the task that runs rounds while this broker is the active controller.
func (r *runner) sync() {
	s, due := &syncer{Service: r.Service, client: r.client(r.group, r.link.Load().Source)}, r.now()
	for pause := time.Duration(0); r.group.Sleep(pause); pause = planEvery {
		link, began := r.link.Load(), r.now()
		if !r.broker.IsController() {
			r.synced.Store(nil)
			s.client.Close()
			due = began
			continue
		}
		if began < due && link.version == s.link.version {
			continue
		}
		s.link = link
		if link.Ended {
			s.syncStatus, s.skipped = syncStatus{Late: s.Late, Readers: s.Readers}, false
		} else {
			s.round()
		}
		if link.rolls() && len(s.Problems) > 0 && r.link.Load().version != link.version {
			continue // a release or a cutover has made the round fail
		}
		s.watch()
		r.synced.Store(new(s.syncStatus))
		due = r.now().Add(refreshEvery)
		if len(s.Problems) > 0 || s.skipped {
			s.client.Rotate()
			due = r.now().Add(2 * time.Second)
		}
	}
}

// round copies everything but records once.
func (s *syncer) round() {
	s.Surveyed = false
	before := s.broker.Store.Catalog()
	at, err := s.definitions(nil)
	if err != nil {
		return
	}
	groups, err := s.sourceGroups(at, false)
	err = cmp.Or(s.copyOffsets(at, groups, s.gatherConfirmed(), everything), err)
	s.problem("group offsets: ", err)
	s.noteQueueLosses(at)
	if err == nil && !s.skipped {
		s.GroupsAt = s.broker.Host.Clock.Wall()
	}
	if err == nil {
		s.problem("released groups: ", s.surveyGroups(before, at, groups))
	}
}

// wanted returns the sorted names of the source's topics that the mirror copies or should copy.
func (s *syncer) wanted(at *source.Cluster) (names []string) {
	image, selects := s.broker.Store.Catalog(), s.selector()
	for _, t := range at.Topics {
		selected := !t.Internal && selects(t.Name)
		if selected || s.mirrored(image, t.Name) != nil {
			names = append(names, t.Name)
		}
	}
	return names
}

// definitions begins a round. It copies topics, configs, ACLs and settings, and returns the source's metadata. The configs of
// unchanged topics are read in turns, unless they match urgent.
func (s *syncer) definitions(urgent *regexp.Regexp) (*source.Cluster, error) {
	failed := s.Topics
	s.Problems, s.Notes, s.Topics, s.skipped = nil, nil, map[string]string{}, false
	s.TopicCodes, s.Unwatched = nil, ""
	at, err := s.client.Metadata(nil)
	if err != nil {
		s.problem("", err)
		s.noteRestoredSource(err)
		return nil, err
	}
	s.readShareGroups(at)
	image, names := s.broker.Store.Catalog(), s.wanted(at)
	s.rounds++
	var due []string
	for i, name := range names {
		t, there := s.mirrored(image, name), at.Topic(name)
		changed := t == nil || len(t.Partitions) != len(there.Partitions) || recreated(image.Importing(t.ID), there)
		itsTurn := (i+s.rounds)%(len(names)/configsPerRound+1) == 0
		isUrgent := urgent != nil && urgent.MatchString(name)
		if changed || failed[name] != "" || itsTurn || isUrgent {
			due = append(due, name)
		}
	}
	err = s.readHistory(due)
	if err != nil {
		s.problem("", err)
		return nil, err
	}
	s.findDeleted(at)
	s.problem("ACLs: ", s.copyACLs(at)) // first, so that a new topic is never open to everyone
	for some := range slices.Chunk(due, 500) {
		configs, err := s.client.Configs(some)
		if err != nil {
			s.problem("topic configs: ", err)
			return nil, err
		}
		for _, name := range some {
			if err := s.copyTopic(at.Topic(name), configs[name]); err != nil {
				s.setTopicProblem(name, codeOf(err), err.Error())
			}
		}
	}
	s.settingsFailure = s.copySettings(s.broker.Store.Catalog(), at)
	s.problem(settingsProblem, s.settingsFailure)
	s.reportUnreadGroups(names)
	if at.Topic(catalog.SchemasTopic).Err == nil && !slices.Contains(slices.Concat(names, s.link.FailedOver), catalog.SchemasTopic) {
		s.notef("the source's schemas are not copied: records decode wrongly here if this registry has other schemas under their ids")
	}
	return at, nil
}

func (s *syncer) findDeleted(at *source.Cluster) {
	var deleted []string
	for t, x := range topicsOf(s.broker.Store.Catalog(), s.link.Name) {
		if x.Active && at.Topic(t.Name).Err != nil && (slices.Contains(s.Deleted, t.Name) || s.client.Deleted(at, t.Name)) {
			deleted = append(deleted, t.Name)
		}
	}
	s.Deleted = deleted
}

// mirrored returns the topic of a name if the mirror is copying it.
func (s *syncer) mirrored(image *catalog.Image, name string) *catalog.Topic {
	if t, ok := image.Topic(name); ok && s.link.copies(image, t.ID) {
		return t
	}
	return nil
}
