package shard

// Leader is the announced leader of a shard. It is immutable.
type Leader struct {
	Shard uint64
	// Node leads in Term.
	Node int32
	Term uint64
	// InSync are the nodes whose replicas are in sync, in order of node ids.
	InSync []int32
	// Offline reports that the leader is unreachable or has stopped announcing itself.
	Offline bool
}
