package tables

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// maxPageBytes limits the records or files of a page, and so the work that continues after its client has gone.
	maxPageBytes = 1 << 30
	// A cached file also counts as spansPerPath.
	maxCachedSpans, spansPerPath = 128 << 10, 8
)

// spanCache has the offsets of each partition in the files that earlier pages have read. A file's own bounds cover all its
// partitions together. If those grow at different rates, the bounds alone would have every page read much of the table.
type spanCache struct {
	files map[string][]rowSpan
	size  int
}

func (c *spanCache) add(path string, spans []rowSpan) {
	if c.files == nil {
		c.files = map[string][]rowSpan{}
	}
	if size := c.size + spansPerPath + len(spans); size <= maxCachedSpans {
		c.files[path], c.size = spans, size
	}
}

// verifySource is a range to compare, from where its log starts.
type verifySource struct {
	adminapi.TableRange
	log *partition.Log
}

// page uses a quarter of a slot for the digests of records, and the rest for one data file at a time.
func (s *verifyStep) page() (*adminapi.TableVerifyResponse, error) {
	t, compacted, err := s.plannedTopic()
	if err != nil {
		return nil, err
	}
	sources, offsets, err := s.sources(t.ID)
	if err != nil {
		return nil, err
	}
	layout := layoutOf(s.state.Metadata)
	upserts, err := s.newUpsertCheck()
	if err != nil {
		return nil, err
	}
	layout.Upsert, layout.Envelope = upserts != nil, s.state.Position.Mode.Envelope()
	converter, err := s.converter(layout)
	if err != nil {
		return nil, err
	}
	s.slots.Acquire()
	defer s.slots.Release()

	r := &adminapi.TableVerifyResponse{}
	c := &rowComparison{schema: layout.Schema, converter: converter, upserts: upserts, partitions: int64(len(t.Partitions))}
	var gaps []unrecordedGap
	for i, from := range sources {
		// Equal fractions of the partitions tend to be in the same files.
		w, err := s.readWindow(from, c, float64(from.End-from.First)/max(offsets, 1))
		if err != nil {
			return nil, adminapi.Errorf(wire.ErrKafkaStorageError, "read partition %d: %v", from.Partition, err)
		}
		view := from.log.View()
		if whole := s.request.Ranges[i].First == 0 && w.last; s.request.ListKeys && upserts != nil && !whole {
			w.keys = &adminapi.TableKeys{Partition: from.Partition, LogStart: view.LogStart, TableEnd: w.tableEnd}
		}
		w.completeFrom = view.LogStart
		if compacted {
			w.completeFrom = math.MaxInt64
		}
		if w.last {
			c.result.Pending += max(view.LastStable-from.End, 0)
			if gaps, err = s.findUnrecordedGaps(gaps, from); err != nil {
				return nil, adminapi.Errorf(wire.ErrKafkaStorageError, "%v", err)
			}
		} else {
			r.Ranges = append(r.Ranges, adminapi.TableRange{Partition: from.Partition, First: w.end, End: from.End})
		}
		c.windows = append(c.windows, w)
	}
	err = s.dataFiles(func(f iceberg.DataFile) error { return s.compareFile(c, f) })
	if err != nil || len(r.Ranges) == 0 {
		s.spans = spanCache{}
	}
	if err != nil {
		return nil, err
	}
	for i, from := range sources {
		if err := s.finishWindow(c, &c.windows[i], from.log, compacted); err != nil {
			return nil, adminapi.Errorf(wire.ErrKafkaStorageError, "read partition %d: %v", from.Partition, err)
		}
		if keys := c.windows[i].keys; keys != nil {
			r.Keys = append(r.Keys, *keys)
		}
	}
	c.reportMissing()
	r.TableComparison = c.result
	return r, s.countUnrecordedGaps(&r.TableComparison, gaps)
}

// plannedTopic fails unless the table is still that of the plan.
func (s *verifyStep) plannedTopic() (_ *catalog.Topic, compacted bool, _ error) {
	image := s.broker.Store.Catalog()
	t, exists := image.Topic(s.request.Topic)
	if !exists || t.ID.String() != s.state.Position.TopicID || s.identity() != s.request.Identity {
		return nil, false, errTableChanged
	}
	return t, s.broker.TopicConfig(image, t).Compact, nil
}

// finishWindow reads the log again, after the last file.
func (s *verifyStep) finishWindow(c *rowComparison, w *verifyWindow, log *partition.Log, compacted bool) error {
	switch err := s.recheckDoubtful(c, w, log); {
	case err != nil:
		return err
	case c.upserts != nil:
		if err := s.checkCarried(c, w, log); err != nil {
			return err
		}
		return s.checkLatest(c, w, log, compacted)
	}
	return s.skipCompactable(w, log)
}

var errTableChanged = errors.New("the table was rebuilt, replaced or rolled back during the verification: run it again")

