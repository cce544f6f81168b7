package source

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
)

// Cluster is the source's metadata.
type Cluster struct {
	ID      string
	Brokers []string
	// Topics are sorted by name.
	Topics []Topic
}

// Topic is a topic of the source. Its ID is zero before Kafka 2.8.
type Topic struct {
	Name       string
	ID         [16]byte
	Internal   bool
	Err        error
	Partitions []Partition
}

// Partition is a partition of the source, as of one leader epoch.
type Partition struct {
	Topic   string
	TopicID [16]byte
	Index   int32
	// Leader is an address; it is empty if there is no leader.
	Leader string
	Epoch  int32
}

// Topic finds a topic. One that does not exist has an error.
func (c *Cluster) Topic(name string) Topic {
	if i, ok := slices.BinarySearchFunc(c.Topics, name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) }); ok {
		return c.Topics[i]
	}
	return Topic{Name: name, Err: Error{Code: wire.ErrUnknownTopicOrPartition}}
}

// Metadata describes some topics, or all if names is nil.
func (c *Client) Metadata(names []string) (*Cluster, error) {
	q := wire.NewMetadataRequest()
	q.AllowAutoTopicCreation, q.Topics = false, nil
	if names != nil {
		q.Topics = make([]wire.MetadataRequestTopic, len(names))
	}
	for i := range names {
		q.Topics[i].Name = &names[i]
	}
	var failure error
	for range c.known {
		a, err := ask[*wire.MetadataResponse](c, c.known[0], q)
		if err == nil && len(a.Brokers) == 0 {
			err = errors.New("the source lists no broker")
		}
		if err == nil {
			found := clusterOf(a)
			c.learn(found.Brokers)
			return found, nil
		}
		failure = cmp.Or(failure, err)
		c.Rotate()
	}
	return nil, failure
}

// Rotate has another broker asked for metadata next, in case that of the last one is stale.
func (c *Client) Rotate() { c.known = append(c.known[1:], c.known[0]) }

