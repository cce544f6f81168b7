package node

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/internal/reassignment"
)

// reassign asks for the replicas of a partition, nil to cancel, and returns the error.
func reassign(t *testing.T, b *Broker, topic string, index int32, replicas []int32) wire.ErrorCode {
	t.Helper()
	q := wire.NewAlterPartitionReassignmentsRequest()
	q.TimeoutMs, q.MillraceReason = 10_000, "a test"
	q.Topics = append(q.Topics, wire.AlterPartitionReassignmentsRequestReassignableTopic{Name: topic,
		Partitions: []wire.AlterPartitionReassignmentsRequestReassignablePartition{{PartitionIndex: index, Replicas: replicas}}})
	r := dialRaw(t, b)
	defer r.conn.Close()
	return ask[*wire.AlterPartitionReassignmentsResponse](r, q, 1).Responses[0].Partitions[0].ErrorCode
}

// moving lists the moves that are under way.
func moving(t *testing.T, b *Broker) (told []adminapi.MoveProgress) {
	t.Helper()
	q := wire.NewListPartitionReassignmentsRequest()
	q.Topics, q.MillraceTell = nil, true
	r := dialRaw(t, b)
	defer r.conn.Close()
	if err := json.Unmarshal(ask[*wire.ListPartitionReassignmentsResponse](r, q, 0).MillraceTold, &told); err != nil {
		t.Fatal(err)
	}
	return told
}

// TestReassignedPartitionsKeepTheirRecords moves a partition from broker to broker, makes it grow and shrink, and then towards a
// broker that is down until that is cancelled.
func TestReassignedPartitionsKeepTheirRecords(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	first := nodes[0].Broker
	createIn(t, nodes, "t", 1, 1)
	cl := newClient(t, first)
	for step, replicas := range [][]int32{{1}, {2}, {3}, {3, 1}, {1, 3}, {2, 3, 1}, {1}} {
		if r := produce(t, cl, &kgo.Record{Topic: "t", Value: fmt.Append(nil, step)}); r.Offset != int64(step) {
			t.Fatalf("record %d has offset %d", step, r.Offset)
		}
		if code := reassign(t, nodes[step%3].Broker, "t", 0, replicas); code != wire.ErrNone {
			t.Fatalf("to %v: %v", replicas, code)
		}
		eventually(t, 20*time.Second, func() string {
			if told := moving(t, first); len(told) > 0 {
				return fmt.Sprintf("on the way to %v: %+v", replicas, told)
			}
			return ""
		})
		if p := settledTopic(t, nodes, "t")[0]; !slices.Equal(p.ReplicaNodes, replicas) || p.LeaderId != replicas[0] {
			t.Fatalf("moved to %v it is %+v", replicas, p)
		}
	}
	for i, r := range readTopic(t, first, "t", 7) {
		if string(r.Value) != fmt.Sprint(i) {
			t.Errorf("record %d is %s", i, r.Value)
		}
	}

	nodes[2].quit()
	if code := reassign(t, first, "t", 0, []int32{1, 3}); code != wire.ErrNone {
		t.Fatal(code)
	}
	eventually(t, 20*time.Second, func() string {
		told := moving(t, nodes[1].Broker)
		if len(told) != 1 || !slices.Equal(told[0].Down, []int32{3}) || told[0].Reason != "a test" {
			return fmt.Sprintf("with broker 3 down: %+v", told)
		}
		return ""
	})
	if code := reassign(t, first, "t", 0, nil); code != wire.ErrNone {
		t.Errorf("cancelled: %v", code)
	}
	if code := reassign(t, first, "t", 0, nil); code != wire.ErrNoReassignmentInProgress {
		t.Errorf("cancelled again: %v", code)
	}
	produce(t, cl, &kgo.Record{Topic: "t", Value: []byte("7")})
}

// TestALargeReassignmentIsTakenWhole asks for more moves than one command of the catalog holds. Their broker is down, so that they stay.
func TestALargeReassignmentIsTakenWhole(t *testing.T) {
	const partitions = 2*reassignment.MaxMovesPerCommand + 1
	nodes := startCluster(t, 3, nil)
	createIn(t, nodes, "t", partitions, 2)
	settledTopic(t, nodes, "t")
	nodes[2].quit()
	q := wire.NewAlterPartitionReassignmentsRequest()
	q.TimeoutMs, q.AllowReplicationFactorChange = 20_000, true
	q.Topics = []wire.AlterPartitionReassignmentsRequestReassignableTopic{{Name: "t"}}
	for index := range int32(partitions) {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions,
			wire.AlterPartitionReassignmentsRequestReassignablePartition{PartitionIndex: index, Replicas: []int32{3}})
	}
	r := dialRaw(t, nodes[0].Broker)
	defer r.conn.Close()
	for _, p := range ask[*wire.AlterPartitionReassignmentsResponse](r, q, 1).Responses[0].Partitions {
		if p.ErrorCode != wire.ErrNone {
			t.Fatalf("partition %d: %v", p.PartitionIndex, p.ErrorCode)
		}
	}
	if told := moving(t, nodes[0].Broker); len(told) != partitions {
		t.Errorf("%d of %d moves are under way", len(told), partitions)
	}
}
