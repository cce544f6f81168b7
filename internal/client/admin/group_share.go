package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
)

// GroupType returns classic, consumer, share or streams, or "" if the group does not exist.
func (k Client) GroupType(ctx context.Context, name string) (string, error) {
	var g *Group
	err := retryCoordinator(ctx, func() (err error) {
		g, err = k.findVisibleGroup(ctx, name)
		return err
	})
	switch {
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.UnsupportedVersion):
		return "", nil
	case err != nil:
		return "", GroupError{name, err}
	}
	return g.Type, nil
}

// NotShareGroup returns the error for a group of another type.
func NotShareGroup(name, kind string) error {
	return &Error{Kind: Rejected, Message: fmt.Sprintf("group %s is a %s group, not a share group", human.OneLine(name), kind),
		Hint: "groups of all types share their names; see `millrace group describe " + human.ShellArgument(name, "GROUP") + "`"}
}

// listedType returns the type of a share or streams group, and "" for others.
func (k Client) listedType(ctx context.Context, name string, coordinator int32) (string, error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.TypesFilter = []string{"share", "streams"}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(coordinator)))
	if err != nil {
		return "", err
	}
	for _, g := range a.Groups {
		if g.Group == name {
			return strings.ToLower(g.GroupType), nil
		}
	}
	return "", kerr.ErrorForCode(a.ErrorCode)
}

func (k Client) describeShare(ctx context.Context, name string, coordinator int32) (*Group, error) {
	all, err := k.Admin.DescribeShareGroups(ctx, name)
	if err != nil {
		return nil, err
	}
	d := all[name]
	if d.Err != nil {
		return nil, d.Err
	}
	g := &Group{Group: name, Type: "share", State: d.GroupState, Protocol: "share", Assignor: d.Assignor, Epoch: &d.GroupEpoch,
		Coordinator: coordinator, Members: []GroupMember{}, Partitions: []GroupPartition{}}
	for _, m := range d.Members {
		g.Members = append(g.Members, GroupMember{Member: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Epoch: &m.MemberEpoch,
			Assigned: partitionLists(m.Assignment)})
	}
	return g, nil
}

// shareOffsets returns the start offsets and the lag of a share group.
func (k Client) shareOffsets(ctx context.Context, name string) (kadm.ShareOffsets, error) {
	all, err := k.Admin.DescribeShareGroupOffsets(ctx, name)
	if err == nil {
		err = all[name].Err
	}
	if err != nil {
		return nil, GroupError{name, fmt.Errorf("fetching start offsets: %w", err)}
	}
	return all[name].Offsets, nil
}

// addSharePartitions is addGroupPartitions for a share group.
func (k Client) addSharePartitions(ctx context.Context, g *Group) error {
	offsets, err := k.shareOffsets(ctx, g.Group)
	if err != nil || len(offsets) == 0 {
		return err
	}
	ends, absent, err := k.reachableEnds(ctx, sortedKeys(offsets))
	if err != nil {
		return err
	}
	members := map[TopicPartition]int{}
	for _, m := range g.Members {
		for topic, list := range m.Assigned {
			for _, index := range list {
				members[TopicPartition{topic, index}]++
			}
		}
	}
	for _, topic := range sortedKeys(offsets) {
		for _, index := range sortedPartitions(offsets[topic]) {
			o := offsets[topic][index]
			p := GroupPartition{Topic: topic, Partition: index, Committed: -1, Lag: -1, Members: members[TopicPartition{topic, index}]}
			p.End, err = LookupOffset(ends, topic, index)
			_, listed := ends.Lookup(topic, index)
			switch {
			case o.Err != nil:
				p.Error = partitionTrouble(o.Err)
			case !listed:
				p.Error = absent
			case err != nil:
				p.Error = partitionTrouble(err)
			}
			if o.Err == nil && o.StartOffset >= 0 {
				p.Committed, p.Lag = o.StartOffset, o.Lag
			}
			g.Lag, g.Partitions = g.Lag+max(p.Lag, 0), append(g.Partitions, p)
		}
	}
	k.markEmpty(ctx, g.Partitions)
	return nil
}

// shareLag is the lag of a share group in some partitions.
type shareLag struct {
	// records is the sum over the partitions whose lag is known, and known their number.
	records int64
	known   int
	// partial is set if a leader did not respond, or the group has not begun to read a partition.
	partial bool
}

func (l shareLag) incomplete() bool { return l.partial || l.known == 0 }

// sumShareLag adds up the lag in the partitions of topics.
func sumShareLag(topics ...map[int32]kadm.ShareOffset) (sum shareLag) {
	for _, partitions := range topics {
		for _, o := range partitions {
			if o.Err == nil && o.StartOffset >= 0 && o.Lag >= 0 {
				sum.records += o.Lag
				sum.known++
			} else {
				sum.partial = true
			}
		}
	}
	return sum
}

