package balance

import (
	"maps"
	"slices"
	"testing"

	"millrace/node/catalog"
	"millrace/node/internal/catalogtest"
)

// evenLoads reports 10 MiB for every replica, on brokers numbered from 1.
func evenLoads(image *catalog.Image) []Load {
	loads := make([]Load, image.Brokers.Len())
	for i := range loads {
		loads[i] = Load{Node: int32(i + 1), Total: 4 << 40, Free: 3 << 40}
	}
	for t := range image.StoredTopics {
		for i, p := range t.Partitions {
			for _, node := range p.Replicas {
				l := &loads[node-1]
				l.Topics = append(l.Topics, TopicLoad{t.ID, []PartitionLoad{{Index: int32(i), Bytes: 10 << 20}}})
			}
		}
	}
	return loads
}

func BenchmarkScale(b *testing.B) {
	catalogtest.AtScale(b, func(b *testing.B, image *catalog.Image) {
		plan := func(image *catalog.Image) func(*testing.B) {
			return func(b *testing.B) {
				loads, moves := evenLoads(image), 0
				for b.Loop() {
					moves = len(Plan(image, loads, 0).Moves)
				}
				b.ReportMetric(float64(moves), "moves")
			}
		}
		b.Run("placed", plan(image))
		b.Run("added", plan(catalogtest.Apply(b, image, catalogtest.Register(101))))
		b.Run("draining", plan(catalogtest.Apply(b, image, catalog.SetConfigs{
			Type: catalog.ResourceBroker, Name: "1", Changes: []catalog.ConfigChange{{Name: catalog.DrainConfig, Value: "true"}},
		})))
	})
}

// settle completes plans until there is none, and removes empty shards as the controller does.
func settle(t *testing.T, image *catalog.Image) *catalog.Image {
	w := &world{t: t, image: image}
	for range 200 {
		w.now = int64(w.image.Index) * rest.Milliseconds()
		moves := Plan(w.image, evenLoads(w.image), w.now).Moves
		if len(moves) == 0 {
			return w.image
		}
		w.propose(moves)
		w.finish()
		var all catalog.RemoveShards
		for _, s := range w.image.Shards.All {
			all.Shards = append(all.Shards, s.ID)
		}
		w.must(all)
	}
	t.Fatal("got moves after 200 plans, want none")
	return nil
}

func TestGrowthLimitsNeighboursAndFillsNewBrokers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	const partitions = 2000
	for _, sizes := range [][]int32{{30, 60}, {3, 60}, {60, 63}, {6, 12, 24, 48, 96}, {15, 18, 21, 24, 27, 30, 33, 36, 39, 42, 45}} {
		image := catalogtest.Cluster(t, sizes[0], partitions)
		for _, size := range sizes[1:] {
			for node := int32(image.Brokers.Len()) + 1; node <= size; node++ {
				image = catalogtest.Apply(t, image, catalogtest.Register(node))
			}
			image = settle(t, image)
		}
		brokers, all, most, holds := image.Brokers.Len(), 0, 0, catalog.Holdings(image)
		share := 3 * partitions / brokers
		for _, b := range image.Brokers.All {
			n := len(image.Neighbours(b.Node))
			all, most = all+n, max(most, n)
			if got := holds[b.Node]; got < share*2/3 || got > 2*share {
				t.Errorf("%v brokers: got %d replicas on broker %d, want %d to %d", sizes, got, b.Node, share*2/3, 2*share)
			}
		}
		if most > catalog.MaxNeighbours || all > 8*brokers {
			t.Errorf("%v brokers: got up to %d neighbours and %d on average, want at most %d and 8", sizes, most, all/brokers, catalog.MaxNeighbours)
		}
		counts := slices.Sorted(maps.Values(holds))
		t.Logf("%v brokers: %.1f neighbours on average, at most %d; %d to %d replicas", sizes, float64(all)/float64(brokers), most, counts[0], counts[len(counts)-1])
	}
}

func TestASingleBrokerFillsAndDrainsInALargeCluster(t *testing.T) {
	w := &world{t: t, image: settle(t, catalogtest.Apply(t, catalogtest.Cluster(t, 30, 1000), catalogtest.Register(31)))}
	if got := catalog.Holds(w.image, 31); got < 60 {
		t.Errorf("got %d replicas on the new broker, want at least 60 where the others have about 100", got)
	}
	w.drain(5)
	image := settle(t, w.image)
	if got := image.Neighbours(5); len(got) > 0 {
		t.Errorf("got neighbours %v of the drained broker, want none", got)
	}
}
