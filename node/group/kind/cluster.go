package kind

import "hash/fnv"

// Cluster is an immutable version of the cluster metadata. Versions can be compared with ==.
type Cluster interface {
	Topic(name string) (Topic, bool)
	TopicByID(id [16]byte) (Topic, bool)
}

// Topic is the metadata of a topic.
type Topic struct {
	ID         [16]byte
	Name       string
	Partitions int32
}

// MetadataHash hashes the IDs and partition counts of the topics, or returns 0 if none exists. Records store it, so that a new
// coordinator knows whether a target assignment is current. Kafka's hash differs, which costs one assignment after a migration.
func MetadataHash(cluster Cluster, topics []string) int64 {
	h := fnv.New64a()
	found := false
	for _, name := range topics {
		t, ok := cluster.Topic(name)
		if !ok {
			continue
		}
		found = true
		h.Write(t.ID[:])
		h.Write([]byte{byte(t.Partitions >> 24), byte(t.Partitions >> 16), byte(t.Partitions >> 8), byte(t.Partitions)})
	}
	if !found {
		return 0
	}
	return int64(h.Sum64())
}
