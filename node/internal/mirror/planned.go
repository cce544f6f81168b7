package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// planned fails over if nothing is missing and the source is fenced or silent. Otherwise it adds to Waiting.
func (f *failover) planned() (err error) {
	if !f.passes(f.checkSource) {
		return nil
	}
	names := namesOf(f.living(f.broker.Store.Catalog()))
	switch err = f.tryFence(names); {
	case err != nil:
		return err
	case len(f.result.Waiting) > 0:
	case f.passes(f.awaitSilence) && f.passes(f.renewLink) && f.passes(f.checkSource):
		if !slices.Equal(names, namesOf(f.living(f.broker.Store.Catalog()))) {
			f.waitf("the source's topics have changed")
			break
		}
		f.result.GroupsAt, f.result.Confirmed = f.broker.Host.Clock.Wall(), true
		if err = f.promote(); err == nil {
			return nil
		}
	}
	if f.lift != nil {
		if failed := f.liftFence(names); failed != nil {
			f.waitf("the source may still be fenced (%v): `millrace mirror unfence %s` lifts that", failed, f.link.Name)
		}
	}
	return err
}

// tryFence fences the source. It returns an error if a required fence is impossible, and adds others to Waiting.
func (f *failover) tryFence(names []string) error {
	switch err := f.fenceSource(names); {
	case err != nil && (f.lift == nil || source.IsDenied(err)) && f.request.Fence:
		return fmt.Errorf("the source cannot be fenced: %v", err) // its code would read as one of this cluster
	case err != nil:
		f.waitf("fencing the source: %v", err)
	}
	return nil
}

// passes runs a step, and reports whether there is nothing to wait for.
func (f *failover) passes(step func() error) bool {
	if err := step(); err != nil {
		f.waitf("%v", err)
	}
	return len(f.result.Waiting) == 0
}

// checkSource checks that the source is unused, also since an earlier check, and copies all but its records.
func (f *failover) checkSource() (err error) {
	if f.at, err = f.definitions(f.pattern); err != nil {
		return err
	}
	f.selectLetterTopics()
	f.result.Waiting = slices.Clone(f.Problems)
	for _, name := range slices.Sorted(maps.Keys(f.Topics)) {
		if f.pattern.MatchString(name) && f.TopicCodes[name] != codeQueueUnknown { // checkQueues decides on those
			f.waitf("topic %s: %s", name, f.Topics[name])
		}
	}
	missing, err := f.uncopied()
	f.result.Waiting = append(f.result.Waiting, missing...)
	f.passes(f.watchCommits)
	image, before := f.broker.Store.Catalog(), f.ends
	if before == nil && err == nil {
		before, err = f.sample(image)
	}
	if err != nil {
		return err
	}
	if !f.tasks.Tasks().Sleep(quietTime) {
		return tasks.ErrStopped
	}
	f.passes(func() error { return f.readGroups(true) })
	if f.ends, err = f.sample(image); err != nil {
		return err
	}
	here := f.gatherConfirmed()
	for _, t := range f.living(image) {
		if why := f.unfinished(t, here.topic(t), before); why != "" {
			f.waitf("topic %s: %s", t.Name, why)
		}
	}
	return f.checkGroups(here)
}

// checkGroups copies the offsets and ACLs of the selected groups once they have stopped at the source.
func (f *failover) checkGroups(here gathered) error {
	f.checkQueues(here)
	for _, g := range f.groups {
		if g.Active || slices.ContainsFunc(g.Offsets, func(o source.Offset) bool { return o.Unstable }) {
			f.waitf("group %q is still active at the source: stop its consumers", g.ID)
		} else if f.committing(g.ID) {
			f.waitf("group %q is still active: %s", g.ID, committingText)
		}
	}
	if len(f.result.Waiting) > 0 && !f.dryRun {
		return nil
	}
	if err := f.copyGroups(here); err != nil {
		return err
	}
	for _, id := range f.contested {
		f.waitf("%s", contestedText(id))
	}
	if err := f.carryQueues(here); err != nil {
		return err
	}
	f.result.Missing = nil      // from an earlier check
	if f.request.Groups != "" { // describeRest does so for topics
		f.describeQueues(here)
	}
	f.compareStarts(here)
	return f.copyACLs(f.at)
}

