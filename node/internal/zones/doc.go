// Package zones counts the bytes that a broker exchanges with other availability zones, by topic and cause. A zone is a value of
// broker.rack.
//
// Each byte is counted by one broker, so the counts of a cluster add up: Raft's messages by their sender, the records of repairs and
// reassignments by the broker that fetches them, and a client's records by the broker that it talks to. A topic is charged its
// record batches and their descriptors. The rest of what the connections carry, such as headers, acknowledgements and heartbeats,
// belongs to no topic.
//
// Bytes whose other end has no known zone are kept apart from those that are known to cross or to stay.
//
// # Cost
//
// A broker without a rack has a nil [Meter], whose methods do nothing. Otherwise a count is a lookup in an immutable map and an
// atomic addition. Only the first bytes of a topic allocate, and take a lock.
//
// At most [MaxTopics] topics have counters of their own. The others share those of the zero topic ID, with deleted topics, snapshots
// and the cluster metadata.
package zones
