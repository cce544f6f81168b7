package answers

import (
	"slices"

	"millrace/net/wire"
)

// administrators are the errors of what administrators ask for.
var administrators = []Errors{
	admin(wire.KeyCreateTopics, 1, "internal/clusteradmin/api_19_create_topics.go", wire.ErrInvalidConfig, wire.ErrInvalidPartitions, wire.ErrInvalidReplicaAssignment,
		wire.ErrInvalidReplicationFactor, wire.ErrInvalidRequest, wire.ErrInvalidTopicException, wire.ErrPolicyViolation, wire.ErrRequestTimedOut, wire.ErrTopicAlreadyExists,
		wire.ErrTopicAuthorizationFailed, wire.ErrThrottlingQuotaExceeded),
	admin(wire.KeyDeleteTopics, 1, "internal/clusteradmin/api_20_delete_topics.go", wire.ErrInvalidRequest, wire.ErrRequestTimedOut, wire.ErrTopicDeletionDisabled, wire.ErrUnknownTopicId,
		wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed, wire.ErrThrottlingQuotaExceeded),
	admin(wire.KeyDeleteRecords, 2, "internal/records/api_21_delete_records.go", wire.ErrInvalidTopicException, wire.ErrLeaderNotAvailable, wire.ErrNotLeaderOrFollower,
		wire.ErrOffsetOutOfRange, wire.ErrPolicyViolation, wire.ErrRequestTimedOut, wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyCreatePartitions, 1, "internal/clusteradmin/api_37_create_partitions.go", wire.ErrInvalidPartitions, wire.ErrInvalidReplicaAssignment, wire.ErrInvalidRequest, wire.ErrPolicyViolation,
		wire.ErrRequestTimedOut, wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed, wire.ErrThrottlingQuotaExceeded),
	admin(wire.KeyDescribeConfigs, 1, "internal/clusteradmin/api_32_describe_configs.go", wire.ErrInvalidRequest, wire.ErrInvalidTopicException, wire.ErrUnknownTopicOrPartition,
		wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyAlterConfigs, 1, "internal/clusteradmin/api_33_alter_configs.go", wire.ErrInvalidConfig, wire.ErrInvalidRequest, wire.ErrRequestTimedOut, wire.ErrUnknownTopicOrPartition,
		wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyIncrementalAlterConfigs, 1, "internal/clusteradmin/api_44_incremental_alter_configs.go", wire.ErrInvalidConfig, wire.ErrInvalidRequest, wire.ErrRequestTimedOut,
		wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyListGroups, 0, "internal/groups/api_16_list_groups.go", wire.ErrCoordinatorNotAvailable, wire.ErrNotCoordinator),
	admin(wire.KeyDescribeGroups, 1, "group/describe.go", wire.ErrCoordinatorNotAvailable, wire.ErrGroupIdNotFound, wire.ErrInvalidGroupId, wire.ErrNotCoordinator,
		wire.ErrGroupAuthorizationFailed),
	admin(wire.KeyDeleteGroups, 1, "internal/groups/api_42_delete_groups.go", wire.ErrCoordinatorNotAvailable, wire.ErrGroupIdNotFound, wire.ErrInvalidGroupId, wire.ErrNonEmptyGroup,
		wire.ErrNotCoordinator, wire.ErrGroupAuthorizationFailed),
	admin(wire.KeyOffsetDelete, 0, "group/delete.go", wire.ErrCoordinatorNotAvailable, wire.ErrGroupIdNotFound, wire.ErrInvalidGroupId, wire.ErrNonEmptyGroup,
		wire.ErrNotCoordinator, wire.ErrGroupAuthorizationFailed),
	admin(wire.KeyOffsetDelete, 2, "internal/groups/api_47_offset_delete.go", wire.ErrGroupSubscribedToTopic, wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyElectLeaders, 2, "internal/clusteradmin/api_43_elect_leaders.go", wire.ErrElectionNotNeeded, wire.ErrEligibleLeadersNotAvailable, wire.ErrInvalidRequest,
		wire.ErrPreferredLeaderNotAvailable, wire.ErrUnknownTopicOrPartition),
	admin(wire.KeyElectLeaders, 0, "internal/clusteradmin/api_43_elect_leaders.go", wire.ErrClusterAuthorizationFailed),
	admin(wire.KeyDescribeCluster, 0, "internal/clusteradmin/api_60_describe_cluster.go", wire.ErrMismatchedEndpointType, wire.ErrUnsupportedEndpointType),
	admin(wire.KeyDescribeTopicPartitions, 1, "internal/clusteradmin/api_75_describe_topic_partitions.go", wire.ErrInvalidRequest, wire.ErrInvalidTopicException, wire.ErrUnknownTopicOrPartition,
		wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyDescribeProducers, 2, "internal/records/api_61_describe_producers.go", wire.ErrInvalidRequest, wire.ErrInvalidTopicException, wire.ErrNotLeaderOrFollower,
		wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed),
	admin(wire.KeyDescribeQuorum, 2, "internal/clusteradmin/api_55_describe_quorum.go", wire.ErrNotLeaderOrFollower, wire.ErrUnknownTopicOrPartition),
	admin(wire.KeyDescribeQuorum, 0, "internal/clusteradmin/api_55_describe_quorum.go", wire.ErrClusterAuthorizationFailed),
	admin(wire.KeyListConfigResources, 0, "internal/clusteradmin/api_74_list_config_resources.go", wire.ErrUnsupportedVersion, wire.ErrClusterAuthorizationFailed),
	admin(wire.KeyListTransactions, 0, "internal/transactions/api_66_list_transactions.go", wire.ErrCoordinatorNotAvailable, wire.ErrInvalidRegularExpression, wire.ErrInvalidRequest,
		wire.ErrNotCoordinator),
}

