package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/system/parallel"
)

// Group describes a group of any type with its members, offsets and lag.
type Group struct {
	Group       string `json:"group"`
	Type        string `json:"type"`
	State       string `json:"state"`
	Protocol    string `json:"protocol"`           // the protocol type; empty for a group that only commits offsets
	Assignor    string `json:"assignor,omitempty"` // for a classic group, the selected protocol
	Epoch       *int32 `json:"epoch,omitempty"`    // for a classic group the generation, if the broker reports it
	Coordinator int32  `json:"coordinator"`
	// Lag is the total over the partitions whose lag is known. LagIncomplete is set if there are others.
	Lag           int64                    `json:"lag"`
	LagIncomplete bool                     `json:"lagIncomplete"`
	Members       []GroupMember            `json:"members"`
	Partitions    []GroupPartition         `json:"partitions"`
	Explanation   *adminapi.GroupInfo      `json:"-"`
	Rebalances    []GroupRebalance         `json:"rebalances,omitempty"`
	Waiting       []adminapi.PendingMember `json:"waiting,omitempty"`
	// ReplayOf is the queue whose replay position the group holds. Such a group has no lag.
	ReplayOf string `json:"replayOf,omitempty"`
	// Removed is the total of the partitions' Removed. For a share group, AddQueueRemovals sets it.
	Removed int64 `json:"removed,omitempty"`
	// Uncommitted are the partitions that may have records but are not in Partitions, although others of their topic are.
	Uncommitted map[string][]int32 `json:"uncommitted,omitempty"`
	// DeniedTopics are assigned to members, but left out of Partitions, since the user may not describe them.
	DeniedTopics []string `json:"deniedTopics,omitempty"`
	// TopicsHidden takes the place of DeniedTopics in a front end that withholds their names.
	TopicsHidden bool `json:"topicsHidden,omitempty"`
	// MembersHidden is set if Members is empty because the group uses such a topic. Only DescribeVisibleGroup sets it.
	MembersHidden bool `json:"membersHidden,omitempty"`

	// unlisted are the partitions of Uncommitted, and the empty ones that are not in Partitions either.
	unlisted []GroupPartition
}

// GroupMember is a member of a group.
type GroupMember struct {
	Member   string             `json:"member"`
	Instance string             `json:"instance,omitempty"`
	Client   string             `json:"client"`
	Host     string             `json:"host"`
	Epoch    *int32             `json:"epoch,omitempty"`
	Classic  bool               `json:"classic,omitempty"` // a classic member of a KIP-848 group
	Assigned map[string][]int32 `json:"assigned"`
	Target   map[string][]int32 `json:"target,omitempty"` // the target assignment in a KIP-848 group
}

// GroupPartition is a partition that is assigned or has a committed offset.
type GroupPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Committed, End and Lag are -1 if absent or unknown. In a share group, Committed is the start offset and Lag counts the
	// unfinished records.
	Committed int64 `json:"committed"`
	End       int64 `json:"end"`
	Lag       int64 `json:"lag"`
	// Removed counts the offsets from Committed on whose records have been deleted. They are not part of Lag.
	Removed int64 `json:"removed,omitempty"`
	// Behind is the age in seconds of the first uncommitted record; nil if the broker does not report it.
	Behind *float64 `json:"behindSeconds,omitempty"`
	Member string   `json:"member,omitempty"`
	Client string   `json:"client,omitempty"`
	Host   string   `json:"host,omitempty"`
	Error  string   `json:"error,omitempty"`
	// Members is the number of members of a share group that the partition is assigned to.
	Members int `json:"members,omitempty"`
	// empty is set if the partition is known to have no records.
	empty bool
}

// lagUnknown reports whether the partition may have lag that Lag does not show.
func (p *GroupPartition) lagUnknown() bool { return p.Lag < 0 && !p.empty }

// GroupRebalance is a recent rebalance.
type GroupRebalance struct {
	At     time.Time `json:"at"`
	Epoch  int32     `json:"epoch"`
	Reason string    `json:"reason"`
}

// DescribeGroups describes several groups, and fails if any cannot be described.
func (k Client) DescribeGroups(ctx context.Context, names []string) ([]*Group, error) {
	return parallel.Map(names, func(name string) (*Group, error) { return k.describeWithRemovals(ctx, name) })
}

