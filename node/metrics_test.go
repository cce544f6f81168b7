package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/wire"
)

func TestMetrics(t *testing.T) {
	b := newBroker(t)
	cl := newClient(t, b)
	makeTopic(t, cl, "t", 2)
	for range 5 {
		produce(t, cl, &kgo.Record{Topic: "t", Value: []byte("x")})
	}
	readTopic(t, b, "t", 5)
	values := make(map[string]float64)
	last := ""
	for _, m := range b.Metrics() {
		if m.Name <= last || !strings.HasPrefix(m.Name, "millrace_") || !strings.HasSuffix(m.Help, ".") {
			t.Errorf("%s after %s: %q", m.Name, last, m.Help)
		}
		last = m.Name
		for _, s := range m.Samples {
			name := m.Name
			for _, l := range s.Labels {
				name += "," + l[1]
			}
			values[name] = s.Value
			if s.Histogram != nil {
				for _, n := range s.Histogram.Buckets {
					values[name] += float64(n)
				}
			}
		}
	}
	for name, least := range map[string]float64{
		"millrace_requests_total,Produce": 1, "millrace_request_seconds,Fetch": 1, "millrace_produced_batches_total": 1,
		"millrace_fetched_bytes_total": 60, "millrace_connections": 1, "millrace_topics": 1, "millrace_partitions_led": 2,
		"millrace_log_bytes": 60, "millrace_wal_write_seconds": 1, "millrace_wal_written_bytes_total": 4096,
		"millrace_space_for_produces":             1,
		"millrace_topic_produced_records_total,t": 5, "millrace_topic_fetched_records_total,t": 5, "millrace_topic_produced_bytes_total,t": 60,
		"millrace_topic_fetched_bytes_total,t": 60, "millrace_topic_bytes,t": 60, "millrace_partitions_held": 2, "millrace_shards,leading": 3,
		"millrace_topic_fetched_ranges_total,t": 1, "millrace_topic_produced_batches_total,t": 5,
		"millrace_leaderships_won_total": 3, "millrace_wal_group_appends": 1, "millrace_disk_free_bytes": 1,
		"millrace_request_phase_seconds,Produce,queue": 1, "millrace_request_phase_seconds,Produce,sync": 1, "millrace_request_phase_seconds,Produce,apply": 1,
		"millrace_request_phase_seconds,Produce,send": 1, "millrace_request_phase_seconds,Fetch,wait": 1, "millrace_request_phase_seconds,Fetch,handle": 1,
	} {
		if values[name] < least {
			t.Errorf("%s is %v, want at least %v", name, values[name], least)
		}
	}
}

// samplesOf returns the values of the series, which are named by their family and the values of their labels.
func samplesOf(metrics []Metric) map[string]float64 {
	values := make(map[string]float64)
	for _, m := range metrics {
		for _, s := range m.Samples {
			name := strings.TrimPrefix(m.Name, "millrace_")
			for _, l := range s.Labels {
				name += "," + l[1]
			}
			values[name] = s.Value
		}
	}
	return values
}

// awaitSums waits until the series have the wanted sums over the brokers.
func awaitSums(t *testing.T, nodes []*testNode, want map[string]float64) {
	t.Helper()
	eventually(t, 5*time.Minute, func() string {
		sums := make(map[string]float64)
		for _, n := range nodes {
			for name, value := range samplesOf(append(n.Metrics(), n.PartitionMetrics()...)) {
				sums[name] += value
			}
		}
		for name, value := range want {
			if got, exists := sums[name]; !exists || got != value {
				return fmt.Sprintf("got %s = %v (exists: %t), want %v", name, got, exists, value)
			}
		}
		return ""
	})
}

func moveTo(t *testing.T, b *Broker, topic string, index int32, replicas ...int32) {
	t.Helper()
	if code := reassign(t, b, topic, index, replicas); code != wire.ErrNone {
		t.Fatalf("reassigning to %v: got %v, want no error", replicas, code)
	}
	eventually(t, 5*time.Minute, func() string {
		if p := metadataOf(t, b, topic).Topics[0].Partitions[index]; !slices.Equal(p.ReplicaNodes, replicas) || len(moving(t, b)) > 0 {
			return fmt.Sprintf("got %+v, want a finished reassignment to %v", p, replicas)
		}
		return ""
	})
}

