package recopy

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
)

// firstOffsetHeader is the header in which a marker names the first offset of its transaction; see batch.EndMarker.
const firstOffsetHeader = "first-offset"

// committedCopy reads the committed records among some offsets of a copy.
type committedCopy struct {
	AsideCopy
	// selected are those offsets, and unreadable the ones among them that no part can read.
	selected, unreadable offsetSet
	problems             []string
	// uncommitted has, by producer id, the offsets of the transactions without a commit marker.
	uncommitted map[int64]offsetSet
	// undecided counts the selected records of those that have no abort marker either.
	undecided int64
	// begun has, by producer id, the offsets of the transactions that a selected marker commits, but that began outside the
	// selected offsets. The live partition has their first records without that marker, so they are restored whole.
	begun map[int64]offsetSet
}

// openTransaction is a transaction whose marker a scan has not reached.
type openTransaction struct{ first, selectedRecords int64 }

// readCommitted finds the outcomes of a copy's transactions. It reads to the copy's end, where their markers may be.
func readCommitted(ctx context.Context, from AsideCopy, selected offsetSet) (*committedCopy, error) {
	if len(selected) == 0 {
		return &committedCopy{AsideCopy: from}, nil
	}
	c, err := readOutcomes(ctx, from, selected, nil)
	if err != nil || len(c.begun) == 0 {
		return c, err
	}
	return readOutcomes(ctx, from, selected, c.begun)
}

// start returns the first offset that may have a record to restore.
func (c *committedCopy) start() int64 {
	start := c.selected[0].Start
	for _, offsets := range c.begun {
		start = min(start, offsets[0].Start)
	}
	return start
}

// precedesLoss reports whether a transaction that the partition has open at an offset is from before the loss.
func (c *committedCopy) precedesLoss(ctx context.Context, offset int64) (precedes bool, err error) {
	if len(c.Missing) == 0 {
		return false, nil
	}
	if lost := c.Missing[0].Start; lost > c.Start || offset < lost {
		return offset < lost, nil
	}
	// No comparison shows where the loss begins. So the transaction counts if the copy has one at the same offset.
	scan := asideScan{AsideCopy: c.AsideCopy, onGap: func(_, _ int64) error { return nil }}
	scan.onRecord = func(r *kgo.Record) error {
		precedes = r.Attrs.IsTransactional() && !r.Attrs.IsControl()
		return nil
	}
	err = scan.run(ctx, offset, min(offset+1, c.End))
	return precedes, err
}

// wants reports whether a record is to be restored if it is committed.
func (c *committedCopy) wants(r *kgo.Record) bool {
	return c.selected.has(r.Offset) || (r.Attrs.IsTransactional() && c.begun[r.ProducerID].has(r.Offset))
}

// needed returns the offsets from start up to end that may have a record to restore.
func (c *committedCopy) needed(start, end int64) offsetSet {
	for _, offsets := range c.begun {
		if len(offsets.within(start, end)) > 0 {
			return offsetSet{{Start: start, End: end}}
		}
	}
	return c.selected.within(start, end)
}

// noteBegun adds the transaction that a record commits to begun, if it belongs there.
func (c *committedCopy) noteBegun(begun map[int64]offsetSet, r *kgo.Record) {
	if !r.Attrs.IsControl() || !commits(r) || !c.selected.has(r.Offset) {
		return
	}
	for _, h := range r.Headers {
		if h.Key != firstOffsetHeader || len(h.Value) != 8 {
			continue
		}
		whole := adminapi.Offsets{Start: max(int64(binary.BigEndian.Uint64(h.Value)), c.Start), End: r.Offset}
		if whole.Start < whole.End && !slices.Contains(c.selected.within(whole.Start, whole.End), whole) {
			begun[r.ProducerID] = append(begun[r.ProducerID], whole)
		}
	}
}

// readOutcomes is one pass of readCommitted. begun is what an earlier pass has found.
func readOutcomes(ctx context.Context, from AsideCopy, selected offsetSet, begun map[int64]offsetSet) (*committedCopy, error) {
	c := &committedCopy{AsideCopy: from, selected: selected, uncommitted: map[int64]offsetSet{}, begun: begun}
	found := map[int64]offsetSet{}
	open := map[int64]*openTransaction{}
	scan := asideScan{AsideCopy: from}
	scan.onRecord = func(r *kgo.Record) error {
		c.track(open, r)
		c.noteBegun(found, r)
		return nil
	}
	scan.onGap = func(start, end int64) error {
		// The gap may hide an abort marker, so a later commit marker proves nothing about the records before it.
		c.leaveUndecided(open, start)
		for _, r := range c.needed(start, end) {
			c.unreadable.add(r.Start, r.End)
		}
		return nil
	}
	err := scan.run(ctx, c.start(), c.End)
	c.leaveUndecided(open, c.End)
	c.problems, c.begun = scan.problems, found
	return c, err
}

// track updates the open transactions for the next record.
func (c *committedCopy) track(open map[int64]*openTransaction, r *kgo.Record) {
	t := open[r.ProducerID]
	switch {
	case r.Attrs.IsControl():
		if t != nil && !commits(r) {
			c.exclude(r.ProducerID, t.first, r.Offset)
		}
		delete(open, r.ProducerID)
	case !r.Attrs.IsTransactional() || !c.wants(r):
	case t == nil:
		open[r.ProducerID] = &openTransaction{first: r.Offset, selectedRecords: 1}
	default:
		t.selectedRecords++
	}
}

func (c *committedCopy) leaveUndecided(open map[int64]*openTransaction, end int64) {
	for producer, t := range open {
		c.exclude(producer, t.first, end)
		c.undecided += t.selectedRecords
	}
	clear(open)
}

func (c *committedCopy) exclude(producer, start, end int64) {
	offsets := c.uncommitted[producer]
	offsets.add(start, end)
	c.uncommitted[producer] = offsets
}

// each visits the committed records among the selected offsets from start up to end. It fails if it cannot read one
// that readCommitted could, because the operator has not accepted that loss.
func (c *committedCopy) each(ctx context.Context, start, end int64, visit func(*kgo.Record) error) error {
	start, end = max(start, c.start()), min(end, c.selected[len(c.selected)-1].End)
	if start >= end {
		return nil
	}
	scan := asideScan{AsideCopy: c.AsideCopy}
	scan.onRecord = func(r *kgo.Record) error {
		uncommitted := r.Attrs.IsTransactional() && c.uncommitted[r.ProducerID].has(r.Offset)
		// The outcome of a record that has become readable since is unknown.
		if r.Attrs.IsControl() || uncommitted || !c.wants(r) || c.unreadable.has(r.Offset) {
			return nil
		}
		return visit(r)
	}
	scan.onGap = func(start, end int64) error {
		for _, gap := range c.needed(start, end) {
			if known := c.unreadable.within(gap.Start, gap.End); len(known) != 1 || known[0] != gap {
				return fmt.Errorf("offsets %d to %d have become unreadable", gap.Start, gap.End-1)
			}
		}
		return nil
	}
	return scan.run(ctx, start, end)
}
