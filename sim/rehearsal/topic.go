package rehearsal

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"millrace/sim/client"
)

const (
	keyBytes = 8
	// framingBytes is about what a batch adds to each record. It counts towards Plan.Record, so that small records do
	// not exceed the plan's rate.
	framingBytes   = 10
	minRecordBytes = 32
)

// topic is what a topic must contain. A record's key is half its offset, so compaction may remove the records at even
// offsets. Its value has the partition and the offset.
type topic struct {
	name string
	// ends has the offset after the last acknowledged record of each partition.
	ends []int64
	// padding ends each value. It has no zeros, which a lost write would leave too.
	padding []byte
	// retained, if not 0, is the number of records of a partition that retention must keep.
	retained int64
	// compacting allows the removal of superseded records, and compacted requires it.
	compacting, compacted bool
}

func newTopic(name string, partitions int, recordBytes int64) *topic {
	t := &topic{name: name, ends: make([]int64, partitions)}
	fixed := framingBytes + len(t.appendRecord(nil, 0, 0))
	t.padding = bytes.Repeat([]byte{'x'}, int(recordBytes)-fixed)
	return t
}

// appendRecord appends the key and the value of a record.
func (t *topic) appendRecord(b []byte, partition int32, offset int64) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(offset/2))
	b = binary.BigEndian.AppendUint32(b, uint32(partition))
	b = binary.BigEndian.AppendUint64(b, uint64(offset))
	return append(b, t.padding...)
}

func (t *topic) records() (n int64) {
	for _, end := range t.ends {
		n += end
	}
	return n
}

// check returns an error unless a fetch has returned exactly the records that were written to its offsets.
func (t *topic) check(partition int32, d client.Delivery) error {
	var want []byte
	rest := d.Records
	for offset := d.From; offset < d.To; offset++ {
		if len(rest) == 0 || rest[0].Offset != offset {
			superseded := offset%2 == 0 && offset+1 < t.ends[partition]
			if t.compacting && superseded {
				continue
			}
			return fmt.Errorf("%s-%d: the record at offset %d is missing", t.name, partition, offset)
		}
		want = t.appendRecord(want[:0], partition, offset)
		if !bytes.Equal(rest[0].Key, want[:keyBytes]) || !bytes.Equal(rest[0].Value, want[keyBytes:]) {
			return fmt.Errorf("%s-%d: offset %d has another record than was written", t.name, partition, offset)
		}
		if t.compacted && offset == 0 {
			return fmt.Errorf("%s-%d was not compacted", t.name, partition)
		}
		rest = rest[1:]
	}
	return nil
}

// createTopics creates the topic of the steady load, and a second one if the scenario needs it.
func (r *run) createTopics() error {
	p := r.plan
	load := newTopic("load", p.Partitions, p.Record)
	var configs []string
	if p.Retention > 0 {
		size := p.Retention / int64(p.Partitions)
		configs = []string{"retention.bytes", fmt.Sprint(size), "segment.bytes", segmentBytes(size)}
		const maxOverhead = 100 // of a record that has a batch to itself
		load.retained = size / (p.Record + maxOverhead)
	}
	if err := r.createTopic(load, configs...); err != nil {
		return err
	}
	switch r.scenario {
	case Greedy:
		return r.createTopic(newTopic("greedy", p.Partitions, p.Record))
	case Compaction:
		partitions := min(int64(p.Partitions), p.Stored/minStored)
		t := newTopic("compacted", int(partitions), p.Record)
		t.compacting, t.compacted = true, true
		return r.createTopic(t, "segment.bytes", segmentBytes(p.Stored/partitions))
	}
	return nil
}

// segmentBytes returns a segment.bytes that closes most of a partition of that size, since retention and compaction
// leave the active segment alone.
func segmentBytes(partitionBytes int64) string {
	return fmt.Sprint(min(max(partitionBytes/4, minSegmentBytes), 1<<30))
}

func (r *run) createTopic(t *topic, configs ...string) error {
	if r.plan.Throttle > 0 {
		configs = append(configs, "follower.replication.throttled.replicas", "*")
	}
	r.admin.SetReplicas(replicationFactor)
	if err := r.admin.CreateTopic(t.name, int32(len(t.ends)), configs...); err != nil {
		return fmt.Errorf("create topic %s: %w", t.name, err)
	}
	r.topics = append(r.topics, t)
	return nil
}
