package recopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// groupMove is the plan for one offset of a group.
type groupMove struct {
	MovedGroup
	metadata string
	// processed counts the pending copies below Here. limit is the offset at the source that the group must not pass.
	processed, limit int64
}

func newGroupMove(group string, o kadm.OffsetResponse) *groupMove {
	return &groupMove{Group: group, Topic: o.Topic, Partition: o.Partition, Here: o.At, Former: -1, metadata: o.Metadata}
}

func (m *groupMove) commit(ctx context.Context, to admin.Client, offset int64) error {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: m.Topic, Partition: m.Partition, At: offset, LeaderEpoch: -1, Metadata: m.metadata})
	if err := to.Admin.CommitAllOffsets(ctx, m.Group, offsets); err != nil {
		return fmt.Errorf("group %q: %w", m.Group, err)
	}
	m.Moved = offset
	return nil
}

// firstPosition returns a group's offset at the source before any record is copied. Up to the cut, offsets are the same in both
// clusters. Beyond it, the group passes only the late writes that it has processed here.
func firstPosition(here, cut, sourceEnd, limit int64) int64 {
	if here <= cut {
		return min(here, limit)
	}
	return min(sourceEnd, limit)
}

// groupOffsets returns the offsets of all consumer groups.
func groupOffsets(ctx context.Context, k admin.Client) (map[string]kadm.OffsetResponses, error) {
	listed, err := k.Admin.ListGroups(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]kadm.OffsetResponses{}
	for _, g := range listed.Sorted() {
		if g.ProtocolType == "share" {
			continue
		}
		offsets, err := k.Admin.FetchOffsets(ctx, g.Group)
		if err := cmp.Or(err, offsets.Error()); err != nil {
			return nil, admin.GroupError{Group: g.Group, Err: err}
		}
		all[g.Group] = offsets
	}
	return all, nil
}

// planMoves selects the groups to move. After an earlier run, these are only the groups that are in the part still to be copied:
// the others may be running at the source by now.
func (p *returningPartition) planMoves(groups map[string]kadm.OffsetResponses, report *Report) {
	var positions []byte
	var placed []string
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		o, reads := groups[id].Lookup(p.Topic, p.Partition)
		if !reads || o.At < 0 {
			continue
		}
		positions = fmt.Appendf(positions, "%q %d ", id, o.At)
		if p.progress.next < 0 || (o.At > p.progress.next && p.progress.next < p.End) {
			p.moves = append(p.moves, newGroupMove(id, o))
		} else {
			placed = append(placed, id)
		}
	}
	p.positions = fmt.Sprintf("%x", digestOf(positions))
	if p.progress.Groups != "" && p.progress.Groups != p.positions && len(placed) > 0 {
		addOnce(&report.Problems, "%s:%d: offsets here have changed since an earlier run, but the groups %q stay where that run has put them",
			p.Topic, p.Partition, placed)
	}
}

func (p *returningPartition) countProcessed(offset int64) {
	for _, m := range p.moves {
		if offset < m.Here {
			m.processed++
		}
	}
}

// settleMoves completes the moves once the records are surveyed.
func (p *returningPartition) settleMoves() {
	if p.progress.next >= 0 {
		p.moves = slices.DeleteFunc(p.moves, func(m *groupMove) bool { return m.processed == 0 })
	}
	for _, m := range p.moves {
		m.limit = p.late.limit(m.Here)
		m.Moved = firstPosition(m.Here, p.cut, p.there.end, m.limit)
		switch {
		case m.limit < p.there.end:
			m.Repeats = m.processed + p.late.repeats(m.Here)
		case m.processed > 0:
			m.Moved = -1
		}
	}
}

func (b *copyBack) allMoves() (all []*groupMove) {
	for _, p := range b.partitions {
		all = append(all, p.moves...)
	}
	return append(all, b.movers...)
}

