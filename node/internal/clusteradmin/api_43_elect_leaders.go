package clusteradmin

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// Kinds of elections.
const (
	preferredElection int8 = 0
	uncleanElection   int8 = 1
)

// Error messages. The first two are Kafka's.
const (
	electionNotNeeded    = "Leader election not needed for topic partition."
	preferredUnavailable = "The preferred leader was not available."
)

// electLeaders transfers partitions to their preferred leaders, the first of their replicas (KIP-460). The partitions of a shard
// have the same preferred leader and move together.
//
// Versions: 1 adds unclean elections. A partition without a leader is then led by a surviving replica.
// Version 2 has a tagged field for `millrace recover partitions`.
func (s *Service) electLeaders(c *core.Request, q *wire.ElectLeadersRequest) wire.Message {
	e := electing{broker: s.broker, req: c, named: q.TopicPartitions, image: c.LatestCatalog(), kind: preferredElection, deadline: c.ChangeDeadline(q.TimeoutMs)}
	if c.Version >= 1 {
		e.kind = q.ElectionType
	}
	e.present = s.broker.Cluster.LiveBrokers(e.image)
	a := wire.NewElectLeadersResponse()
	if code, why := c.AuthorizeCluster(access.Alter); code != wire.ErrNone {
		a.ErrorCode = code
		for _, t := range q.TopicPartitions {
			r := wire.ElectLeadersResponseReplicaElectionResult{Topic: t.Topic}
			for _, index := range t.Partitions {
				r.PartitionResult = append(r.PartitionResult, electionResult(index, code, *why))
			}
			a.ReplicaElectionResults = append(a.ReplicaElectionResults, r)
		}
		return a
	}
	if len(q.MillraceRecover) > 0 {
		s.recoverPartitions(c, q, a)
		return a
	}
	if e.kind != preferredElection && e.kind != uncleanElection {
		a.ErrorCode = wire.ErrInvalidRequest
	}
	if q.TopicPartitions == nil {
		for _, t := range e.image.Topics.All {
			a.ReplicaElectionResults = append(a.ReplicaElectionResults, e.all(t))
		}
		return a
	}
	for i := range q.TopicPartitions {
		t := &q.TopicPartitions[i]
		r := wire.ElectLeadersResponseReplicaElectionResult{Topic: t.Topic}
		topic, ok := e.image.Topic(t.Topic)
		for _, index := range t.Partitions {
			code, why := wire.ErrNone, ""
			switch {
			case a.ErrorCode != wire.ErrNone:
				code, why = a.ErrorCode, fmt.Sprintf("Unknown election type %d", e.kind)
			case !ok:
				code, why = wire.ErrUnknownTopicOrPartition, "No such topic as "+t.Topic
			case index < 0 || int(index) >= len(topic.Partitions):
				code, why = wire.ErrUnknownTopicOrPartition, fmt.Sprintf("No such partition as %s-%d", t.Topic, index)
			default:
				code, why = e.elect(topic, int(index))
			}
			r.PartitionResult = append(r.PartitionResult, electionResult(index, code, why))
		}
		a.ReplicaElectionResults = append(a.ReplicaElectionResults, r)
	}
	return a
}

func electionResult(index int32, code wire.ErrorCode, why string) wire.ElectLeadersResponsePartitionResult {
	return wire.ElectLeadersResponsePartitionResult{PartitionId: index, ErrorCode: code, ErrorMessage: core.NullString(why)}
}

// electing is the state of one ElectLeaders request.
type electing struct {
	broker  *core.Broker
	req     *core.Request
	image   *catalog.Image
	present []int32
	kind    int8
	// named are the partitions of the request; nil means all.
	named    []wire.ElectLeadersRequestTopicPartitions
	deadline host.Instant
	// done are the shards that were asked to change their leader, with the outcome.
	done []electedShard
}

type electedShard struct {
	shard uint64
	code  wire.ErrorCode
	why   string
}

// requested returns those of the partitions that the request asks for.
func (e *electing) requested(partitions []catalog.PartitionID) []catalog.PartitionID {
	asked := map[catalog.PartitionID]bool{}
	for _, named := range e.named {
		if t, ok := e.image.Topic(named.Topic); ok {
			for _, index := range named.Partitions {
				asked[catalog.PartitionID{Topic: t.ID, Index: index}] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(partitions), func(id catalog.PartitionID) bool { return e.named != nil && !asked[id] })
}

// all elects leaders for those partitions of a topic that need one.
func (e *electing) all(t *catalog.Topic) wire.ElectLeadersResponseReplicaElectionResult {
	r := wire.ElectLeadersResponseReplicaElectionResult{Topic: t.Name}
	for i := range t.Partitions {
		if code, why := e.elect(t, i); code != wire.ErrElectionNotNeeded {
			r.PartitionResult = append(r.PartitionResult, electionResult(int32(i), code, why))
		}
	}
	return r
}

func (e *electing) elect(t *catalog.Topic, index int) (wire.ErrorCode, string) {
	id := t.Partitions[index].Shard
	if i := slices.IndexFunc(e.done, func(d electedShard) bool { return d.shard == id }); i >= 0 {
		return e.done[i].code, e.done[i].why
	}
	l := e.broker.Cluster.Leadership(e.present, t, index)
	preferred := t.Partitions[index].Replicas[0]
	switch {
	case e.kind == uncleanElection && l.Leader < 0:
		return e.electUnclean(t, index)
	case e.kind == uncleanElection || l.Leader == preferred:
		return wire.ErrElectionNotNeeded, electionNotNeeded
	case !slices.Contains(e.present, preferred):
		return wire.ErrPreferredLeaderNotAvailable, preferredUnavailable
	}
	defer e.req.EndWait(e.req.BeginWait())
	code, why := e.broker.Cluster.ElectPreferred(t, index, e.deadline)
	switch code {
	case wire.ErrElectionNotNeeded: // it became the leader meanwhile
		code, why = wire.ErrNone, ""
	case wire.ErrPreferredLeaderNotAvailable:
		why = preferredUnavailable
	}
	e.done = append(e.done, electedShard{id, code, why})
	return code, why
}
