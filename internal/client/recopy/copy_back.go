package recopy

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/catalog"
)

// copyBack is one call of CopyBack.
type copyBack struct {
	here, source admin.Client
	mirror       *adminapi.MirrorStatus
	// groups is nil without --groups.
	selects, groups func(string) bool
	groupNames      []string
	// topics are the selected ones that have failed over, and mirrored the selected ones that have not.
	// staying have failed over, and are not selected.
	topics, mirrored, staying []string
	history                   *adminapi.MirrorHistory

	// The rest is the plan, which was made for state.
	state      returnState
	report     Report
	registry   []*schemaCopy
	partitions []*returningPartition
	// used is nil unless the registry here is no copy of the source's.
	used usedRefs
	// listing is what is left of the limits on the listed keys.
	listing keyBudget
	// movers are the groups that have moved here in topics that are still mirrors.
	movers []*groupMove
	// returning are the names of those groups, including the ones whose offsets the source already has.
	returning []string
	// subscribed has, by group, the topics to which it has subscribed here, at least those without an offset.
	subscribed map[string][]string
}

// returnState is all that a plan depends on, besides the records.
type returnState struct {
	here, there map[admin.TopicPartition]logBounds
	groups      map[string]kadm.OffsetResponses
}

// CopyBack returns topics that have failed over to a source that cannot mirror them. It fences them here, produces their
// newer records there, and gives their groups the offsets that these records get. It checks everything before the fence.
func CopyBack(ctx context.Context, k, source admin.Client, mirror *adminapi.MirrorStatus, o Options) (*Report, error) {
	b := &copyBack{here: k, source: source, mirror: mirror, selects: o.Selects, groups: o.Groups}
	b.groupNames = o.GroupNames
	for _, t := range mirror.Topics {
		switch failedOver := t.State == adminapi.MirrorFailedOver; {
		case failedOver && o.Selects(t.Topic):
			b.topics = append(b.topics, t.Topic)
		case failedOver:
			b.staying = append(b.staying, t.Topic)
		case o.Selects(t.Topic), o.Groups != nil:
			b.mirrored = append(b.mirrored, t.Topic)
		}
	}
	controller, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	failedOver := &adminapi.MirrorHistoryRequest{Topics: slices.Concat(b.topics, b.staying)}
	b.history, err = admin.Call(ctx, k, controller, adminapi.CallMirrorHistory, failedOver)
	if err != nil {
		return nil, err
	}
	if err := b.plan(ctx, o); err != nil {
		return nil, err
	}
	if err := b.checkAccess(ctx); err != nil {
		return nil, err
	}
	if o.DryRun {
		return b.describe(), nil
	}
	if len(b.topics) == 0 { // only groups return, so there is nothing to fence
		if err := b.run(ctx); err != nil {
			return nil, err
		}
		return b.describe(), nil
	}
	fence := &adminapi.MirrorFenceRequest{Topics: b.topics, Cluster: mirror.Mirror.Source.ClusterID}
	if _, err := admin.Call(ctx, k, controller, adminapi.CallMirrorFence, fence); err != nil {
		return nil, err
	}
	err = b.plan(ctx, o) // a client may have written just before the fence
	if err == nil {
		err = b.run(ctx)
	}
	if err != nil {
		return nil, refusef("the topics are fenced here: correct the cause and repeat the command, which continues, "+
			"or lift the fence with `millrace mirror unfence`", "%v", err)
	}
	return b.describe(), nil
}

func (b *copyBack) readState(ctx context.Context) (s returnState, err error) {
	if s.groups, err = groupOffsets(ctx, b.here); err != nil {
		return s, err
	}
	if s.here, err = boundsOf(ctx, b.here, b.topics...); err != nil {
		return s, err
	}
	s.there, err = boundsOf(ctx, b.source, b.topics...)
	return s, err
}

