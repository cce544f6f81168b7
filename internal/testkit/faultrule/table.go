package faultrule

import (
	"sync"

	"millrace/net/wire"
)

// The table lists, for each API, the errors that Kafka or Millrace returns and their places in the response.
//
// A path is a list of nested arrays. "A>B" is the request's array A, whose entries have their results in the response's array
// B; "A" is short for "A>A", and "A>" has no counterpart. A star marks the array of topics. The empty path is the top level. A
// prefix such as "2-7:" or "8+:" limits a path to versions; it is needed only where the request does not show the difference.
// A code's first place counts.
var table = sync.OnceValue(func() map[int16]*api {
	apis := map[int16]*api{}
	for _, family := range []places{recordAPIs(), groupAPIs(), shareAPIs(), transactionAPIs(), topicAPIs(), clusterAPIs(), securityAPIs()} {
		for key, list := range family {
			a := &api{key: key, places: list}
			list[0].codes = append(list[0].codes, wire.ErrUnknownServerError)
			for _, p := range list {
				if p.perTopic() {
					a.topics = append(a.topics, p.paths...)
				}
			}
			apis[key] = a
		}
	}
	return apis
})

type places map[int16][]*place

const top = ""

// Errors that many APIs share.
const (
	ofTopic       = " UNKNOWN_TOPIC_OR_PARTITION TOPIC_AUTHORIZATION_FAILED "
	ofLeader      = ofTopic + " NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR "
	ofLeaderEpoch = " FENCED_LEADER_EPOCH UNKNOWN_LEADER_EPOCH "
	ofCoordinator = " COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR "
	ofGroup       = ofCoordinator + " GROUP_AUTHORIZATION_FAILED INVALID_GROUP_ID "
	ofKnownGroup  = ofGroup + " GROUP_ID_NOT_FOUND "
	ofMember      = " UNKNOWN_MEMBER_ID FENCED_INSTANCE_ID "
	ofGeneration  = ofMember + " ILLEGAL_GENERATION REBALANCE_IN_PROGRESS "
	ofHeartbeat   = ofKnownGroup + " UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH GROUP_MAX_SIZE_REACHED INVALID_REQUEST TOPIC_AUTHORIZATION_FAILED UNSUPPORTED_VERSION "
	ofCommit      = ofKnownGroup + ofGeneration + ofTopic + " UNKNOWN_TOPIC_ID OFFSET_METADATA_TOO_LARGE INVALID_COMMIT_OFFSET_SIZE STALE_MEMBER_EPOCH REQUEST_TIMED_OUT UNSUPPORTED_VERSION "
	ofTransaction = ofCoordinator + ` TRANSACTIONAL_ID_AUTHORIZATION_FAILED CONCURRENT_TRANSACTIONS INVALID_PRODUCER_EPOCH PRODUCER_FENCED
		INVALID_PRODUCER_ID_MAPPING INVALID_TXN_STATE TRANSACTION_ABORTABLE `
	ofCluster    = " CLUSTER_AUTHORIZATION_FAILED "
	ofController = " NOT_CONTROLLER REQUEST_TIMED_OUT INVALID_REQUEST "
)

