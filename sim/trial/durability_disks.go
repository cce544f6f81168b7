package trial

import (
	"encoding/binary"
	"hash/crc32"
	"path"
	"slices"
	"strconv"
	"strings"

	"millrace/node/shard"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/wal"
)

// diskInspector parses the durable contents of one broker's disk. It rereads only what has changed, with the same
// result as a full read.
type diskInspector struct {
	broker        *broker
	log, segments *sim.Certainty
	surveyor      wal.Surveyor
	reader        shard.Surveyor
	surveys       []*shard.Survey
	shards        []uint64                     // ids of the shards in the WAL
	directories   map[string][]*segmentBatches // segments by directory name, sorted by path
	faulty        bool                         // at the last inspection, the broker was lost or its disk had corrupted data
	durable       map[*partitionLog]*durableLog
	last          []replicaView
	lastLogs      []*partitionLog // the partitions for which last was computed
	lastOwners    []owningShard
	lostSince     int // number of the first inspection at which the broker was lost for good, or 0
}

func (b *broker) newDiskInspector() *diskInspector {
	return &diskInspector{
		broker:   b,
		durable:  make(map[*partitionLog]*durableLog),
		log:      b.node.Certainty(isLogFile),
		segments: b.node.Certainty(isSegment),
	}
}

// durableLog is the durable data of a partition on one broker. It is append-only, and each batch records the inspection
// that found it, so inspections can share it. When data is removed or changed, a new durableLog replaces it.
type durableLog struct {
	surveys     []*shard.Survey
	batchesRead []int // for each survey, how many of its Batches have been processed
	copiesRead  []int // for each survey, how many of its Copies have been processed
	segments    []*segmentBatches
	start       int64
	batches     map[int64]durableBatch // by base offset
	copies      []copiedRange
}

// copiedRange is a range of offsets [from, to) that a reassignment copied from another shard through the WAL.
type copiedRange struct {
	from, to int64
	since    int // number of the inspection that found the range
}

// durableBatch is a batch that would survive a power failure.
type durableBatch struct {
	next  int64
	crc   uint32
	wal   bool // found in the WAL rather than in a checkpointed segment
	since int  // number of the inspection that found the batch
}

// inspect returns the broker's durable data for each partition of logs. Only data in the partition's owning shard
// counts.
func (s *diskInspector) inspect(logs []*partitionLog, owners []owningShard, inspection int) []replicaView {
	b := s.broker
	faulty := b.lost != "" || b.node.Damaged() > 0 || b.node.Misread() > 0
	if s.lostSince == 0 && b.lost != "" && !b.operatorManaged {
		s.lostSince = inspection
	}
	logged, filed := s.readLog(), s.readSegments()
	if !logged && !filed && slices.Equal(logs, s.lastLogs) && slices.EqualFunc(owners, s.lastOwners, owningShard.equal) {
		if s.faulty == faulty {
			return s.last
		}
	}
	s.faulty = faulty
	all := make([]replicaView, len(logs))
	for i, l := range logs {
		all[i] = replicaView{
			node:       b.node.Name(),
			durableLog: s.partition(l, owners[i], inspection),
			inspection: inspection,
			excused:    (faulty && owners[i].has(b.id)) || owners[i].lost(b.id),
		}
	}
	s.last, s.lastLogs, s.lastOwners = all, logs, owners
	return all
}

// readLog parses the changes to the durable WAL, and reports whether there were any.
func (s *diskInspector) readLog() bool {
	files, changed := s.log.Look()
	if !changed {
		return false
	}
	all := make([]*wal.SurveyedFile, len(files))
	for i, f := range files {
		if f.Known == nil {
			f.Known = new(wal.SurveyedFile)
		}
		all[i] = f.Known.(*wal.SurveyedFile)
		if f.Changed {
			all[i].Read(f.Bytes, f.From)
		}
	}
	recovered := s.surveyor.Survey(all)
	s.surveys, s.shards = s.reader.Survey(recovered), s.shards[:0]
	for _, one := range recovered {
		s.shards = append(s.shards, one.ID)
	}
	for _, one := range s.surveys {
		if n := len(one.Batches); n > 0 && len(one.Batches[n-1].Places) > 0 {
			s.broker.trial.durability.externalTails++
		}
	}
	return true
}

// readSegments parses the changes to the durable segments, and reports whether there were any.
func (s *diskInspector) readSegments() bool {
	files, changed := s.segments.Look()
	if !changed {
		return false
	}
	s.directories = make(map[string][]*segmentBatches)
	for _, f := range files {
		if f.Changed {
			previous, _ := f.Known.(*segmentBatches)
			now := readBatches(previous, f.Path, f.Bytes, f.From)
			now.path = f.Path
			if s.broker.trial.plan.writesLargeBatches() {
				now.image = slices.Clone(f.Bytes)
			}
			f.Known = now
		}
		dir := path.Base(path.Dir(f.Path))
		s.directories[dir] = append(s.directories[dir], f.Known.(*segmentBatches))
	}
	return true
}

// partition returns a partition's durable data in its owning shard. It extends the previous result if possible.
func (s *diskInspector) partition(l *partitionLog, owner owningShard, inspection int) *durableLog {
	var surveys []*shard.Survey
	var segments []*segmentBatches
	for _, x := range s.surveys {
		if x.Partition.Topic == l.topic.id && x.Partition.Index == l.index && x.Shard == owner.shard {
			surveys, segments = append(surveys, x), s.directories[x.Directory]
		}
	}
	have := s.durable[l]
	if have == nil || !slices.Equal(have.surveys, surveys) || !slices.Equal(have.segments, segments) ||
		!have.grow(inspection) {
		have = newDurableLog(surveys, segments, inspection)
		s.durable[l] = have
	}
	return have
}

