package tables

import (
	"slices"

	"millrace/internal/iceberg"
	"millrace/internal/tabledata"
	"millrace/node/internal/tables/commit"
)

const parallelIndexReads = 16

// upsertSet takes the records of one partition into one data file. It only computes.
type upsertSet struct {
	fileSet
	mode commit.Mode
	// file is nil until the set has a record.
	file      *pendingFile
	partition int32
	changes   commit.KeyChanges
	hasRows   bool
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
	if s.file == nil {
		writer, err := s.encoder.NewWriter(s.schema)
		if err != nil {
			return false, err
		}
		// A wide schema's empty writer must not count as a full file.
		s.file, s.partition, s.maxMemory = &pendingFile{writer: writer}, r.Partition, s.maxMemory+writer.Memory()
	}
	if row != nil {
		if err := s.write(s.file, r, row); err != nil {
			return false, err
		}
		s.hasRows = true
	}
	s.input += size
	s.changes.Add(s.mode, r.Key, row != nil)
	return true, nil
}

func (s *upsertSet) full() bool { return s.file.writer.Memory()+s.changes.Memory() >= s.maxMemory }

// runUpserts is run for an upsert table. A partition whose files cannot be read does not stop the others.
func (c *conversion) runUpserts() error {
	q := c.request
	c.until = c.now().Add(q.Duration)
	for len(c.sources) > 0 && c.filesLeft > 0 && c.inTime() {
		// A purge holds such a file, its remaining rows and their copy in one slot.
		set := &upsertSet{mode: q.Upsert.Mode, fileSet: fileSet{encoder: c.backend.Files, schema: q.Layout.Schema, converter: c.converter,
			maxMemory: c.slotBytes / 4, maxRecord: c.broker.Config.Memory / recordShare}}
		batch := commit.Batch{Ranges: c.fill(set)}
		if set.file != nil {
			rows, deletes, err := c.encodeUpserts(set)
			if err != nil {
				c.fail(set.partition, err)
				c.sources = slices.DeleteFunc(c.sources, func(s *source) bool { return s.Partition == set.partition })
				batch.Ranges = slices.DeleteFunc(batch.Ranges, func(r commit.Range) bool { return r.Partition == set.partition })
			} else if err := c.uploadUpserts(&batch, rows, deletes); err != nil {
				c.response.Abandoned = slices.Concat(batch.Files, batch.Deletes)
				return err
			} else {
				c.response.ErrorRows += set.file.errorRows
			}
		}
		if len(batch.Ranges) > 0 {
			c.response.Batches = append(c.response.Batches, batch)
		}
		c.filesLeft -= len(batch.Files)
	}
	c.response.More = len(c.sources) > 0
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

	key := cacheKey{q.Topic, set.partition}
	u := c.upserter(commit.New(c.env(), c.identifier(q.Name), commit.Source{}), q.Upsert.Files[set.partition], c.caches.take(key))
	defer c.caches.put(key, u.Cache)
	u.Mode, u.Schema = q.Upsert.Mode, q.Layout.Schema
	err = u.Apply(&set.changes, &rows, &deletes)
	q.Upsert.Files[set.partition] = u.Files
	return rows, deletes, err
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