func recordAPIs() places {
	return places{
		wire.KeyProduce: {at(ofLeader+ofCluster+ofCoordinator+`UNKNOWN_TOPIC_ID LEADER_NOT_AVAILABLE REQUEST_TIMED_OUT NETWORK_EXCEPTION
			NOT_ENOUGH_REPLICAS NOT_ENOUGH_REPLICAS_AFTER_APPEND CORRUPT_MESSAGE INVALID_RECORD INVALID_TIMESTAMP MESSAGE_TOO_LARGE
			RECORD_LIST_TOO_LARGE INVALID_TOPIC_EXCEPTION INVALID_REQUIRED_ACKS UNSUPPORTED_FOR_MESSAGE_FORMAT UNSUPPORTED_COMPRESSION_TYPE
			OUT_OF_ORDER_SEQUENCE_NUMBER DUPLICATE_SEQUENCE_NUMBER UNKNOWN_PRODUCER_ID INVALID_PRODUCER_EPOCH INVALID_PRODUCER_ID_MAPPING
			INVALID_TXN_STATE CONCURRENT_TRANSACTIONS TRANSACTION_ABORTABLE TRANSACTIONAL_ID_AUTHORIZATION_FAILED POLICY_VIOLATION`,
			"*TopicData>Responses PartitionData>PartitionResponses")},
		wire.KeyFetch: {
			at(ofLeader+ofLeaderEpoch+`UNKNOWN_TOPIC_ID INCONSISTENT_TOPIC_ID OFFSET_OUT_OF_RANGE OFFSET_NOT_AVAILABLE REPLICA_NOT_AVAILABLE
				CORRUPT_MESSAGE UNSUPPORTED_COMPRESSION_TYPE INVALID_REQUEST`, "*Topics>Responses Partitions"),
			at("FETCH_SESSION_ID_NOT_FOUND INVALID_FETCH_SESSION_EPOCH FETCH_SESSION_TOPIC_ID_ERROR", "7+:"),
		},
		wire.KeyListOffsets: {at(ofLeader+ofLeaderEpoch+`LEADER_NOT_AVAILABLE OFFSET_NOT_AVAILABLE REPLICA_NOT_AVAILABLE REQUEST_TIMED_OUT
			INVALID_REQUEST UNSUPPORTED_VERSION UNSUPPORTED_FOR_MESSAGE_FORMAT`, "*Topics Partitions")},
		wire.KeyMetadata: {
			at(ofTopic+"UNKNOWN_TOPIC_ID INVALID_TOPIC_EXCEPTION INVALID_REPLICATION_FACTOR INVALID_REQUEST "+
				"POLICY_VIOLATION", "*Topics"),
			at("LEADER_NOT_AVAILABLE LISTENER_NOT_FOUND REPLICA_NOT_AVAILABLE", "*Topics Partitions"),
			at("REBOOTSTRAP_REQUIRED", "13+:"),
		},
		wire.KeyOffsetForLeaderEpoch: {at(ofLeader+ofLeaderEpoch+"LEADER_NOT_AVAILABLE REPLICA_NOT_AVAILABLE", "*Topics Partitions")},
		wire.KeyDeleteRecords: {at(ofLeader+"LEADER_NOT_AVAILABLE INVALID_TOPIC_EXCEPTION OFFSET_OUT_OF_RANGE POLICY_VIOLATION REQUEST_TIMED_OUT",
			"*Topics Partitions")},
		wire.KeyDescribeProducers: {at(ofLeader+"UNKNOWN_TOPIC_ID INVALID_TOPIC_EXCEPTION INVALID_REQUEST", "*Topics PartitionIndexes>Partitions")},
	}
}

func groupAPIs() places {
	return places{
		wire.KeyFindCoordinator: {at(`COORDINATOR_NOT_AVAILABLE GROUP_AUTHORIZATION_FAILED TRANSACTIONAL_ID_AUTHORIZATION_FAILED INVALID_REQUEST
			UNSUPPORTED_VERSION`+ofCluster, "0-3:", "CoordinatorKeys>Coordinators")},
		wire.KeyJoinGroup: {at(ofGroup+ofMember+`REBALANCE_IN_PROGRESS GROUP_MAX_SIZE_REACHED INCONSISTENT_GROUP_PROTOCOL INVALID_SESSION_TIMEOUT
			MEMBER_ID_REQUIRED INVALID_REQUEST`, top)},
		wire.KeySyncGroup:    {at(ofGroup+ofGeneration+"INCONSISTENT_GROUP_PROTOCOL", top)},
		wire.KeyHeartbeat:    {at(ofGroup+ofGeneration, top)},
		wire.KeyLeaveGroup:   {at(ofGroup, top), at(ofMember, "0-2:", "Members")},
		wire.KeyOffsetCommit: {at(ofCommit, "*Topics Partitions")},
		wire.KeyOffsetFetch: {
			at(ofKnownGroup+"UNKNOWN_MEMBER_ID STALE_MEMBER_EPOCH", "1-1:Topics PartitionIndexes>Partitions", "2-7:", "Groups"),
			at(ofTopic+"UNKNOWN_TOPIC_ID UNSTABLE_OFFSET_COMMIT", "*Topics PartitionIndexes>Partitions", "Groups *Topics PartitionIndexes>Partitions"),
		},
		wire.KeyOffsetDelete:   {at(ofKnownGroup+"NON_EMPTY_GROUP", top), at(ofTopic+"GROUP_SUBSCRIBED_TO_TOPIC", "*Topics Partitions")},
		wire.KeyDescribeGroups: {at(ofKnownGroup, "Groups")},
		wire.KeyListGroups:     {at(ofCoordinator, top)},
		wire.KeyDeleteGroups:   {at(ofKnownGroup+"NON_EMPTY_GROUP GROUP_DELETION_FAILED", "GroupsNames>Results")},
		wire.KeyConsumerGroupHeartbeat: {at(ofHeartbeat+"FENCED_INSTANCE_ID UNRELEASED_INSTANCE_ID UNSUPPORTED_ASSIGNOR INVALID_REGULAR_EXPRESSION",
			top)},
		wire.KeyConsumerGroupDescribe: {at(ofKnownGroup+"TOPIC_AUTHORIZATION_FAILED UNSUPPORTED_VERSION", "GroupIds>Groups")},
		wire.KeyStreamsGroupHeartbeat: {at(ofHeartbeat+ofCluster+`FENCED_INSTANCE_ID UNRELEASED_INSTANCE_ID STREAMS_INVALID_TOPOLOGY
			STREAMS_INVALID_TOPOLOGY_EPOCH STREAMS_TOPOLOGY_FENCED`, top)},
		wire.KeyStreamsGroupDescribe: {at(ofKnownGroup+"TOPIC_AUTHORIZATION_FAILED INVALID_REQUEST UNSUPPORTED_VERSION", "GroupIds>Groups")},
		wire.KeyStreamsGroupTopologyDescriptionUpdate: {at(ofKnownGroup+"UNKNOWN_MEMBER_ID INVALID_REQUEST UNSUPPORTED_VERSION "+
			wire.ErrStreamsTopologyUpdateFailed.String(), top)},
	}
}

