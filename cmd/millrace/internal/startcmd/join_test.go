package startcmd

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestParseQuorumPeers distinguishes a quorum without a leader, which is retriable, from a broker that cannot be joined.
func TestParseQuorumPeers(t *testing.T) {
	answer := func(code int16, hosts ...string) *kmsg.DescribeQuorumResponse {
		a := kmsg.NewPtrDescribeQuorumResponse()
		a.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{ErrorCode: code}}}}
		for i, host := range hosts {
			a.Nodes = append(a.Nodes, kmsg.DescribeQuorumResponseNode{NodeID: int32(i + 1), Listeners: []kmsg.DescribeQuorumResponseNodeListener{{Host: host, Port: 9192}}})
		}
		return a
	}
	if peers, err := parseQuorumPeers(answer(0, "10.0.0.1", "10.0.0.2"), "10.0.0.1:9092"); err != nil || len(peers) != 2 || peers[1].Addr != "10.0.0.2:9192" {
		t.Errorf("%v, %v", peers, err)
	}
	if _, err := parseQuorumPeers(answer(kerr.NotLeaderForPartition.Code), "10.0.0.1:9092"); !kerr.IsRetriable(err) {
		t.Errorf("no leader: %v", err)
	}
	if _, err := parseQuorumPeers(answer(0), "10.0.0.1:9092"); err == nil || kerr.IsRetriable(err) || !strings.Contains(err.Error(), "--peer-listen") {
		t.Errorf("nobody can join: %v", err)
	}
	if _, err := parseQuorumPeers(answer(0, "127.0.0.1"), "10.0.0.1:9092"); err == nil || !strings.Contains(err.Error(), "only from its own machine") {
		t.Errorf("closed to other machines: %v", err)
	}
}
