package recopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
	"millrace/partition/batch"
)

// AsideCopy is a copy of a partition that a broker has set aside, with its reader.
type AsideCopy struct {
	adminapi.Copy
	Reader admin.CopyReader
	// Uncompared is set if the missing offsets may include records that the partition has had, and deleted.
	Uncompared bool
	// Cluster is the id of the cluster that the copy is from, or "" for the destination's.
	Cluster string
}

// offsetSet is a list of ascending, disjoint ranges.
type offsetSet []adminapi.Offsets

// add appends a range that begins at or after the end of the set.
func (s *offsetSet) add(start, end int64) {
	if last := len(*s) - 1; last >= 0 && (*s)[last].End == start {
		(*s)[last].End = end
	} else if start < end {
		*s = append(*s, adminapi.Offsets{Start: start, End: end})
	}
}

func (s offsetSet) has(offset int64) bool {
	i := sort.Search(len(s), func(i int) bool { return s[i].End > offset })
	return i < len(s) && s[i].Start <= offset
}

// within returns the offsets of the set from start up to end.
func (s offsetSet) within(start, end int64) (part offsetSet) {
	for _, r := range s {
		if max(r.Start, start) < min(r.End, end) {
			part.add(max(r.Start, start), min(r.End, end))
		}
	}
	return part
}

// asideScan is one pass over a copy, in the order of its offsets. It takes each offset from the first part that can
// read it, and holds one page for each part that overlaps the current offset.
type asideScan struct {
	AsideCopy
	// onRecord gets all records, with markers and aborted ones. onGap gets the offsets that no part can read.
	onRecord func(*kgo.Record) error
	onGap    func(start, end int64) error
	// problems are those of the pages.
	problems []string

	parts []adminapi.Offsets
	pages map[int]*adminapi.CopyPage
}

func (s *asideScan) run(ctx context.Context, next, end int64) error {
	listed, err := s.Reader.Parts()
	if err != nil {
		return err
	}
	s.parts, s.pages = listed.Parts, map[int]*adminapi.CopyPage{}
	decoder := logread.NewDecoder(ctx, nil, logread.DecompressedBytes)
	defer decoder.Release()
	for next < end {
		page, until, err := s.pageAt(ctx, next)
		if err != nil {
			return err
		}
		until = min(until, end)
		if page == nil {
			err = s.onGap(next, until)
		} else {
			err = s.decode(page, decoder, next, until)
		}
		if err != nil {
			return err
		}
		next = until
	}
	return nil
}

// pageAt returns the page that covers an offset, and its end. If there is none, until is where one may begin.
func (s *asideScan) pageAt(ctx context.Context, offset int64) (_ *adminapi.CopyPage, until int64, _ error) {
	until = max(s.End, offset+1)
	for i, part := range s.parts {
		if part.End <= offset {
			delete(s.pages, i)
			continue
		}
		if part.Start > offset {
			until = min(until, part.Start)
			continue
		}
		page, err := s.advance(ctx, i, offset)
		switch {
		case err != nil:
			return nil, 0, err
		case page.End <= offset:
		case page.Start <= offset:
			return page, page.End, nil
		default:
			until = min(until, page.Start)
		}
	}
	return nil, until, nil
}

// advance returns the first page of a part that ends after an offset, or its last one.
func (s *asideScan) advance(ctx context.Context, part int, offset int64) (page *adminapi.CopyPage, err error) {
	page = s.pages[part]
	if page == nil {
		page = &adminapi.CopyPage{Next: new(adminapi.CopyCursor)}
	}
	for page.End <= offset && page.Next != nil {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		at := *page.Next
		if page, err = s.Reader.Read(&adminapi.CopyReadRequest{ID: s.ID, Part: part, From: offset, At: at}); err != nil {
			return nil, err
		}
		if page.Next != nil && page.Next.Position <= at.Position {
			return nil, errors.New("a page does not advance")
		}
		if page.Problem != "" && !slices.Contains(s.problems, page.Problem) {
			s.problems = append(s.problems, page.Problem)
		}
	}
	s.pages[part] = page
	return page, nil
}

// decode passes the records of a page from start up to end. It decompresses one batch at a time, to limit the memory.
func (s *asideScan) decode(page *adminapi.CopyPage, d *logread.Decoder, start, end int64) error {
	for _, b := range page.Batches {
		if err := s.decodeBatch(b, d, start, end); err != nil {
			return err
		}
	}
	return nil
}

// decodeBatch takes several steps for a batch with very many records.
func (s *asideScan) decodeBatch(b []byte, d *logread.Decoder, start, end int64) error {
	data := &kmsg.FetchResponseTopicPartition{RecordBatches: b}
	if h, err := batch.Parse(b); err == nil {
		start, end = max(start, h.BaseOffset), min(end, h.LastOffset()+1)
	}
	for start < end {
		d.Release()
		records, next, err := d.Decode(data, logread.Selection{Offset: start, Markers: true})
		if err != nil {
			return fmt.Errorf("decode a batch after offset %d: %w", start, err)
		}
		for _, r := range records {
			if r.Offset >= end {
				return nil
			}
			if err := s.onRecord(r); err != nil {
				return err
			}
		}
		if next <= start {
			return nil
		}
		start = next
	}
	return nil
}
