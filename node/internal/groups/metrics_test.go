package groups

import (
	"fmt"
	"testing"

	"millrace/node/group"
)

const shownGroups, shownPartitions = 2_000, 5_000 // as the manual states

// TestLagMetricsAreBounded shows more groups than there is place for.
func TestLagMetricsAreBounded(t *testing.T) {
	r := &LagReport{omitted: 7}
	for i := range shownGroups + 10 {
		for p := range int32(3) {
			r.Lags = append(r.Lags, PartitionLag{StoredOffset: storedAt(fmt.Sprintf("g%05d", i), p), start: 0, end: 10, Seconds: 1})
		}
	}
	hidden := 0.0
	for _, m := range r.Metrics() {
		if len(m.Samples) > shownPartitions {
			t.Errorf("%s has %d samples", m.Name, len(m.Samples))
		}
		if m.Name == "millrace_group_lag_hidden" {
			hidden = m.Samples[0].Value
		}
	}
	if want := float64(7 + 3*(shownGroups+10) - shownPartitions); hidden != want {
		t.Errorf("%v are hidden, want %v", hidden, want)
	}
}

func TestOffsetMetricsAreBounded(t *testing.T) {
	r := &LagReport{omitted: 7, Lags: []PartitionLag{{Group: "a", Topic: "t", Offset: -1}}}
	for p := range int32(shownPartitions + 10) {
		r.Lags = append(r.Lags, PartitionLag{StoredOffset: storedAt("g", p)})
	}
	list := r.offsetMetrics()
	offsets, hidden := list[0].Samples, list[1].Samples[0].Value
	if len(offsets) != shownPartitions || hidden != 17 {
		t.Errorf("got %d offsets and %v hidden, want %d and 17", len(offsets), hidden, shownPartitions)
	}
	if got, want := fmt.Sprint(offsets[0].Labels, offsets[0].Value), "[[group g] [partition 0] [topic t]] 1"; got != want {
		t.Errorf("got the first sample %s, want %s: a partition without a commit has none", got, want)
	}
}

func storedAt(name string, partition int32) group.StoredOffset {
	return group.StoredOffset{Group: name, Topic: "t", Partition: partition, Offset: 1}
}
