package answers

import (
	"slices"
	"strings"

	"millrace/net/wire"
)

// Errors are codes that Millrace answers at one place of an API's responses.
type Errors struct {
	API int16
	// At are the depths of the error field below arrays: 0 is the response itself. Older versions may have another one.
	At []int
	// Protocol is the group protocol under which the API is asked, classic or consumer, or who asks: admin, or transactions.
	Protocol string
	Codes    []wire.ErrorCode
	// Sources are the files below node/ that answer the codes. A test compares them.
	Sources []string
}

// Table is everything that is tried on the clients.
var Table = slices.Concat(producersAndConsumers, transactions, administrators)

// Row is one of the errors.
type Row struct {
	Errors
	Code wire.ErrorCode
}

// Rows are the errors of the table; with words, only those of these requests and codes.
func Rows(words string) []Row {
	var rows []Row
	for _, e := range Table {
		for _, code := range e.Codes {
			only := strings.Split(words, ",")
			if words == "" || slices.Contains(only, wire.Name(e.API)) || slices.Contains(only, code.String()) {
				rows = append(rows, Row{e, code})
			}
		}
	}
	return rows
}

var producersAndConsumers = []Errors{
	{
		API: wire.KeyProduce, At: []int{2}, Protocol: "classic", Sources: []string{"internal/records/api_00_produce.go", "internal/records/produce_order.go", "internal/records/produce_transactional.go", "shard/internal/hosted/admit.go", "shard/internal/hosted/admit_batch.go", "shard/copies.go"},
		Codes: []wire.ErrorCode{
			wire.ErrCorruptMessage, wire.ErrInvalidTopicException, wire.ErrInvalidRequiredAcks, wire.ErrKafkaStorageError, wire.ErrLeaderNotAvailable, wire.ErrMessageTooLarge,
			wire.ErrNotEnoughReplicas, wire.ErrNotEnoughReplicasAfterAppend, wire.ErrNotLeaderOrFollower, wire.ErrRecordListTooLarge,
			wire.ErrRequestTimedOut, wire.ErrUnknownServerError, wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition,
			wire.ErrUnsupportedForMessageFormat, wire.ErrInvalidProducerEpoch, wire.ErrOutOfOrderSequenceNumber, wire.ErrTopicAuthorizationFailed,
			wire.ErrPolicyViolation,
		},
	},
	{
		API: wire.KeyFetch, At: []int{2}, Protocol: "classic", Sources: []string{"internal/records/api_01_fetch.go", "internal/records/fetch_response.go", "internal/records/fetch_replicas.go", "internal/records/fetch_lost_epoch.go", "internal/core/lookup.go"},
		Codes: []wire.ErrorCode{
			wire.ErrFencedLeaderEpoch, wire.ErrKafkaStorageError, wire.ErrNotLeaderOrFollower, wire.ErrOffsetNotAvailable,
			wire.ErrOffsetOutOfRange, wire.ErrUnknownLeaderEpoch, wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed,
			wire.ErrInvalidRequest,
		},
	},
	{
		API: wire.KeyFetch, At: []int{0}, Protocol: "classic", Sources: []string{"internal/records/api_01_fetch.go"},
		Codes: []wire.ErrorCode{wire.ErrFetchSessionIdNotFound, wire.ErrFetchSessionTopicIdError, wire.ErrInvalidFetchSessionEpoch},
	},
	{
		API: wire.KeyListOffsets, At: []int{2}, Protocol: "classic", Sources: []string{"internal/records/api_02_list_offsets.go"},
		Codes: []wire.ErrorCode{
			wire.ErrInvalidRequest, wire.ErrKafkaStorageError, wire.ErrLeaderNotAvailable, wire.ErrNotLeaderOrFollower,
			wire.ErrOffsetNotAvailable, wire.ErrUnknownTopicOrPartition, wire.ErrUnsupportedVersion, wire.ErrTopicAuthorizationFailed, wire.ErrRequestTimedOut,
		},
	},
	{
		API: wire.KeyMetadata, At: []int{1}, Protocol: "classic", Sources: []string{"internal/clusteradmin/api_03_metadata.go"},
		Codes: []wire.ErrorCode{wire.ErrInvalidRequest, wire.ErrInvalidTopicException, wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed},
	},
	{
		API: wire.KeyMetadata, At: []int{2}, Protocol: "classic", Sources: []string{"internal/core/cluster.go", "internal/core/endpoints.go"},
		Codes: []wire.ErrorCode{wire.ErrLeaderNotAvailable, wire.ErrListenerNotFound},
	},
	{
		API: wire.KeyFindCoordinator, At: []int{0, 1}, Protocol: "classic", Sources: []string{"internal/clusteradmin/api_10_find_coordinator.go", "internal/groups/offsets_topic.go"},
		Codes: []wire.ErrorCode{wire.ErrCoordinatorNotAvailable, wire.ErrInvalidRequest, wire.ErrUnsupportedVersion, wire.ErrGroupAuthorizationFailed},
	},
	{
		API: wire.KeyInitProducerId, At: []int{0}, Protocol: "classic", Sources: []string{"internal/transactions/api_22_init_producer_id.go"},
		Codes: []wire.ErrorCode{wire.ErrCoordinatorNotAvailable, wire.ErrRequestTimedOut, wire.ErrClusterAuthorizationFailed},
	},
	{
		API: wire.KeyJoinGroup, At: []int{0}, Protocol: "classic", Sources: []string{"group/join.go", "group/classic.go", "internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{
			wire.ErrCoordinatorNotAvailable, wire.ErrFencedInstanceId, wire.ErrGroupMaxSizeReached, wire.ErrInconsistentGroupProtocol,
			wire.ErrInvalidGroupId, wire.ErrInvalidRequest, wire.ErrInvalidSessionTimeout, wire.ErrMemberIdRequired, wire.ErrNotCoordinator,
			wire.ErrRebalanceInProgress, wire.ErrUnknownMemberId, wire.ErrGroupAuthorizationFailed,
		},
	},
	{
		API: wire.KeySyncGroup, At: []int{0}, Protocol: "classic", Sources: []string{"group/sync.go", "group/classic.go", "internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{
			wire.ErrCoordinatorNotAvailable, wire.ErrFencedInstanceId, wire.ErrIllegalGeneration, wire.ErrInconsistentGroupProtocol,
			wire.ErrInvalidGroupId, wire.ErrNotCoordinator, wire.ErrRebalanceInProgress, wire.ErrUnknownMemberId, wire.ErrUnknownServerError,
			wire.ErrGroupAuthorizationFailed,
		},
	},
	{
		API: wire.KeyHeartbeat, At: []int{0}, Protocol: "classic", Sources: []string{"group/sync.go", "group/classic.go", "internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{
			wire.ErrCoordinatorNotAvailable, wire.ErrFencedInstanceId, wire.ErrIllegalGeneration, wire.ErrInvalidGroupId,
			wire.ErrNotCoordinator, wire.ErrRebalanceInProgress, wire.ErrUnknownMemberId, wire.ErrGroupAuthorizationFailed,
		},
	},
	{
		API: wire.KeyLeaveGroup, At: []int{0}, Protocol: "classic", Sources: []string{"group/leave.go", "internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{wire.ErrCoordinatorNotAvailable, wire.ErrInvalidGroupId, wire.ErrNotCoordinator, wire.ErrUnknownMemberId, wire.ErrGroupAuthorizationFailed},
	},
	{
		API: wire.KeyOffsetCommit, At: []int{2}, Protocol: "classic", Sources: []string{"internal/groups/api_08_offset_commit.go", "group/commit.go", "group/classic.go", "internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{
			wire.ErrCoordinatorNotAvailable, wire.ErrFencedInstanceId, wire.ErrGroupIdNotFound, wire.ErrIllegalGeneration, wire.ErrNotCoordinator,
			wire.ErrOffsetMetadataTooLarge, wire.ErrRebalanceInProgress, wire.ErrUnknownMemberId,
			wire.ErrUnknownServerError, wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition, wire.ErrUnsupportedVersion,
			wire.ErrGroupAuthorizationFailed, wire.ErrTopicAuthorizationFailed,
		},
	},
	{
		API: wire.KeyOffsetCommit, At: []int{2}, Protocol: "consumer", Sources: []string{"group/commit.go"},
		Codes: []wire.ErrorCode{wire.ErrStaleMemberEpoch},
	},
	{
		API: wire.KeyOffsetFetch, At: []int{0, 1}, Protocol: "classic", Sources: []string{"internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{wire.ErrCoordinatorLoadInProgress, wire.ErrNotCoordinator, wire.ErrGroupAuthorizationFailed},
	},
	{
		API: wire.KeyOffsetFetch, At: []int{0, 1}, Protocol: "consumer", Sources: []string{"group/fetch.go"},
		Codes: []wire.ErrorCode{wire.ErrStaleMemberEpoch, wire.ErrUnknownMemberId},
	},
	{
		API: wire.KeyOffsetFetch, At: []int{2, 3}, Protocol: "classic", Sources: []string{"internal/groups/api_09_offset_fetch.go", "group/fetch.go"},
		Codes: []wire.ErrorCode{wire.ErrUnknownTopicId, wire.ErrUnstableOffsetCommit, wire.ErrTopicAuthorizationFailed},
	},
	{
		API: wire.KeyConsumerGroupHeartbeat, At: []int{0}, Protocol: "consumer", Sources: []string{"group/consumer_heartbeat.go", "group/reconcile.go", "internal/groups/coordinators.go"},
		Codes: []wire.ErrorCode{
			wire.ErrCoordinatorNotAvailable, wire.ErrFencedInstanceId, wire.ErrFencedMemberEpoch, wire.ErrGroupIdNotFound, wire.ErrGroupMaxSizeReached,
			wire.ErrInvalidRequest, wire.ErrNotCoordinator, wire.ErrUnknownMemberId, wire.ErrUnknownServerError, wire.ErrUnreleasedInstanceId,
			wire.ErrUnsupportedAssignor, wire.ErrGroupAuthorizationFailed, wire.ErrTopicAuthorizationFailed,
		},
	},
}

// elsewhere are codes that the sources of an API name, but never answer to it.
var elsewhere = map[int16][]wire.ErrorCode{
	wire.KeyProduce: {
		// What the transaction coordinator says to the broker is told to the producer by another name.
		wire.ErrNotCoordinator, wire.ErrCoordinatorNotAvailable, wire.ErrCoordinatorLoadInProgress, wire.ErrProducerFenced,
		// Only producers with a transactional id get these.
		wire.ErrTransactionAbortable, wire.ErrInvalidTxnState, wire.ErrTransactionalIdAuthorizationFailed,
		wire.ErrOffsetOutOfRange, // to DeleteRecords
	},
	wire.KeyFetch:          {wire.ErrLeaderNotAvailable},                         // is told as NOT_LEADER_OR_FOLLOWER
	wire.KeyInitProducerId: {wire.ErrInvalidRequest, wire.ErrUnsupportedVersion}, // with a transactional id
	wire.KeyOffsetFetch: {
		wire.ErrIllegalGeneration,       // to a classic member that tells its generation; none does
		wire.ErrCoordinatorNotAvailable, // is told as COORDINATOR_LOAD_IN_PROGRESS
	},
	wire.KeyHeartbeat:              {wire.ErrInconsistentGroupProtocol, wire.ErrUnknownServerError}, // to SyncGroup
	wire.KeyConsumerGroupHeartbeat: {wire.ErrRebalanceInProgress},                                   // to classic members
}