// unfinished returns why a topic is not ready for a planned failover, or "".
func (f *failover) unfinished(t *catalog.Topic, status TopicStatus, before map[partition.ID]int64) string {
	for _, p := range status.Partitions {
		id := partition.ID{Topic: t.ID, Index: p.Partition}
		forwarded := f.stillForwarded != nil && f.stillForwarded(t.Name)
		if forwarded && p.Matched && p.LastStable == p.End {
			if p.End < before[id] && p.LagSeconds > stepLimit.Seconds()/2 {
				return "it is catching up"
			}
			continue
		}
		if why := whyUnfinished(p, before[id], f.ends[id]); why != "" {
			return why
		}
	}
	return ""
}

// whyUnfinished is unfinished for one partition, whose source had the given ends at two successive readings.
func whyUnfinished(p PartitionStatus, earlierEnd, sourceEnd int64) string {
	switch {
	case !p.Matched:
		return cmp.Or(p.Reason, "it has not been compared with the source yet")
	case sourceEnd != earlierEnd:
		return "it is still written at the source: stop its producers"
	case p.End != sourceEnd || p.End < p.SourceEnd:
		return "it is catching up"
	case p.LastStable < p.End:
		return "a transaction is open at the source"
	}
	return ""
}

// awaitSilence lets time pass in which a producer that is not fenced would show itself.
func (f *failover) awaitSilence() error {
	if f.result.Fenced {
		f.ends = nil // records from just before the fence are no reason to wait
		return nil
	}
	if f.lift == nil {
		f.checkSilence(f.writes())
	}
	if len(f.result.Waiting) == 0 && !f.tasks.Tasks().Sleep(shortestSilence) {
		return tasks.ErrStopped
	}
	return nil
}

// writes returns the sorted ages of the last writes, by topic.
func (f *failover) writes() map[string][]time.Duration {
	topics, all := f.living(f.broker.Store.Catalog()), map[string][]time.Duration{}
	logs := f.inspect(topics, f.link.Name)
	for _, t := range topics {
		for index := range int32(len(t.Partitions)) {
			if log := logs[partition.ID{Topic: t.ID, Index: index}]; log != nil {
				all[t.Name] = append(all[t.Name], log.Writes...)
			} else {
				f.waitf("topic %s: partition %d has no leader here", t.Name, index)
			}
		}
		slices.Sort(all[t.Name])
	}
	return all
}

func (f *failover) checkSilence(writes map[string][]time.Duration) {
	for _, name := range slices.Sorted(maps.Keys(writes)) {
		ages := writes[name]
		if needed := silenceNeeded(ages); len(ages) > 0 && ages[0]+shortestSilence < needed {
			f.waitf("topic %s: its traffic has pauses, so without a fence it must be silent for %v", name, needed.Round(time.Second))
		}
	}
}

// preview reports what a failover would find, and changes nothing.
func (f *failover) preview() {
	f.dryRun = true
	if f.request.Groups != "" {
		f.passes(f.checkMovers)
		return
	}
	f.stillForwarded = f.link.compile().forwards
	f.passes(f.checkSource)
	here, writes, topics := f.gatherConfirmed(), f.writes(), f.selected(f.broker.Store.Catalog())
	fenced := triesFence(f.request, f.millrace)
	if f.link.rolls() {
		f.checkDirectWrites(fenced)
		f.checkUndecided()
		f.reportUndecided(f.broker.Store.Catalog())
	} else if !fenced {
		f.checkSilence(writes)
	}
	for _, t := range topics {
		status := f.lacking(t, here)
		if ages := writes[t.Name]; len(ages) > 0 {
			status.LastWrite = f.broker.Host.Clock.Wall().Add(-ages[0])
		}
		f.result.Topics = append(f.result.Topics, status)
	}
	f.result.Confirmed, f.result.GroupsAt = len(f.ends) > 0, here.synced.GroupsAt
	f.describeRest(topics, here)
}

