package trial

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"

	"millrace/node/shard"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/wal"
)

// TestIncrementalInspection checks the shortcuts of the durability checker: incremental inspections must equal a full
// read of the disks, and batches that it does not recheck must still be durable.
func TestIncrementalInspection(t *testing.T) {
	inspections, grown, damaged := 0, 0, 0
	for seed := range sample(10, 1) {
		nodes := []int{1, 3, 3, 5}[seed%4]
		number := 0
		compare := func(tr *trial, x *inspection) {
			number++
			if number%7 != 0 && number > 20 {
				return
			}
			inspections++
			for i, b := range tr.brokers {
				if x.nodes[i][0].excused {
					damaged++
				}
				for j, want := range b.inspectFromScratch(x.logs) {
					have := &x.nodes[i][j]
					if have.inspection > x.number || have.start != want.start {
						t.Fatalf("seed %d, inspection %d: %s of %s: got view %d with start %d, want no later view and start %d",
							seed, x.number, x.logs[j], have.node, have.inspection, have.start, want.start)
					}
					found := make(map[int64]durableBatch)
					for base, k := range have.batches {
						if k.since < x.number {
							grown++
						}
						k.since = 0
						found[base] = k
					}
					if !maps.Equal(found, want.batches) {
						t.Fatalf("seed %d, inspection %d: %s: got\n%s\nwant\n%s",
							seed, x.number, x.logs[j], have.describe(-1), (&replicaView{durableLog: &want}).describe(-1))
					}
				}
			}
			tr.durability.checkAllAcknowledged(x)
		}
		if r := Run(seed, Options{Plan: DrawNodes(seed, nodes), onInspection: compare}); r.Err != nil {
			t.Errorf("seed %d: %v", seed, r.Err)
		}
	}
	t.Logf("%d inspections compared, %d with a damaged node, %d batches reused from earlier ones",
		inspections, damaged, grown)
	if inspections < int(sample(300, 20)) || grown == 0 || (damaged == 0 && !testing.Short()) {
		t.Errorf("got %d inspections, %d with a faulty disk and %d reused batches, want at least %d, 1 and 1",
			inspections, damaged, grown, sample(300, 20))
	}
}

// checkAllAcknowledged is like checkAcknowledged, but does not rely on earlier inspections.
func (o *durabilityChecker) checkAllAcknowledged(x *inspection) {
	for _, l := range o.trial.partitions() {
		for _, b := range l.batches {
			if b.Outcome == client.Acked && o.trial.oracle.producer(b).acks == -1 && b.Offset >= l.maxStart &&
				!l.hasRetention {
				o.check(l, b, x, "acknowledged before")
			}
		}
	}
}

// inspectFromScratch returns the broker's durable data for each partition, from a full read of its disk.
func (b *broker) inspectFromScratch(logs []*partitionLog) []durableLog {
	var files [][]byte
	b.node.Certain(isLogFile,
		func(_ string, data []byte) { files = append(files, data) })
	images := make(map[string][]byte)
	b.node.Certain(isSegment, func(path string, data []byte) { images[path] = data })
	surveys := shard.SurveyOf(wal.Survey(files))
	all := make([]durableLog, len(logs))
	dirs := make([]string, len(logs))
	ends := make([]int64, len(logs))
	homes := b.trial.oracle.shards.owners(logs)
	for i, l := range logs {
		all[i].batches = make(map[int64]durableBatch)
		for _, s := range surveys {
			if s.Partition.Topic != l.topic.id || s.Partition.Index != l.index || s.Shard != homes[i].shard {
				continue
			}
			all[i].start, ends[i], dirs[i] = s.Start, s.End, s.Directory+"/"
			for _, x := range s.Batches {
				if slices.ContainsFunc(x.Places, func(p wal.Place) bool {
					data, end := images[p.File], p.At+int64(p.To-p.From)
					return int64(len(data)) < end || !p.Holds(data[p.At:end])
				}) {
					continue
				}
				all[i].batches[x.Base] = durableBatch{next: x.Base + int64(x.Count), crc: x.CRC, wal: true}
			}
		}
	}
	b.node.Certain(isSegment, func(path string, data []byte) {
		i := slices.IndexFunc(dirs, func(dir string) bool { return dir != "" && strings.Contains(path, dir) })
		if i >= 0 {
			inSegment(data, segmentBaseOffset(path), ends[i], all[i].batches)
		}
	})
	return all
}

// inSegment adds a segment's valid batches with base offset < end to into. first is the offset in the file's name. A
// reused file can still begin with the lower offsets of a deleted segment, which a recovery does not read.
func inSegment(data []byte, first, end int64, into map[int64]durableBatch) {
	for next := first; len(data) >= batch.HeaderSize; {
		size := int(binary.BigEndian.Uint32(data[8:])) + batch.Overhead
		if size < batch.HeaderSize || size > len(data) {
			return
		}
		one := data[:size]
		data = data[size:]
		base, crc := int64(binary.BigEndian.Uint64(one)), binary.BigEndian.Uint32(one[17:])
		if base >= end || base < next {
			return
		}
		next = base + int64(binary.BigEndian.Uint32(one[23:])) + 1
		if crc32.Checksum(one[21:], castagnoli) == crc {
			into[base] = durableBatch{next: next, crc: crc}
		}
	}
}
