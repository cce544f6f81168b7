package trial

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"millrace/partition/batch"
	"millrace/sim/internal/checks"
)

// replicaSegments lists the batches of a partition in one broker's segment files.
type replicaSegments struct {
	node    string
	partial bool // the replica may lack batches
	batches []storedBatch
}

// storedBatch summarizes a batch in a segment file, with offsets [base, next).
type storedBatch struct {
	base, next int64
	sum        uint32 // checksum of all bytes, including the header fields outside the batch CRC
}

// compareReplicas checks the segment files of non-compacted topics on live brokers after the graceful shutdown. Batches
// at the same offset must be identical on all replicas, and each replica must be complete unless tiered storage or a
// late reassignment excuses it.
func (t *trial) compareReplicas() bool {
	for _, l := range t.trackedPartitions(false) { // skip compacted topics, whose replicas compact independently
		dir := t.oracle.shards.directoryOf(l.topic.id, l.index)
		var all []replicaSegments
		for _, b := range t.liveBrokers() {
			r, there, err := b.segments(dir)
			if err != nil {
				t.violate(checks.D3, "%v: on %s: %w", l, b.node.Name(), err)
				return false
			}
			if there {
				moved := t.oracle.shards.movedSince(t.finalMetadata, l.topic.id, l.index)
				r.partial = t.exempt(checks.ExemptMoveAtShutdown, moved)
				all = append(all, r)
			}
		}
		if err := l.compare(all, func(offset int64) bool { return t.offDisks(l, offset) }); err != nil {
			t.violate(checks.D3, "%v: %w", l, err)
			return false
		}
	}
	return true
}

// compare compares the replicas of a partition. remote reports the offsets that they need not have.
func (l *partitionLog) compare(all []replicaSegments, remote func(offset int64) bool) error {
	type origin struct {
		storedBatch
		node string
	}
	known := make(map[int64]origin)
	for _, r := range all {
		var next int64 = -1
		for _, x := range r.batches {
			if next >= 0 && x.base != next && !r.partial && !remote(x.base-1) {
				return fmt.Errorf("on %s: offset %d follows %d", r.node, x.base, next-1)
			}
			next = x.next
			have, ok := known[x.base]
			if ok && have.storedBatch != x {
				return fmt.Errorf("offset %d is %+v on %s and %+v on %s", x.base, have.storedBatch, have.node, x, r.node)
			}
			known[x.base] = origin{x, r.node}
		}
		if r.partial || remote(l.high-1) {
			continue
		}
		first := int64(-1)
		if len(r.batches) > 0 {
			first = r.batches[0].base
		}
		// The log start may have advanced since a client last saw it, and segments below it may or may not be deleted
		// yet.
		starts := first <= max(l.start, l.maxStart) || l.hasRetention || remote(first-1)
		wronglyEmpty := len(r.batches) == 0 && l.high > max(l.start, l.maxStart) && !l.hasRetention
		wrongRange := len(r.batches) > 0 && (!starts || next != l.high)
		if wronglyEmpty || wrongRange {
			return fmt.Errorf("on %s: offsets %d to %d are there, the log has %d to %d",
				r.node, first, next, l.start, l.high)
		}
	}
	return nil
}

// segments reads the batches in a partition directory; there is false if it has no segments. Among files with the
// same base offset the newest valid one counts, because a failed repair may leave a partial file.
func (b *broker) segments(dir string) (r replicaSegments, there bool, err error) {
	r = replicaSegments{node: b.node.Name()}
	files := make(map[string][]string) // segment paths by base offset
	for _, name := range b.node.Files() {
		if strings.Contains(name, dir+"/") && isSegment(name) {
			base, _, _ := strings.Cut(strings.TrimSuffix(path.Base(name), ".log"), "-")
			files[base] = append(files[base], name)
		}
	}
	for _, base := range slices.Sorted(maps.Keys(files)) {
		var first error
		for _, name := range newestFirst(files[base]) {
			batches, err := readSegment(b.node.Contents(name))
			if err == nil {
				r.batches, first = append(r.batches, batches...), nil
				break
			}
			if first == nil {
				first = fmt.Errorf("%s: %w", path.Base(name), err)
			}
		}
		if first != nil {
			return r, true, first
		}
	}
	return r, len(files) > 0, nil
}

// newestFirst sorts the files of one segment by the generation in their names, in descending order.
func newestFirst(names []string) []string {
	generation := func(name string) int {
		_, g, _ := strings.Cut(strings.TrimSuffix(path.Base(name), ".log"), "-")
		n, _ := strconv.Atoi(g) // generation 0 has no suffix
		return n
	}
	return slices.SortedFunc(slices.Values(names), func(a, b string) int { return generation(b) - generation(a) })
}

// readSegment parses the batches of a segment file. An invalid batch is an error.
func readSegment(data []byte) (all []storedBatch, err error) {
	for len(data) >= batch.HeaderSize {
		size := int(binary.BigEndian.Uint32(data[8:]))
		if size == 0 {
			break // zero padding of the last block
		}
		size += batch.Overhead
		if size < batch.HeaderSize || size > len(data) {
			return nil, fmt.Errorf("a batch of %d bytes where %d are left", size, len(data))
		}
		one := data[:size]
		data = data[size:]
		base := int64(binary.BigEndian.Uint64(one))
		if crc32.Checksum(one[21:], castagnoli) != binary.BigEndian.Uint32(one[17:]) {
			return nil, fmt.Errorf("the batch at %d has a wrong checksum", base)
		}
		all = append(all, storedBatch{
			base, base + int64(binary.BigEndian.Uint32(one[23:])) + 1, crc32.Checksum(one, castagnoli),
		})
	}
	return all, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
