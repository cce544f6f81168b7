package group

import "time"

// OffsetCommitRequest stores offsets (OffsetCommit, API key 8). The caller has checked that the topics exist and has
// turned topic ids into names.
type OffsetCommitRequest struct {
	GroupID    string
	Generation int32  // -1: a consumer with manual assignment, or an admin client
	MemberID   string // empty: as above
	InstanceID string // empty: none
	// Retention is the offsets' retention time, in versions 2 to 4 only. A negative value selects the
	// broker's default.
	Retention time.Duration
	// GroupIDNotFound is set from version 9, where an unknown group is reported as such instead of as an
	// illegal generation. Consumer-protocol members must use those versions, and their Generation is their
	// member epoch. In a transaction it is set from version 6; older versions get ILLEGAL_GENERATION for a
	// stale member epoch.
	GroupIDNotFound bool
	// Transaction is set for offsets that take effect when a transaction commits (TxnOffsetCommit, API key
	// 28).
	Transaction *Transaction
	Topics      []CommitTopic
	// KeepOwner is for a mirror's correction of offsets, which must not count as the commit of a local consumer.
	KeepOwner bool
	// Principal is set by SetPrincipal.
	Principal string
}

// Transaction identifies a producer's transaction. Handle is the caller's own data, returned with the append.
type Transaction struct {
	ProducerID int64
	Epoch      int16
	Handle     any
}

// EndTransactionRequest ends a producer's transaction in this partition, committing or discarding its
// offsets. Marker is returned with the append, which has no records.
type EndTransactionRequest struct {
	ProducerID int64
	Commit     bool
	Marker     any
}

// EndTransactionResponse is the response to an EndTransactionRequest.
type EndTransactionResponse struct{ Error ErrorCode }

func (*EndTransactionRequest) request()   {}
func (*EndTransactionResponse) response() {}

// CommitTopic holds the commits for one topic.
type CommitTopic struct {
	Topic      string
	TopicID    [16]byte // zero: not known; stored beside the offset
	Partitions []CommitPartition
}

// CommitPartition is the commit for one partition.
type CommitPartition struct {
	Partition   int32
	Offset      int64
	LeaderEpoch int32 // -1: none
	Metadata    string
}

// OffsetCommitResponse has the topics and partitions of the request, in its order.
type OffsetCommitResponse struct {
	Topics []TopicErrors
}

// TopicErrors holds an error per partition of a topic.
type TopicErrors struct {
	Topic      string
	TopicID    [16]byte
	Partitions []PartitionError
}

// PartitionError is the error of one partition, or ErrNone.
type PartitionError struct {
	Partition int32
	Error     ErrorCode
}

// OffsetFetchRequest fetches the committed offsets of one group in an OffsetFetch request (API key 9).
type OffsetFetchRequest struct {
	GroupID string
	// All selects all of the group's committed offsets; Topics is ignored.
	All    bool
	Topics []FetchTopic
	// RequireStable withholds the offsets of partitions with pending commits in an open transaction, and
	// waits for commits that are being written.
	RequireStable bool
	// MemberID and MemberEpoch identify the requesting member, from version 9. The member is validated unless
	// MemberID is nil and the epoch is negative.
	MemberID    *string
	MemberEpoch int32
}

// FetchTopic names partitions of a topic.
type FetchTopic struct {
	Topic      string
	Partitions []int32
}

// OffsetFetchResponse holds the committed offsets: in the order of the request, or sorted for All.
type OffsetFetchResponse struct {
	Error  ErrorCode
	Topics []FetchedTopic
}

// FetchedTopic holds the committed offsets of one topic.
type FetchedTopic struct {
	Topic      string
	Partitions []FetchedPartition
}

// FetchedPartition is a committed offset; Offset -1 means that there is none.
type FetchedPartition struct {
	Partition   int32
	Offset      int64
	LeaderEpoch int32
	Metadata    string
	Error       ErrorCode // ErrNone or ErrUnstableOffsetCommit
}

// OffsetDeleteRequest removes committed offsets (OffsetDelete, API key 47). The topics exist.
type OffsetDeleteRequest struct {
	GroupID string
	Topics  []FetchTopic
}

// OffsetDeleteResponse has an error of the whole request, or one per partition.
type OffsetDeleteResponse struct {
	Error  ErrorCode
	Topics []TopicErrors
}

// TopicsDeletedRequest removes, in all groups, the offsets of topics that no longer exist. It comes from the broker.
type TopicsDeletedRequest struct {
	// Topics are the names of deleted topics. Offsets with the ID of a newer topic of the same name are kept.
	Topics []string
	// Current reports that the metadata of the last SetCluster was read after the election. The offsets of
	// all topics missing from it are removed.
	Current bool
}

// TopicsDeletedResponse reports that the removal was applied, or why it was not.
type TopicsDeletedResponse struct {
	Error ErrorCode
}

func (*OffsetCommitRequest) request()    {}
func (*OffsetCommitResponse) response()  {}
func (*OffsetFetchRequest) request()     {}
func (*OffsetFetchResponse) response()   {}
func (*OffsetDeleteRequest) request()    {}
func (*OffsetDeleteResponse) response()  {}
func (*TopicsDeletedRequest) request()   {}
func (*TopicsDeletedResponse) response() {}
