package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

const (
	// quietTime is for how long the source must not have changed before a planned failover considers a fence.
	quietTime = 300 * time.Millisecond
	// lastContact is how long an unplanned failover waits for the source's last offsets.
	lastContact = 500 * time.Millisecond
)

// failover is one attempt.
type failover struct {
	*syncer
	request *adminapi.MirrorFailoverRequest
	// pattern selects the topics, and movers the groups.
	pattern *regexp.Regexp
	movers  func(string) bool
	result  Failover
	// at, ends and groups are the source's metadata, high watermarks and selected offsets as they were read last.
	at     *source.Cluster
	ends   map[partition.ID]int64
	groups []source.Group
	// carried counts, by shareKey, the finished offsets of the queues that have got them from the source.
	carried map[string]int64
	// losses describe what the moving share groups lose, and refusal is set if the request does not accept that.
	losses  []string
	refusal error
	// lift removes this attempt's fence; nil without one.
	lift func(topics []string) error
	// stillForwarded selects the topics whose ends may grow, because their forwarding is not paused. It may be nil.
	stillForwarded func(topic string) bool
	watchedCommits bool
}

// checkFailoverRequest refuses options that contradict each other.
func checkFailoverRequest(q *adminapi.MirrorFailoverRequest) error {
	if q.Fence && (q.NoFence || !q.Planned || q.Groups != "") {
		return errors.New("a fence is only for a planned failover of topics")
	}
	unplanned := !q.Planned && !q.DryRun
	if q.Groups != "" && (q.Topics != "" || unplanned) {
		return errors.New("groups move with --planned, and without --topics")
	}
	return nil
}

// triesFence reports whether a planned failover asks for a fence. By default it does so only at a Millrace source.
func triesFence(q *adminapi.MirrorFailoverRequest, millrace bool) bool {
	return !q.NoFence && (millrace || q.Fence)
}

func (s *Service) newFailover(l *Link, q *adminapi.MirrorFailoverRequest) (*failover, error) {
	if err := checkFailoverRequest(q); err != nil {
		return nil, err
	}
	pattern, err := adminapi.CompileTopicPattern(cmp.Or(q.Topics, "*"))
	movers, invalid := adminapi.NameFilter(q.Groups, "")
	return &failover{syncer: s.newSyncer(l), request: q, pattern: pattern, movers: movers}, cmp.Or(err, invalid)
}

// selected returns the topics to fail over.
func (f *failover) selected(image *catalog.Image) (all []*catalog.Topic) {
	for t, x := range topicsOf(image, f.link.Name) {
		if x.Active && f.pattern.MatchString(t.Name) {
			all = append(all, t)
		}
	}
	return all
}

// living returns those of them that the source has not deleted.
func (f *failover) living(image *catalog.Image) []*catalog.Topic {
	return slices.DeleteFunc(f.selected(image), func(t *catalog.Topic) bool { return slices.Contains(f.Deleted, t.Name) })
}

func namesOf(topics []*catalog.Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}

func (f *failover) selects(id, topic string) bool {
	return f.movers(id) && f.pattern.MatchString(topic)
}

func (f *failover) waitf(format string, args ...any) {
	if why := fmt.Sprintf(format, args...); !slices.Contains(f.result.Waiting, why) {
		f.result.Waiting = append(f.result.Waiting, why)
	}
}

func (f *failover) missingf(format string, args ...any) {
	f.result.Missing = append(f.result.Missing, fmt.Sprintf(format, args...))
}

func (s *Service) runFailover(_ *catalog.Image, q *adminapi.MirrorFailoverRequest, r *Report) error {
	if q.Planned && !q.DryRun {
		s.planning.Acquire()
		defer s.planning.Release()
	}
	image := s.broker.Store.Catalog()
	l, err := linkOf(image, q.Name)
	if err != nil {
		return err
	}
	f, err := s.newFailover(l, q)
	if err != nil {
		return err
	}
	defer f.client.Close()
	r.Failover = &f.result
	noMatch := q.Topics != "" && len(f.selected(image)) == 0
	switch {
	case l.Ended, noMatch && slices.ContainsFunc(l.FailedOver, f.pattern.MatchString):
		// An earlier attempt has succeeded.
		if !q.DryRun && q.Groups == "" {
			f.repeatReport()
		}
		return nil
	case noMatch:
		return fmt.Errorf("mirror %s copies no topic that matches %s", l.Name, q.Topics)
	case q.DryRun:
		f.preview()
	case q.Groups != "":
		err = f.moveGroups()
	case q.Planned:
		err = f.asPlanned()
	default:
		f.selectLetterTopics()
		f.tryLastContact()
		err = f.promote()
	}
	f.result.Notes = append(f.result.Notes, f.Notes...)
	if len(f.result.Waiting) > 0 && !q.DryRun {
		r.Failover = &Failover{Waiting: f.result.Waiting}
		err = cmp.Or(err, f.refusal)
	}
	return err
}

// asPlanned is one attempt at a planned failover of topics.
func (f *failover) asPlanned() error {
	if f.link.rolls() {
		return f.cutOver()
	}
	return f.planned()
}

// sample reads the source's ends of the selected topics.
func (f *failover) sample(image *catalog.Image) (map[partition.ID]int64, error) {
	return f.listOffsets(image, f.living(image), source.Latest)
}

func (f *failover) listOffsets(image *catalog.Image, topics []*catalog.Topic, which int64) (map[partition.ID]int64, error) {
	var ids []partition.ID
	var partitions []source.Partition
	for _, t := range topics {
		for index := range int32(len(t.Partitions)) {
			p, err := locate(f.at, t, image.Importing(t.ID), index)
			if err != nil {
				return nil, fmt.Errorf("topic %s: %w", t.Name, err)
			}
			ids, partitions = append(ids, partition.ID{Topic: t.ID, Index: index}), append(partitions, p)
		}
	}
	offsets, err := f.client.Offsets(which, partitions...)
	all := make(map[partition.ID]int64, len(offsets))
	for i, offset := range offsets {
		all[ids[i]] = offset
	}
	return all, err
}

