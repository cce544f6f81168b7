package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// In a partition without a committed offset, only a consumer's memory has its position. After a move it would start
// by its auto.offset.reset, and `latest` would skip what has arrived in between. The controller therefore records such
// partitions while they are assigned at the source (docs/decisions/0084).

// startsPrefix begins the documents of the groups with such partitions.
const startsPrefix = "mirror-starts/"

// groupStarts is that document.
type groupStarts struct {
	Group  string
	Starts []start
	// Unmirrored are the topics without a mirror that it has subscribed to at the source. Nothing else shows them after
	// its move: it may have no offset in them, and librdkafka does not subscribe to a topic that does not exist.
	Unmirrored []string `json:",omitempty"`

	key     string
	version uint64
}

// start is where a group begins in one partition.
type start struct {
	Topic     catalog.ID `json:"t"`
	Partition int32      `json:"p"`
	// Decided means that Offset stands in for a commit: the partition was empty there, or an operator has chosen it.
	Offset  int64 `json:"o"`
	Decided bool  `json:"d,omitempty"`
	// Empty means the former. FirstEnd is the end at which the partition was first seen assigned, or -1.
	Empty    bool  `json:"e,omitempty"`
	FirstEnd int64 `json:"f"`
}

func (x start) id() partition.ID { return partition.ID{Topic: x.Topic, Index: x.Partition} }

// bounds are a partition's log start and end at the source.
type bounds struct{ start, end int64 }

// observe accounts for the bounds of an assigned partition. In an empty one, both reset policies have the same result.
func (x *start) observe(b bounds) {
	switch {
	case b.start == b.end:
		x.Offset, x.Decided, x.Empty = b.end, true, true
	case x.FirstEnd < 0:
		x.FirstEnd = b.end
	}
}

func startsOf(image *catalog.Image, mirror, id string) *groupStarts {
	d := &groupStarts{Group: id, key: groupKey(startsPrefix, mirror, id)}
	d.version = image.Document(d.key, d)
	return d
}

// groupsWithStarts returns the groups that have a document.
func groupsWithStarts(image *catalog.Image, mirror string) (ids []string) {
	for _, key := range documentKeys(image, startsPrefix+mirror+"/") {
		var d struct{ Group string }
		image.Document(key, &d)
		ids = append(ids, d.Group)
	}
	return ids
}

func (d *groupStarts) command() catalog.Command {
	if len(d.Starts)+len(d.Unmirrored) == 0 {
		return catalog.SetDocument{Key: d.key, Version: d.version}
	}
	return catalog.NewDocument(d.key, d.version, d)
}

// committedIn returns the partitions in which a group has really committed at the source.
func committedIn(g source.Group) map[position]bool {
	all := map[position]bool{}
	for _, o := range g.Offsets {
		all[position{g.ID, o.Topic, o.Partition}] = !o.Assumed
	}
	return all
}

// openStarts returns a group's starts in the mirrored partitions where it has not committed since. The
// undecided ones have the offset that `latest` would give them.
func (s *syncer) openStarts(image *catalog.Image, g source.Group) (decided, undecided []source.Offset) {
	d := startsOf(image, s.link.Name, g.ID)
	if len(d.Starts) == 0 {
		return nil, nil
	}
	committed := committedIn(g)
	for _, x := range d.Starts {
		t, exists := image.TopicByID(x.Topic)
		if !exists || !s.link.copies(image, t.ID) || committed[position{g.ID, t.Name, x.Partition}] {
			continue
		}
		o := source.Offset{Topic: t.Name, Partition: x.Partition, Offset: x.Offset, Assumed: true}
		if x.Decided {
			decided = append(decided, o)
		} else {
			o.Offset = max(x.FirstEnd, 0)
			undecided = append(undecided, o)
		}
	}
	return decided, undecided
}

// unlistedGroup stands for a group with starts that the source has removed, as it does with one that has neither
// members nor offsets.
func unlistedGroup(id string) source.Group {
	return source.Group{ID: id, State: "Empty", ProtocolType: adminapi.GroupConsumer}
}

