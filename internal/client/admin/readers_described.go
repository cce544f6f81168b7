package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// maxDescribedGroups limits the groups that addDescribedReaders describes, each with several requests. describedAtOnce of them
// are in flight.
const maxDescribedGroups, describedAtOnce = 200, 16

// addDescribedReaders finds readers with Kafka's APIs, for Apache Kafka and for releases without adminapi.CallReaders.
func (k Client) addDescribedReaders(ctx context.Context, all readerSet) {
	all.unknown("mirrors, and groups that you may not describe, since a broker does not report readers")
	for topic, lag := range k.TableLags(ctx, sortedKeys(all), optionalTimeout) {
		all.add(topic, adminapi.Reader{Kind: adminapi.ReaderTable, Name: topic, Active: true, Lag: max(lag, 0), LagIncomplete: lag < 0})
	}
	listing, cancel := optionalContext(ctx)
	defer cancel()
	groups, err := k.ListGroups(listing, nil, nil)
	if err != nil {
		all.unknown("groups, since they could not be listed: %v", human.RootCause(err))
		return
	}
	indexes, slots := make([]int32, min(len(groups), maxDescribedGroups)), make(chan struct{}, describedAtOnce)
	for i := range indexes {
		indexes[i] = int32(i)
	}
	missing := len(groups)
	for _, r := range askEach(ctx, indexes, func(ctx context.Context, i int32) (*Group, error) {
		slots <- struct{}{}
		defer func() { <-slots }()
		return k.DescribeGroup(ctx, groups[i].Group)
	}) {
		if r.err == nil {
			all.addGroup(r.value)
		}
		if r.err == nil || errors.Is(r.err, kerr.GroupIDNotFound) {
			missing--
		}
	}
	if missing > 0 {
		all.unknown("%d of %d groups, which were not described", missing, len(groups))
	}
}

// addGroup adds a group to the topics in which it has offsets or assigned partitions.
func (s readerSet) addGroup(g *Group) {
	kinds := map[string]adminapi.ReaderKind{"share": adminapi.ReaderShareGroup, "streams": adminapi.ReaderStreamsGroup}
	byTopic := map[string]adminapi.Reader{}
	for _, p := range g.Partitions {
		r := byTopic[p.Topic]
		r.Lag, r.LagIncomplete = r.Lag+max(p.Lag, 0), r.LagIncomplete || p.lagUnknown() || len(g.Uncommitted[p.Topic]) > 0
		byTopic[p.Topic] = r
	}
	for topic, r := range byTopic {
		r.Kind, r.Name = cmp.Or(kinds[g.Type], adminapi.ReaderConsumerGroup), g.Group
		r.Active = slices.ContainsFunc(g.Members, func(m GroupMember) bool { return len(m.Assigned[topic]) > 0 })
		s.add(topic, r)
	}
}
