package reassignment

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/balance"
)

// reassignWorld is a catalog of four brokers with the topics a and b of two partitions on 0, 1 and 2.
func reassignWorld(t *testing.T) *catalog.Image {
	image := &catalog.Image{}
	apply := func(c catalog.Command) {
		t.Helper()
		next, result := catalog.Apply(image, image.Index+1, c)
		if result.Error != 0 {
			t.Fatal(result.Message)
		}
		image = next
	}
	apply(catalog.Format{ClusterID: "c", Level: 4})
	for node := range int32(4) {
		apply(catalog.RegisterBroker{Node: node, Directory: catalog.ID{byte(node + 1)}, Incarnation: catalog.ID{byte(node + 1)}})
	}
	var births []catalog.Birth
	for i, name := range []string{"a", "b"} {
		apply(catalog.CreateTopic{ID: catalog.ID{byte(i + 1)}, Name: name, Assignments: [][]int32{{0, 1, 2}, {0, 1, 2}}})
		topic, _ := image.Topic(name)
		for n, p := range topic.Partitions {
			births = append(births, catalog.Birth{Shard: p.Shard, Partitions: []catalog.PartitionID{{Topic: topic.ID, Index: int32(n)}}})
		}
	}
	apply(catalog.BearPartitions{Births: births})
	apply(catalog.MovePartitions{Token: catalog.ID{1}, Begun: 5, Reason: "why", Moves: []catalog.Reassignment{
		{ID: catalog.PartitionID{Topic: catalog.ID{1}}, Replicas: []int32{3, 1}},
		{ID: catalog.PartitionID{Topic: catalog.ID{2}, Index: 1}, Replicas: []int32{1, 0, 2}},
	}})
	apply(catalog.DecideMoves{Decisions: []catalog.Decision{{ID: catalog.PartitionID{Topic: catalog.ID{2}, Index: 1}, Number: image.Index}}})
	return image
}

// TestReassigning asks for partitions of which some are under way.
func TestReassigning(t *testing.T) {
	r := reassigning{image: reassignWorld(t), keepsFactor: true, wanted: map[catalog.PartitionID]*reassignment{}}
	for _, c := range []struct {
		topic    string
		index    int32
		replicas []int32
		want     string
	}{
		{"a", 0, []int32{0, 2}, ""},
		{"a", 0, []int32{0, 1, 2}, "The replication factor is changed from 2 to 3"},
		{"a", 1, []int32{0, 1}, "The replication factor is changed from 3 to 2"},
		{"a", 1, nil, "No partition reassignment is in progress."},
		{"b", 1, nil, "No partition reassignment is in progress."}, // it is decided
		{"b", 1, []int32{0, 1, 3}, ""},
		{"a", 0, nil, ""}, // takes the place of the first
	} {
		var a wire.AlterPartitionReassignmentsResponseReassignablePartitionResponse
		r.add(c.topic, &wire.AlterPartitionReassignmentsRequestReassignablePartition{PartitionIndex: c.index, Replicas: c.replicas}, &a)
		got := ""
		if a.ErrorCode != 0 {
			got = *a.ErrorMessage
		}
		if !strings.HasPrefix(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s-%d to %v: %q, want %q", c.topic, c.index, c.replicas, got, c.want)
		}
	}
	moves, cancelled := r.sorted()
	if len(moves) != 1 || moves[0].id.Topic != (catalog.ID{2}) || len(cancelled) != 1 || len(cancelled[0].answers) != 2 {
		t.Errorf("%d moves and %d cancelled", len(moves), len(cancelled))
	}
}

// TestReassignmentsAreListed lists a move and one that is decided.
func TestReassignmentsAreListed(t *testing.T) {
	l := listing{image: reassignWorld(t), present: []int32{0, 1, 2}, response: wire.NewListPartitionReassignmentsResponse()}
	for _, m := range l.image.Moves.All {
		l.add(m)
	}
	told, err := json.Marshal(l.progress)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%+v\n%s", l.response.Topics, told)
	const want = `[{Name:a Partitions:[{PartitionIndex:0 Replicas:[3 1 0 2] AddingReplicas:[3] RemovingReplicas:[0 2]}]} ` +
		`{Name:b Partitions:[{PartitionIndex:1 Replicas:[1 0 2] AddingReplicas:[] RemovingReplicas:[]}]}]
[{"topic":"a","partition":0,"from":[0,1,2],"to":[3,1],"begun":5,"reason":"why","decided":false,"down":[3]},` +
		`{"topic":"b","partition":1,"from":[0,1,2],"to":[1,0,2],"begun":5,"reason":"why","decided":true}]`
	if got != want {
		t.Errorf("%s", got)
	}
}

// TestDrainCountsGrowingPartitions refuses to drain one of four brokers while a partition is moving to all of them.
func TestDrainCountsGrowingPartitions(t *testing.T) {
	image := reassignWorld(t)
	if err := balance.Drainable(image, nil, 3); err != nil {
		t.Fatalf("before the reassignment: got %v, want no error", err)
	}
	all := catalog.Reassignment{ID: catalog.PartitionID{Topic: catalog.ID{1}, Index: 1}, Replicas: []int32{0, 1, 2, 3}}
	grow := catalog.MovePartitions{Token: catalog.ID{2}, Moves: []catalog.Reassignment{all}}
	image, _ = catalog.Apply(image, image.Index+1, grow)
	if err := balance.Drainable(image, nil, 3); err == nil || !strings.Contains(err.Error(), "4 replicas") {
		t.Errorf("got %v, want a refusal for 4 replicas", err)
	}
}
