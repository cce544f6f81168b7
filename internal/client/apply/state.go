package apply

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// batchSize limits the resources in a request. Kafka accepts at most 10,000 metadata records from one.
const batchSize = 500

// found is an item as the cluster has it.
type found struct {
	value string
	// hidden means that the cluster does not return the value.
	hidden bool

	topicID              [16]byte
	partitions, replicas int32
	// replicaDown means that a broker with a replica of the topic is down.
	replicaDown bool
	acl         access.Entry
	entity      []admin.QuotaEntity
	mechanisms  []string
	namespace   *adminapi.NamespaceStatus
}

// state is what was read from the cluster.
type state struct {
	cluster string
	brokers []string
	items   map[ID]*found
	// configs has the effective configs, including inherited ones.
	configs map[ID]*kmsg.DescribeConfigsResponseResourceConfig
	// unknown has the reasons for which resources, or whole kinds, could not be read.
	unknown map[ID]error
	// hasRecords is false only if the cluster is known to have no topics besides internal ones.
	hasRecords bool
	// replicaDown means that a broker with a replica of any topic is down. It is set only if broker configs are declared.
	replicaDown bool
	// seesAll is set for an export if the caller is known to be able to describe every topic.
	seesAll bool
	// topicDefaults is set only if namespaces were read.
	topicDefaults adminapi.TopicDefaults
}

func newState() *state {
	return &state{items: map[ID]*found{}, configs: map[ID]*kmsg.DescribeConfigsResponseResourceConfig{}, unknown: map[ID]error{}, hasRecords: true}
}

// whyUnknown returns nil if the item is known to exist or to be absent.
func (s *state) whyUnknown(id ID) error {
	if s.items[id] != nil {
		return nil
	}
	if err := s.unknown[id.resource()]; err != nil {
		return err
	}
	return s.unknown[ID{Kind: id.Kind}]
}

// topicID returns the ID of the topic that an item belongs to, or "".
func (s *state) topicID(id ID) string {
	topic := s.items[id.resource()]
	if id.Kind != kindTopic || topic == nil {
		return ""
	}
	return formatTopicID(topic.topicID)
}

func formatTopicID(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return hex.EncodeToString(id[:])
}

func (s *state) acls() (all []access.Entry) {
	for id, f := range s.items {
		if id.Kind == kindACL {
			all = append(all, f.acl)
		}
	}
	return all
}

// observe reads the given items.
func (c *Cluster) observe(ctx context.Context, ids []ID) (*state, error) {
	s := newState()
	kinds := map[string]bool{}
	topics := map[string]bool{}
	for _, id := range ids {
		kinds[id.Kind] = true
		if id.Kind == kindTopic {
			topics[id.Name] = true
		}
	}
	// Topics are read before configs: a concurrent run sets the brokers' configs before it creates topics.
	if err := c.readTopics(ctx, s, slices.AppendSeq([]string{}, maps.Keys(topics))); err != nil {
		return nil, err
	}
	all := newState()
	if kinds[kindBroker] {
		if err := c.readTopics(ctx, all, nil); err != nil {
			return nil, err
		}
		s.replicaDown = all.replicaDown
	}
	wanted := map[ID][]string{}
	for _, id := range ids {
		topicIsMissing := id.Kind == kindTopic && s.items[id.resource()] == nil
		if id.isConfig() && !topicIsMissing {
			wanted[id.resource()] = append(wanted[id.resource()], id.Key)
		}
	}
	for id, names := range wanted {
		if id.Kind == kindTopic && kinds[kindNamespace] {
			wanted[id] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(names, retentionConfigs))))
		}
	}
	if kinds[kindBroker] {
		for _, name := range s.brokers {
			wanted[ID{Kind: kindBroker, Name: name}] = nil
		}
		kinds[kindACL] = true
	}
	if err := c.readConfigs(ctx, s, wanted); err != nil {
		return nil, err
	}
	if err := c.readSecurity(ctx, s, kinds); err != nil {
		return nil, err
	}
	if kinds[kindBroker] && len(all.items)+len(all.unknown) == 0 {
		seesAll, err := c.seesAllTopics(ctx, s)
		if err != nil {
			return nil, err
		}
		s.hasRecords = !seesAll
	}
	return s, nil
}

// readTopics reads the named topics, or all for nil. It leaves out internal ones.
func (c *Cluster) readTopics(ctx context.Context, s *state, names []string) error {
	var m *kmsg.MetadataResponse
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		m, err = c.metadata(ctx, names)
		return err
	})
	if err != nil {
		return fmt.Errorf("reading the topics: %w", err)
	}
	s.cluster = clusterID(m)
	up := map[int32]bool{}
	for _, b := range m.Brokers {
		up[b.NodeID] = true
		s.brokers = append(s.brokers, strconv.Itoa(int(b.NodeID)))
	}
	for _, t := range m.Topics {
		if t.Topic == nil || slices.Contains(reservedTopics, *t.Topic) || t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			continue
		}
		id := ID{Kind: kindTopic, Name: *t.Topic}
		if len(t.Partitions) == 0 {
			s.unknown[id] = kerr.LeaderNotAvailable
			if t.ErrorCode != 0 {
				s.unknown[id] = kerr.ErrorForCode(t.ErrorCode)
			}
			continue
		}
		f := &found{topicID: t.TopicID, partitions: int32(len(t.Partitions)), replicas: int32(len(t.Partitions[0].Replicas))}
		for _, p := range t.Partitions { // a partition has additional replicas during its reassignment
			f.replicas = min(f.replicas, int32(len(p.Replicas)))
			f.replicaDown = f.replicaDown || slices.ContainsFunc(p.Replicas, func(broker int32) bool { return !up[broker] })
		}
		s.replicaDown = s.replicaDown || f.replicaDown
		s.items[id] = f
	}
	return nil
}

// readSecurity reads all ACLs, quotas, users and namespaces, as far as kinds has them.
func (c *Cluster) readSecurity(ctx context.Context, s *state, kinds map[string]bool) error {
	readers := map[string]func(context.Context, *state) error{
		kindACL: c.readACLs, kindQuota: c.readQuotas, kindUser: c.readUsers, kindNamespace: c.readNamespaces,
	}
	for kind, read := range readers {
		if !kinds[kind] {
			continue
		}
		err := c.retry(ctx, func(ctx context.Context) error { return read(ctx, s) })
		if isDenial(err) || admin.AuthorizerDisabled(err) {
			s.unknown[ID{Kind: kind}] = err
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) readACLs(ctx context.Context, s *state) error {
	entries, err := c.current().AllACLs(ctx)
	for _, e := range entries {
		s.items[aclID(e)] = &found{acl: e}
	}
	return err
}

func (c *Cluster) readQuotas(ctx context.Context, s *state) error {
	quotas, err := c.current().ListQuotas(ctx)
	for _, q := range quotas {
		for key, v := range q.Quotas {
			s.items[ID{kindQuota, quotaName(q.Entity), key}] = &found{value: formatLimit(v), entity: q.Entity}
		}
	}
	return err
}

func (c *Cluster) readUsers(ctx context.Context, s *state) error {
	users, err := c.current().Users(ctx)
	for _, u := range users {
		s.items[ID{Kind: kindUser, Name: u.User}] = &found{hidden: true, mechanisms: u.Mechanisms}
	}
	return err
}