// planGroups completes the plan for the groups, and checks that those which move have stopped in both clusters.
func (b *copyBack) planGroups(ctx context.Context) error {
	for _, p := range b.partitions {
		p.settleMoves()
	}
	if err := b.planMovers(ctx); err != nil {
		return err
	}
	if err := b.planSelected(); err != nil {
		return err
	}
	formerly := map[string]kadm.OffsetResponses{}
	for _, m := range b.allMoves() {
		if _, read := formerly[m.Group]; !read {
			offsets, err := b.source.Admin.FetchOffsets(ctx, m.Group)
			if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				return admin.GroupError{Group: m.Group, Err: err}
			}
			formerly[m.Group] = offsets
		}
		if o, has := formerly[m.Group].Lookup(m.Topic, m.Partition); has {
			m.Former = o.At
		}
	}
	b.movers = slices.DeleteFunc(b.movers, func(m *groupMove) bool {
		if m.Former > m.Here { // it may have returned already
			addOnce(&b.report.LeftOut, "group %q in %s:%d, which is at offset %d at the source, and only at %d here", m.Group, m.Topic, m.Partition, m.Former, m.Here)
		}
		return m.Former >= m.Here
	})
	for _, id := range b.returning {
		if err := b.planUncommitted(ctx, id); err != nil {
			return err
		}
	}
	if b.groups == nil {
		for _, m := range b.movers {
			addOnce(&b.returning, "%s", m.Group)
		}
	}
	return b.checkStopped(ctx)
}

// planMovers finds the offsets that this cluster owns in topics which are still mirrors. They mean the same at the source.
func (b *copyBack) planMovers(ctx context.Context) error {
	if !slices.ContainsFunc(b.mirror.Topics, func(t adminapi.MirrorTopic) bool { return t.State != adminapi.MirrorFailedOver }) {
		return nil
	}
	q := &adminapi.MirrorRequest{Name: b.mirror.Mirror.Name}
	r, err := admin.MirrorJob(ctx, b.here, adminapi.CallMirrorOwners, q, &q.Job)
	if err != nil {
		return err
	}
	b.subscribed = r.Subscriptions
	owned := map[string]bool{}
	for _, o := range r.Owners {
		if o.Kind == "offset" && o.Here {
			owned[o.Name] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(b.state.groups)) {
		for _, o := range b.state.groups[id].Sorted() {
			switch {
			case b.groups != nil && !b.groups(id):
			case !owned[fmt.Sprintf("%s %s:%d", id, o.Topic, o.Partition)]:
			case slices.Contains(b.mirrored, o.Topic):
				m := newGroupMove(id, o)
				m.Moved = m.Here
				b.movers = append(b.movers, m)
			default:
				addOnce(&b.report.LeftOut, "group %q in topic %s, which --topics does not select: at the source it would repeat what it has read here", id, o.Topic)
			}
		}
	}
	return nil
}

// planSelected finds the groups of --groups. It refuses one that would miss records at the source.
func (b *copyBack) planSelected() error {
	if b.groups == nil {
		return nil
	}
	var found []string
	for _, id := range slices.Sorted(maps.Keys(b.state.groups)) {
		if !b.groups(id) {
			continue
		}
		reads := func(topic string) bool { return b.state.groups[id][topic] != nil }
		if err := b.checkStaying(id); err != nil {
			return err
		}
		if slices.ContainsFunc(b.mirrored, reads) {
			b.returning = append(b.returning, id)
		}
		if slices.ContainsFunc(b.mirrored, reads) || slices.ContainsFunc(b.topics, reads) {
			found = append(found, id)
		}
	}
	if len(found) == 0 {
		return noSuchGroup("--groups")
	}
	if written := b.writtenHere(); len(written) > 0 && len(b.topics) == 0 { // a manual assignment leaves no trace
		addOnce(&b.report.LeftOut, "the topics that have failed over, of which a group gets no new records at the "+
			"source: %s", strings.Join(written, ", "))
	}
	for _, name := range b.groupNames {
		matches, err := adminapi.NameFilter(name, "")
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(found, matches) {
			return noSuchGroup(strconv.Quote(name) + " in --groups")
		}
	}
	return nil
}

// writtenHere returns the topics whose new records the source will not get.
func (b *copyBack) writtenHere() []string {
	return slices.DeleteFunc(slices.Clone(b.staying), func(t string) bool { return b.history.Topics[t].Owner.Fenced })
}

// checkStaying refuses a group that has offsets in such a topic. A subscription alone is a risk that the operator can
// accept, since it stays on record after the application has dropped it.
func (b *copyBack) checkStaying(id string) error {
	for _, topic := range b.writtenHere() {
		switch {
		case b.state.groups[id][topic] != nil:
			return refusef("add the topic to --topics, which returns it with all its producers and groups",
				"group %q reads topic %s, which has failed over, and gets no new records at the source", id, topic)
		case slices.Contains(b.subscribed[id], topic):
			addOnce(&b.report.Risks, "group %q has subscribed to topic %s, which has failed over, and gets no new "+
				"records at the source unless --topics returns the topic too", id, topic)
		}
	}
	return nil
}

func noSuchGroup(pattern string) error {
	message := "no consumer group that matches " + pattern + " has offsets in the mirror's topics"
	return &admin.Error{Kind: admin.NotFound, Message: message}
}

// planUncommitted handles the partitions of a returning group's topics in which it has an offset on neither side. An
// empty one gets its end, which suits both reset policies. In any other, the group's position is unknown.
func (b *copyBack) planUncommitted(ctx context.Context, id string) error {
	here := b.state.groups[id]
	topics := slices.DeleteFunc(slices.Clone(b.mirrored), func(topic string) bool {
		return here[topic] == nil && !slices.Contains(b.subscribed[id], topic)
	})
	if len(topics) < len(b.mirrored) { // the mirror sees neither a manual assignment nor a subscription of seconds
		addOnce(&b.report.LeftOut, "topics in which group %q has never committed: if it reads any but %s, set its offsets "+
			"at the source, or auto.offset.reset=latest skips records", id, strings.Join(topics, ", "))
	}
	bounds, err := boundsOf(ctx, b.here, topics...)
	if err != nil {
		return err
	}
	there, err := b.source.Admin.FetchOffsets(ctx, id)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return admin.GroupError{Group: id, Err: err}
	}
	var unknown []string
	for _, p := range slices.SortedFunc(maps.Keys(bounds), comparePartitions) {
		_, committedHere := here.Lookup(p.Topic, p.Partition)
		_, committedThere := there.Lookup(p.Topic, p.Partition)
		switch end := bounds[p].end; {
		case committedHere, committedThere:
		case bounds[p].start == end:
			moved := MovedGroup{Group: id, Topic: p.Topic, Partition: p.Partition, Here: end, Former: -1, Moved: end}
			b.movers = append(b.movers, &groupMove{MovedGroup: moved})
		default:
			unknown = append(unknown, fmt.Sprint(p.Topic, ":", p.Partition))
		}
	}
	if len(unknown) > 0 {
		addOnce(&b.report.Problems, "group %q has no offset in %s, where auto.offset.reset=latest skips the records: "+
			"set one at the source with `millrace group reset-offsets` before it starts",
			id, strings.Join(unknown, ", "))
	}
	return nil
}