// optionalShareOffsets describes the offsets of share groups. A group that cannot be described in time is absent.
func (k Client) optionalShareOffsets(ctx context.Context, groups []string) kadm.DescribedShareGroupsOffsets {
	if len(groups) == 0 {
		return nil
	}
	limited, cancel := optionalContext(ctx)
	defer cancel()
	described, _ := k.Admin.DescribeShareGroupOffsets(limited, groups...)
	k.settleUnread(ctx, described)
	return described
}

// settleUnread gives a lag of 0 to the empty partitions that a group has not begun to read. Lists then have the total
// of DescribeGroup, which does not count those as unknown either.
func (k Client) settleUnread(ctx context.Context, described kadm.DescribedShareGroupsOffsets) {
	var unread []GroupPartition
	var owners []kadm.ShareOffsets
	topics := map[string]bool{}
	for _, d := range described {
		for topic, partitions := range d.Offsets {
			for index, o := range partitions {
				if o.Err == nil && min(o.StartOffset, o.Lag) < 0 {
					unread = append(unread, GroupPartition{Topic: topic, Partition: index, Lag: -1})
					owners, topics[topic] = append(owners, d.Offsets), true
				}
			}
		}
	}
	ends, _, _ := k.reachableEnds(ctx, sortedKeys(topics)) // without its end, the lag of a partition stays unknown
	for i, p := range unread {
		unread[i].End, _ = LookupOffset(ends, p.Topic, p.Partition)
	}
	k.markEmpty(ctx, unread)
	for i, p := range unread {
		if p.empty {
			o := owners[i][p.Topic][p.Partition]
			o.StartOffset, o.Lag = p.End, 0
			owners[i][p.Topic][p.Partition] = o
		}
	}
}

// ShareLags returns the lag of share groups, with the seconds unknown.
func (k Client) ShareLags(ctx context.Context, groups []string) map[string]GroupLag {
	all, described := map[string]GroupLag{}, k.optionalShareOffsets(ctx, groups)
	for _, name := range groups {
		d, ok := described[name]
		sum := GroupLag{Group: name, Seconds: -1, Incomplete: !ok || d.Err != nil}
		for _, partitions := range d.Offsets {
			lag := sumShareLag(partitions)
			sum.Records += lag.records
			sum.Incomplete = sum.Incomplete || lag.incomplete()
		}
		all[name] = sum
	}
	return all
}

// currentOffsets returns the committed offsets of a group, or the start offsets of a share group.
func (k Client) currentOffsets(ctx context.Context, group string) (kadm.OffsetResponses, error) {
	kind, err := k.GroupType(ctx, group)
	if err != nil {
		return nil, err
	}
	if kind != "share" {
		committed, err := k.Admin.FetchOffsets(ctx, group)
		if err != nil {
			return nil, GroupError{group, fmt.Errorf("fetching committed offsets: %w", err)}
		}
		return committed, nil
	}
	offsets, err := k.shareOffsets(ctx, group)
	current := kadm.OffsetResponses{}
	for topic, list := range offsets {
		for index, o := range list {
			current.Add(kadm.OffsetResponse{Topic: topic, Partition: index, At: o.StartOffset, Err: o.Err})
		}
	}
	return current, err
}

// CommitShareReset sets the start offsets of a share group, which it creates if necessary.
func (k Client) CommitShareReset(ctx context.Context, group string, plan []OffsetReset) error {
	responses, err := k.Admin.AlterShareGroupOffsets(ctx, group, resetOffsets(plan))
	if err != nil {
		return k.discardError(ctx, group, k.nameDenied(ctx, err, planTopics(plan), kmsg.ACLOperationRead))
	}
	for _, r := range plan {
		if err, ok := responses[r.Topic][r.Partition]; !ok {
			return GroupError{group, fmt.Errorf("the response omits %s-%d", r.Topic, r.Partition)}
		} else if err != nil {
			return TopicError{Topic: r.Topic, Err: err}
		}
	}
	return nil
}

// deleteShareOffsets is DeleteOffsets for a share group, whose offsets are deleted by topic.
func (k Client) deleteShareOffsets(ctx context.Context, group string, selectors []string, chosen map[string][]int32) ([]DeletedOffset, error) {
	if slices.ContainsFunc(selectors, func(s string) bool { return strings.Contains(s, ":") }) {
		return nil, &Error{Kind: Invalid, Message: "the offsets of a share group are deleted for whole topics", Hint: "omit the partitions"}
	}
	responses, err := k.Admin.DeleteShareGroupOffsets(ctx, group, sortedKeys(chosen)...)
	if err != nil {
		return nil, k.discardError(ctx, group, err)
	}
	done := []DeletedOffset{}
	for _, topic := range sortedKeys(chosen) {
		switch failed := responses[topic]; {
		case failed == nil:
			for _, index := range chosen[topic] {
				done = append(done, DeletedOffset{topic, index})
			}
		case err != nil:
		case errors.Is(failed, kerr.UnknownTopicOrPartition):
			err = &Error{Kind: NotFound, Message: "group " + human.OneLine(group) + " has no offsets in topic " + topic}
		default:
			err = TopicError{Topic: topic, Err: failed}
		}
	}
	return done, err
}
