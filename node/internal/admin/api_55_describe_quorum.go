package admin

import (
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// metadataTopic is the name by which Kafka's tools know the catalog's log.
const metadataTopic = "__cluster_metadata"

// describeQuorum tells how far the replicas of the catalog are (KIP-595), as if its log were Kafka's metadata topic. The
// catalog's leader knows; any broker asks it.
//
// Versions: 1 tells when replicas were heard of; 2 their directories, and where the controllers are.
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

// describeCatalog fills in the one partition that there is, and where its voters are. Kafka's ends are the offset after the
// last record.
func (s *Service) describeCatalog(c *core.Request, a *wire.DescribeQuorumResponse, d *wire.DescribeQuorumResponsePartitionData) {
	b := s.broker
	began := c.BeginWait()
	q, code := b.Cluster.Quorum(c.Now().Add(5 * time.Second))
	c.EndWait(began)
	if code != wire.ErrNone {
		d.ErrorCode, d.LeaderId = wire.ErrNotLeaderOrFollower, -1
		d.ErrorMessage = core.NullString("The catalog has no leader at the moment.")
		for _, v := range q.Voters { // Kafka has none here; no client reads them behind an error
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
	nodes := store.PeerList(b.Store)
	if len(nodes) == 0 { // alone: nobody connects to its catalog
		a.Nodes = append(a.Nodes, wire.DescribeQuorumResponseNode{NodeId: b.Config.NodeID})
	}
	for _, p := range nodes {
		name, port, err := core.SplitAddress(p.Addr)
		if err != nil {
			continue
		}
		a.Nodes = append(a.Nodes, wire.DescribeQuorumResponseNode{NodeId: p.Node, Listeners: []wire.DescribeQuorumResponseListener{
			{Name: "CONTROLLER", Host: name, Port: uint16(port)},
		}})
	}
}