// sources also returns how many offsets they have together.
func (s *verifyStep) sources(topic catalog.ID) (sources []verifySource, offsets float64, _ error) {
	if len(s.request.Ranges) == 0 {
		return nil, 0, adminapi.Errorf(wire.ErrInvalidRequest, "a page needs a range")
	}
	for _, r := range s.request.Ranges {
		at := cursor{r.Partition, s.state.Position.Of(r.Partition)}
		if at.Next < r.End {
			return nil, 0, errTableChanged
		}
		log, view, err := s.logAt(topic, at)
		if err != nil {
			return nil, 0, fmt.Errorf("partition %d: %w", r.Partition, err)
		}
		r.First = min(max(r.First, view.LogStart), r.End)
		sources, offsets = append(sources, verifySource{r, log}), offsets+float64(r.End-r.First)
	}
	return sources, offsets, nil
}

// converter decodes values if the table has typed columns, whatever table.columns is now.
func (s *verifyStep) converter(layout tabledata.Layout) (*tabledata.Converter, error) {
	// Change events that delete add no columns.
	raw := len(layout.Schema.Fields) == len(tabledata.BaseSchema().Fields) && !layout.Upsert
	options, err := s.rowOptions(s.request.Topic, raw)
	if err != nil {
		return nil, err
	}
	options.IgnoreRenames = true
	if t, exists := s.broker.Store.Catalog().Topic(s.request.Topic); exists {
		options.Plain = config.TableOf(t.Configs).Plain
	}
	return tabledata.NewConverter(layout, options)
}

// readWindow reads a share of a page's records, and at least one.
func (s *verifyStep) readWindow(from verifySource, c *rowComparison, share float64) (verifyWindow, error) {
	converter, schema := c.converter, c.schema
	convert, capacity := converter.Convert, s.slotBytes/4/expectedRowBytes
	if c.upserts != nil { // its data files are half as large
		convert, capacity = converter.Upsert, s.slotBytes/2/(expectedRowBytes+upsertRowBytes)
	}
	records, bytes := int64(share*float64(capacity))+1, int(share*maxPageBytes)
	w := verifyWindow{partition: int64(from.Partition), first: from.First, tableEnd: s.state.Position.Of(from.Partition).Next,
		records: make([]expectedRow, 0, min(records, from.End-from.First))}
	var record tabledata.Record
	var failure error
	expiredUpTo := s.state.RowsExpiredUpTo()
	end, err := s.readCommitted(from.log, from.First, from.End, func(read *batch.Record) bool {
		if int64(len(w.records)) == records || bytes < 0 {
			return false
		}
		bytes -= len(read.Key) + len(read.Value)
		setRecord(&record, from.Partition, read)
		raw := tabledata.Hash(schema, converter.Raw(record))
		want := expectedRow{offset: read.Offset, typed: raw, raw: raw, expirable: record.Micros() <= expiredUpTo}
		if row, err := convert(record); err == nil && row == nil {
			// Unless the table has recorded a truncation, it is missing.
			want.deletes = !converter.Truncates()
		} else if err == nil {
			want.typed = c.hashWithout(row, converter.Unavailable())
			want.unavailable = c.upserts.internUnavailable(converter.Unavailable())
		} else if _, noColumns := errors.AsType[*tabledata.Need](err); !noColumns {
			failure = err
			return false
		}
		w.records = append(w.records, want)
		return true
	})
	w.end, w.last = end, end == from.End
	return w, errors.Join(err, failure)
}

// recheckDoubtful reads the log again, which spares the first read from keeping the records.
func (s *verifyStep) recheckDoubtful(c *rowComparison, w *verifyWindow, log *partition.Log) error {
	if len(w.doubtful) == 0 {
		return nil
	}
	w.sortDoubtful()
	var record tabledata.Record
	var failure error
	first := min(max(w.doubtful[0].offset, log.View().LogStart), w.end)
	_, err := s.readCommitted(log, first, w.end, func(read *batch.Record) bool {
		setRecord(&record, int32(w.partition), read)
		failure = c.recheck(w, record)
		return failure == nil && len(w.doubtful) > 0
	})
	return errors.Join(err, failure)
}

func (s *verifyStep) compareFile(c *rowComparison, f iceberg.DataFile) error {
	spans, cached := s.spans.files[f.Path]
	if !c.concerns(c.boundsOf(f)) || (cached && !slices.ContainsFunc(spans, c.concerns)) {
		return nil
	}
	scan := c.scan(f.Path)
	visit, err := s.skipDeleted(c.upserts, f, scan.add)
	if err != nil {
		return err
	}
	err = s.readRows(f, c.schema, visit)
	if err == nil && !cached && c.upserts == nil { // a rollback can bring deleted rows back
		s.spans.add(f.Path, scan.spans)
	}
	return err
}