// readGroups reads the source's groups that have selected offsets and, for a rolling mirror, those about to have some.
func (f *failover) readGroups(stable bool) error {
	all, err := f.sourceGroups(f.at, stable)
	image := f.broker.Store.Catalog()
	f.groups = nil
	for _, g := range all {
		if g.Share && len(g.Offsets) == 0 && f.movers(g.ID) {
			f.notef("share group %q has no start offset at the source: its share.auto.offset.reset here decides where it begins", g.ID)
		}
		whole := g
		g.Offsets = slices.DeleteFunc(slices.Clone(g.Offsets), func(o source.Offset) bool {
			return f.mirrored(image, o.Topic) == nil || !f.selects(g.ID, o.Topic)
		})
		mayStart := stable && f.link.rolls() && g.Active && f.movers(g.ID)
		if len(g.Offsets) > 0 || (mayStart && f.subscribes(whole)) {
			f.groups = append(f.groups, g)
		}
	}
	return err
}

// copyGroups copies the offsets of readGroups, and describes them in the result.
func (f *failover) copyGroups(here gathered) error {
	err := f.copyOffsets(f.at, f.groups, here, f.selects)
	image := f.broker.Store.Catalog()
	replaced := slices.DeleteFunc(f.result.Offsets, func(o adminapi.MirrorOffset) bool { return o.Kept }) // by an earlier call
	f.result.Groups, f.result.Offsets, f.result.GroupsInUse = nil, append(replaced, f.differing...), f.InUse
	kept := keptOffsets(f.differing)
	for _, g := range f.groups {
		described := adminapi.MirrorGroup{Group: g.ID, Share: g.Share, Active: g.Active || f.committing(g.ID)}
		described.Backlog = f.backlog(image, g, kept[g.ID])
		f.result.Groups = append(f.result.Groups, described)
	}
	if err == nil && f.skipped {
		err = errors.New("some group offsets are in partitions that do not follow the source yet")
	}
	return err
}

// uncopied describes the selected topics and partitions of the source that have no copy.
func (f *failover) uncopied() (all []string, _ error) {
	image := f.broker.Store.Catalog()
	for _, name := range f.wanted(f.at) {
		switch t := f.mirrored(image, name); {
		case !f.pattern.MatchString(name) || f.deletedHere(name):
		case t == nil:
			all = append(all, fmt.Sprintf("topic %s was never copied", name))
		case len(t.Partitions) < len(f.at.Topic(name).Partitions):
			all = append(all, fmt.Sprintf("topic %s: the partitions from %d on were never copied", name, len(t.Partitions)))
		}
	}
	hidden, err := f.hiddenTopics(f.at)
	for _, name := range hidden {
		if f.pattern.MatchString(name) {
			all = append(all, fmt.Sprintf("topic %s: %s", name, hiddenText))
		}
	}
	return all, err
}

// tryLastContact copies the group offsets once more and reads the ends, if the source responds at once.
func (f *failover) tryLastContact() {
	t, g := f.broker.Host.Tasks, f.tasks.Tasks()
	last, _ := f.newFailover(f.link, f.request) // f has the same request
	reached, done := host.NewFuture[bool](t), host.NewFuture[struct{}](t)
	last.client.Timeout, last.pattern = 2*time.Second, f.pattern
	g.Go("mirror.last-contact", func() {
		var err error
		last.at, err = last.client.Metadata(nil)
		inTime := reached.Set(err == nil)
		if inTime && err == nil {
			last.readLast()
		}
		last.client.Close()
		done.Set(struct{}{})
	})
	if ok, _ := tasks.Await(g, reached, lastContact); !ok {
		reached.Set(false)
	} else if _, ok := tasks.Await(g, done, 4*lastContact); ok {
		f.result, f.at, f.ends, f.groups, f.syncStatus = last.result, last.at, last.ends, last.groups, last.syncStatus
		f.losses = last.losses
		f.reportUnconfirmed(last.syncer)
	}
}

// reportUnconfirmed names the partitions whose records may not be those of the source whose ends another syncer has read.
func (f *failover) reportUnconfirmed(reader *syncer) {
	if !f.result.Confirmed {
		return
	}
	here := reader.gatherConfirmed()
	for _, t := range f.living(f.broker.Store.Catalog()) {
		for _, p := range here.topic(t).Partitions {
			if p.ReasonCode == codeUnconfirmed {
				f.missingf("%s:%d: %s", t.Name, p.Partition, p.Reason)
			}
		}
	}
}

func (f *failover) readLast() {
	f.findDeleted(f.at)
	missing, unknown := f.uncopied()
	ends, err := f.sample(f.broker.Store.Catalog())
	f.ends, f.result.Missing = ends, missing
	f.result.Confirmed = err == nil && unknown == nil
	unread := f.readGroups(false)
	here := f.gather(f.link.Name)
	if err := cmp.Or(f.copyGroups(here), unread); err != nil {
		f.missingf("group offsets may be outdated: %v", err)
	} else {
		f.result.GroupsAt = f.broker.Host.Clock.Wall()
	}
	if f.result.Confirmed {
		f.compareStarts(here)
	}
	f.readShareGroups(f.at)
	// The last round has reported the groups whose configs it could not read.
	maps.DeleteFunc(f.shares.mirrored, func(_ string, g *shareGroup) bool { return g.unread != nil })
	f.losses = f.movingLosses()
}
