package source

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
)

// Group is a group of the source with its committed offsets.
type Group struct {
	ID string
	// Active means that it has members, or that State is empty because the source has not told it.
	Active bool
	State  string
	// ProtocolType is empty for a group that has only ever committed offsets.
	ProtocolType string
	Coordinator  string
	// Share groups have their start offsets in Offsets. Their sorted Topics include those without a start offset.
	Share   bool
	Offsets []Offset
	Topics  []string
}

// Offset is a committed offset.
type Offset struct {
	Topic     string
	Partition int32
	Offset    int64
	Metadata  string
	// Unstable means that a transaction is about to change it. Offset is then -1.
	Unstable bool
	// Assumed means that the group has not committed it: the mirror has derived where it starts.
	Assumed bool
	// Lag is the number of offsets that a share group has not finished, or -1 if the source does not say.
	Lag int64
}

const describeGroups = "DESCRIBE on the groups that --exclude-groups does not leave out"

// Groups returns the selected groups that a broker coordinates. With stable, offsets that a transaction is changing
// are marked. After an error it returns those that it could read.
func (c *Client) Groups(broker string, selects func(string) bool, stable bool) (all []Group, failure error) {
	listed, err := ask[*wire.ListGroupsResponse](c, broker, wire.NewListGroupsRequest())
	if err != nil {
		return nil, err
	}
	all, err = c.shareGroups(broker, listed.Groups, selects)
	failure = cmp.Or(Check(listed.ErrorCode, describeGroups), err)
	groups := slices.DeleteFunc(listed.Groups, func(g wire.ListGroupsResponseListedGroup) bool {
		return g.ProtocolType == shareProtocol || !selects(g.GroupId)
	})
	perRequest := 1
	if c.speaks(broker, wire.KeyOffsetFetch, 8) {
		perRequest = 200
	}
	for some := range slices.Chunk(groups, perRequest) {
		q := &wire.OffsetFetchRequest{GroupId: some[0].GroupId, RequireStable: stable}
		states, types := map[string]string{}, map[string]string{}
		for _, g := range some {
			q.Groups = append(q.Groups, wire.OffsetFetchRequestGroup{GroupId: g.GroupId, MemberEpoch: -1})
			states[g.GroupId], types[g.GroupId] = g.GroupState, g.ProtocolType
		}
		a, err := ask[*wire.OffsetFetchResponse](c, broker, q)
		if err == nil && stable && some[0].GroupState == "" { // before Kafka 2.6
			states[q.GroupId], err = c.groupState(broker, q.GroupId)
		}
		if err != nil {
			return all, err
		}
		if len(a.Groups) == 0 {
			a.Groups = []wire.OffsetFetchResponseGroup{singleGroup(q.GroupId, a)}
		}
		for _, g := range a.Groups {
			group, err := groupOf(g, states[g.GroupId])
			group.State, group.ProtocolType, group.Coordinator = states[g.GroupId], types[g.GroupId], broker
			all = append(all, group)
			failure = cmp.Or(failure, err)
		}
	}
	return all, failure
}

func (c *Client) groupState(broker, id string) (string, error) {
	a, err := ask[*wire.DescribeGroupsResponse](c, broker, &wire.DescribeGroupsRequest{Groups: []string{id}})
	if err != nil || len(a.Groups) == 0 {
		return "", cmp.Or(err, errOmitted)
	}
	return a.Groups[0].GroupState, Check(a.Groups[0].ErrorCode, describeGroups)
}

// singleGroup converts a response from before version 8.
func singleGroup(id string, a *wire.OffsetFetchResponse) wire.OffsetFetchResponseGroup {
	g := wire.OffsetFetchResponseGroup{GroupId: id, ErrorCode: a.ErrorCode}
	for _, t := range a.Topics {
		topic := wire.OffsetFetchResponseTopics{Name: t.Name}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, wire.OffsetFetchResponsePartitions(p))
		}
		g.Topics = append(g.Topics, topic)
	}
	return g
}

// groupOf returns a group's committed and unstable offsets, along with the first error of the others.
func groupOf(g wire.OffsetFetchResponseGroup, state string) (Group, error) {
	group := Group{ID: g.GroupId, Active: hasMembers(state)}
	code := g.ErrorCode
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			unstable := p.ErrorCode == wire.ErrUnstableOffsetCommit
			if unstable || p.CommittedOffset >= 0 {
				group.Offsets = append(group.Offsets, Offset{
					Topic: t.Name, Partition: p.PartitionIndex, Offset: p.CommittedOffset, Metadata: text(p.Metadata), Unstable: unstable,
				})
			} else {
				code = cmp.Or(code, p.ErrorCode)
			}
		}
	}
	if code == wire.ErrNone || code == wire.ErrGroupIdNotFound {
		return group, nil
	}
	return group, fmt.Errorf("group %q: %w", g.GroupId, Check(code, describeGroups))
}

func hasMembers(state string) bool { return state != "Empty" && state != "Dead" }

// Finished asks a Millrace source which offsets a share group has finished above the start offset that Groups has returned.
func (c *Client) Finished(at *Cluster, id string, start Offset) (all []adminapi.OffsetRange, _ error) {
	partitions := at.Topic(start.Topic).Partitions
	if int(start.Partition) >= len(partitions) || partitions[start.Partition].Leader == "" {
		return nil, Error{Code: wire.ErrLeaderNotAvailable}
	}
	q := &adminapi.MirrorQueueRequest{Queue: adminapi.QueueID{Group: []byte(id), Topic: start.Topic, Partition: start.Partition}}
	for {
		page, err := adminapi.CallMirrorQueue.Invoke(c.AdminAt(partitions[start.Partition].Leader), q)
		if err != nil {
			return nil, err
		}
		if page.Start >= 0 && page.Start != start.Offset {
			return nil, errors.New("its start offset is still changing at the source")
		}
		all = append(all, page.Finished...)
		if !page.More || len(page.Finished) == 0 {
			return all, nil
		}
		q.From = all[len(all)-1].End
	}
}

// OffsetsOf asks a group's coordinator for its offsets. Unlike a listing, that tells a deleted group from a hidden one.
func (c *Client) OffsetsOf(at *Cluster, id string) (_ []Offset, failure error) {
	q := &wire.OffsetFetchRequest{GroupId: id, Groups: []wire.OffsetFetchRequestGroup{{GroupId: id, MemberEpoch: -1}}}
	for _, broker := range at.Brokers {
		a, err := ask[*wire.OffsetFetchResponse](c, broker, q)
		if err != nil {
			failure = err
			continue
		}
		g, err := groupOf(append(a.Groups, singleGroup(id, a))[0], "")
		if err == nil {
			return g.Offsets, nil
		}
		failure = err
	}
	return nil, failure
}
