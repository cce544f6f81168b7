package answers

import (
	"slices"

	"millrace/net/wire"
)

// Clients are those that get the errors, by their client ids.
var Clients = []string{"java", "librdkafka", "franz-go"}

// expectation is an answer that may end clients, since Kafka gives it for the same cause, or because they must not continue.
type expectation struct {
	api     int16
	codes   []wire.ErrorCode
	clients []string
	reason  string
}

var expected = []expectation{
	{wire.KeyMetadata, []wire.ErrorCode{wire.ErrInvalidTopicException}, Clients, "the topic name is invalid, so nothing can be sent to it"},
	{wire.KeyFetch, []wire.ErrorCode{wire.ErrInvalidRequest}, []string{"java"},
		"the cluster has lost the consumer's leader epoch, so it must not continue from its position; Kafka lets it retry forever"},
	{wire.KeyJoinGroup, []wire.ErrorCode{wire.ErrInvalidRequest}, Clients, "the request is malformed"},
	{wire.KeyJoinGroup, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeySyncGroup, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeyHeartbeat, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeyConsumerGroupHeartbeat, []wire.ErrorCode{wire.ErrFencedInstanceId, wire.ErrUnreleasedInstanceId}, Clients, fenced},
	{wire.KeySyncGroup, []wire.ErrorCode{wire.ErrInconsistentGroupProtocol, wire.ErrInvalidGroupId}, Clients, "the request contradicts the member's JoinGroup request"},
	{wire.KeySyncGroup, []wire.ErrorCode{wire.ErrUnknownServerError}, Clients, tooLarge},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrUnknownServerError}, Clients, tooLarge},
	{wire.KeyConsumerGroupHeartbeat, []wire.ErrorCode{wire.ErrUnknownServerError}, Clients, tooLarge},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrGroupIdNotFound}, Clients, "the group was deleted while the member was away"},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrUnknownTopicId}, Clients, "returned only to requests that use topic ids"},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrUnknownTopicId}, Clients, "returned only to requests that use topic ids"},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrNotCoordinator}, []string{"librdkafka"}, rejoins},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrUnknownMemberId}, []string{"librdkafka", "franz-go"}, rejoins},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrStaleMemberEpoch, wire.ErrGroupAuthorizationFailed, wire.ErrTopicAuthorizationFailed}, []string{"librdkafka"}, waits},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrTopicAuthorizationFailed}, []string{"franz-go"}, waits},
	{wire.KeyInitProducerId, []wire.ErrorCode{wire.ErrClusterAuthorizationFailed}, Clients, "fatal to a producer; a new producer works once it is authorized"},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrUnsupportedVersion}, Clients, "returned only to versions below 9, in a KIP-848 group"},
	{wire.KeyConsumerGroupHeartbeat, []wire.ErrorCode{wire.ErrGroupIdNotFound, wire.ErrGroupMaxSizeReached, wire.ErrInvalidRequest, wire.ErrUnsupportedAssignor,
		wire.ErrGroupAuthorizationFailed}, Clients,
		"fatal under KIP-848: the member cannot join the group as requested"},
}

// Reasons that hold for several requests.
const (
	fenced   = "another consumer has the same group.instance.id, and only one may continue"
	rejoins  = "the client retries with its next assignment, which the same error on its heartbeat triggers"
	waits    = "the client retries only with its next assignment; Kafka returns the same error"
	tooLarge = "the group's record exceeds the size limit of __consumer_offsets"
)

// Reason is why an error may end a client, or "".
func Reason(client string, api int16, code wire.ErrorCode) string {
	for _, e := range expected {
		if e.api == api && slices.Contains(e.codes, code) && slices.Contains(e.clients, client) {
			return e.reason
		}
	}
	return ""
}
