package source

import (
	"cmp"
	"maps"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
)

// Security says how a broker of the source protects its topics.
type Security struct{ Authenticates, Authorizes bool }

// anonymous is implemented by a connection whose client properties have no credentials.
type anonymous interface{ Anonymous() }

// Security finds out how the source is secured. What is unknown counts as secured.
func (c *Client) Security() (Security, error) { return c.securityAt(c.known[0]) }

func (c *Client) securityAt(addr string) (Security, error) {
	const anything = 1
	a, err := ask[*wire.DescribeAclsResponse](c, addr, &wire.DescribeAclsRequest{
		ResourceTypeFilter: int8(access.Cluster), PatternTypeFilter: anything,
		Operation: anything, PermissionType: anything,
	})
	k := c.connected(addr)
	if k == nil {
		return Security{}, err
	}
	_, isAnonymous := k.Conn.(anonymous)
	return Security{
		Authenticates: c.address.ConfigFile != "" && !isAnonymous,
		Authorizes:    err != nil || a.ErrorCode != wire.ErrSecurityDisabled,
	}, nil
}

// Unwritable returns those of some topics on which the client is known to lack WRITE. Kafka reports that from 2.3 on.
func (c *Client) Unwritable(names []string) (denied []string, _ error) {
	q := &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{}, IncludeTopicAuthorizedOperations: true}
	if !c.speaks(c.known[0], wire.KeyMetadata, 8) {
		return nil, nil
	}
	for _, name := range names {
		q.Topics = append(q.Topics, wire.MetadataRequestTopic{Name: &name})
	}
	a, err := ask[*wire.MetadataResponse](c, c.known[0], q)
	if err != nil {
		return nil, err
	}
	for _, t := range a.Topics {
		if t.TopicAuthorizedOperations > 0 && t.TopicAuthorizedOperations&(1<<access.Write) == 0 {
			denied = append(denied, text(t.Name))
		}
	}
	slices.Sort(denied)
	return denied, nil
}

// Transactional reports whether a topic remembers a producer that has used transactions. It needs Kafka 2.8.
func (c *Client) Transactional(t Topic) (bool, error) {
	byLeader := map[string][]int32{}
	for _, p := range t.Partitions {
		if p.Leader == "" {
			return false, ErrNoLeader
		}
		byLeader[p.Leader] = append(byLeader[p.Leader], p.Index)
	}
	transacts := func(p wire.DescribeProducersResponseProducerState) bool {
		return p.CoordinatorEpoch >= 0 || p.CurrentTxnStartOffset >= 0
	}
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		a, err := ask[*wire.DescribeProducersResponse](c, leader, &wire.DescribeProducersRequest{
			Topics: []wire.DescribeProducersRequestTopicRequest{{Name: t.Name, PartitionIndexes: byLeader[leader]}},
		})
		if err != nil || len(a.Topics) == 0 {
			return false, cmp.Or(err, errOmitted)
		}
		for _, p := range a.Topics[0].Partitions {
			if err := Check(p.ErrorCode, "READ on the topic"); err != nil {
				return false, err
			}
			if slices.ContainsFunc(p.ActiveProducers, transacts) {
				return true, nil
			}
		}
	}
	return false, nil
}
