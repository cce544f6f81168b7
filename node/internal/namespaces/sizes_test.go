package namespaces

import (
	"fmt"
	"slices"
	"testing"

	"millrace/node/catalog"
	"millrace/node/internal/balance"
	"millrace/node/internal/catalogtest"
)

func firstReplica(t *catalog.Topic, index int) int32 { return t.Partitions[index].Replicas[0] }

func noLeader(*catalog.Topic, int) int32 { return -1 }

// report returns the loads of brokers whose replicas have sizes by their position among a partition's replicas. A
// negative size is not reported. With extra, every other broker reports a copy of that size.
func report(image *catalog.Image, extra int64, sizes ...int64) (loads []balance.Load) {
	for _, b := range image.Brokers.All {
		load := balance.Load{Node: b.Node}
		for t := range image.StoredTopics {
			held := balance.TopicLoad{Topic: t.ID}
			for i, p := range t.Partitions {
				bytes := extra
				if at := slices.Index(p.Replicas, b.Node); at >= 0 {
					bytes = sizes[at]
				}
				if bytes >= 0 {
					held.Partitions = append(held.Partitions, balance.PartitionLoad{Index: int32(i), Bytes: bytes})
				}
			}
			load.Topics = append(load.Topics, held)
		}
		loads = append(loads, load)
	}
	return loads
}

// oneTeam returns a cluster of four brokers with one topic in a namespace.
func oneTeam(t *testing.T) (*catalog.Image, catalog.Namespace) {
	n := catalog.Namespace{Prefix: "topic-", Owner: "team", MaxBytes: 3000}
	image := catalogtest.Cluster(t, 4, catalogtest.TopicPartitions)
	return catalogtest.Apply(t, image, catalog.SetNamespace{Namespace: n}), n
}

func TestMeasure(t *testing.T) {
	image, n := oneTeam(t)
	earlier := measure(image, report(image, -1, 100, 100, 100), firstReplica, nil)
	for _, c := range []struct {
		name     string
		loads    []balance.Load
		leader   func(*catalog.Topic, int) int32
		previous *Sizes
		want     Size
	}{
		{"in sync", report(image, -1, 100, 100, 100), firstReplica, nil, Size{Bytes: 3000}},
		{"the copy of a reassignment", report(image, 100, 100, 100, 100), firstReplica, nil, Size{Bytes: 3000}},
		{"a broker is down", report(image, -1, 100, 100, -1), firstReplica, nil, Size{Bytes: 3000}},
		{"a replica catches up", report(image, -1, 100, 100, 10), firstReplica, nil, Size{Bytes: 3000}},
		{"the leader has restarted", report(image, -1, 10, 100, 100), firstReplica, nil, Size{Bytes: 3000}},
		{"a replica has yet to delete", report(image, -1, 10, 10, 100), firstReplica, earlier, Size{Bytes: 1200}},
		{"freed while a broker is down", report(image, -1, 10, 10, -1), firstReplica, earlier, Size{Bytes: 300}},
		{"no leader", report(image, -1, 10, 10, 10), noLeader, earlier, Size{Bytes: 3000}},
		{"no leader, and a new controller", report(image, -1, 10, 10, 10), noLeader, nil, Size{300, true}},
		{"offline", nil, noLeader, earlier, Size{Bytes: 3000}},
		{"offline, and a new controller", nil, noLeader, nil, Size{0, true}},
	} {
		if got := measure(image, c.loads, c.leader, c.previous).Namespaces[n.Prefix]; got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestDeletedTopicsCountUntilTheyArePurged(t *testing.T) {
	image, n := oneTeam(t)
	id := catalogtest.ID(catalogtest.Name(0))
	image = catalogtest.Apply(t, image, catalog.SoftDeleteTopic{ID: id, Until: catalog.NoExpiry})
	loads := report(image, -1, 100, 100, 100)
	purged := catalogtest.Apply(t, image, catalog.PurgeTopic{ID: id, Number: image.Index})
	before, after := measure(image, loads, firstReplica, nil), measure(purged, loads, firstReplica, nil)
	if got := [2]Size{before.Namespaces[n.Prefix], after.Namespaces[n.Prefix]}; got != [2]Size{{Bytes: 3000}, {}} {
		t.Errorf("got %+v before and after the purge, want 3000 bytes and none", got)
	}
}

func TestAnIncompleteSurveyEasesNoVerdict(t *testing.T) {
	image, n := oneTeam(t)
	full, _ := image.RecordBudgets(map[string]int64{n.Prefix: n.MaxBytes})
	image = catalogtest.Apply(t, image, full)
	if _, changes := image.RecordBudgets(measure(image, nil, noLeader, nil).judgedBytes()); changes {
		t.Error("got a new verdict without any report, want the last one to stand")
	}
}

// manyTeams returns a cluster with a topic of ten partitions in each of 1,000 namespaces, of which one is full.
func manyTeams(b *testing.B) *catalog.Image {
	const teams = 1000
	image := catalogtest.Cluster(b, 3, teams*catalogtest.TopicPartitions)
	for i := range teams {
		n := catalog.Namespace{Prefix: catalogtest.Name(i), Owner: fmt.Sprint("team ", i), MaxBytes: 1 << 30}
		image = catalogtest.Apply(b, image, catalog.SetNamespace{Namespace: n})
	}
	full, _ := image.RecordBudgets(map[string]int64{catalogtest.Name(0): 1 << 30})
	return catalogtest.Apply(b, image, full)
}

// BenchmarkJudge is the controller's work for one survey, which recurs every judgeEvery.
func BenchmarkJudge(b *testing.B) {
	image := manyTeams(b)
	loads := report(image, -1, 100, 100, 100)
	var sizes *Sizes
	for b.Loop() {
		sizes = measure(image, loads, firstReplica, sizes)
		image.RecordBudgets(sizes.judgedBytes())
	}
}

// BenchmarkProduce is what namespaces add for each topic of a produce request.
func BenchmarkProduce(b *testing.B) {
	oneFull := manyTeams(b)
	free, _ := oneFull.RecordBudgets(nil)
	for _, c := range []struct {
		name  string
		image *catalog.Image
	}{
		{"no namespaces", catalogtest.Cluster(b, 3, 0)},
		{"1000 below their budgets", catalogtest.Apply(b, oneFull, free)},
		{"1000 with another one full", oneFull},
	} {
		b.Run(c.name, func(b *testing.B) {
			topic := catalogtest.Name(777)
			for b.Loop() {
				c.image.FullNamespaceOf(topic)
			}
		})
	}
}