// withStarts adds the decided starts to a complete reading of the source's groups, to be copied like commits.
func (s *syncer) withStarts(all []source.Group) []source.Group {
	image, selects := s.broker.Store.Catalog(), s.link.groupFilter()
	for _, id := range groupsWithStarts(image, s.link.Name) {
		if !selects(id) || !s.link.rolls() {
			continue
		}
		i := slices.IndexFunc(all, func(g source.Group) bool { return g.ID == id })
		if i < 0 {
			i = len(all)
			all = append(all, unlistedGroup(id))
		}
		decided, _ := s.openStarts(image, all[i])
		all[i].Offsets = append(all[i].Offsets, decided...)
	}
	return all
}

// describedGroup is a group of the source with its members.
type describedGroup struct {
	source.Group
	members source.Membership
}

// uncommitted returns the partitions that are assigned to a group's consumers, and have no committed offset.
func (g describedGroup) uncommitted() (all []source.Offset) {
	if g.members.Kind != adminapi.GroupConsumer {
		return nil
	}
	committed := committedIn(g.Group)
	for _, t := range g.members.Assigned {
		for _, index := range t.Partitions {
			if index >= 0 && !committed[position{g.ID, t.Topic, index}] {
				all = append(all, source.Offset{Topic: t.Topic, Partition: index})
			}
		}
	}
	return all
}

// readBounds returns the source's bounds of the partitions of some offsets, by a position without a group. It leaves
// out those that it cannot read.
func (s *syncer) readBounds(offsets []source.Offset) map[position]bounds {
	if len(offsets) == 0 {
		return nil
	}
	at, err := s.client.Metadata(topicsIn(offsets))
	if err != nil {
		return nil
	}
	found := map[position]bounds{}
	var partitions []source.Partition
	for _, o := range offsets {
		key, there := position{"", o.Topic, o.Partition}, at.Topic(o.Topic).Partitions
		_, listed := found[key]
		if !listed && int(o.Partition) < len(there) && there[o.Partition].Leader != "" {
			found[key] = bounds{}
			partitions = append(partitions, there[o.Partition])
		}
	}
	starts, err := s.client.Offsets(source.Earliest, partitions...)
	if err != nil {
		return nil
	}
	ends, err := s.client.Offsets(source.Latest, partitions...)
	if err != nil {
		return nil
	}
	for i, p := range partitions {
		found[position{"", p.Topic, p.Index}] = bounds{starts[i], ends[i]}
	}
	return found
}

