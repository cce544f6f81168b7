package millracetest

import "millrace/internal/testkit/testcluster"

// Leader returns the leader of a partition. During a failover it waits for the new one.
func (c *Cluster) Leader(topic string, partition int32) int32 {
	c.t.Helper()
	broker, err := c.cluster.Leader(c.t.Context(), topic, partition)
	c.check("find the leader", err)
	return broker
}

// MoveLeader makes a broker the leader of a partition, with 0 any other than the present one, and returns it. Leadership belongs to a
// shard, so the shard's other partitions and coordinators move too. It stays until another move, a fault of that broker, or Recover.
func (c *Cluster) MoveLeader(topic string, partition, to int32) int32 {
	c.t.Helper()
	broker, err := c.cluster.MoveLeader(c.t.Context(), topic, partition, to)
	c.check("move the leader", err)
	return broker
}

// GroupCoordinator returns the coordinator of a group, which need not exist yet.
func (c *Cluster) GroupCoordinator(group string) int32 {
	c.t.Helper()
	broker, err := c.cluster.Coordinator(c.t.Context(), testcluster.Group, group)
	c.check("find the group coordinator", err)
	return broker
}

// MoveGroupCoordinator is MoveLeader for a group's coordinator.
func (c *Cluster) MoveGroupCoordinator(group string, to int32) int32 {
	c.t.Helper()
	broker, err := c.cluster.MoveCoordinator(c.t.Context(), testcluster.Group, group, to)
	c.check("move the group coordinator", err)
	return broker
}

// TransactionCoordinator returns the coordinator of a transactional id, which need not be in use yet.
func (c *Cluster) TransactionCoordinator(id string) int32 {
	c.t.Helper()
	broker, err := c.cluster.Coordinator(c.t.Context(), testcluster.Transaction, id)
	c.check("find the transaction coordinator", err)
	return broker
}

// MoveTransactionCoordinator is MoveLeader for the coordinator of a transactional id.
func (c *Cluster) MoveTransactionCoordinator(id string, to int32) int32 {
	c.t.Helper()
	broker, err := c.cluster.MoveCoordinator(c.t.Context(), testcluster.Transaction, id, to)
	c.check("move the transaction coordinator", err)
	return broker
}
