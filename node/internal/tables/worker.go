package tables

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// convertTimeout is how long the committer waits for a worker. Half of it may be spent waiting for a slot.
	convertTimeout = 4 * time.Minute
	// The files of a response are limited in number, and by the column metrics that they have together.
	minFiles, maxFiles = 8, 1024
	maxColumnMetrics   = 16 << 10
	parallelUploads    = 8
)

// convertRequest asks a leader for data files with the records after some cursors.
type convertRequest struct {
	topicCursors
	Name string
	// URL and Owner identify the committer's bucket. Prefix starts the names of the files.
	URL, Owner, Prefix string
	Layout             tabledata.Layout
	Raw                bool
	Plain              bool `json:",omitempty"`
	Partitioning       string
	Upsert             *upsertRequest `json:",omitempty"`
	// CompactionGaps asks for a gap where the log lacks offsets, in an appending table.
	CompactionGaps bool `json:",omitempty"`
	// Spec, if not nil, takes the place of Partitioning.
	Spec *iceberg.PartitionSpec `json:",omitempty"`
	// Duration is the time after which the worker returns what it has.
	Duration time.Duration
}

// convertResponse has valid batches even with an error.
type convertResponse struct {
	core.Outcome
	Batches []commit.Batch
	commit.RowCounts
	// Abandoned are the files of a batch whose upload has failed.
	Abandoned []iceberg.DataFile
	// Needs are the schemas at which partitions have stopped.
	Needs []tabledata.Need
	// KeyFormats are the formats of keys at which they have stopped.
	KeyFormats []tabledata.KeyFormat `json:",omitempty"`
	// More means that the worker has stopped at a limit.
	More bool
}

// conversion is the work on one convertRequest.
type conversion struct {
	*Service
	request   *convertRequest
	response  convertResponse
	converter *tabledata.Converter
	// tuples is nil if files are partitioned only by time.
	tuples *partitioner
	// sources are the partitions that have records left.
	sources   []*source
	filesLeft int
	until     host.Instant
	// failure is the first error of a partition, which does not stop the others.
	failure error
	// imported is set if the topic's records come from another log, which may have compacted them.
	imported bool
}

// recordSet takes records until it is full.
type recordSet interface {
	add(*tabledata.Record) (taken bool, _ error)
}

// source is a partition up to the last stable offset of a view.
type source struct {
	cursor
	log  *partition.Log
	view *partition.View
}

func (s *Service) runConversion(q *convertRequest) convertResponse {
	received := s.now()
	c := &conversion{Service: s, request: q, filesLeft: min(max(maxColumnMetrics/max(q.Layout.LastColumnID, 1), minFiles), maxFiles)}
	err := c.prepare()
	if err == nil {
		s.slots.Acquire()
		if s.now().Sub(received) > convertTimeout/2 {
			err = fmt.Errorf("broker %d is busy with other tables", s.broker.Config.NodeID)
		} else if q.Upsert != nil {
			err = c.runUpserts()
		} else {
			err = c.run()
		}
		s.slots.Release()
	}
	c.response.Outcome = core.OutcomeOf(cmp.Or(err, c.failure))
	return c.response
}

func (c *conversion) prepare() error {
	q := c.request
	if err := c.owner.checkShared(q.URL, q.Owner); err != nil {
		return err
	}
	// The first partition varies, so that none starves during a backfill.
	first := int(c.broker.Host.Random.Uint64("tables.first") % uint64(max(len(q.Cursors), 1)))
	for _, at := range slices.Concat(q.Cursors[first:], q.Cursors[:first]) {
		if log, view, err := c.logAt(q.Topic, at); err != nil {
			c.fail(at.Partition, err)
		} else if at.Next < view.LastStable {
			c.sources = append(c.sources, &source{at, log, view})
		}
	}
	c.imported = c.broker.Store.Catalog().Importing(q.Topic) != nil
	options, err := c.rowOptions(q.Name, q.Raw)
	if err != nil {
		return err
	}
	if c.tuples, err = newPartitioner(q.Spec, q.Layout.Schema); err != nil {
		return err
	}
	options.Plain = q.Plain
	c.converter, err = tabledata.NewConverter(q.Layout, options)
	return err
}

func (c *conversion) fail(partition int32, err error) {
	if c.failure == nil {
		c.failure = fmt.Errorf("partition %d: %w", partition, err)
	}
}

func (c *conversion) inTime() bool { return c.now() < c.until }

