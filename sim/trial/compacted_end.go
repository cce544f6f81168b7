package trial

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

func sortedKeys(m map[string]*keyedRecord) []string { return slices.Sorted(maps.Keys(m)) }

// readBack reads the compacted topics at the end.
func (w *compaction) readBack(when string) bool {
	t := w.t
	c := t.newClient("tables "+when, ActorPlan{})
	defer c.Close()
	deadline := t.host.Clock.Now().Add(progressTimeout)
	for _, topic := range w.topics {
		for _, l := range topic.logs {
			o := client.FetchOptions{
				MaxWait: 10 * time.Millisecond, MinBytes: 1, MaxBytes: 8 << 20, PartitionMaxBytes: 1 << 20,
			}
			for !w.rebuildOnce(c, l, o, "the reader "+when, func() bool { return t.host.Clock.Now() < deadline }) {
				if t.host.Clock.Now() > deadline {
					t.violate(checks.D18, "%s: %v cannot be read to its end", when, l)
					return false
				}
			}
		}
	}
	return true
}

// compareCompacted checks the segment files of compacted topics after the graceful shutdown. Replicas that have an
// offset must have the same record there, each must have the last value of every key, and none may have removed a
// tombstone too early. It skips the last two checks for a partition that was reassigned after
// trial.finalMetadata.
func (w *compaction) compareCompacted() bool {
	t := w.t
	for _, topic := range w.topics {
		for _, l := range topic.logs {
			dir := t.oracle.shards.directoryOf(topic.id, l.index)
			acked := l.acknowledged()
			tables := make(map[string]*table)
			var names []string
			moved := t.oracle.shards.movedSince(t.finalMetadata, topic.id, l.index)
			// A segment below the log start may still be on disk, with a value whose tombstone has expired.
			leftovers := t.exempt(checks.ExemptDeletedSegments, topic.plan.Deletes)
			for _, b := range t.liveBrokers() {
				got, there, err := w.readReplica(b, l, dir)
				if err != nil {
					t.violate(checks.D3, "%v: on %s: %w", l, b.node.Name(), err)
					return false
				}
				if there && !t.exempt(checks.ExemptCompactedCopy, moved) {
					w.checkTable(l, got, acked, leftovers, b.node.Name())
					tables[b.node.Name()], names = got, append(names, b.node.Name())
				}
			}
			if !leftovers {
				w.compareTombstones(l, names, tables)
			}
		}
	}
	return true
}

// compareTombstones checks that if one replica still has a value of a key, every other replica has that record or a
// later one of the key. Otherwise a repair from the other replica could drop the tombstone and resurrect the value.
func (w *compaction) compareTombstones(l *compactedLog, names []string, tables map[string]*table) {
	for _, holder := range names {
		held := tables[holder].values
		for _, key := range sortedKeys(held) {
			for _, other := range names {
				if last := tables[other].last[key]; last == nil || last.offset < held[key].offset {
					w.t.violate(checks.D15Tombstone,
						"%v: %s has a value of key %s at offset %d, and %s nothing of the key from there on: its tombstone was removed too early",
						l, holder, key, held[key].offset, other)
				}
			}
		}
	}
}

var errTruncatedBatch = errors.New("a batch is truncated")

// readReplica builds a table from the segments in one partition directory; there is false if it has none. Records are
// deduplicated by offset, since both the input and the output of a compaction may be on disk.
func (w *compaction) readReplica(b *broker, l *compactedLog, dir string) (got *table, there bool, err error) {
	found := make(map[int64]batch.Record)
	for _, name := range b.node.Files() {
		if !strings.Contains(name, dir+"/") || !isSegment(name) {
			continue
		}
		there = true
		if err := readRecords(b.node.Contents(name), w.t.coders, found); err != nil {
			return nil, true, fmt.Errorf("%s: %w", path.Base(name), err)
		}
	}
	got = &table{last: make(map[string]*keyedRecord), values: make(map[string]*keyedRecord), start: math.MaxInt64}
	for _, offset := range slices.Sorted(maps.Keys(found)) {
		r := found[offset]
		got.start = min(got.start, max(offset, l.start))
		w.add(l, got, offset, r.Key, r.Timestamp, string(r.Value), r.Value == nil)
		if k := got.last[string(r.Key)]; k != nil && !k.tombstone {
			got.values[k.key] = k
		}
	}
	return got, there, nil
}

// readRecords decodes a segment file and adds its records to into, by offset.
func readRecords(data []byte, coders *batch.Coders, into map[int64]batch.Record) error {
	for len(data) >= batch.HeaderSize {
		size := int(binary.BigEndian.Uint32(data[8:]))
		if size == 0 {
			return nil // zero padding of the last block
		}
		size += batch.Overhead
		if size < batch.HeaderSize || size > len(data) {
			return errTruncatedBatch
		}
		one := data[:size]
		data = data[size:]
		if crc32.Checksum(one[21:], castagnoli) != binary.BigEndian.Uint32(one[17:]) {
			return fmt.Errorf("the batch at %d has a wrong checksum", binary.BigEndian.Uint64(one))
		}
		records, err := batch.Read(one, coders, 0)
		if err != nil {
			return err
		}
		var r batch.Record
		for records.Next(&r) {
			into[r.Offset] = batch.Record{Timestamp: r.Timestamp, Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)}
		}
		if err := records.Err(); err != nil {
			return err
		}
	}
	return nil
}
