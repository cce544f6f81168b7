package clusteradmin

import (
	"slices"
	"testing"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/catalogtest"
	"millrace/node/internal/core"
)

// healthyCluster has all brokers alive and in sync, and the preferred leaders.
type healthyCluster struct{ core.ClusterState }

func (healthyCluster) Alive(int32) bool { return true }

func (healthyCluster) PartitionLeader(t *catalog.Topic, index int) (node, epoch int32, inSync []int32, ok bool) {
	return t.Partitions[index].Replicas[0], 0, t.Partitions[index].Replicas, true
}

// encodeMetadata describes topics, and returns the size of the encoded response.
func encodeMetadata(t testing.TB, image *catalog.Image, topics []*catalog.Topic) (size int64) {
	b := &core.Broker{}
	b.Cluster = core.View{ClusterState: healthyCluster{}, Settings: &core.Settings{}}
	d := metadataRun{broker: b, present: b.Cluster.LiveBrokers(image)}
	a := wire.NewMetadataResponse()
	for _, topic := range topics {
		a.Topics = append(a.Topics, d.topic(topic))
	}
	parts, err := wire.EncodeResponse(nil, 12, 1, a)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range parts {
		size += int64(len(p.Bytes))
	}
	return size
}

func TestMetadataAllocatesOnceAPartition(t *testing.T) {
	const partitions = 1000
	image := catalogtest.Cluster(t, 10, partitions)
	topics := slices.Collect(image.StoredTopics)
	if got := testing.AllocsPerRun(1, func() { encodeMetadata(t, image, topics) }) / partitions; got > 1.5 {
		t.Errorf("got %.2f allocations a partition, want at most 1.5", got)
	}
}

func BenchmarkScale(b *testing.B) {
	catalogtest.AtScale(b, func(b *testing.B, image *catalog.Image) {
		respond := func(topics []*catalog.Topic) func(*testing.B) {
			return func(b *testing.B) {
				var size int64
				for b.Loop() {
					size = encodeMetadata(b, image, topics)
				}
				b.ReportMetric(float64(size), "bytes")
			}
		}
		topics := slices.Collect(image.StoredTopics)
		b.Run("one", respond(topics[:1]))
		b.Run("all", respond(topics))
	})
}