func (c *conversion) run() error {
	q := c.request
	c.until = c.now().Add(q.Duration)
	for len(c.sources) > 0 && c.filesLeft > 0 && c.inTime() {
		// Finishing a file copies it, hence half of the slot.
		set := &fileSet{encoder: c.backend.Files, schema: q.Layout.Schema, converter: c.converter, transform: q.Partitioning,
			tuples: c.tuples, maxMemory: c.slotBytes / 2, maxFiles: c.filesLeft, maxRecord: c.broker.Config.Memory / recordShare}
		ranges := c.fill(set)
		if len(ranges) == 0 {
			continue
		}
		files, err := c.upload(set)
		if err != nil {
			c.response.Abandoned = files
			return err
		}
		c.response.Batches = append(c.response.Batches, commit.Batch{Ranges: ranges, Files: files})
		c.filesLeft -= len(files)
		for _, f := range set.files {
			c.response.Add(f.counts)
		}
	}
	c.response.More = len(c.sources) > 0
	return nil
}

// fill reads partitions in turn, until the set is full or the time is over.
func (c *conversion) fill(set recordSet) (ranges []commit.Range) {
	for len(c.sources) > 0 && c.inTime() {
		from := c.sources[0]
		r, err := c.read(from, set)
		if r.To.Next > r.From {
			ranges = append(ranges, r)
			from.Offset = r.To
		}
		need, outdated := errors.AsType[*tabledata.Need](err)
		newKey, keysChanged := errors.AsType[*newKeyFormat](err)
		switch {
		case outdated:
			c.response.Needs = append(c.response.Needs, *need)
		case keysChanged:
			c.response.KeyFormats = append(c.response.KeyFormats, newKey.KeyFormat)
		case errors.Is(err, errNextCommit):
			c.response.More = true
		case err != nil:
			c.fail(from.Partition, err)
		case from.Next < from.view.LastStable:
			return ranges
		}
		c.sources = c.sources[1:]
	}
	return ranges
}

// read adds records of a partition to the set. Also after an error, the range covers exactly those.
func (c *conversion) read(from *source, set recordSet) (commit.Range, error) {
	r := commit.Range{Partition: from.Partition, From: from.Next}
	start := min(max(from.Next, from.log.View().LogStart), from.view.LastStable)
	if start > from.Next {
		r.Gaps = []commit.Gap{{Partition: from.Partition, From: from.Next, To: start}}
	}
	var record tabledata.Record
	var refused error
	v := logVisitor{more: c.inTime, record: func(read *batch.Record) (taken bool) {
		setRecord(&record, from.Partition, read)
		taken, refused = set.add(&record)
		return taken
	}}
	var removed removedOffsets
	if c.request.CompactionGaps {
		v.compacted = removed.add
	}
	next, err := c.readNotingUnread(from, start, v)
	if gap := removed.gap(next); gap.Removed > 0 {
		r.Gaps = append(r.Gaps, gap)
	}
	r.To = commit.Offset{Next: next, Epoch: from.view.EpochOf(next - 1), Writer: from.view.History().At(next - 1), Unread: from.Unread, Stream: from.Stream}
	return r, cmp.Or(err, refused)
}

// readNotingUnread keeps the source's Unread up to date for each record, if the table records it.
func (c *conversion) readNotingUnread(from *source, start int64, v logVisitor) (next int64, err error) {
	if c.request.Layout.Envelope == "" {
		return c.readLog(from.log, start, from.view.LastStable, v)
	}
	unread, until := &from.Unread, from.Unread.Until
	if start > from.Next {
		unread.Deleted = start
	}
	// The log's end counts only if it is taken after the read, since compaction may have run during it.
	v.compacted = func(_, end int64) { unread.Compacted, unread.Until = max(unread.Compacted, end), math.MaxInt64 }
	next, err = c.readLog(from.log, start, from.view.LastStable, v)
	if unread.Until != until && !c.imported {
		unread.Until = max(until, from.log.View().End)
	}
	return next, err
}

// upload encodes and writes the files of a set. After an error it returns those that may exist.
func (c *conversion) upload(set *fileSet) (files []iceberg.DataFile, _ error) {
	for group := range slices.Chunk(set.files, parallelUploads) {
		names, contents := make([]string, len(group)), make([][]byte, len(group))
		for i, f := range group {
			id, err := c.newUUID()
			if err != nil {
				return files, err
			}
			var info iceberg.DataFile
			c.compute("tables.finish", int(set.input)/len(set.files), func() { contents[i], info, err = set.finish(f) })
			if err != nil {
				return files, err
			}
			names[i] = c.request.Prefix + id + ".parquet"
			info.Path = c.backend.URL + "/" + names[i]
			files = append(files, info)
		}
		err := c.tasks.Tasks().Each("tables.upload", len(group), len(group), func(i int) error { return c.bucket.Upload(names[i], contents[i]) })
		if err != nil {
			return files, err
		}
	}
	return files, nil
}
