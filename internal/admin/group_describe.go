package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/node"
)

// Group is what group describe prints about one group.
type Group struct {
	Group       string `json:"group"`
	Type        string `json:"type"`
	State       string `json:"state"`
	Protocol    string `json:"protocol"`           // the protocol type; empty: a group that only commits offsets
	Assignor    string `json:"assignor,omitempty"` // of a consumer group; of a classic one the protocol that was chosen
	Epoch       *int32 `json:"epoch,omitempty"`    // of a consumer group, or the generation if the broker tells it
	Coordinator int32  `json:"coordinator"`
	// Lag is the sum of the partitions' where it is known.
	Lag         int64             `json:"lag"`
	Members     []GroupMember     `json:"members"`
	Partitions  []GroupPartition  `json:"partitions"`
	Explanation *node.ToldGroup   `json:"-"`
	Rebalances  []GroupRebalance  `json:"rebalances,omitempty"`
	Waiting     []node.ToldWaiter `json:"waiting,omitempty"`
}

// GroupMember is a member of it.
type GroupMember struct {
	Member   string             `json:"member"`
	Instance string             `json:"instance,omitempty"`
	Client   string             `json:"client"`
	Host     string             `json:"host"`
	Epoch    *int32             `json:"epoch,omitempty"`
	Classic  bool               `json:"classic,omitempty"` // in a consumer group: it speaks the classic protocol
	Assigned map[string][]int32 `json:"assigned"`
	Target   map[string][]int32 `json:"target,omitempty"` // in a consumer group: what it shall have
}

// GroupPartition is a partition that the group has committed an offset of, or that a member has.
type GroupPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Committed, End and Lag are -1 when there is none or it is not known.
	Committed int64 `json:"committed"`
	End       int64 `json:"end"`
	Lag       int64 `json:"lag"`
	// Behind is the age in seconds of the first record that is not committed; nil when the broker does not tell it.
	Behind *float64 `json:"behindSeconds,omitempty"`
	Member string   `json:"member,omitempty"`
	Client string   `json:"client,omitempty"`
	Host   string   `json:"host,omitempty"`
	Error  string   `json:"error,omitempty"`
}

// GroupRebalance is one of the last rebalances.
type GroupRebalance struct {
	At     time.Time `json:"at"`
	Epoch  int32     `json:"epoch"`
	Reason string    `json:"reason"`
}

func (k Client) DescribeGroups(ctx context.Context, names []string) ([]Group, error) {
	groups := []Group{}
	for _, name := range names {
		g, err := k.DescribeGroup(ctx, name)
		if err != nil {
			return nil, err
		}
		groups = append(groups, *g)
	}
	return groups, nil
}

// DescribeGroup asks the group's coordinator about it, and the partitions' leaders where they end.
func (k Client) DescribeGroup(ctx context.Context, name string) (g *Group, err error) {
	if err = retryCoordinator(ctx, func() error { g, err = k.findGroup(ctx, name); return err }); err != nil {
		return nil, GroupError{name, err}
	}
	if err := k.addGroupPartitions(ctx, g); err != nil {
		return nil, err
	}
	if t := g.Explanation; t != nil {
		g.Epoch, g.Waiting = &t.Epoch, t.Waiting
		for _, r := range t.Rebalances {
			g.Rebalances = append(g.Rebalances, GroupRebalance{time.UnixMilli(r.At), r.Epoch, r.Reason})
		}
	}
	return g, nil
}

// findGroup describes a group of either protocol, without its partitions.
func (k Client) findGroup(ctx context.Context, name string) (*Group, error) {
	coordinator, err := k.coordinator(ctx, name)
	if err != nil {
		return nil, err
	}
	g, err := k.describeClassic(ctx, name, coordinator)
	if errors.Is(err, kerr.GroupIDNotFound) {
		told := g.Explanation
		if g, err = k.describeConsumer(ctx, name, coordinator); err == nil {
			g.Explanation = told
		}
	}
	return g, err
}

// addGroupPartitions puts in what the group has committed, where the partitions end, and who reads them.
func (k Client) addGroupPartitions(ctx context.Context, g *Group) error {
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
			if p.Committed = o.At; o.Err != nil {
				p.Error = o.Err.Error()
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
	topics := sortedKeys(at)
	if len(topics) == 0 {
		return nil
	}
	ends, err := k.Admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return fmt.Errorf("listing end offsets: %w", err)
	}
	for _, topic := range topics {
		for _, p := range at[topic] {
			end, ok := ends.Lookup(topic, p.Partition)
			switch {
			case !ok:
				p.Error = "the topic or partition does not exist"
			case end.Err != nil:
				p.Error = end.Err.Error()
			default:
				p.End = end.Offset
			}
			p.computeLag(g.Explanation)
			if p.Lag > 0 {
				g.Lag += p.Lag
			}
			g.Partitions = append(g.Partitions, *p)
		}
	}
	slices.SortFunc(g.Partitions, func(a, b GroupPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return nil
}

// computeLag computes what is not yet committed. Where the broker tells how old that is, both numbers are of one moment, but
// that may be a little before the end was asked for.
func (p *GroupPartition) computeLag(told *node.ToldGroup) {
	if p.Committed >= 0 && p.End >= 0 {
		p.Lag = max(p.End-p.Committed, 0)
	}
	if told == nil || p.Lag < 0 {
		return
	}
	for _, l := range told.Lag {
		if l.Topic == p.Topic && l.Partition == p.Partition && l.Committed == p.Committed && l.Seconds >= 0 {
			behind := l.Seconds
			p.Behind = &behind
		}
	}
}
