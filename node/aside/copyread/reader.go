package copyread

import (
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

// Describe returns what operators see of a copy.
func Describe(c *aside.Copy) adminapi.Copy {
	d := adminapi.Copy{ID: c.ID, Broker: c.Broker, Missing: []adminapi.Offsets{}}
	if c.Unreadable != nil {
		d.Unreadable = c.Unreadable.Error()
		return d
	}
	d.Topic, d.TopicID, d.Partition = c.Topic, catalog.ID(c.Log.ID.Topic).String(), c.Log.ID.Index
	d.Start, d.End = c.Log.LogStart, c.Log.End
	d.Bytes, d.SetAsideAt = c.Bytes(), c.At
	for _, r := range c.Missing {
		d.Missing = append(d.Missing, adminapi.Offsets(r))
	}
	for _, e := range c.Log.Remote.All() {
		d.RemoteBytes += e.Bytes
	}
	return d
}

// Reader reads one copy.
type Reader struct {
	Copy *aside.Copy
	Disk host.Disk
	// Bucket is nil if the bucket cannot be reached from here.
	Bucket *remote.Client
}

// Parts lists the copy's files, and then its extents.
func (r Reader) Parts() (*adminapi.CopyParts, error) {
	log, all := &r.Copy.Log, new(adminapi.CopyParts)
	for _, s := range slices.Concat(log.Segments, log.Damaged) {
		all.Parts = append(all.Parts, adminapi.Offsets{Start: s.Base, End: s.End})
	}
	for _, e := range log.Remote.All() {
		all.Parts = append(all.Parts, adminapi.Offsets{Start: e.Start, End: e.End})
	}
	return all, r.Copy.Unreadable
}

// Read returns a page. Corrupt or missing data is a Problem of the page; an error is a failure that may pass.
func (r Reader) Read(q *adminapi.CopyReadRequest) (*adminapi.CopyPage, error) {
	log := &r.Copy.Log
	from := max(q.From, log.LogStart)
	damaged := q.Part - len(log.Segments)
	extent := damaged - len(log.Damaged)
	switch {
	case damaged < 0:
		return r.readFile(log.Segments[q.Part], q.At, from)
	case extent < 0:
		return r.readFile(log.Damaged[damaged], q.At, from)
	case extent < len(log.Remote.All()):
		return r.readExtent(&log.Remote.Extents[extent], q.At.Position, from)
	}
	return nil, adminapi.Errorf(wire.ErrInvalidRequest, "copy %s has no part %d", r.Copy.ID, q.Part)
}

// readExtent returns the first block from a number on that ends after the offset from.
func (r Reader) readExtent(e *remote.Extent, number, from int64) (*adminapi.CopyPage, error) {
	dir, page := r.Copy.Log.ID.RemoteDir(), new(adminapi.CopyPage)
	if r.Bucket == nil {
		page.Problem = "records in the bucket can be read only through a broker with remote.storage.url"
		return page, nil
	}
	failed := func(err error) (*adminapi.CopyPage, error) {
		if !remote.Unreadable(err) {
			return nil, err
		}
		page.Problem = fmt.Sprintf("the objects %s*: %v", e.Prefix(dir), err)
		return page, nil
	}
	index, err := remote.ConfirmedIndex(r.Bucket, dir, e)
	if err != nil {
		return failed(err)
	}
	number = max(number, int64(index.Find(from)))
	last := int64(len(index.Blocks)) - 1
	covered := adminapi.Offsets{Start: e.Start, End: e.End}
	if before := min(number-1, last); before >= 0 {
		covered.Start = index.Blocks[before].End
	}
	if number > last {
		page.Offsets = covered
		return page, nil
	}
	if number < last {
		covered.End = index.Blocks[number].End
		page.Next = &adminapi.CopyCursor{Position: number + 1}
	}
	block, err := r.Bucket.ReadBlock(dir, e, index.Blocks[number])
	if err != nil {
		return failed(err)
	}
	defer block.Release()
	page.Offsets = covered
	return page, batch.Batches(block.Bytes(), func(h *batch.Header, one []byte) error {
		if h.LastOffset() >= from {
			page.Batches = append(page.Batches, slices.Clone(one))
		}
		return nil
	})
}
