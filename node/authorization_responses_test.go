package node

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// TestRefusalsAreAnsweredAsInKafka asks with a right on one of two topics: which of them comes first in the answer, and what is
// told of what is refused or not there, is as in Kafka.
func TestRefusalsAreAnsweredAsInKafka(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), "open", 1)
	makeTopic(t, newClient(t, b), secret, 1)
	allow(t, b, strangerHost, access.Read, access.Topic, "open")
	allow(t, b, strangerHost, access.All, access.Group, "g")
	r := dialFrom(t, b, strangerHost)
	ask[*wire.FindCoordinatorResponse](r, &wire.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}}, 4)

	commit := &wire.OffsetCommitRequest{GroupId: "g", GenerationIdOrMemberEpoch: -1}
	remove := &wire.OffsetDeleteRequest{GroupId: "g"}
	ends := &wire.OffsetForLeaderEpochRequest{ReplicaId: -2}
	for _, name := range []string{"open", secret} {
		commit.Topics = append(commit.Topics, wire.OffsetCommitRequestTopic{Name: name, Partitions: make([]wire.OffsetCommitRequestPartition, 1)})
		remove.Topics = append(remove.Topics, wire.OffsetDeleteRequestTopic{Name: name, Partitions: make([]wire.OffsetDeleteRequestPartition, 1)})
		ends.Topics = append([]wire.OffsetForLeaderEpochRequestOffsetForLeaderTopic{{Topic: name,
			Partitions: []wire.OffsetForLeaderEpochRequestOffsetForLeaderPartition{{CurrentLeaderEpoch: -1}}}}, ends.Topics...)
	}
	if a := ask[*wire.OffsetCommitResponse](r, commit, 9).Topics; a[0].Name != secret || a[1].Partitions[0].ErrorCode != wire.ErrNone {
		t.Errorf("OffsetCommit: %+v", a)
	}
	if a := ask[*wire.OffsetDeleteResponse](r, remove, 0).Topics; a[0].Name != secret || a[1].Partitions[0].ErrorCode != wire.ErrNone {
		t.Errorf("OffsetDelete: %+v", a)
	}
	if a := ask[*wire.OffsetForLeaderEpochResponse](r, ends, 4).Topics; a[0].Topic != "open" || a[1].Partitions[0].ErrorCode != wire.ErrTopicAuthorizationFailed {
		t.Errorf("OffsetForLeaderEpoch: %+v", a)
	}
	if a := ask[*wire.JoinGroupResponse](r, &wire.JoinGroupRequest{GroupId: secret, MemberId: "me"}, 3); a.ErrorCode != wire.ErrGroupAuthorizationFailed || a.MemberId != "" {
		t.Errorf("JoinGroup: %+v", a)
	}
	nowhere := wire.UUID{5}
	gone := ask[*wire.DeleteTopicsResponse](r, &wire.DeleteTopicsRequest{Topics: []wire.DeleteTopicsRequestDeleteTopicState{{TopicId: nowhere}}}, 6)
	if code := gone.Responses[0].ErrorCode; code != wire.ErrUnknownTopicId {
		t.Errorf("DeleteTopics: %v", code)
	}
	looked := ask[*wire.MetadataResponse](r, &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{TopicId: nowhere}}, IncludeTopicAuthorizedOperations: true}, 12)
	if x := looked.Topics[0]; x.ErrorCode != wire.ErrUnknownTopicId || x.TopicAuthorizedOperations != core.NoOperations {
		t.Errorf("Metadata: %+v", x)
	}
	quotas := ask[*wire.AlterClientQuotasResponse](r, &wire.AlterClientQuotasRequest{Entries: make([]wire.AlterClientQuotasRequestEntryData, 1)}, 1)
	if why := core.StringValue(quotas.Entries[0].ErrorMessage); why != "Cluster authorization failed." {
		t.Errorf("AlterClientQuotas: %q", why)
	}
}
