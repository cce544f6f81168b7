package core

import (
	"slices"
	"strconv"

	"millrace/net/wire"
	"millrace/node/catalog"
)

// MaxPartitionSamples limits the partitions that one broker describes in a scrape, and so the memory that the scrape takes.
const MaxPartitionSamples = 10_000

// partitionFamilies are the metrics with a sample for each partition.
type partitionFamilies struct {
	Families
	// Each replica reports these.
	bytes, start, end, leading *Metric
	// One broker of the cluster reports these, so that sums count a partition once.
	leader, preferred, replicas, inSync, minInSync *Metric
}

func newPartitionFamilies() *partitionFamilies {
	f := &partitionFamilies{}
	gauge := func(name, help string) *Metric { return f.Add(name, MetricGauge, "On request: "+help) }
	f.bytes = gauge("millrace_partition_bytes", "size of the segments of the replica here.")
	f.start = gauge("millrace_partition_start_offset", "log start offset of the replica here.")
	f.end = gauge("millrace_partition_end_offset", "high watermark of the replica here.")
	f.leading = gauge("millrace_partition_leading", "1 if the replica here leads its partition.")
	f.leader = gauge("millrace_partition_leader", "broker id of a partition's leader, -1 if it has none.")
	f.preferred = gauge("millrace_partition_leader_preferred", "1 if a partition's first replica leads it.")
	f.replicas = gauge("millrace_partition_replicas", "replicas of a partition.")
	f.inSync = gauge("millrace_partition_in_sync_replicas", "in-sync replicas of a partition; 0 if it has no leader.")
	f.minInSync = gauge("millrace_partition_min_in_sync_replicas", "min.insync.replicas of a partition, at most its number of replicas.")
	return f
}

// PartitionMetrics describes the local replicas, and the replication of the partitions that this broker leads. The live broker
// with the lowest id also describes those without a leader. After limit partitions, in the order of the topics' names, it only counts.
func (b *Broker) PartitionMetrics(limit int) []Metric {
	image, self := b.Store.Catalog(), b.Config.NodeID
	live := b.Cluster.LiveBrokers(image)
	reportsLeaderless := slices.Index(live, self) == 0
	f := newPartitionFamilies()
	described := 0
	for _, t := range image.Topics.All {
		for i := range t.Partitions {
			hosted := slices.Contains(t.Partitions[i].Replicas, self)
			if !hosted && !reportsLeaderless {
				continue
			}
			l := b.Cluster.Leadership(live, t, i)
			reports := l.Leader == self || (l.Leader < 0 && reportsLeaderless)
			if !hosted && !reports {
				continue
			}
			described++
			if described > limit {
				continue
			}
			labels := [][2]string{{"partition", strconv.Itoa(i)}, {"topic", t.Name}}
			if replica, code := b.Cluster.Follow(t.ID, int32(i)); code == wire.ErrNone {
				view := replica.Log.View()
				f.bytes.Append(labels, float64(view.Bytes))
				f.start.Append(labels, float64(view.LogStart))
				f.end.Append(labels, float64(view.End))
				f.leading.Append(labels, BoolValue(l.Leader == self))
			}
			if reports {
				f.addReplication(labels, t.Partitions[i], l, b.TopicConfig(image, t).MinInsyncReplicas)
			}
		}
	}
	hidden := GaugeMetric("millrace_partitions_hidden", "On request: partitions that are not shown, since there are too many.", float64(max(described-limit, 0)))
	return append(f.List(), hidden)
}

func (f *partitionFamilies) addReplication(labels [][2]string, p *catalog.Partition, l Leadership, minInSync int) {
	replicas, inSync := max(len(p.Replicas), int(p.Wants)), len(l.InSync)
	if l.Leader < 0 {
		inSync = 0 // InSync then lists the replicas that could lead
	}
	f.leader.Append(labels, float64(l.Leader))
	f.preferred.Append(labels, BoolValue(slices.Index(l.Replicas, l.Leader) == 0))
	f.replicas.Append(labels, float64(replicas))
	f.inSync.Append(labels, float64(inSync))
	f.minInSync.Append(labels, float64(min(minInSync, replicas)))
}
