package node

import (
	"fmt"
	"slices"

	"millrace/net/wire"
)

// Leadership is a broker's view of who leads a partition.
type Leadership struct {
	Topic wire.UUID
	// Shard is the Raft group of the partition. All its partitions have one leader.
	Shard uint64
	// Leader is the broker that clients are sent to, or -1.
	Leader           int32
	Replicas, InSync []int32
	// Epoch is the leader epoch, or -1 if the broker knows of no leader.
	Epoch int32
}

// LeadershipOf returns what a broker tells clients about a partition, or false if it does not know the partition.
func LeadershipOf(b *Broker, topic string, index int32) (Leadership, bool) {
	image := partsOf(b).core.Store.Catalog()
	t, ok := image.Topic(topic)
	if !ok || index < 0 || int(index) >= len(t.Partitions) {
		return Leadership{Leader: -1, Epoch: -1}, false
	}
	p := t.Partitions[index]
	leader, epoch, inSync, _ := partsOf(b).core.Store.PartitionLeader(t, int(index))
	if !Serves(b, leader) {
		leader = -1
	}
	return Leadership{
		Topic: wire.UUID(t.ID), Shard: p.Shard, Leader: leader, Epoch: epoch,
		Replicas: slices.Clone(p.Replicas), InSync: inSync,
	}, true
}

// Serves reports whether b lists a broker in its metadata responses.
func Serves(b *Broker, broker int32) bool {
	return slices.Contains(partsOf(b).core.Cluster.LiveBrokers(partsOf(b).core.Store.Catalog()), broker)
}

// KeepLeadership sets whether a broker keeps the leadership of a shard instead of returning it to the preferred leader. It is for
// tests that place leaders, and lasts until the broker stops.
func KeepLeadership(b *Broker, shard uint64, keep bool) {
	partsOf(b).core.Store.KeepLeadership(shard, keep)
}

// ReleaseLeadership undoes KeepLeadership for all shards.
func ReleaseLeadership(b *Broker) { partsOf(b).core.Store.ReleaseLeadership() }

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// CoordinatorPartition returns the partition whose leader coordinates a key of a FindCoordinator key type. It creates the internal
// topic if necessary, and returns wire.ErrCoordinatorNotAvailable if that is not possible at the moment.
func CoordinatorPartition(b *Broker, keyType int8, key string) (TopicPartition, error) {
	kind, ok := partsOf(b).core.CoordinatorType(keyType)
	if !ok {
		return TopicPartition{}, fmt.Errorf("unknown coordinator type %d", keyType)
	}
	if kind.Partitions() == 0 {
		if code, _ := kind.Prepare(partsOf(b).core.InternalRequest()); code != wire.ErrNone {
			return TopicPartition{}, code
		}
	}
	n := int32(kind.Partitions())
	if n == 0 {
		return TopicPartition{}, wire.ErrCoordinatorNotAvailable
	}
	return TopicPartition{kind.Topic, kind.PartitionOf(key, n)}, nil
}
