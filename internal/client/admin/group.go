package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// GroupSummary is a group as it is listed.
type GroupSummary struct {
	Group       string `json:"group"`
	Type        string `json:"type"`
	State       string `json:"state"`
	Protocol    string `json:"protocol"` // the protocol type; empty for a group that only commits offsets
	Coordinator int32  `json:"coordinator"`
}

// ListGroups lists the groups of all brokers. It fails if any broker does not respond, rather than return an incomplete list.
func (k Client) ListGroups(ctx context.Context, states, types []string) ([]GroupSummary, error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.StatesFilter, q.TypesFilter = states, types
	groups := []GroupSummary{}
	for _, shard := range k.Kafka.RequestSharded(ctx, q) {
		if shard.Err != nil {
			return nil, fmt.Errorf("listing the groups of broker %d: %w", shard.Meta.NodeID, shard.Err)
		}
		a := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
			return nil, fmt.Errorf("listing the groups of broker %d: %w", shard.Meta.NodeID, err)
		}
		groups = append(groups, listedGroups(a, shard.Meta.NodeID)...)
	}
	slices.SortFunc(groups, compareGroups)
	return groups, nil
}

func listedGroups(a *kmsg.ListGroupsResponse, coordinator int32) (groups []GroupSummary) {
	for _, g := range a.Groups {
		groups = append(groups, GroupSummary{g.Group, g.GroupType, g.GroupState, g.ProtocolType, coordinator})
	}
	return groups
}

func compareGroups(a, b GroupSummary) int { return strings.Compare(a.Group, b.Group) }

// DeleteGroups deletes groups. If only some fail, it returns the result together with the first error.
func (k Client) DeleteGroups(ctx context.Context, names []string, ifExists bool) (*Deletion, error) {
	responses, err := k.Admin.DeleteGroups(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("deleting groups: %w", err)
	}
	d := &Deletion{Deleted: []string{}}
	for _, name := range names {
		switch failed := responses[name].Err; {
		case failed == nil:
			d.Deleted = append(d.Deleted, name)
		case errors.Is(failed, kerr.GroupIDNotFound) && ifExists:
			d.Missing = append(d.Missing, name)
		case err == nil:
			err = k.discardError(ctx, name, failed)
		}
	}
	return d, err
}

// coordinator finds a group's coordinator, retrying while the offsets topic is being created.
func (k Client) coordinator(ctx context.Context, group string) (node int32, err error) {
	err = retryCoordinator(ctx, func() error {
		r, ok := k.Admin.FindGroupCoordinators(ctx, group)[group]
		if !ok {
			return fmt.Errorf("finding the coordinator: %w", kerr.CoordinatorNotAvailable)
		}
		node = r.NodeID
		return r.Err
	})
	return node, err
}

// describeClassic describes a group of the classic protocol. For other groups the error is GROUP_ID_NOT_FOUND, and only
// Explanation is set, if the broker sends it. The request goes directly to the coordinator, so that it keeps the tagged field
// that asks for the explanation.
func (k Client) describeClassic(ctx context.Context, name string, coordinator int32) (*Group, error) {
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Groups = []string{name}
	q.UnknownTags.Set(adminapi.TellTag, []byte{1}) // true
	g := &Group{Group: name, Type: "classic", Coordinator: coordinator, Members: []GroupMember{}, Partitions: []GroupPartition{}}
	response, err := k.toBroker(coordinator).Request(ctx, q)
	if err != nil {
		return g, err
	}
	a := response.(*kmsg.DescribeGroupsResponse)
	if len(a.Groups) != 1 {
		return g, fmt.Errorf("the broker described %d groups instead of one", len(a.Groups))
	}
	d := &a.Groups[0]
	d.UnknownTags.Each(func(tag uint32, value []byte) {
		// The value is compact bytes, which begin with their length.
		if _, n := binary.Uvarint(value); tag == adminapi.TellTag && n > 0 {
			var report adminapi.GroupInfo
			if json.Unmarshal(value[n:], &report) == nil {
				g.Explanation = &report
			}
		}
	})
	if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
		return g, err
	}
	if d.State == "Dead" { // before version 6: the group does not exist, or is of another type
		return g, kerr.GroupIDNotFound
	}
	g.State, g.Protocol, g.Assignor = d.State, d.ProtocolType, d.Protocol
	for _, m := range d.Members {
		instance := ""
		if m.InstanceID != nil {
			instance = *m.InstanceID
		}
		described := GroupMember{Member: m.MemberID, Instance: instance, Client: m.ClientID, Host: m.ClientHost, Assigned: map[string][]int32{}}
		var assigned kmsg.ConsumerMemberAssignment
		if d.ProtocolType == "consumer" && len(m.MemberAssignment) > 0 && assigned.ReadFrom(m.MemberAssignment) == nil {
			for _, t := range assigned.Topics {
				described.Assigned[t.Topic] = append(described.Assigned[t.Topic], t.Partitions...)
			}
		}
		g.Members = append(g.Members, described)
	}
	return g, nil
}

// describeConsumer describes a group of the consumer protocol.
func (k Client) describeConsumer(ctx context.Context, name string, coordinator int32) (*Group, error) {
	all, err := k.Admin.DescribeConsumerGroups(ctx, name)
	if err != nil {
		return nil, err
	}
	d := all[name]
	if d.Err != nil {
		return nil, d.Err
	}
	epoch := d.Epoch
	g := &Group{Group: name, Type: "consumer", State: d.State, Protocol: "consumer", Assignor: d.AssignorName, Epoch: &epoch,
		Coordinator: coordinator, Members: []GroupMember{}, Partitions: []GroupPartition{}}
	for _, m := range d.Members {
		instance := ""
		if m.InstanceID != nil {
			instance = *m.InstanceID
		}
		epoch := m.MemberEpoch
		g.Members = append(g.Members, GroupMember{Member: m.MemberID, Instance: instance, Client: m.ClientID, Host: m.ClientHost, Epoch: &epoch,
			Classic: m.MemberType == 0, Assigned: partitionLists(m.Assignment), Target: partitionLists(m.TargetAssignment)})
	}
	return g, nil
}
