// Package catalogtest builds the metadata of large clusters for tests and benchmarks.
package catalogtest

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// TopicPartitions is the number of partitions of every topic.
const TopicPartitions = 10

// ID derives an ID from a name.
func ID(name string) catalog.ID {
	sum := sha256.Sum256([]byte(name))
	return catalog.ID(sum[:16])
}

// Name returns the name of the nth topic.
func Name(n int) string { return fmt.Sprintf("topic-%06d", n) }

// Create returns the command that creates a topic with three replicas.
func Create(name string) catalog.CreateTopic {
	return catalog.CreateTopic{ID: ID(name), Name: name, Partitions: TopicPartitions, Replication: 3}
}

// Register returns the command that registers a broker in one of three racks.
func Register(node int32) catalog.RegisterBroker {
	return catalog.RegisterBroker{Node: node, Directory: ID(fmt.Sprint(node)), Rack: fmt.Sprint("rack", node%3), Lanes: 4}
}

// Apply applies a command that must succeed.
func Apply(t testing.TB, image *catalog.Image, c catalog.Command) *catalog.Image {
	next, result := catalog.Apply(image, image.Index+1, c)
	if result.Error != wire.ErrNone {
		t.Fatalf("%T: got %v (%s), want success", c, result.Error, result.Message)
	}
	return next
}

// Cluster returns an image with brokers numbered from 1, and topics with the given total of partitions.
func Cluster(t testing.TB, brokers int32, partitions int) *catalog.Image {
	image := Apply(t, catalog.Empty(), catalog.Format{ClusterID: "large", Level: level.Newest})
	for node := range brokers {
		image = Apply(t, image, Register(node+1))
	}
	var bear catalog.BearPartitions
	for n := range partitions / TopicPartitions {
		image = Apply(t, image, Create(Name(n)))
		topic, _ := image.Topic(Name(n))
		for i, p := range topic.Partitions {
			bear.Births = append(bear.Births, catalog.Birth{Shard: p.Shard, Partitions: []catalog.PartitionID{{Topic: topic.ID, Index: int32(i)}}})
		}
	}
	return Apply(t, image, bear)
}

// AtScale runs a benchmark on 100 brokers, with 100,000 partitions and with a million.
func AtScale(b *testing.B, run func(*testing.B, *catalog.Image)) {
	for _, partitions := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) { run(b, Cluster(b, 100, partitions)) })
	}
}