func (c *Client) learn(brokers []string) {
	all := slices.Concat(c.known[:1], c.address.Brokers, brokers)
	c.known = slices.DeleteFunc(c.known, func(addr string) bool { return !slices.Contains(all, addr) })
	for _, addr := range brokers {
		if !slices.Contains(c.known, addr) {
			c.known = append(c.known, addr)
		}
	}
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func addressOf(name string, port int32) string {
	if strings.Contains(name, ":") && !strings.HasPrefix(name, "[") {
		name = "[" + name + "]"
	}
	return fmt.Sprintf("%s:%d", name, port)
}

func clusterOf(a *wire.MetadataResponse) *Cluster {
	c, addresses := &Cluster{ID: text(a.ClusterId)}, map[int32]string{}
	for _, b := range a.Brokers {
		addresses[b.NodeId] = addressOf(b.Host, b.Port)
		c.Brokers = append(c.Brokers, addresses[b.NodeId])
	}
	for _, t := range a.Topics {
		topic := Topic{text(t.Name), t.TopicId, t.IsInternal, Check(t.ErrorCode, "DESCRIBE on the topic"), make([]Partition, len(t.Partitions))}
		for _, p := range t.Partitions {
			if p.PartitionIndex >= 0 && int(p.PartitionIndex) < len(t.Partitions) {
				topic.Partitions[p.PartitionIndex] = Partition{topic.Name, topic.ID, p.PartitionIndex, addresses[p.LeaderId], p.LeaderEpoch}
			}
		}
		c.Topics = append(c.Topics, topic)
	}
	slices.SortFunc(c.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return c
}

// Configs are the effective configs of a topic or a group.
type Configs struct {
	Err    error
	Values []Config
}

// Config is a config of a topic or a group. Override means that it is set on that resource itself.
type Config struct {
	Name, Value string
	Override    bool
}

// configKind is a type of resource that has configs.
type configKind struct {
	// resource and override are the protocol's numbers for the type, and for the source of a resource's own value.
	resource, override int8
	needs              string
}

var (
	topicConfigs = configKind{2, 1, "DESCRIBE_CONFIGS on the topic"}
	groupConfigs = configKind{32, 8, "DESCRIBE_CONFIGS on the group"}
)

// unknown reports whether an error code means that the source has no configs of this kind.
func (k configKind) unknown(code wire.ErrorCode) bool {
	return k == groupConfigs && (code == wire.ErrInvalidRequest || code == wire.ErrUnsupportedVersion)
}

// Configs returns the configs of topics, by name.
func (c *Client) Configs(names []string) (map[string]Configs, error) {
	return c.describeConfigs(topicConfigs, names)
}

func (c *Client) describeConfigs(kind configKind, names []string) (map[string]Configs, error) {
	q, all := wire.NewDescribeConfigsRequest(), map[string]Configs{}
	for _, name := range names {
		resource := wire.DescribeConfigsRequestResource{ResourceType: kind.resource, ResourceName: name}
		q.Resources = append(q.Resources, resource)
		all[name] = Configs{Err: errOmitted}
	}
	a, err := ask[*wire.DescribeConfigsResponse](c, c.known[0], q)
	if err != nil {
		return nil, err
	}
	for _, r := range a.Results {
		of := Configs{Err: Check(r.ErrorCode, kind.needs)}
		if kind.unknown(r.ErrorCode) {
			of.Err = nil
		}
		for _, v := range r.Configs {
			if v.Value != nil {
				of.Values = append(of.Values, Config{v.Name, *v.Value, v.ConfigSource == kind.override})
			}
		}
		all[r.ResourceName] = of
	}
	return all, nil
}

var errOmitted = errors.New("the source has left it out of a response")

// ACLs returns all ACLs. ok is false if the source has no authorizer.
func (c *Client) ACLs() (all []access.Entry, ok bool, err error) { return c.ACLsAt(c.known[0]) }

// ACLsAt is ACLs as one broker has them.
func (c *Client) ACLsAt(broker string) (all []access.Entry, ok bool, err error) {
	const anything, allow = 1, 3
	a, err := ask[*wire.DescribeAclsResponse](c, broker, &wire.DescribeAclsRequest{
		ResourceTypeFilter: anything, PatternTypeFilter: anything, Operation: anything, PermissionType: anything,
	})
	if err != nil || a.ErrorCode == wire.ErrSecurityDisabled {
		return nil, false, err
	}
	for _, r := range a.Resources {
		for _, e := range r.Acls {
			all = append(all, access.Entry{Resource: access.Resource(r.ResourceType), Pattern: access.Pattern(r.PatternType), Name: r.ResourceName,
				Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Allow: e.PermissionType == allow})
		}
	}
	return all, true, Check(a.ErrorCode, "DESCRIBE on the cluster to read ACLs")
}

// Deleted reports whether every broker says that a topic does not exist. A single one may have stale metadata.
func (c *Client) Deleted(at *Cluster, name string) bool {
	q := &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{Name: &name}}}
	return IsAbsent(at.Topic(name).Err) && !slices.ContainsFunc(at.Brokers, func(broker string) bool {
		a, err := ask[*wire.MetadataResponse](c, broker, q)
		return err != nil || !IsAbsent(clusterOf(a).Topic(name).Err)
	})
}

// HiddenTopics returns the topics that the brokers store, but that ACLs leave out of the metadata. If the source does not
// describe its log directories, known is false.
func (c *Client) HiddenTopics(at *Cluster) (names []string, known bool, err error) {
	for _, broker := range at.Brokers {
		a, err := ask[*wire.DescribeLogDirsResponse](c, broker, &wire.DescribeLogDirsRequest{})
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			return nil, false, nil
		case err != nil:
			return nil, false, err
		case len(a.Results) == 0: // the response to a user without DESCRIBE on the cluster
			return nil, false, nil
		}
		for _, dir := range a.Results {
			for _, t := range dir.Topics {
				if at.Topic(t.Name).Err != nil {
					names = append(names, t.Name)
				}
			}
		}
	}
	if len(names) == 0 {
		return nil, true, nil
	}
	slices.Sort(names)
	names = slices.Compact(names)
	named, err := c.Metadata(names)
	if err != nil {
		return nil, false, err
	}
	return slices.DeleteFunc(names, func(name string) bool { return !IsDenied(named.Topic(name).Err) }), true, nil
}