func shareAPIs() places {
	const (
		ofSession   = "GROUP_AUTHORIZATION_FAILED SHARE_SESSION_NOT_FOUND INVALID_SHARE_SESSION_EPOCH INVALID_REQUEST UNSUPPORTED_VERSION "
		ofPartition = ofLeader + "UNKNOWN_TOPIC_ID FENCED_LEADER_EPOCH INVALID_RECORD_STATE REQUEST_TIMED_OUT "
		ofOffsets   = ofKnownGroup + "NON_EMPTY_GROUP INVALID_REQUEST UNSUPPORTED_VERSION"
	)
	return places{
		wire.KeyShareGroupHeartbeat: {at(ofHeartbeat, top)},
		wire.KeyShareGroupDescribe:  {at(ofKnownGroup+"TOPIC_AUTHORIZATION_FAILED INVALID_REQUEST UNSUPPORTED_VERSION", "GroupIds>Groups")},
		wire.KeyShareFetch:          {at(ofPartition+"CORRUPT_MESSAGE", "*Topics>Responses Partitions"), at(ofSession+"SHARE_SESSION_LIMIT_REACHED", top)},
		wire.KeyShareAcknowledge:    {at(ofPartition, "*Topics>Responses Partitions"), at(ofSession, top)},
		wire.KeyDescribeShareGroupOffsets: {
			at(ofKnownGroup+"INVALID_REQUEST UNSUPPORTED_VERSION", "Groups"), at(ofTopic, "Groups *Topics Partitions"),
		},
		wire.KeyAlterShareGroupOffsets:  {at(ofOffsets, top), at(ofTopic+"KAFKA_STORAGE_ERROR", "*Topics>Responses Partitions")},
		wire.KeyDeleteShareGroupOffsets: {at(ofOffsets, top), at(ofTopic+"KAFKA_STORAGE_ERROR", "*Topics>Responses")},
	}
}