// DescribeAllGroups is DescribeGroups for the groups that the user can list, without those that are deleted meanwhile.
// After a failure it continues, and returns the other groups with the first error.
func (k Client) DescribeAllGroups(ctx context.Context) ([]*Group, error) {
	listed, failed := k.ListGroups(ctx, nil, nil)
	replies, err := parallel.Map(listed, func(summary GroupSummary) (reply[*Group], error) {
		if ctx.Err() != nil {
			return reply[*Group]{err: ctx.Err()}, nil
		}
		g, err := k.describeWithRemovals(ctx, summary.Group)
		return reply[*Group]{g, err}, nil
	})
	groups := []*Group{}
	for _, r := range replies {
		if r.err == nil {
			groups = append(groups, r.value)
		} else if !errors.Is(r.err, kerr.GroupIDNotFound) {
			failed = cmp.Or(failed, r.err)
		}
	}
	return groups, cmp.Or(failed, err)
}

func (k Client) describeWithRemovals(ctx context.Context, name string) (*Group, error) {
	g, err := k.DescribeVisibleGroup(ctx, name)
	if err == nil {
		k.AddQueueRemovals(ctx, g)
	}
	return g, err
}

// DescribeGroup returns a group with its committed offsets and lag.
func (k Client) DescribeGroup(ctx context.Context, name string) (*Group, error) {
	return k.describeGroup(ctx, name, k.findGroup)
}

// DescribeVisibleGroup is DescribeGroup, but sets MembersHidden instead of failing if the broker withholds the members.
func (k Client) DescribeVisibleGroup(ctx context.Context, name string) (*Group, error) {
	return k.describeGroup(ctx, name, k.findVisibleGroup)
}

func (k Client) describeGroup(
	ctx context.Context, name string, find func(context.Context, string) (*Group, error),
) (g *Group, err error) {
	if err = retryCoordinator(ctx, func() error {
		g, err = find(ctx, name)
		return err
	}); err != nil {
		return nil, GroupError{name, err}
	}
	for i := range g.Members {
		g.Members[i].Host = memberHost(g.Members[i].Host)
	}
	g.ReplayOf = k.FindReplayGroups(ctx, name)[name]
	if err := k.addGroupPartitions(ctx, g); err != nil {
		return nil, err
	}
	// Members that wait for their first assignment have partitions that are not listed yet.
	unassigned := len(g.Partitions) == 0 && len(g.Members) > 0 && g.State != "Stable"
	g.LagIncomplete = g.LagIncomplete || unassigned || len(g.Uncommitted) > 0 || g.Omissions() != "" ||
		slices.ContainsFunc(g.Partitions, func(p GroupPartition) bool { return p.lagUnknown() })
	g.LagIncomplete = g.LagIncomplete && g.ReplayOf == ""
	if t := g.Explanation; t != nil {
		for i := range t.Waiting {
			t.Waiting[i].Host = memberHost(t.Waiting[i].Host)
		}
		g.Epoch, g.Waiting = &t.Epoch, t.Waiting
		for _, r := range t.Rebalances {
			g.Rebalances = append(g.Rebalances, GroupRebalance{time.UnixMilli(r.At), r.Epoch, r.Reason})
		}
	}
	return g, nil
}

// memberHost removes the slash that Kafka's protocol has before a member's address.
func memberHost(host string) string { return strings.TrimPrefix(host, "/") }

// findGroup describes a group of any type, without its partitions.
func (k Client) findGroup(ctx context.Context, name string) (*Group, error) {
	coordinator, err := k.coordinator(ctx, name)
	if err != nil {
		return nil, err
	}
	g, err := k.describeClassic(ctx, name, coordinator)
	if errors.Is(err, kerr.GroupIDNotFound) {
		report := g.Explanation
		if g, err = k.describeOther(ctx, name, coordinator, report); err == nil {
			g.Explanation = report
		}
	}
	return g, err
}

// describeOther describes a group that is not a classic one. report is the broker's explanation, if it sends one.
func (k Client) describeOther(ctx context.Context, name string, coordinator int32, report *adminapi.GroupInfo) (g *Group, err error) {
	kind := ""
	if report != nil {
		kind = report.Type
	} else if kind, err = k.listedType(ctx, name, coordinator); err != nil {
		return nil, err
	}
	switch kind {
	case "share":
		return k.describeShare(ctx, name, coordinator)
	case "streams":
		return k.describeStreams(ctx, name, coordinator)
	}
	g, err = k.describeConsumer(ctx, name, coordinator)
	if errors.Is(err, kerr.UnsupportedVersion) || LacksRequest(err) { // Kafka 3 has only classic groups
		return nil, kerr.GroupIDNotFound
	}
	return g, err
}