// plan reads both clusters and changes neither. It keeps an earlier plan if they are as they were.
func (b *copyBack) plan(ctx context.Context, o Options) error {
	there, err := b.source.Admin.Metadata(ctx, b.topics...)
	if err != nil {
		return err
	}
	if want := b.mirror.Mirror.Source.ClusterID; there.Cluster != want {
		return fmt.Errorf("the source's address leads to cluster %s instead of %s", there.Cluster, want)
	}
	state, err := b.readState(ctx)
	if err != nil || reflect.DeepEqual(state, b.state) {
		return err
	}
	b.state, b.report = state, Report{Partitions: []Range{}}
	b.listing = keyBudget{maxListedKeys, maxListedBytes}
	b.registry, b.partitions, b.movers, b.returning, b.used = nil, nil, nil, nil, nil
	if err := b.planRegistry(ctx); err != nil {
		return err
	}
	for _, id := range slices.SortedFunc(maps.Keys(state.here), comparePartitions) {
		if err := b.planPartition(ctx, id, there.Topics[id.Topic].ID); err != nil {
			return err
		}
	}
	for _, topic := range b.topics {
		if err := b.checkMovedKeys(ctx, topic); err != nil {
			return err
		}
	}
	b.compareRegistries(ctx)
	if !b.selects(catalog.SchemasTopic) {
		if slices.ContainsFunc(b.registry, func(c *schemaCopy) bool { return c.needed }) {
			return refusef("add "+catalog.SchemasTopic+" to --topics: the registry here is then read-only",
				"the records have schemas that were registered here since the failover")
		}
		b.registry = nil
	}
	if err := b.planGroups(ctx); err != nil {
		return err
	}
	if len(b.topics)+len(b.returning) == 0 {
		return &admin.Error{Kind: admin.NotFound, Message: "no such topic of the mirror has failed over"}
	}
	b.nameOmissions()
	if err := b.approveKeys(o); err != nil {
		return err
	}
	return b.report.approve(o)
}

func comparePartitions(a, b admin.TopicPartition) int {
	if a.Topic != b.Topic {
		return strings.Compare(a.Topic, b.Topic)
	}
	return int(a.Partition - b.Partition)
}

// planRegistry finds the schemas that the source lacks, also if _schemas is not selected: the records may need them.
func (b *copyBack) planRegistry(ctx context.Context) error {
	const name = catalog.SchemasTopic
	if len(b.topics) == 0 {
		return nil
	}
	i := slices.IndexFunc(b.mirror.Topics, func(t adminapi.MirrorTopic) bool { return t.Topic == name })
	if i < 0 {
		b.used = usedRefs{}
		return nil
	}
	if b.mirror.Topics[i].State != adminapi.MirrorFailedOver {
		return nil
	}
	c, err := b.readNewSchemas(ctx)
	switch {
	case err == nil:
		b.registry = append(b.registry, c)
	case b.selects(name):
		return err
	default:
		addOnce(&b.report.Risks, "the schema ids of the records cannot be checked (%v)", err)
	}
	return nil
}

func (b *copyBack) readNewSchemas(ctx context.Context) (*schemaCopy, error) {
	const name = catalog.SchemasTopic
	controller, err := b.here.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	history, err := admin.Call(ctx, b.here, controller, adminapi.CallMirrorHistory, &adminapi.MirrorHistoryRequest{Topics: []string{name}})
	if err != nil {
		return nil, err
	}
	bounds, err := boundsOf(ctx, b.here, name)
	if err != nil {
		return nil, err
	}
	cut, here := cutoverAt(history.Topics[name].Cutover, 0).end, bounds[admin.TopicPartition{Topic: name}]
	return planSchemaCopy(ctx, logRange{b.here, name, 0, max(cut, here.start), here.end}, b.source, cut)
}

func (b *copyBack) nameOmissions() {
	if len(b.topics) == 0 && b.groups != nil {
		return
	}
	if len(b.staying) > 0 {
		addOnce(&b.report.LeftOut, "the topics that --topics does not select: %s", strings.Join(b.staying, ", "))
	}
	addOnce(&b.report.LeftOut, "new topics, configs, ACLs and users")
}

func (b *copyBack) run(ctx context.Context) error {
	for _, c := range b.registry { // first, so that no consumer sees an unknown id
		if err := c.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", catalog.SchemasTopic, err)
		}
	}
	for _, p := range b.partitions {
		err := p.runWithGroups(ctx)
		if err == nil {
			err = p.recheckKeys(ctx, &b.report)
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", p.Topic, p.Partition, err)
		}
	}
	for _, m := range b.movers {
		if err := m.commit(ctx, b.source, m.Here); err != nil {
			return err
		}
	}
	return b.returnOwnership(ctx)
}

func (b *copyBack) describe() *Report {
	r := &b.report
	for _, c := range b.registry {
		c.describe(r)
	}
	for _, p := range b.partitions {
		r.Partitions = append(r.Partitions, p.Range)
	}
	for _, m := range b.allMoves() {
		r.Groups = append(r.Groups, m.MovedGroup)
		if m.Repeats > 0 {
			addOnce(&r.Problems, "%s:%d: group %q stays before a late write to the source, and will repeat at least %d records after it",
				m.Topic, m.Partition, m.Group, m.Repeats)
		}
	}
	return r
}
