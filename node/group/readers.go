package group

import (
	"cmp"
	"slices"
	"time"

	"millrace/net/wire"
)

// ReadersRequest asks which groups read some topics. Its cost does not depend on the number of partitions.
type ReadersRequest struct {
	// Topics maps names to ids. State that is stored under another id belongs to an earlier topic of that name.
	Topics map[string]wire.UUID
}

// ReadersResponse is the response to a ReadersRequest.
type ReadersResponse struct {
	Error ErrorCode
	// Groups has all groups of the coordinator, also those that read none of the topics.
	Groups []Reader
}

func (*ReadersRequest) request()   {}
func (*ReadersResponse) response() {}

// Reader is a group with the topics that it reads.
type Reader struct {
	Group, Type string
	Members     int
	// Protocol is the protocol type of a classic group.
	Protocol string
	// Subscribed are the topics that a member subscribes to, sorted.
	Subscribed []string
	// Stored are the topics in which the group has committed offsets or queues, sorted. Only a ReadersRequest sets it.
	Stored []string
	// CommitAges is the time since the last commit, by topic. Only an ObserveRequest sets it.
	CommitAges map[string]time.Duration
}

// readers handles ReadersRequest.
func (c *Coordinator) readers(r *ReadersRequest) *ReadersResponse {
	all := c.subscribers()
	for i := range all {
		g := &all[i]
		g.Subscribed = slices.DeleteFunc(g.Subscribed, func(topic string) bool {
			_, asked := r.Topics[topic]
			return !asked
		})
		g.Stored = c.storedTopics(g.Group, r.Topics)
	}
	return &ReadersResponse{Groups: all}
}

// subscribers returns all groups with their subscriptions, sorted by id.
func (c *Coordinator) subscribers() []Reader {
	var all []Reader
	c.eachGroup(func(id, _, _ string, _ int) { all = append(all, c.subscriber(id)) })
	slices.SortFunc(all, func(a, b Reader) int { return cmp.Compare(a.Group, b.Group) })
	return all
}

// subscriber returns an existing group with its subscriptions.
func (c *Coordinator) subscriber(id string) Reader {
	if g := c.groups.kinds.get(id); g != nil {
		return Reader{Group: id, Type: g.kind.Name, Members: g.Summary().Members, Subscribed: g.Subscriptions()}
	}
	if g := c.groups.consumer[id]; g != nil {
		topics := slices.Concat(sortedKeys(g.names), sortedKeys(g.matched))
		topics = slices.DeleteFunc(topics, func(t string) bool { return !g.subscribed(t) })
		slices.Sort(topics)
		return Reader{Group: id, Type: typeConsumer, Members: len(g.members), Subscribed: slices.Compact(topics)}
	}
	g := c.groups.classic[id]
	return Reader{
		Group: id, Type: typeClassic, Members: len(g.members), Protocol: g.protocolType, Subscribed: g.subscriptions(),
	}
}

// subscriptions returns the topics of the members, sorted. During a rebalance g.topics lacks those of new members.
func (g *classic) subscriptions() []string {
	if g.protocolType != typeConsumer {
		return nil
	}
	if g.state == stable && g.topics != nil {
		return sortedKeys(g.topics)
	}
	var topics []string
	for _, m := range g.members {
		for _, p := range m.protocols {
			names, _ := subscription(p.Metadata)
			topics = append(topics, names...)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// storedTopics returns those of the topics in which a group has committed offsets or queues, sorted.
func (c *Coordinator) storedTopics(groupID string, topics map[string]wire.UUID) (stored []string) {
	for topic, partitions := range c.journal.image.offsets[groupID] { //host:ordered they are sorted below
		id, asked := topics[topic]
		if !asked {
			continue
		}
		for _, v := range partitions { //host:ordered any match has the same result
			if v.topicID == id || v.topicID == (wire.UUID{}) {
				stored = append(stored, topic)
				break
			}
		}
	}
	if g := c.groups.kinds.get(groupID); g != nil {
		for _, t := range g.topics() {
			if topics[t.Name] == t.ID {
				stored = append(stored, t.Name)
			}
		}
	}
	slices.Sort(stored)
	return stored
}

// commitAges returns the time since a group's last commit in each topic.
func (c *Coordinator) commitAges(groupID string) map[string]time.Duration {
	topics := c.journal.image.offsets[groupID]
	ages := make(map[string]time.Duration, len(topics))
	for topic, partitions := range topics { //host:ordered the result is a map
		var last int64
		for _, v := range partitions {
			last = max(last, v.commitMillis)
		}
		ages[topic] = time.Duration(max(c.now.WallMillis-last, 0)) * time.Millisecond
	}
	return ages
}
