package node

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/share"
)

// whenLoaded repeats a request while the group's coordinator is not ready.
func whenLoaded[A wire.Message](r *rawConn, m wire.Message, version int16, code func(A) wire.ErrorCode) A {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		a := ask[A](r, m, version)
		loading := []wire.ErrorCode{wire.ErrNotCoordinator, wire.ErrCoordinatorNotAvailable, wire.ErrCoordinatorLoadInProgress}
		if !slices.Contains(loading, code(a)) || time.Now().After(deadline) {
			return a
		}
	}
}

func TestShareGroupAdministration(t *testing.T) {
	b := newBroker(t)
	makeTopic(t, newClient(t, b), "jobs", 2)
	r := dialRaw(t, b)
	beat := func(epoch int32, topics ...string) *wire.ShareGroupHeartbeatResponse {
		q := &wire.ShareGroupHeartbeatRequest{GroupId: "g", MemberId: "m", MemberEpoch: epoch, SubscribedTopicNames: topics}
		return whenLoaded(r, q, 1, func(a *wire.ShareGroupHeartbeatResponse) wire.ErrorCode { return a.ErrorCode })
	}
	offsets := func() []wire.DescribeShareGroupOffsetsResponseTopic {
		q := &wire.DescribeShareGroupOffsetsRequest{Groups: []wire.DescribeShareGroupOffsetsRequestGroup{{GroupId: "g"}}}
		return ask[*wire.DescribeShareGroupOffsetsResponse](r, q, 1).Groups[0].Topics
	}
	if a := beat(0, "jobs"); a.Assignment == nil || len(a.Assignment.TopicPartitions) != 1 {
		t.Fatalf("join: got %+v, want an assignment", a)
	}
	described := ask[*wire.ShareGroupDescribeResponse](r, &wire.ShareGroupDescribeRequest{GroupIds: []string{"g"}}, 1).Groups[0]
	if described.GroupState != "Stable" || len(described.Members) != 1 {
		t.Errorf("describe: got %+v, want a stable group with one member", described)
	}
	alter := &wire.AlterShareGroupOffsetsRequest{GroupId: "g", Topics: []wire.AlterShareGroupOffsetsRequestTopic{
		{TopicName: "jobs", Partitions: []wire.AlterShareGroupOffsetsRequestPartition{{PartitionIndex: 1}, {PartitionIndex: 2}}},
	}}
	if a := ask[*wire.AlterShareGroupOffsetsResponse](r, alter, 0); a.ErrorCode != wire.ErrNonEmptyGroup {
		t.Errorf("alter with a member: got %v, want NON_EMPTY_GROUP", a.ErrorCode)
	}
	beat(-1)
	if p := ask[*wire.AlterShareGroupOffsetsResponse](r, alter, 0).Responses[0].Partitions; p[0].ErrorCode != wire.ErrNone ||
		p[1].ErrorCode != wire.ErrUnknownTopicOrPartition {
		t.Errorf("alter: got %+v, want only partition 2 to fail", p)
	}
	if p := offsets()[0].Partitions; len(p) != 2 || p[0].StartOffset != -1 || p[1].StartOffset != 0 {
		t.Errorf("offsets: got %+v, want -1 and 0", p)
	}
	key := share.Key{Group: "g", Topic: mustTopic(t, b, "jobs"), Partition: 1}
	if s, code := partsOf(b).features.groups.Subscription(key, partsOf(b).core.Host.Clock.Now().Add(time.Minute)); code != wire.ErrNone || s.Start != 0 {
		t.Errorf("subscription: got %+v, %v; want start 0", s, code)
	}
	remove := &wire.DeleteShareGroupOffsetsRequest{GroupId: "g", Topics: []wire.DeleteShareGroupOffsetsRequestTopic{{TopicName: "jobs"}}}
	if a := ask[*wire.DeleteShareGroupOffsetsResponse](r, remove, 0); a.Responses[0].ErrorCode != wire.ErrNone || len(offsets()) != 0 {
		t.Errorf("delete offsets: got %+v and then %+v, want no error and no offsets", a, offsets())
	}
	if a := ask[*wire.DeleteGroupsResponse](r, &wire.DeleteGroupsRequest{GroupsNames: []string{"g"}}, 2); a.Results[0].ErrorCode != wire.ErrNone {
		t.Errorf("delete group: got %+v", a)
	}
}

func TestShareAndStreamsFeaturesCannotBeLowered(t *testing.T) {
	r := dialRaw(t, newBroker(t))
	for _, c := range []struct {
		feature string
		level   int16
		kind    int8
		ok      bool
	}{
		{"share.version", 1, 1, true}, {"share.version", 2, 1, true}, {"share.version", 3, 1, false}, {"share.version", 1, 2, false},
		{"streams.version", 1, 1, true}, {"streams.version", 0, 2, false},
	} {
		q := &wire.UpdateFeaturesRequest{FeatureUpdates: []wire.UpdateFeaturesRequestFeatureUpdateKey{
			{Feature: c.feature, MaxVersionLevel: c.level, UpgradeType: c.kind},
		}}
		if code := ask[*wire.UpdateFeaturesResponse](r, q, 2).ErrorCode; (code == wire.ErrNone) != c.ok {
			t.Errorf("%+v: got %v", c, code)
		}
	}
	finalized := map[string]int16{}
	for _, f := range ask[*wire.ApiVersionsResponse](r, &wire.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, 4).FinalizedFeatures {
		finalized[f.Name] = f.MaxVersionLevel
	}
	if finalized["share.version"] != 2 || finalized["streams.version"] != 1 {
		t.Errorf("got %v, want share.version 2 and streams.version 1", finalized)
	}
}
