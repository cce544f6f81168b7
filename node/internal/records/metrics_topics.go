package records

import (
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
	"millrace/node/store"
)

// topicTraffic adds up the traffic of the local partitions by topic, at each scrape.
//
// A partition's counters disappear when it is reassigned. A sum of the remaining ones would fall, which Prometheus takes for a
// restart, and rate() would report all earlier traffic again. So the totals are kept here, and only increases are added.
// What a partition served between the last scrape and its reassignment is not counted.
type topicTraffic struct {
	lock tasks.Lock
	// topics has an entry for each topic that has had local traffic or data, until the topic is deleted.
	topics map[catalog.ID]shard.TrafficCounts
	total  shard.TrafficCounts
}

// topicTotals is the traffic of a topic, and the size of its local segments.
type topicTotals struct {
	name string
	shard.TrafficCounts
	bytes int64
}

func newTopicTraffic(t host.Tasks) *topicTraffic {
	return &topicTraffic{lock: tasks.NewLock(t), topics: map[catalog.ID]shard.TrafficCounts{}}
}

// update adds the new traffic, and returns the totals sorted by topic. The caller holds the lock.
func (t *topicTraffic) update(image *catalog.Image, hosted []store.HostedTopic) (list []topicTotals) {
	sizes := make(map[catalog.ID]int64, len(hosted))
	for _, h := range hosted {
		counts := t.topics[h.Topic.ID]
		for _, partition := range h.Traffic {
			increase := partition.Collect()
			counts.Add(increase)
			t.total.Add(increase)
		}
		if h.Bytes > 0 || counts != (shard.TrafficCounts{}) {
			t.topics[h.Topic.ID], sizes[h.Topic.ID] = counts, h.Bytes
		}
	}
	existing := make(map[catalog.ID]shard.TrafficCounts, len(t.topics))
	for _, topic := range image.Topics.All {
		if counts, counted := t.topics[topic.ID]; counted {
			existing[topic.ID] = counts
			list = append(list, topicTotals{topic.Name, counts, sizes[topic.ID]})
		}
	}
	t.topics = existing
	return list
}

// metrics returns the traffic by topic. It reads the catalog under the lock: the older image of a concurrent scrape may lack a
// new topic, whose totals would be discarded.
func (t *topicTraffic) metrics(image func() *catalog.Image, hosted []store.HostedTopic) []core.Metric {
	var topics []topicTotals
	var total shard.TrafficCounts
	t.lock.Do(func() {
		topics = t.update(image(), hosted)
		total = t.total
	})
	var f core.Families
	counter := func(name, help string) *core.Metric { return f.Add(name, core.MetricCounter, help) }
	counter("millrace_produced_records_total", "Records accepted from producers.").Sample(float64(total.RecordsIn))
	counter("millrace_produce_failures_total", "Record batches that a log rejected, for example as invalid or for too few in-sync replicas.").
		Sample(float64(total.FailedProduces))
	counter("millrace_fetch_failures_total", "Partitions with a storage error in Fetch responses.").Sample(float64(total.FailedFetches))

	bytesIn := counter("millrace_topic_produced_bytes_total", "Bytes of record batches accepted from producers here, by topic.")
	recordsIn := counter("millrace_topic_produced_records_total", "Records accepted from producers here, by topic.")
	batchesIn := counter("millrace_topic_produced_batches_total", "Record batches accepted from producers here, by topic.")
	failedProduces := counter("millrace_topic_produce_failures_total", "Record batches that a log here rejected, by topic.")
	bytesOut := counter("millrace_topic_fetched_bytes_total", "Bytes of record batches given to consumers here, by topic.")
	recordsOut := counter("millrace_topic_fetched_records_total", "Offsets of record batches given to consumers here, by topic.")
	rangesOut := counter("millrace_topic_fetched_ranges_total", "Partitions with records in Fetch responses here, by topic.")
	failedFetches := counter("millrace_topic_fetch_failures_total", "Partitions with a storage error in Fetch responses here, by topic.")
	size := f.Add("millrace_topic_bytes", core.MetricGauge, "Size of the segments here, by topic.")
	for _, topic := range topics {
		labels := [][2]string{{"topic", topic.name}}
		bytesIn.Append(labels, float64(topic.BytesIn))
		recordsIn.Append(labels, float64(topic.RecordsIn))
		batchesIn.Append(labels, float64(topic.BatchesIn))
		failedProduces.Append(labels, float64(topic.FailedProduces))
		bytesOut.Append(labels, float64(topic.BytesOut))
		recordsOut.Append(labels, float64(topic.RecordsOut))
		rangesOut.Append(labels, float64(topic.RangesOut))
		failedFetches.Append(labels, float64(topic.FailedFetches))
		size.Append(labels, float64(topic.bytes))
	}
	return f.List()
}
