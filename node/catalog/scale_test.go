package catalog_test

import (
	"runtime"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/internal/catalogtest"
)

type namedCommand struct {
	name string
	catalog.Command
}

// smallChanges are valid for every image of catalogtest.Cluster.
func smallChanges(image *catalog.Image) []namedCommand {
	name := catalogtest.Name(7)
	broker, _ := image.Broker(1)
	move := catalog.Reassignment{ID: catalog.PartitionID{Topic: catalogtest.ID(name)}, Replicas: []int32{1, 5, 9}}
	return []namedCommand{
		{"create", catalogtest.Create("new")},
		{"grow", catalog.CreatePartitions{Name: name, Count: catalogtest.TopicPartitions + 1}},
		{"delete", catalog.DeleteTopic{Name: name}},
		{"configure", catalog.SetConfigs{Type: catalog.ResourceTopic, Name: name, Changes: []catalog.ConfigChange{{Name: "retention.ms", Value: "1"}}}},
		{"reassign", catalog.MovePartitions{Token: catalog.ID{1}, Moves: []catalog.Reassignment{move}}},
		{"fence", catalog.FenceBroker{Node: 1, Epoch: broker.Epoch, Fenced: true}},
	}
}

func TestAChangeCostsByItsSize(t *testing.T) {
	small, large := catalogtest.Cluster(t, 10, 500), catalogtest.Cluster(t, 100, 20_000)
	for _, c := range smallChanges(small) {
		allocations := func(image *catalog.Image) float64 {
			return testing.AllocsPerRun(3, func() { catalog.Records(image, catalogtest.Apply(t, image, c.Command)) })
		}
		// The trees are about twice as deep.
		if got, base := allocations(large), allocations(small); got > 3*base {
			t.Errorf("%s: got %.0f allocations in the large cluster, want at most three times the %.0f in the small one", c.name, got, base)
		}
	}
}

func TestRestoreCopiesNoTreePaths(t *testing.T) {
	image := catalogtest.Cluster(t, 3, 10_000)
	records := catalog.Records(catalog.Empty(), image)
	got := testing.AllocsPerRun(1, func() { restore(t, records) }) / float64(image.Topics.Len())
	if want := 2.0*catalogtest.TopicPartitions + 10; got > want {
		t.Errorf("got %.1f allocations a topic, want at most %.0f", got, want)
	}
}

func restore(t testing.TB, records []catalog.Record) *catalog.Image {
	image, err := catalog.Restore(records, level.Newest)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

func BenchmarkScale(b *testing.B) {
	catalogtest.AtScale(b, func(b *testing.B, image *catalog.Image) {
		for _, c := range smallChanges(image) {
			b.Run(c.name, func(b *testing.B) {
				for b.Loop() {
					catalog.Records(image, catalogtest.Apply(b, image, c.Command))
				}
			})
		}
		b.Run("snapshot", func(b *testing.B) {
			size := 0
			for b.Loop() {
				size = 0
				for _, r := range catalog.Records(catalog.Empty(), image) {
					size += len(r.Key) + len(r.Value)
				}
			}
			b.ReportMetric(float64(size)/1e6, "MB")
		})
		b.Run("restore", func(b *testing.B) {
			records := catalog.Records(catalog.Empty(), image)
			before := liveHeap()
			var restored *catalog.Image
			for b.Loop() {
				restored = restore(b, records)
			}
			b.ReportMetric((liveHeap()-before)/1e6, "heap-MB")
			runtime.KeepAlive([]any{restored, records})
		})
	})
}

// The ring closes between the newest brokers and the oldest, which would become neighbours of all.
func TestPlacementLimitsNeighboursWhileAClusterGrows(t *testing.T) {
	image := catalogtest.Cluster(t, 3, 0)
	for node := int32(4); node <= 60; node++ {
		c := catalogtest.Create(catalogtest.Name(int(node)))
		c.Partitions = 2 * node
		image = catalogtest.Apply(t, catalogtest.Apply(t, image, catalogtest.Register(node)), c)
	}
	for _, b := range image.Brokers.All {
		if got := len(image.Neighbours(b.Node)); got < 2 || got > catalog.MaxNeighbours {
			t.Errorf("broker %d: got %d neighbours, want 2 to %d", b.Node, got, catalog.MaxNeighbours)
		}
	}
	for _, s := range image.Shards.All {
		if m := s.Members; 1<<(m[0].Node%3)|1<<(m[1].Node%3)|1<<(m[2].Node%3) != 0b111 {
			t.Errorf("shard %d: got members %v, want one in each rack", s.ID, m)
		}
	}
}