func transactionAPIs() places {
	return places{
		wire.KeyInitProducerId: {at(ofTransaction+ofCluster+"INVALID_TRANSACTION_TIMEOUT REQUEST_TIMED_OUT INVALID_REQUEST UNSUPPORTED_VERSION", top)},
		wire.KeyAddPartitionsToTxn: {
			at(ofTransaction+ofTopic+"OPERATION_NOT_ATTEMPTED", "*V3AndBelowTopics>ResultsByTopicV3AndBelow Partitions>ResultsByPartition",
				"Transactions>ResultsByTransaction *Topics>TopicResults Partitions>ResultsByPartition"),
			at(ofCluster, "4+:"),
		},
		wire.KeyAddOffsetsToTxn: {at(ofTransaction+"GROUP_AUTHORIZATION_FAILED", top)},
		wire.KeyEndTxn:          {at(ofTransaction, top)},
		wire.KeyTxnOffsetCommit: {at(ofTransaction+ofCommit+"NOT_LEADER_OR_FOLLOWER UNSUPPORTED_FOR_MESSAGE_FORMAT", "*Topics Partitions")},
		wire.KeyWriteTxnMarkers: {at(ofLeader+ofCluster+`INVALID_PRODUCER_EPOCH INVALID_TXN_STATE TRANSACTION_COORDINATOR_FENCED NOT_ENOUGH_REPLICAS
			REQUEST_TIMED_OUT`, "Markers *Topics PartitionIndexes>Partitions")},
		wire.KeyDescribeTransactions: {at(ofCoordinator+"TRANSACTIONAL_ID_AUTHORIZATION_FAILED TRANSACTIONAL_ID_NOT_FOUND INVALID_REQUEST",
			"TransactionalIds>TransactionStates")},
		wire.KeyListTransactions: {at(ofCoordinator+"INVALID_REGULAR_EXPRESSION INVALID_REQUEST", top)},
	}
}

func topicAPIs() places {
	const ofConfigs = ofTopic + ofCluster + "GROUP_AUTHORIZATION_FAILED INVALID_TOPIC_EXCEPTION INVALID_REQUEST "
	alterConfigs := func() []*place {
		return []*place{at(ofConfigs+ofController+"INVALID_CONFIG POLICY_VIOLATION", "*Resources>Responses")}
	}
	return places{
		wire.KeyCreateTopics: {at(ofController+ofCluster+`TOPIC_AUTHORIZATION_FAILED TOPIC_ALREADY_EXISTS INVALID_TOPIC_EXCEPTION INVALID_CONFIG
			INVALID_PARTITIONS INVALID_REPLICA_ASSIGNMENT INVALID_REPLICATION_FACTOR POLICY_VIOLATION THROTTLING_QUOTA_EXCEEDED`, "*Topics")},
		wire.KeyDeleteTopics: {at(ofController+ofTopic+"UNKNOWN_TOPIC_ID TOPIC_DELETION_DISABLED POLICY_VIOLATION THROTTLING_QUOTA_EXCEEDED",
			"*Topics>Responses", "*TopicNames>Responses")},
		wire.KeyCreatePartitions: {at(ofController+ofTopic+`INVALID_PARTITIONS INVALID_REPLICA_ASSIGNMENT REASSIGNMENT_IN_PROGRESS POLICY_VIOLATION
			THROTTLING_QUOTA_EXCEEDED`, "*Topics>Results")},
		wire.KeyDescribeTopicPartitions: {at(ofTopic+"INVALID_TOPIC_EXCEPTION INVALID_REQUEST", "*Topics")},
		wire.KeyDescribeConfigs:         {at(ofConfigs, "*Resources>Results")},
		wire.KeyAlterConfigs:            alterConfigs(),
		wire.KeyIncrementalAlterConfigs: alterConfigs(),
		wire.KeyListConfigResources:     {at(ofCluster+"UNSUPPORTED_VERSION", top)},
		wire.KeyElectLeaders: {
			at("UNKNOWN_TOPIC_OR_PARTITION ELECTION_NOT_NEEDED ELIGIBLE_LEADERS_NOT_AVAILABLE PREFERRED_LEADER_NOT_AVAILABLE INVALID_REQUEST",
				"*TopicPartitions>ReplicaElectionResults Partitions>PartitionResult"),
			at(ofCluster+ofController, "1+:", "0-0:TopicPartitions>ReplicaElectionResults Partitions>PartitionResult"),
		},
		wire.KeyAlterPartitionReassignments: {
			at(ofCluster+ofController, top),
			at("UNKNOWN_TOPIC_OR_PARTITION INVALID_REPLICA_ASSIGNMENT INVALID_REPLICATION_FACTOR NO_REASSIGNMENT_IN_PROGRESS", "*Topics>Responses Partitions"),
		},
		wire.KeyListPartitionReassignments: {at(ofCluster+ofController, top), at("", "*Topics")},
	}
}