// newDurableLog combines the batches in the WAL with those in segments below the checkpoint's end offset.
func newDurableLog(surveys []*shard.Survey, segments []*segmentBatches, inspection int) *durableLog {
	number := 0
	for _, s := range surveys {
		number += len(s.Batches)
	}
	for _, s := range segments {
		number += len(s.batches)
	}
	x := &durableLog{
		surveys:     surveys,
		segments:    segments,
		batchesRead: make([]int, len(surveys)),
		copiesRead:  make([]int, len(surveys)),
		batches:     make(map[int64]durableBatch, number),
	}
	var end int64
	for i, s := range surveys {
		x.start, end, x.batchesRead[i] = s.Start, s.End, len(s.Batches)
		for _, b := range s.Batches {
			if !x.lacksPayload(&b) {
				x.batches[b.Base] = durableBatch{b.Base + int64(b.Count), b.CRC, true, inspection}
			}
		}
		x.addCopies(i, inspection)
	}
	// Ignore segment data from the checkpoint's end on. Recovery truncates it, and it may be garbage: a write torn
	// inside a header looks like a batch at offset 0.
	for _, s := range segments {
		for _, b := range s.batches {
			if b.base >= end {
				break
			}
			if b.valid {
				x.batches[b.base] = durableBatch{b.next, b.crc, false, inspection}
			}
		}
	}
	return x
}

// lacksPayload reports whether a WAL entry refers to batch bytes in a segment that are not durable there.
func (x *durableLog) lacksPayload(b *shard.SurveyBatch) bool {
	return slices.ContainsFunc(b.Places, func(p wal.Place) bool {
		return !slices.ContainsFunc(x.segments, func(s *segmentBatches) bool {
			end := p.At + int64(p.To-p.From)
			return s.path == p.File && int64(len(s.image)) >= end && p.Holds(s.image[p.At:end])
		})
	})
}

// grow adds the batches that are new in the WAL. It returns false if one replaces a known batch or lacks its payload;
// the caller must then rebuild the durableLog.
func (x *durableLog) grow(inspection int) bool {
	for i, s := range x.surveys {
		for _, b := range s.Batches[x.batchesRead[i]:] {
			if _, there := x.batches[b.Base]; there || x.lacksPayload(&b) {
				return false
			}
			x.batches[b.Base] = durableBatch{b.Base + int64(b.Count), b.CRC, true, inspection}
		}
		x.batchesRead[i], x.start = len(s.Batches), max(x.start, s.Start)
		x.addCopies(i, inspection)
	}
	return true
}

// addCopies adds the new ranges of survey i that were copied from another shard.
func (x *durableLog) addCopies(i, inspection int) {
	for _, c := range x.surveys[i].Copies[x.copiesRead[i]:] {
		x.copies = append(x.copies, copiedRange{c.Start, c.End, inspection})
	}
	x.copiesRead[i] = len(x.surveys[i].Copies)
}

// segmentBatches is the parsed contents of a segment file, in file order. A change to the file produces a new value.
type segmentBatches struct {
	batches      []segmentBatch
	endPositions []int64 // file position after each batch
	path         string
	image        []byte // the file's bytes; kept only if WAL entries can refer to segments
}

// segmentBatch is a batch with offsets [base, next). valid reports whether its CRC matches.
type segmentBatch struct {
	base, next int64
	crc        uint32
	valid      bool
}

// segmentBaseOffset parses the base offset from a segment's file name. Batches with lower offsets are leftovers in a
// reused file.
func segmentBaseOffset(name string) int64 {
	digits, _, _ := strings.Cut(strings.TrimSuffix(path.Base(name), ".log"), "-")
	first, _ := strconv.ParseInt(digits, 10, 64)
	return first
}

// readBatches parses a segment. Bytes before position from are unchanged, so their batches are taken from previous, if
// that is not nil.
func readBatches(previous *segmentBatches, path string, data []byte, from int64) *segmentBatches {
	x := new(segmentBatches)
	at, next := int64(0), segmentBaseOffset(path)
	if previous != nil {
		n, _ := slices.BinarySearch(previous.endPositions, from+1)
		x.batches, x.endPositions = slices.Clone(previous.batches[:n]), slices.Clone(previous.endPositions[:n])
		if n > 0 {
			at, next = x.endPositions[n-1], x.batches[n-1].next
		}
	}
	for int64(len(data))-at >= batch.HeaderSize {
		size := int64(binary.BigEndian.Uint32(data[at+8:])) + batch.Overhead
		if size < batch.HeaderSize || size > int64(len(data))-at {
			break
		}
		one := data[at : at+size]
		base, crc := int64(binary.BigEndian.Uint64(one)), binary.BigEndian.Uint32(one[17:])
		if base < next {
			break
		}
		at += size
		next = base + int64(binary.BigEndian.Uint32(one[23:])) + 1
		x.batches = append(x.batches, segmentBatch{base, next, crc, crc32.Checksum(one[21:], castagnoli) == crc})
		x.endPositions = append(x.endPositions, at)
	}
	return x
}
