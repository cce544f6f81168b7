package clusteradmin

import (
	"time"

	"millrace/internal/base/address"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// metadataTopic is the name of the catalog's log for Kafka's tools.
const metadataTopic = "__cluster_metadata"

// describeQuorum returns the replication state of the controller quorum (KIP-595), presenting the catalog's log as Kafka's
// metadata topic. Any broker forwards it to the controller.
//
// Versions: 1 adds the times of last contact; 2 directory ids and the controllers' addresses.
func (s *Service) describeQuorum(c *core.Request, q *wire.DescribeQuorumRequest) wire.Message {
	a := wire.NewDescribeQuorumResponse()
	if a.ErrorCode = c.Authorize(core.OnCluster(access.Describe)); a.ErrorCode != wire.ErrNone {
		a.ErrorMessage = core.AuthorizationMessage(a.ErrorCode)
		return a
	}
	a.ErrorMessage = new(string)
	for i := range q.Topics {
		t := &q.Topics[i]
		topic := wire.DescribeQuorumResponseTopicData{TopicName: t.TopicName}
		for _, p := range t.Partitions {
			d := wire.DescribeQuorumResponsePartitionData{PartitionIndex: p.PartitionIndex, ErrorMessage: new(string)}
			if t.TopicName == metadataTopic && p.PartitionIndex == 0 {
				s.describeCatalog(c, a, &d)
			} else {
				d.ErrorCode, d.ErrorMessage = wire.ErrUnknownTopicOrPartition, core.NullString(core.NotHostedMessage)
			}
			topic.Partitions = append(topic.Partitions, d)
		}
		a.Topics = append(a.Topics, topic)
	}
	return a
}

// describeCatalog fills in the only partition and the voters' addresses. Kafka's end offsets are exclusive.
func (s *Service) describeCatalog(c *core.Request, a *wire.DescribeQuorumResponse, d *wire.DescribeQuorumResponsePartitionData) {
	b := s.broker
	began := c.BeginWait()
	q, code := b.Cluster.Quorum(c.Now().Add(5 * time.Second))
	c.EndWait(began)
	if code != wire.ErrNone {
		d.ErrorCode, d.LeaderId = wire.ErrNotLeaderOrFollower, -1
		d.ErrorMessage = core.NullString("There is no active controller.")
		for _, v := range q.Voters { // Kafka sends none; clients ignore them after an error
			d.CurrentVoters = append(d.CurrentVoters, wire.DescribeQuorumResponseReplicaState{
				ReplicaId: v.Node, ReplicaDirectoryId: wire.UUID(v.Directory), LogEndOffset: -1, LastFetchTimestamp: v.LastContact, LastCaughtUpTimestamp: -1,
			})
		}
		return
	}
	d.LeaderId, d.LeaderEpoch, d.HighWatermark = q.Leader, int32(q.Term), int64(q.Commit)+1
	for _, v := range q.Voters {
		is := wire.DescribeQuorumResponseReplicaState{
			ReplicaId: v.Node, ReplicaDirectoryId: wire.UUID(v.Directory), LogEndOffset: int64(v.Match) + 1,
			LastFetchTimestamp: v.LastContact, LastCaughtUpTimestamp: v.LastCaughtUp,
		}
		if v.Learner {
			d.Observers = append(d.Observers, is)
		} else {
			d.CurrentVoters = append(d.CurrentVoters, is)
		}
	}
	if len(a.Nodes) > 0 {
		return
	}
	nodes := b.Store.PeerList()
	if len(nodes) == 0 { // standalone: there is no peer address
		a.Nodes = append(a.Nodes, wire.DescribeQuorumResponseNode{NodeId: b.Config.NodeID})
	}
	for _, p := range nodes {
		name, port, err := address.Split(p.Addr)
		if err != nil {
			continue
		}
		a.Nodes = append(a.Nodes, wire.DescribeQuorumResponseNode{NodeId: p.Node, Listeners: []wire.DescribeQuorumResponseListener{
			{Name: "CONTROLLER", Host: name, Port: uint16(port)},
		}})
	}
}