// Prometheus takes a counter that falls for a restart, and counts its remaining value as new traffic.
func TestTopicCountersSurviveAReassignment(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	first := nodes[0].Broker
	createIn(t, nodes, "t", 2, 1)
	moveTo(t, first, "t", 0, 1)
	moveTo(t, first, "t", 1, 1)
	cl := newClient(t, first, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce(t, cl, &kgo.Record{Topic: "t", Partition: 0})
	produce(t, cl, &kgo.Record{Topic: "t", Partition: 1})
	awaitSums(t, nodes[:1], map[string]float64{"topic_produced_records_total,t": 2})
	moveTo(t, first, "t", 0, 2)
	produce(t, cl, &kgo.Record{Topic: "t", Partition: 1})
	awaitSums(t, nodes[:1], map[string]float64{
		"partitions_held": 1, "topic_produced_records_total,t": 3, "topic_produced_batches_total,t": 3, "produced_records_total": 3,
	})

	if _, err := kadm.NewClient(cl).DeleteTopic(testContext(t), "t"); err != nil {
		t.Fatal(err)
	}
	awaitSums(t, nodes[:1], map[string]float64{"topics": 0, "produced_records_total": 3})
	if got, exists := samplesOf(first.Metrics())["topic_produced_records_total,t"]; exists {
		t.Errorf("got %v records of a deleted topic, want no sample", got)
	}
}

func TestPartitionMetrics(t *testing.T) {
	nodes := startCluster(t, 3, map[string]string{"min.insync.replicas": "2"})
	first := nodes[0].Broker
	createIn(t, nodes, "three", 1, 3)
	createIn(t, nodes, "one", 1, 1)
	moveTo(t, first, "three", 0, 3, 2, 1)
	moveTo(t, first, "one", 0, 3)
	produce(t, newClient(t, first), &kgo.Record{Topic: "three"})
	awaitSums(t, nodes, map[string]float64{
		"partition_end_offset,0,three": 3 * 1, "partition_start_offset,0,three": 0, "partition_leading,0,three": 1,
		"partition_leader,0,three": 3, "partition_leader_preferred,0,three": 1, "partition_replicas,0,three": 3,
		"partition_in_sync_replicas,0,three": 3, "partition_min_in_sync_replicas,0,three": 2, "partition_min_in_sync_replicas,0,one": 1,
		"controller_active": 1, "controller_voter": 3, "brokers,live": 3 * 3, "partitions_not_preferred": 0, "partitions_hidden": 0,
		"broker_info," + first.Addr() + ",1": 1,
	})
	limited := samplesOf(partsOf(nodes[2].Broker).core.PartitionMetrics(1))
	if _, shown := limited["partition_bytes,0,three"]; shown || limited["partitions_hidden"] != 1 || limited["partition_leading,0,one"] != 1 {
		t.Errorf("got %v with a limit of 1, want the topic one, and one hidden partition", limited)
	}

	nodes[2].quit()
	awaitSums(t, nodes[:2], map[string]float64{
		"partition_leading,0,three": 1, "partition_leader_preferred,0,three": 0, "partition_in_sync_replicas,0,three": 2,
		"partition_leader,0,one": -1, "partition_replicas,0,one": 1, "partition_in_sync_replicas,0,one": 0,
		"controller_active": 1, "brokers,live": 2 * 2, "brokers,down": 2 * 1, "partitions_not_preferred": 2 * 2,
	})
}

func TestRejectedBatchesAreCountedByTopic(t *testing.T) {
	b := newBroker(t)
	cl := newClient(t, b)
	makeTopic(t, cl, "t", 1, "cleanup.policy", "compact")
	if err := cl.ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr(); err == nil {
		t.Fatal("got no error for a record without a key, want one")
	}
	got := samplesOf(b.Metrics())
	for name, want := range map[string]float64{"topic_produce_failures_total,t": 1, "produce_failures_total": 1, "topic_produced_batches_total,t": 0} {
		if got[name] != want {
			t.Errorf("got %s = %v, want %v", name, got[name], want)
		}
	}
}