func admin(api int16, depth int, source string, codes ...wire.ErrorCode) Errors {
	return Errors{API: api, At: []int{depth}, Protocol: "admin", Sources: []string{source}, Codes: codes}
}

// transactions are the errors of producers with a transactional id.
var transactions = []Errors{
	transactional(wire.KeyInitProducerId, 0, "internal/transactions/api_22_init_producer_id.go", wire.ErrInvalidProducerEpoch, wire.ErrInvalidTransactionTimeout, wire.ErrProducerFenced,
		wire.ErrRequestTimedOut),
	transactional(wire.KeyAddPartitionsToTxn, 2, "internal/transactions/api_24_add_partitions_to_txn.go", wire.ErrInvalidProducerEpoch, wire.ErrInvalidProducerIdMapping, wire.ErrInvalidTxnState,
		wire.ErrOperationNotAttempted, wire.ErrProducerFenced, wire.ErrTopicAuthorizationFailed, wire.ErrUnknownTopicOrPartition),
	transactional(wire.KeyAddOffsetsToTxn, 0, "internal/transactions/api_25_add_offsets_to_txn.go", wire.ErrInvalidProducerEpoch, wire.ErrInvalidProducerIdMapping, wire.ErrInvalidTxnState,
		wire.ErrProducerFenced, wire.ErrGroupAuthorizationFailed),
	transactional(wire.KeyTxnOffsetCommit, 2, "internal/transactions/api_28_txn_offset_commit.go", wire.ErrIllegalGeneration, wire.ErrInvalidProducerEpoch, wire.ErrInvalidTxnState,
		wire.ErrProducerFenced, wire.ErrTransactionAbortable, wire.ErrUnknownMemberId,
		wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition, wire.ErrGroupAuthorizationFailed, wire.ErrTopicAuthorizationFailed),
	transactional(wire.KeyEndTxn, 0, "internal/transactions/api_26_end_txn.go", wire.ErrInvalidProducerEpoch, wire.ErrInvalidProducerIdMapping, wire.ErrInvalidTxnState, wire.ErrProducerFenced,
		wire.ErrTransactionAbortable),
}

// transactional adds what every one of them may be told.
func transactional(api int16, depth int, source string, codes ...wire.ErrorCode) Errors {
	codes = append(codes, wire.ErrTransactionalIdAuthorizationFailed, wire.ErrConcurrentTransactions, wire.ErrCoordinatorNotAvailable, wire.ErrNotCoordinator)
	return Errors{API: api, At: []int{depth}, Protocol: "transactions", Sources: []string{source}, Codes: codes}
}

// lacks are requests that a client never sends. In transactions partitions join with their first batch, and groups with their first
// offset, where the client knows how. Python's binding of librdkafka cannot call ElectLeaders.
var lacks = map[string][]int16{
	"java": {wire.KeyAlterConfigs, wire.KeyAddPartitionsToTxn, wire.KeyAddOffsetsToTxn},
	"librdkafka": {wire.KeyOffsetDelete, wire.KeyElectLeaders, wire.KeyDescribeCluster, wire.KeyDescribeTopicPartitions, wire.KeyDescribeProducers,
		wire.KeyDescribeQuorum, wire.KeyListConfigResources, wire.KeyListTransactions},
	"franz-go": {wire.KeyAddPartitionsToTxn, wire.KeyDescribeCluster, wire.KeyDescribeTopicPartitions, wire.KeyDescribeQuorum},
}

// Lacks says that a client never sends a request, so that no answer can be tried.
func Lacks(client string, api int16) bool { return slices.Contains(lacks[client], api) }