// returnOwnership tells a rolling mirror that the groups have gone back. It would otherwise take their next commits at
// the source for those of forgotten instances.
func (b *copyBack) returnOwnership(ctx context.Context) error {
	if b.mirror.Rolling == nil {
		return nil
	}
	for _, id := range b.returning {
		q := &adminapi.MirrorSettleRequest{Group: id, Use: adminapi.UseCopiedBack}
		q.Name = b.mirror.Mirror.Name
		if err := b.here.SettleCopiedBack(ctx, q); err != nil {
			return fmt.Errorf("group %q has its offsets at the source, but the mirror has not recorded its return: %w",
				id, err)
		}
	}
	return nil
}

func (b *copyBack) checkStopped(ctx context.Context) error {
	here, err := b.here.Admin.ListGroups(ctx)
	if err != nil {
		return err
	}
	there, err := b.source.Admin.ListGroups(ctx)
	if err != nil {
		return err
	}
	moving := map[string]bool{}
	for _, m := range b.allMoves() {
		moving[m.Group] = true
	}
	if b.groups != nil {
		for _, id := range b.returning {
			moving[id] = moving[id] || hasMembers(here[id])
		}
	}
	for _, g := range here.Sorted() {
		reads := slices.ContainsFunc(b.topics, func(t string) bool { return b.state.groups[g.Group][t] != nil })
		switch {
		case len(b.topics) == 0 && b.groups != nil && !b.groups(g.Group):
		case g.ProtocolType == "share":
			addOnce(&b.report.LeftOut, "share group %q: at the source it continues where it was, and gets every copied record of its topics", g.Group)
		case hasMembers(g) && (reads || moving[g.Group]):
			return refusef("", "group %q is still active here: stop its consumers", g.Group)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(moving)) {
		if moving[id] && hasMembers(there[id]) {
			return refusef("", "group %q is active at the source: stop its consumers", id)
		}
	}
	return nil
}

// hasMembers is false if the state is unknown, as before Kafka 2.6. The coordinator then refuses the commit.
func hasMembers(g kadm.ListedGroup) bool {
	return g.State != "" && g.State != "Empty" && g.State != "Dead"
}
