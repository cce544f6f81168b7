package answers

import (
	"slices"

	"millrace/net/wire"
)

// Clients are those that get the errors, by their client ids.
var Clients = []string{"java", "librdkafka", "franz-go"}

// expectation is an answer that may end clients, since Kafka gives it for the same cause.
type expectation struct {
	api     int16
	codes   []wire.ErrorCode
	clients []string
	reason  string
}

var expected = []expectation{
	{wire.KeyMetadata, []wire.ErrorCode{wire.ErrInvalidTopicException}, Clients, "no topic can have the name, so nothing can be sent to it"},
	{wire.KeyJoinGroup, []wire.ErrorCode{wire.ErrInvalidRequest}, Clients, "the request is malformed"},
	{wire.KeyJoinGroup, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeySyncGroup, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeyHeartbeat, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrFencedInstanceId}, Clients, fenced},
	{wire.KeyConsumerGroupHeartbeat, []wire.ErrorCode{wire.ErrFencedInstanceId, wire.ErrUnreleasedInstanceId}, Clients, fenced},
	{wire.KeySyncGroup, []wire.ErrorCode{wire.ErrInconsistentGroupProtocol, wire.ErrInvalidGroupId}, Clients, "the request contradicts the one with which the member joined"},
	{wire.KeySyncGroup, []wire.ErrorCode{wire.ErrUnknownServerError}, Clients, tooLarge},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrUnknownServerError}, Clients, tooLarge},
	{wire.KeyConsumerGroupHeartbeat, []wire.ErrorCode{wire.ErrUnknownServerError}, Clients, tooLarge},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrGroupIdNotFound}, Clients, "the group was deleted while the member was away"},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrUnknownTopicId}, Clients, "only a request that names topics by their ids gets it"},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrUnknownTopicId}, Clients, "only a request that names topics by their ids gets it"},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrNotCoordinator}, []string{"librdkafka"}, rejoins},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrUnknownMemberId}, []string{"librdkafka", "franz-go"}, rejoins},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrStaleMemberEpoch, wire.ErrGroupAuthorizationFailed, wire.ErrTopicAuthorizationFailed}, []string{"librdkafka"}, waits},
	{wire.KeyOffsetFetch, []wire.ErrorCode{wire.ErrTopicAuthorizationFailed}, []string{"franz-go"}, waits},
	{wire.KeyInitProducerId, []wire.ErrorCode{wire.ErrClusterAuthorizationFailed}, Clients, "it is fatal to a producer; a new one works when it has the right"},
	{wire.KeyOffsetCommit, []wire.ErrorCode{wire.ErrUnsupportedVersion}, Clients, "only versions below 9 get it, in a group of the consumer protocol"},
	{wire.KeyConsumerGroupHeartbeat, []wire.ErrorCode{wire.ErrGroupIdNotFound, wire.ErrGroupMaxSizeReached, wire.ErrInvalidRequest, wire.ErrUnsupportedAssignor,
		wire.ErrGroupAuthorizationFailed}, Clients,
		"the consumer protocol makes it fatal: the member cannot belong to the group as it asks"},
}

// Reasons that hold for several requests.
const (
	fenced   = "another consumer has the same group.instance.id, and only one may go on"
	rejoins  = "it asks again with its next assignment, which the same error to its heartbeat brings"
	waits    = "it asks again only with its next assignment; Kafka answers the same"
	tooLarge = "the group's record is larger than its topic takes"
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
