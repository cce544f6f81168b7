package tables

import (
	"cmp"
	"errors"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/internal/tables/commit"
)

const parallelIndexReads = 16

// errNextCommit stops a partition before a record that must be the first of a commit.
var errNextCommit = errors.New("the record must begin a commit")

// newKeyFormat stops a partition before a key whose format the table has to record first.
type newKeyFormat struct{ tabledata.KeyFormat }

func (*newKeyFormat) Error() string { return "the table has not recorded the format of a key" }

// upsertSet takes the records of one partition into one data file. It only computes.
type upsertSet struct {
	fileSet
	keys tabledata.KeyIdentity
	// recordsFormats is Mode.RecordsKeyFormats.
	recordsFormats bool
	// first is set if no earlier set of the conversion has taken a record.
	first bool
	// previous is nil until a record has needed an earlier row. lacksPrevious is set if the set has stopped before such a record.
	previous      *previousRows
	lacksPrevious bool
	// file is nil until the set has a record.
	file      *pendingFile
	partition int32
	changes   commit.KeyChanges
	hasRows   bool
	// truncated is commit.Range.Truncated.
	truncated int64
	// reading returns the source of the record that add is given, and identity is upsertRequest.Identity.
	reading  func() *source
	identity tabledata.Identity
	deletes  deleteWatch
	events   sourceWatch
}

func (s *upsertSet) add(r *tabledata.Record) (taken bool, _ error) {
	if s.file != nil && (r.Partition != s.partition || s.full()) {
		return false, nil
	}
	size, err := s.checkSize(r)
	if err != nil {
		return false, err
	}
	row, err := s.converter.Upsert(*r)
	if err != nil {
		return false, err
	}
	if err := s.admit(r); err != nil {
		return false, err
	}
	found, searched := s.usePrevious(r)
	if !searched {
		s.lacksPrevious = true
		return false, nil
	}
	if s.file == nil {
		writer, err := s.encoder.NewWriter(s.schema)
		if err != nil {
			return false, err
		}
		// A wide schema's empty writer must not count as a full file.
		s.file, s.partition, s.maxMemory = &pendingFile{writer: writer}, r.Partition, s.maxMemory+writer.Memory()
		s.deletes = deleteWatch{source: s.reading(), stream: s.reading().Stream}
		s.events.marks = s.reading().Stream.Source
	}
	if row != nil {
		if err := s.write(s.file, r, row); err != nil {
			return false, err
		}
		s.hasRows = true
	}
	s.input += size
	key := s.changes.Add(&s.keys, r.Key, row != nil)
	if r.Key != nil {
		s.deletes.observe(key, r.Offset, s.converter.Event(), row != nil, found)
		s.events.observe(s.converter, r, row)
	}
	if row != nil && s.converter.Reason(row) != "" {
		s.changes.MarkError(s.converter.Reason(row))
	}
	if s.converter.Truncates() {
		s.truncated = r.Offset + 1
	}
	s.previous.observe(r, row)
	return true, nil
}

// usePrevious completes the row of the record that was just converted, or checks the key of a delete. It does neither if that
// needs a row which has not been searched for.
func (s *upsertSet) usePrevious(r *tabledata.Record) (_ mismatch, searched bool) {
	identity := cmp.Or(s.converter.Event().Identity, s.deletes.identity, s.identity)
	if identity == tabledata.FullIdentity {
		s.converter.TrustNulls()
	}
	if !s.converter.DoubtsKey(identity) {
		return noMismatch, s.previous.complete(s.converter, r)
	}
	row := s.previous.findNeeded(s.converter, r)
	switch {
	case row == nil:
		return noMismatch, false
	case row.values == nil:
		return noRow, true
	case s.converter.DeletesOther(s.previous.byColumn(row.values)):
		return otherRow, true
	}
	return noMismatch, true
}

// admit stops the partition before the record that was just converted, if the table must commit first.
func (s *upsertSet) admit(r *tabledata.Record) error {
	// A truncation removes the files that its commit inherits, and no others.
	if s.converter.Truncates() && (s.file != nil || !s.first) {
		return errNextCommit
	}
	if !s.recordsFormats {
		return nil
	}
	format, err := s.converter.NewKeyFormat(r, s.keys.Formats)
	if format != nil {
		return &newKeyFormat{*format}
	}
	return err
}

func (s *upsertSet) full() bool {
	return s.file.writer.Memory()+s.changes.Memory()+s.deletes.memory() >= s.maxMemory
}

