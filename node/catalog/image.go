package catalog

import (
	"slices"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/node/access"
	"millrace/node/quota"
)

// Image is one version of the cluster metadata. It and everything that it points to are immutable, so any
// number of tasks may read it.
type Image struct {
	// Index is the raft index of the last command applied.
	Index uint64
	// ClusterID is Kafka's cluster id; empty until Format is applied.
	ClusterID string
	// Generation starts at 1 and increases each time the cluster is rebuilt from one of its replicas; it is 0
	// below level 2. Together with ClusterID it identifies the owner of resources outside the cluster.
	Generation uint64
	// Controllers are the replicas of the catalog (shard 0), sorted by node ID: the founding members and
	// those admitted since. Raft tracks which of them participate. It is empty in a single-node cluster
	// created by an older release.
	Controllers []Member
	// Gone maps data directories that can never rejoin the cluster to their former nodes.
	Gone ordered.Map[ID, int32]
	// Topics are the topics that clients see, by name. Code that places or stores partitions uses StoredTopics.
	Topics ordered.Map[ordered.String, *Topic]
	// Deleted are the deleted topics that can still be restored, by topic ID.
	Deleted ordered.Map[ID, *DeletedTopic]
	// Brokers by node id.
	Brokers ordered.Map[ordered.Int, *Broker]
	// Shards by shard id. The catalog itself, shard 0, is not listed.
	Shards ordered.Map[ordered.Int, *Shard]
	// Moves are the reassignments in progress.
	Moves ordered.Map[PartitionID, *Move]
	// Reasons are the reasons for recent reassignments, by command index.
	Reasons ordered.Map[ordered.Int, *Reason]
	// Resources holds the configs of everything but topics, by the key that ResourceKey gives.
	Resources ordered.Map[ordered.String, *Resource]
	// Imports are the topics that copy their records from elsewhere, or did so, by topic ID.
	Imports ordered.Map[ID, *Import]
	// Documents hold the state of remote storage, backups and mirrors.
	Documents ordered.Map[ordered.String, *Document]
	// Namespaces are the decoded documents of the namespaces, by prefix.
	Namespaces ordered.Map[ordered.String, *Namespace]
	// Uses has the last uses of the stored topics, by topic ID. It is empty while the cluster has no namespace.
	Uses ordered.Map[ID, Use]
	// Features holds the finalized feature levels by name.
	Features ordered.Map[ordered.String, int16]
	// Quotas holds the quotas of clients and IP addresses.
	Quotas quota.Table
	// ACLs holds the ACLs by ID, and Entries the same ACLs by resource. Access is the index of their last
	// change.
	ACLs    ordered.Map[ID, *ACL]
	Entries access.Entries
	Access  uint64
	// LoginSecret is a random value shared by all brokers, from which they derive plausible responses for
	// unknown users. It is zero below level 3.
	LoginSecret [32]byte
	// Users are the users with password credentials, by name.
	Users ordered.Map[ordered.String, *User]
	// Tokens are delegation tokens, by id.
	Tokens ordered.Map[ordered.String, *Token]
	// NextProducerID is the first producer ID not yet allocated by AllocateProducerIDs.
	NextProducerID int64
	// NextShard and NextReplica are the next numbers to issue; neither is ever used twice.
	NextShard, NextReplica uint64

	byID ordered.Map[ID, *Topic]
	// byMetric finds topics whose names differ only in '.' and '_', which Kafka refuses since its metrics cannot tell
	// them apart.
	byMetric ordered.Map[ordered.String, *Topic]
	// former is by topic ID, and byFormer is its inverse, with keys NAME/ID.
	former   ordered.Map[ID, *formerNames]
	byFormer ordered.Map[ordered.String, ID]

	// undated has the keys of the Uses that lack their Since.
	undated ordered.Map[ID, bool]
	// budgets is the decoded budgetsDocument. It is read by key only, and replaced as a whole.
	budgets map[string]int64

	placed shardIndex
	layout layout
}

// Topic is the metadata of a topic.
type Topic struct {
	ID   ID
	Name string
	// Partitions are shared with other images, so changing one copies only the pointers.
	Partitions []*Partition
	Configs    Configs
	// Grows reports that the topic has no explicit replication factor, so it grows with the cluster up to the
	// default.
	Grows bool
	// Assigned reports that the topic was created with an explicit replica assignment, at level 6 or later.
	Assigned bool
}

// Partition is the placement of a partition.
type Partition struct {
	// Shard is the raft group that replicates it.
	Shard uint64
	// Replicas are node ids in the order that Kafka shows, the preferred leader first.
	Replicas []int32
	// Base is the offset of the partition's leader epochs: leader epoch = Base + the shard's term.
	Base int32
	// Moved is the number of the reassignment that brought the partition into its shard, or 0 if it was
	// created there.
	Moved uint64
	// Unborn reports that Base is not known yet. The shard's leader reports it and then creates the
	// partition.
	Unborn bool
	// Wants is the partition's replica count before it left a fenced shard with fewer replicas, or 0 if it is
	// fully replicated.
	Wants int32
}

