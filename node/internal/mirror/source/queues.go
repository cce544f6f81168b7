package source

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
)

// ShareGroups is Groups for the share groups alone. It sends no request to a broker that cannot have any.
func (c *Client) ShareGroups(broker string, selects func(string) bool) (all []Group, _ error) {
	if err := c.Connect(broker); err != nil || !c.speaks(broker, wire.KeyDescribeShareGroupOffsets, 0) {
		return nil, err
	}
	q := wire.NewListGroupsRequest()
	q.TypesFilter = []string{shareProtocol}
	listed, err := ask[*wire.ListGroupsResponse](c, broker, q)
	if err != nil {
		return nil, err
	}
	all, err = c.shareGroups(broker, listed.Groups, selects)
	return all, cmp.Or(Check(listed.ErrorCode, describeGroups), err)
}

const shareProtocol = "share"

// shareGroups reads the topics and start offsets of the selected share groups in a listing. After an error it returns
// those that it could read.
func (c *Client) shareGroups(
	broker string, listed []wire.ListGroupsResponseListedGroup, selects func(string) bool,
) (all []Group, failure error) {
	var groups []Group
	for _, g := range listed {
		if g.ProtocolType == shareProtocol && selects(g.GroupId) {
			groups = append(groups, Group{
				ID: g.GroupId, Active: hasMembers(g.GroupState), State: g.GroupState,
				ProtocolType: g.ProtocolType, Coordinator: broker, Share: true,
			})
		}
	}
	for some := range slices.Chunk(groups, 200) {
		q := new(wire.DescribeShareGroupOffsetsRequest)
		for _, g := range some {
			q.Groups = append(q.Groups, wire.DescribeShareGroupOffsetsRequestGroup{GroupId: g.ID})
		}
		a, err := ask[*wire.DescribeShareGroupOffsetsResponse](c, broker, q)
		if err != nil {
			return all, err
		}
		for _, g := range some {
			if err := g.addStartOffsets(a); err != nil {
				failure = cmp.Or(failure, fmt.Errorf("share group %q: %w", g.ID, err))
			}
			all = append(all, g)
		}
	}
	return all, failure
}

func (g *Group) addStartOffsets(a *wire.DescribeShareGroupOffsetsResponse) error {
	own := func(r wire.DescribeShareGroupOffsetsResponseGroup) bool { return r.GroupId == g.ID }
	i := slices.IndexFunc(a.Groups, own)
	if i < 0 {
		return errOmitted
	}
	code := a.Groups[i].ErrorCode
	for _, t := range a.Groups[i].Topics {
		g.Topics = append(g.Topics, t.TopicName)
		for _, p := range t.Partitions {
			code = cmp.Or(code, p.ErrorCode)
			if p.ErrorCode == wire.ErrNone && p.StartOffset >= 0 {
				start := Offset{Topic: t.TopicName, Partition: p.PartitionIndex, Offset: p.StartOffset, Lag: p.Lag}
				g.Offsets = append(g.Offsets, start)
			}
		}
	}
	slices.Sort(g.Topics)
	return Check(code, describeGroups)
}

// GroupConfigs returns the effective configs of groups, by ID. They are empty if the source has no group configs.
func (c *Client) GroupConfigs(ids []string) map[string]Configs {
	all := map[string]Configs{}
	for some := range slices.Chunk(ids, 500) {
		described, err := c.describeConfigs(groupConfigs, some)
		for _, id := range some {
			all[id] = Configs{Err: cmp.Or(err, described[id].Err), Values: described[id].Values}
		}
	}
	return all
}

// QueueTotals returns the totals of all queues of a Millrace source. The result is empty for Kafka.
func (c *Client) QueueTotals(at *Cluster) (all []adminapi.QueueTotals, _ error) {
	for _, broker := range at.Brokers {
		r, err := adminapi.CallQueueTotals.Invoke(c.AdminAt(broker), &struct{}{})
		if Unavailable(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, r.Totals...)
	}
	return all, nil
}