func clusterAPIs() places {
	const ofVoter = ofCluster + "NOT_LEADER_OR_FOLLOWER REQUEST_TIMED_OUT INVALID_REQUEST INCONSISTENT_CLUSTER_ID UNSUPPORTED_VERSION "
	return places{
		wire.KeyApiVersions:     {at("UNSUPPORTED_VERSION INVALID_REQUEST REBOOTSTRAP_REQUIRED", top)},
		wire.KeyDescribeCluster: {at("MISMATCHED_ENDPOINT_TYPE UNSUPPORTED_ENDPOINT_TYPE INVALID_REQUEST", top)},
		wire.KeyDescribeQuorum:  {at(ofCluster, top), at("NOT_LEADER_OR_FOLLOWER UNKNOWN_TOPIC_OR_PARTITION", "*Topics Partitions")},
		wire.KeyDescribeLogDirs: {at(ofCluster, "3+:"), at("", "*Topics>")},
		wire.KeyAlterReplicaLogDirs: {at(ofCluster+"LOG_DIR_NOT_FOUND KAFKA_STORAGE_ERROR REPLICA_NOT_AVAILABLE INVALID_TOPIC_EXCEPTION",
			"Dirs> *Topics>Results Partitions")},
		wire.KeyUpdateFeatures:            {at(ofCluster+ofController+"INVALID_UPDATE_VERSION FEATURE_UPDATE_FAILED", top)},
		wire.KeyUnregisterBroker:          {at(ofCluster+ofController+"BROKER_ID_NOT_REGISTERED", top)},
		wire.KeyUnregisterController:      {at(ofCluster+ofController+"CONTROLLER_ID_NOT_REGISTERED UNSUPPORTED_VERSION", top)},
		wire.KeyAddRaftVoter:              {at(ofVoter+"DUPLICATE_VOTER", top)},
		wire.KeyRemoveRaftVoter:           {at(ofVoter+"VOTER_NOT_FOUND", top)},
		wire.KeyGetTelemetrySubscriptions: {at("THROTTLING_QUOTA_EXCEEDED INVALID_REQUEST UNSUPPORTED_VERSION", top)},
		wire.KeyPushTelemetry: {at(`THROTTLING_QUOTA_EXCEEDED INVALID_REQUEST UNKNOWN_SUBSCRIPTION_ID TELEMETRY_TOO_LARGE INVALID_RECORD
			UNSUPPORTED_COMPRESSION_TYPE`, top)},
	}
}

func securityAPIs() places {
	const (
		ofACLs       = ofCluster + "SECURITY_DISABLED INVALID_REQUEST "
		ofTokens     = "DELEGATION_TOKEN_AUTH_DISABLED DELEGATION_TOKEN_REQUEST_NOT_ALLOWED "
		ofKnownToken = ofTokens + "DELEGATION_TOKEN_NOT_FOUND DELEGATION_TOKEN_OWNER_MISMATCH DELEGATION_TOKEN_EXPIRED"
	)
	return places{
		wire.KeySaslHandshake:        {at("UNSUPPORTED_SASL_MECHANISM ILLEGAL_SASL_STATE", top)},
		wire.KeySaslAuthenticate:     {at("SASL_AUTHENTICATION_FAILED ILLEGAL_SASL_STATE", top)},
		wire.KeyDescribeAcls:         {at(ofACLs, top)},
		wire.KeyCreateAcls:           {at(ofACLs+ofController, "Creations>Results")},
		wire.KeyDeleteAcls:           {at(ofACLs+ofController, "Filters>FilterResults")},
		wire.KeyDescribeClientQuotas: {at(ofCluster+"INVALID_REQUEST UNSUPPORTED_VERSION", top)},
		wire.KeyAlterClientQuotas:    {at(ofCluster+ofController, "Entries")},
		wire.KeyDescribeUserScramCredentials: {
			at(ofCluster, top), at("RESOURCE_NOT_FOUND DUPLICATE_RESOURCE", "Users>Results"),
		},
		wire.KeyAlterUserScramCredentials: {at(ofCluster+ofController+"RESOURCE_NOT_FOUND DUPLICATE_RESOURCE UNACCEPTABLE_CREDENTIAL UNSUPPORTED_SASL_MECHANISM",
			"Deletions>Results", "Upsertions>Results")},
		wire.KeyCreateDelegationToken:   {at(ofTokens+"DELEGATION_TOKEN_AUTHORIZATION_FAILED INVALID_PRINCIPAL_TYPE", top)},
		wire.KeyRenewDelegationToken:    {at(ofKnownToken, top)},
		wire.KeyExpireDelegationToken:   {at(ofKnownToken, top)},
		wire.KeyDescribeDelegationToken: {at(ofTokens, top)},
	}
}
