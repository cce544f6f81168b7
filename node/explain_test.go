package node

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/partition/explain"
)

// TestExplainNeedsRead grants a monitoring user one permission after the other.
func TestExplainNeedsRead(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), secret, 1, "cleanup.policy", "compact")
	produce(t, newClient(t, b), keyed(secret, "alice"))
	monitor := dialFrom(t, b, strangerHost)
	explain := func() (e explain.Explanation, code wire.ErrorCode) {
		a := ask[*wire.DescribeLogDirsResponse](monitor, &wire.DescribeLogDirsRequest{MillraceExplain: make([]byte, 8),
			Topics: []wire.DescribeLogDirsRequestDescribableLogDirTopic{{Topic: secret, Partitions: []int32{0}}}}, 4)
		if len(a.MillraceExplained) > 0 {
			if err := json.Unmarshal(a.MillraceExplained, &e); err != nil {
				t.Fatal(err)
			}
		}
		return e, a.ErrorCode
	}
	allow(t, b, strangerHost, access.Describe, access.Cluster, access.ClusterName)
	allow(t, b, strangerHost, access.Describe, access.Topic, secret)
	if e, code := explain(); code != wire.ErrTopicAuthorizationFailed || e.State != "" {
		t.Errorf("without READ: %v, %+v; want TOPIC_AUTHORIZATION_FAILED and nothing", code, e)
	}
	allow(t, b, strangerHost, access.Read, access.Topic, secret)
	if e, code := explain(); code != wire.ErrNone || string(e.Key) != "alice" || e.Compaction.MinRatio != -1 {
		t.Errorf("with READ: %v, key %q, %+v; want the key and no configs", code, e.Key, e.Compaction)
	}
	allow(t, b, strangerHost, access.DescribeConfigs, access.Topic, secret)
	if e, _ := explain(); e.Compaction.MinRatio != 0.5 {
		t.Errorf("with DESCRIBE_CONFIGS: %+v, want the ratio 0.5", e.Compaction)
	}
}

func keyed(topic, key string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("v")}
}

// TestGroupStoryHidesTopics describes a consumer group that waits for a member to give back partitions.
func TestGroupStoryHidesTopics(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), secret, 2)
	admin, monitor := dialFrom(t, b, adminHost), dialFrom(t, b, strangerHost)
	allow(t, b, strangerHost, access.Describe, access.Group, "g")
	story := func(r *rawConn) string {
		return string(ask[*wire.DescribeGroupsResponse](r, &wire.DescribeGroupsRequest{Groups: []string{"g"}, MillraceTell: true}, 5).Groups[0].MillraceTold)
	}
	epochs := map[string]int32{}
	until(t, "a member must give back a partition", func() bool {
		for _, member := range []string{"a", "b"} {
			q := wire.NewConsumerGroupHeartbeatRequest()
			if q.GroupId, q.MemberId, q.MemberEpoch = "g", member, epochs[member]; q.MemberEpoch == 0 {
				q.RebalanceTimeoutMs, q.SubscribedTopicNames = 300_000, []string{secret}
				q.TopicPartitions = []wire.ConsumerGroupHeartbeatRequestTopicPartitions{}
			}
			a := ask[*wire.ConsumerGroupHeartbeatResponse](admin, q, 1)
			if a.ErrorCode != wire.ErrNone {
				return false
			}
			epochs[member] = a.MemberEpoch
		}
		return strings.Contains(story(admin), "it must revoke "+secret)
	})
	if got := story(monitor); strings.Contains(got, secret) || !strings.Contains(got, "it must revoke partitions") {
		t.Errorf("without DESCRIBE on the topic: %s; want the member but not the topic", got)
	}
}