// topicsIn returns the sorted topics of some offsets.
func topicsIn(offsets []source.Offset) (names []string) {
	for _, o := range offsets {
		names = append(names, o.Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// recordStarts brings the documents of some groups up to date. moved are the offsets that this cluster owns.
func (s *syncer) recordStarts(all []describedGroup, moved map[position]bool) (failure error) {
	if !s.link.rolls() {
		return nil
	}
	image := s.broker.Store.Catalog()
	assigned := make([][]source.Offset, len(all))
	for i, g := range all {
		assigned[i] = slices.DeleteFunc(g.uncommitted(), func(o source.Offset) bool {
			return s.mirrored(image, o.Topic) == nil || moved[position{g.ID, o.Topic, o.Partition}]
		})
	}
	seen := s.readBounds(slices.Concat(assigned...))
	for i, g := range all {
		d := startsOf(image, s.link.Name, g.ID)
		before, committed := slices.Clone(d.Starts), committedIn(g.Group)
		d.Starts = slices.DeleteFunc(d.Starts, func(x start) bool {
			t, exists := image.TopicByID(x.Topic)
			if !exists || !s.link.copies(image, t.ID) {
				return true
			}
			at := position{g.ID, t.Name, x.Partition}
			return committed[at] || moved[at]
		})
		d.addAssigned(image, assigned[i], seen)
		if slices.Equal(before, d.Starts) {
			continue
		}
		if err := s.change(d.command()); !errors.Is(err, catalog.Conflict) { // the next reading follows the other one
			failure = cmp.Or(failure, err)
		}
	}
	return failure
}

// addAssigned adds or updates the starts of mirrored partitions.
func (d *groupStarts) addAssigned(image *catalog.Image, assigned []source.Offset, seen map[position]bounds) {
	places := map[partition.ID]int{}
	for i, x := range d.Starts {
		places[x.id()] = i
	}
	for _, o := range assigned {
		t, _ := image.Topic(o.Topic)
		x := start{Topic: t.ID, Partition: o.Partition, FirstEnd: -1}
		if _, listed := places[x.id()]; !listed {
			places[x.id()] = len(d.Starts)
			d.Starts = append(d.Starts, x)
		}
		if b, read := seen[position{"", o.Topic, o.Partition}]; read {
			d.Starts[places[x.id()]].observe(b)
		}
	}
}

// expireStarts returns the commands that delete the starts of groups which have been on neither side for releaseMemory,
// such as those of console consumers.
func (s *syncer) expireStarts(all []source.Group) (commands []catalog.Command) {
	unlisted := map[string]host.Instant{}
	for _, g := range all {
		if g.Coordinator != "" || s.hasArrived(g.ID) {
			continue
		}
		unlisted[g.ID] = cmp.Or(s.unlisted[g.ID], s.now())
		if s.now().Sub(unlisted[g.ID]) > releaseMemory {
			d := startsOf(s.broker.Store.Catalog(), s.link.Name, g.ID)
			d.Starts, d.Unmirrored = nil, nil
			commands = append(commands, d.command())
		}
	}
	s.unlisted = unlisted
	return commands
}

// hasArrived reports whether a group waits here, or has been released.
func (s *syncer) hasArrived(id string) bool {
	if s.broker.Store.Catalog().HasDocument(releaseKey(s.link.Name, id)) {
		return true
	}
	r, err := s.runnerOf(s.link)
	waits := func(h adminapi.MirrorMovingGroup) bool { return h.Group == id }
	return err == nil && slices.ContainsFunc(*r.held.Load(), waits)
}

// undecidedGroups returns the selected groups that are not released, with their undecided starts in selected topics.
func (f *failover) undecidedGroups(image *catalog.Image) (all []source.Group) {
	copies := f.link.groupFilter()
	for _, id := range groupsWithStarts(image, f.link.Name) {
		g := source.Group{ID: id}
		if i := slices.IndexFunc(f.groups, func(read source.Group) bool { return read.ID == id }); i >= 0 {
			g = f.groups[i] // it may have committed since the last round
		}
		_, undecided := f.openStarts(image, g)
		g.Offsets = slices.DeleteFunc(undecided, func(o source.Offset) bool { return !f.selects(id, o.Topic) })
		if len(g.Offsets) > 0 && copies(id) && !image.HasDocument(releaseKey(f.link.Name, id)) {
			all = append(all, g)
		}
	}
	return all
}

// reportUndecided gives the positions of the groups that a promotion leaves without an offset. Idle groups must not
// delay it, so the report is the last place that has them. Its Offsets have -1 for both clusters there.
func (f *failover) reportUndecided(image *catalog.Image) {
	for _, g := range f.undecidedGroups(image) {
		var positions []string
		for _, o := range g.Offsets {
			positions = append(positions, fmt.Sprintf("%s,%d,%d", o.Topic, o.Partition, o.Offset))
			f.result.Offsets = append(f.result.Offsets, adminapi.MirrorOffset{
				Group: g.ID, Topic: o.Topic, Partition: o.Partition, Source: -1, Here: -1, Kept: true,
			})
		}
		f.missingf("group %q has no offset in %s, where auto.offset.reset=latest skips what has arrived since it "+
			"stopped: before it starts here, give these lines to `millrace group reset-offsets GROUP --from-file - "+
			"--execute`: %s", g.ID, partitionList(g.Offsets), strings.Join(positions, " "))
	}
}

// undecidedText describes a group's partitions that have records but no offset, with the remedy.
func undecidedText(mirror, id string, partitions []source.Offset) string {
	return fmt.Sprintf("it has no committed offset in %s, so its position is unknown: give its auto.offset.reset with "+
		"%s, or --use earliest", partitionList(partitions), adminapi.SettleCommand(mirror, adminapi.UseLatest, id))
}

func partitionList(offsets []source.Offset) string {
	var names []string
	for _, o := range offsets {
		names = append(names, fmt.Sprint(o.Topic, ":", o.Partition))
	}
	return shortList(names)
}

// shortList joins the first of some names.
func shortList(names []string) string {
	const maxNames = 5
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) <= maxNames {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
}