// addGroupPartitions adds the committed offsets, end offsets and owners of the group's partitions.
func (k Client) addGroupPartitions(ctx context.Context, g *Group) error {
	if g.Type == "share" {
		return k.addSharePartitions(ctx, g)
	}
	committed, err := k.Admin.FetchOffsets(ctx, g.Group)
	if err != nil {
		return GroupError{g.Group, fmt.Errorf("fetching committed offsets: %w", err)}
	}
	at := map[string]map[int32]*GroupPartition{}
	add := func(topic string, partition int32) *GroupPartition {
		if at[topic] == nil {
			at[topic] = map[int32]*GroupPartition{}
		}
		if at[topic][partition] == nil {
			at[topic][partition] = &GroupPartition{Topic: topic, Partition: partition, Committed: -1, End: -1, Lag: -1}
		}
		return at[topic][partition]
	}
	for topic, list := range committed {
		for partition, o := range list {
			p := add(topic, partition)
			p.Committed = o.At
			if o.Err != nil {
				p.Error = partitionTrouble(o.Err)
			}
		}
	}
	for _, m := range g.Members {
		for topic, list := range m.Assigned {
			for _, partition := range list {
				p := add(topic, partition)
				p.Member, p.Client, p.Host = m.Member, m.Client, m.Host
			}
		}
	}
	ends, absent, err := k.visibleEnds(ctx, g, sortedKeys(at))
	if err != nil {
		return err
	}
	for _, topic := range g.DeniedTopics {
		delete(at, topic)
	}
	for topic, partitions := range at {
		for _, p := range partitions {
			end, ok := ends.Lookup(topic, p.Partition)
			switch {
			case !ok:
				p.Error = absent
			case end.Err != nil:
				p.Error = partitionTrouble(end.Err)
			default:
				p.End = end.Offset
			}
			g.Partitions = append(g.Partitions, *p)
		}
	}
	slices.SortFunc(g.Partitions, compareGroupPartitions)
	if g.ReplayOf != "" {
		return nil
	}
	k.addLag(ctx, g)
	k.addUncommitted(ctx, g, ends, func(topic string, partition int32) bool { return at[topic][partition] != nil })
	g.LagIncomplete = absent == leaderSilent
	return nil
}

// addUncommitted sets g.Uncommitted, and marks the empty partitions of g.
func (k Client) addUncommitted(ctx context.Context, g *Group, ends kadm.ListedOffsets, listed func(string, int32) bool) {
	all := slices.Clone(g.Partitions)
	ends.Each(func(o kadm.ListedOffset) {
		if o.Partition < 0 || listed(o.Topic, o.Partition) {
			return
		}
		p := GroupPartition{Topic: o.Topic, Partition: o.Partition, Committed: -1, End: -1, Lag: -1}
		if o.Err == nil {
			p.End = o.Offset
		} else {
			p.Error = partitionTrouble(o.Err)
		}
		all = append(all, p)
	})
	k.markEmpty(ctx, all)
	g.Uncommitted = map[string][]int32{}
	g.unlisted = all[copy(g.Partitions, all):]
	for _, p := range g.unlisted {
		if p.lagUnknown() {
			g.Uncommitted[p.Topic] = append(g.Uncommitted[p.Topic], p.Partition)
		}
	}
	for _, partitions := range g.Uncommitted {
		slices.Sort(partitions)
	}
}

// visibleEnds is reachableEnds for the topics of a group. It sets g.DeniedTopics, because the assignments of a classic
// group name all of its topics.
func (k Client) visibleEnds(ctx context.Context, g *Group, topics []string) (kadm.ListedOffsets, string, error) {
	ends, absent, err := k.reachableEnds(ctx, topics)
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return ends, absent, err
	}
	if g.DeniedTopics, err = k.deniedTopics(ctx, topics, kmsg.ACLOperationDescribe); err != nil {
		return nil, "", err
	}
	denied := func(topic string) bool { return slices.Contains(g.DeniedTopics, topic) }
	return k.reachableEnds(ctx, slices.DeleteFunc(topics, denied))
}

const leaderSilent = "the leader did not respond"

// partitionTrouble says why a figure of a partition is missing.
func partitionTrouble(err error) string {
	switch {
	case errors.Is(err, kerr.LeaderNotAvailable):
		return "the partition has no leader"
	case errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.RequestTimedOut):
		return leaderSilent
	}
	return err.Error()
}

// reachableEnds lists the end offsets of topics, without those whose leader does not respond. absent is the reason to give for a
// partition that ends lacks.
func (k Client) reachableEnds(ctx context.Context, topics []string) (ends kadm.ListedOffsets, absent string, err error) {
	if len(topics) == 0 { // the client library would list all topics
		return nil, "", nil
	}
	limited, cancel := optionalContext(ctx)
	defer cancel()
	ends, err = k.Admin.ListEndOffsets(limited, topics...)
	_, partial := errors.AsType[*kadm.ShardErrors](err)
	switch {
	case err == nil:
		return ends, "the topic or partition does not exist", nil
	case ctx.Err() == nil && (partial || limited.Err() != nil):
		return ends, leaderSilent, nil
	}
	return nil, "", fmt.Errorf("listing end offsets: %w", err)
}