// runUpserts is run for an upsert table. A partition whose files cannot be read does not stop the others.
func (c *conversion) runUpserts() error {
	q := c.request
	deadline := c.now().Add(q.Duration)
	c.until = deadline
	var previous *previousRows
	for len(c.sources) > 0 && c.filesLeft > 0 && c.inTime() {
		set := &upsertSet{keys: q.Upsert.keys(), recordsFormats: q.Upsert.Mode.RecordsKeyFormats(), first: len(c.response.Batches) == 0, previous: previous}
		set.reading, set.identity = func() *source { return c.sources[0] }, q.Upsert.Identity
		// A purge holds such a file, its remaining rows and their copy in one slot.
		set.fileSet = fileSet{encoder: c.backend.Files, schema: q.Layout.Schema, converter: c.converter,
			maxMemory: c.slotBytes / 4, maxRecord: c.broker.Config.Memory / recordShare}
		if err := c.writeUpserts(set); err != nil {
			return err
		}
		if !set.lacksPrevious || len(c.sources) == 0 {
			continue
		}
		// However slow the bucket is, a conversion searches once, and has the time to use what it has found.
		if previous != nil && c.now() >= deadline {
			break
		}
		var err error
		if previous, err = c.findPrevious(c.sources[0]); err != nil {
			c.giveUp(c.sources[0].Partition, err)
		}
		c.until = c.now().Add(q.Duration)
	}
	c.response.More = c.response.More || len(c.sources) > 0
	return nil
}

// giveUp ends the work on a partition.
func (c *conversion) giveUp(partition int32, err error) {
	c.fail(partition, err)
	c.sources = slices.DeleteFunc(c.sources, func(s *source) bool { return s.Partition == partition })
}

// writeUpserts fills a set, and adds its batch to the response. It fails only for an upload.
func (c *conversion) writeUpserts(set *upsertSet) error {
	batch := commit.Batch{Ranges: c.fill(set)}
	own := slices.IndexFunc(batch.Ranges, func(r commit.Range) bool { return r.Partition == set.partition })
	if set.file != nil && own >= 0 {
		batch.Ranges[own].Truncated = set.truncated
		rows, deletes, err := c.encodeUpserts(set)
		if err != nil {
			c.giveUp(set.partition, err)
			batch.Ranges = slices.Delete(batch.Ranges, own, own+1)
		} else if err := c.uploadUpserts(&batch, rows, deletes); err != nil {
			c.response.Abandoned = slices.Concat(batch.Files, batch.Deletes)
			return err
		} else {
			c.response.Add(set.file.counts)
			set.deletes.stream.Source, batch.Ranges[own].Schemas = set.events.marks, set.events.schemas
			set.deletes.finish(&batch.Ranges[own])
			c.request.Upsert.Identity = cmp.Or(set.deletes.identity, set.identity)
		}
	}
	if len(batch.Ranges) > 0 {
		c.response.Batches = append(c.response.Batches, batch)
	}
	c.filesLeft -= len(batch.Files)
	return nil
}

// encodeUpserts returns the set's rows, and the positions of the rows that they replace.
func (c *conversion) encodeUpserts(set *upsertSet) (rows, deletes commit.Upload, _ error) {
	q := c.request
	id, err := c.newUUID()
	if err == nil && set.hasRows {
		c.compute("tables.finish", int(set.input), func() { rows.Data, rows.DataFile, err = set.file.writer.Finish() })
	}
	if err != nil {
		return rows, deletes, err
	}
	url := c.backend.URL + "/" + q.Prefix + id
	rows.Path, rows.Partition = url+".parquet", set.partition
	deletes.Path, deletes.Partition = url+"-deletes.parquet", set.partition

	if set.truncated > 0 {
		q.Upsert.Files[set.partition] = commit.PartitionFiles{}
	}
	u, release := c.upserterOf(set.partition)
	defer release()
	if err := set.deletes.resolve(u); err != nil {
		return rows, deletes, err
	}
	u.Replaced = &set.file.counts
	err = u.Apply(&set.changes, &rows, &deletes)
	q.Upsert.Files[set.partition] = u.Files
	return rows, deletes, err
}

// upserterOf holds the partition's cache until release.
func (c *conversion) upserterOf(partition int32) (_ *commit.Upserter, release func()) {
	q, key := c.request, cacheKey{c.request.Topic, partition}
	u := c.upserter(commit.New(c.env(), c.identifier(q.Name), commit.Source{}), q.Upsert.Files[partition], c.caches.take(key))
	u.Keys, u.Schema = q.Upsert.keys(), q.Layout.Schema
	return u, func() { c.caches.put(key, u.Cache) }
}

func (s *Service) upserter(table *commit.Table, files commit.PartitionFiles, cache *commit.FileCache) *commit.Upserter {
	each := func(n int, do func(int) error) error {
		return s.tasks.Tasks().Each("tables.index", n, parallelIndexReads, do)
	}
	return &commit.Upserter{Table: table, Files: files, Cache: cache, MaxFileBytes: s.slotBytes - s.slotBytes/4, Each: each}
}

// uploadUpserts adds the files that may exist to the batch, also after an error.
func (c *conversion) uploadUpserts(batch *commit.Batch, rows, deletes commit.Upload) error {
	var uploads []commit.Upload
	if rows.Data != nil {
		batch.Files, uploads = []iceberg.DataFile{rows.DataFile}, append(uploads, rows)
	}
	if deletes.Data != nil {
		batch.Deletes, uploads = []iceberg.DataFile{deletes.DataFile}, append(uploads, deletes)
	}
	return c.tasks.Tasks().Each("tables.upload", len(uploads), len(uploads), func(i int) error {
		return c.bucket.Upload(uploads[i].Path[len(c.backend.URL)+1:], uploads[i].Data)
	})
}