// Broker is a registered node.
type Broker struct {
	Node int32
	// Epoch is Kafka's broker epoch: the index of the registration.
	Epoch int64
	// Incarnation changes with every start of the process, Directory with the data directory.
	Incarnation, Directory ID
	Rack                   string
	Listeners              []Listener
	// Lanes is the number of shards per member set that the node wants to lead.
	Lanes int32
	// Boots counts the node's starts with this directory; 0 if an older release registered it.
	Boots uint64
	// Machine is the broker's failure domain below the rack; empty if it shares none. Peer is its
	// inter-broker address; empty if an older release registered it.
	Machine, Peer string
	// Fenced reports that the broker's session has expired. It is hidden from clients and gets no new
	// partitions.
	Fenced bool
}

// Listener is an advertised listener of a broker.
type Listener struct {
	// Name is the listener's name, Protocol Kafka's number of its security protocol (0 PLAINTEXT, 1 SSL, ...).
	Name     string
	Protocol int16
	Host     string
	Port     uint16
}

// Shard is a raft group that replicates partitions. Its members never change.
type Shard struct {
	ID uint64
	// Preferred is the preferred leader.
	Preferred int32
	Members   []Member
	// Partitions counts the shard's partitions, including incoming and outgoing ones.
	Partitions int32
	// Fence is set once the shard has been fenced after losing its quorum.
	Fence *Fence
	// Route never changes. It is RouteLink below level 8.
	Route Route
	// Grant is zero unless the shard has two members.
	Grant Grant
}

// Member is a replica of a shard.
type Member struct {
	Node      int32
	Directory ID
	// Replica is the raft id: issued once for (shard, node, directory, generation) and never again.
	Replica    uint64
	Generation uint32
}

// Resource holds the configs of a resource other than a topic: a broker, the cluster default (type broker,
// empty name), a group, and so on.
type Resource struct {
	Type    ResourceType
	Name    string
	Configs Configs
}

// ResourceType is Kafka's ConfigResource.Type.
type ResourceType int8

// The resource types that hold configs.
const (
	ResourceTopic         ResourceType = 2
	ResourceBroker        ResourceType = 4
	ResourceBrokerLogger  ResourceType = 8
	ResourceClientMetrics ResourceType = 16
	ResourceGroup         ResourceType = 32
)

// Empty returns the image of a cluster that has not been formatted.
func Empty() *Image { return &Image{NextShard: 1, NextReplica: 2} }

// Level returns the cluster's feature level.
func (i *Image) Level() level.Level {
	if l, ok := i.Features.Get(level.Feature); ok {
		return level.Level(l)
	}
	return level.One
}

// Topic finds a topic by name.
func (i *Image) Topic(name string) (*Topic, bool) { return i.Topics.Get(ordered.String(name)) }

// TopicByID finds a topic by id.
func (i *Image) TopicByID(id [16]byte) (*Topic, bool) { return i.byID.Get(ID(id)) }

// Broker finds a broker.
func (i *Image) Broker(node int32) (*Broker, bool) { return i.Brokers.Get(ordered.Int(node)) }

// Shard finds a shard.
func (i *Image) Shard(id uint64) (*Shard, bool) { return i.Shards.Get(ordered.Int(id)) }

// Configs returns the configs that are set on a resource, if any.
func (i *Image) Configs(kind ResourceType, name string) Configs {
	if kind == ResourceTopic {
		if t, ok := i.Topic(name); ok {
			return t.Configs
		}
		return nil
	}
	if r, ok := i.Resources.Get(ResourceKey(kind, name)); ok {
		return r.Configs
	}
	return nil
}

// Member returns the shard's replica on a node and data directory.
func (s *Shard) Member(node int32, directory ID) (Member, bool) {
	i := slices.IndexFunc(s.Members, func(m Member) bool { return m.Node == node && m.Directory == directory })
	if i < 0 {
		return Member{}, false
	}
	return s.Members[i], true
}

// Config is a name and its value.
type Config struct{ Name, Value string }

// Configs is an immutable list of the configs set on a resource, sorted by name.
type Configs []Config

// Get returns the value that was set for a name.
func (c Configs) Get(name string) (string, bool) {
	i, ok := c.find(name)
	if !ok {
		return "", false
	}
	return c[i].Value, true
}

// Names returns the sorted names of the configs.
func (c Configs) Names() []string {
	names := make([]string, len(c))
	for i := range c {
		names[i] = c[i].Name
	}
	return names
}

func (c Configs) find(name string) (int, bool) {
	return slices.BinarySearchFunc(c, name, func(c Config, name string) int {
		return ordered.String(c.Name).Compare(ordered.String(name))
	})
}

// with returns the configs with a value set.
func (c Configs) with(name, value string) Configs {
	i, ok := c.find(name)
	c = slices.Clone(c)
	if ok {
		c[i].Value = value
		return c
	}
	return slices.Insert(c, i, Config{name, value})
}

// without returns the configs with a name removed.
func (c Configs) without(name string) Configs {
	i, ok := c.find(name)
	if !ok {
		return c
	}
	return slices.Delete(slices.Clone(c), i, i+1)
}