// moveGroups hands over consumers whose topics stay mirrors. Their offsets are owned here from then on.
func (f *failover) moveGroups() error {
	if !f.passes(f.checkMovers) {
		return nil
	}
	if len(f.groups) == 0 {
		return fmt.Errorf("no group that matches %s has offsets in the topics of mirror %s", f.request.Groups, f.link.Name)
	}
	if err := f.moveLetterTopics(); err != nil || len(f.result.Waiting) > 0 {
		return err
	}
	f.handOver = true
	if !f.passes(f.renewLink) || !f.passes(f.checkMovers) {
		return nil
	}
	f.result.GroupsAt, f.result.Confirmed = f.broker.Host.Clock.Wall(), true
	image := f.broker.Store.Catalog()
	commands := slices.Concat(f.takeOver(image, nil), f.releaseCommands(image, source.SortedIDs(f.groups)))
	return f.change(append(commands, f.link.command())...)
}

func (f *failover) checkMovers() (err error) {
	if f.at, err = f.definitions(nil); err != nil {
		return err
	}
	if err := f.watchCommits(); err != nil {
		return err
	}
	if err := f.readGroups(true); err != nil {
		return err
	}
	image, here := f.broker.Store.Catalog(), f.gatherConfirmed()
	for _, g := range f.undecidedGroups(image) {
		f.waitf("group %q: %s", g.ID, undecidedText(f.link.Name, g.ID, g.Offsets))
	}
	f.ends = map[partition.ID]int64{}
	for _, g := range f.groups {
		if err := f.checkCopied(here, g); err != nil {
			f.waitf("group %q: %v", g.ID, err)
		}
		for _, o := range g.Offsets {
			if id, p := here.partitionOf(image, o); p != nil {
				f.ends[id] = p.SourceEnd
			}
		}
	}
	return f.checkGroups(here)
}

// partitionOf returns the partition of an offset, with its status if it follows the source.
func (g gathered) partitionOf(image *catalog.Image, o source.Offset) (partition.ID, *PartitionStatus) {
	id := partition.ID{Index: o.Partition}
	if t, ok := image.Topic(o.Topic); ok {
		id.Topic = t.ID
	}
	if p := g.partitions[id]; p != nil && p.Matched {
		return id, p
	}
	return id, nil
}

// checkCopied fails unless a group's partitions are copied up to its offsets. No copy ever reaches an offset beyond
// the source's end, as after a truncation there, so its partition only has to be current.
func (s *syncer) checkCopied(here gathered, g source.Group) error {
	image := s.broker.Store.Catalog()
	var ahead []source.Offset
	for _, o := range g.Offsets {
		switch _, p := here.partitionOf(image, o); {
		case p == nil:
			return fmt.Errorf("%s:%d is not copied up to its offset yet: it does not follow the source",
				o.Topic, o.Partition)
		case p.End < o.Offset:
			ahead = append(ahead, o)
		}
	}
	seen := s.readBounds(ahead)
	for _, o := range ahead {
		_, p := here.partitionOf(image, o)
		there, read := seen[position{"", o.Topic, o.Partition}]
		current := p.End >= there.end || p.LagSeconds <= maxForwardLag.Seconds()
		if !read || o.Offset <= there.end || !current {
			return fmt.Errorf("%s:%d is not copied up to its offset yet", o.Topic, o.Partition)
		}
		s.notef("group %q has an offset beyond the source's end of %s:%d, and continues at the end",
			g.ID, o.Topic, o.Partition)
	}
	return nil
}
