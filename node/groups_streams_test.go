package node

import (
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node/access"
)

func TestStreamsTopicsAreCreatedWithTheMembersACLs(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), "in", 2)
	r := dialFrom(t, b, strangerHost)
	none := []wire.StreamsGroupHeartbeatRequestTaskIds{}
	changelog := wire.StreamsGroupHeartbeatRequestTopicInfo{Name: "log",
		TopicConfigs: []wire.StreamsGroupHeartbeatRequestKeyValue{{Key: "cleanup.policy", Value: "compact"}}}
	join := func(group string) (wire.ErrorCode, string) {
		a := whenLoaded(r, &wire.StreamsGroupHeartbeatRequest{
			GroupId: group, MemberId: "m", RebalanceTimeoutMs: 1000, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
			Topology: &wire.StreamsGroupHeartbeatRequestTopology{Subtopologies: []wire.StreamsGroupHeartbeatRequestSubtopology{
				{SubtopologyId: "0", SourceTopics: []string{"in"}, StateChangelogTopics: []wire.StreamsGroupHeartbeatRequestTopicInfo{changelog}},
			}},
		}, 1, func(a *wire.StreamsGroupHeartbeatResponse) wire.ErrorCode { return a.ErrorCode })
		details := ""
		for _, s := range a.Status {
			details += s.StatusDetail
		}
		return a.ErrorCode, details
	}
	allow(t, b, strangerHost, access.Read, access.Group, access.Anything)
	allow(t, b, strangerHost, access.Describe, access.Topic, "in")
	if code, _ := join("app"); code != wire.ErrTopicAuthorizationFailed {
		t.Errorf("without DESCRIBE on the changelog: got %v, want TOPIC_AUTHORIZATION_FAILED", code)
	}
	allow(t, b, strangerHost, access.Describe, access.Topic, "log")
	if code, details := join("app"); !strings.Contains(details, "Unauthorized to CREATE on topics log.") {
		t.Errorf("without CREATE: got %v, %q; want a status that names the topic", code, details)
	}
	allow(t, b, strangerHost, access.Create, access.Topic, "log")
	changelog.ReplicationFactor = 3
	if code, details := join("replicated"); !strings.Contains(details, "Creation failed: log (") {
		t.Errorf("with too few brokers: got %v, %q; want a status with the failure", code, details)
	}
	changelog.ReplicationFactor = 0
	join("app")
	if topic, ok := partsOf(b).core.Store.Catalog().Topic("log"); !ok || len(topic.Partitions) != 2 || len(topic.Configs) != 1 {
		t.Errorf("got %+v, want a compacted changelog with 2 partitions", topic)
	}
}
