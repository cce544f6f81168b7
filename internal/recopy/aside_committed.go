package recopy

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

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
}

// openTransaction is a transaction whose marker a scan has not reached.
type openTransaction struct{ first, selectedRecords int64 }

// readCommitted finds the outcomes of a copy's transactions. It reads to the copy's end, where their markers may be.
func readCommitted(ctx context.Context, from AsideCopy, selected offsetSet) (*committedCopy, error) {
	c := &committedCopy{AsideCopy: from, selected: selected, uncommitted: map[int64]offsetSet{}}
	if len(selected) == 0 {
		return c, nil
	}
	open := map[int64]*openTransaction{}
	scan := asideScan{AsideCopy: from}
	scan.onRecord = func(r *kgo.Record) error {
		c.track(open, r)
		return nil
	}
	scan.onGap = func(start, end int64) error {
		// The gap may hide an abort marker, so a later commit marker proves nothing about the records before it.
		c.leaveUndecided(open, start)
		for _, r := range selected.within(start, end) {
			c.unreadable.add(r.Start, r.End)
		}
		return nil
	}
	err := scan.run(ctx, selected[0].Start, c.End)
	c.leaveUndecided(open, c.End)
	c.problems = scan.problems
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
	case !r.Attrs.IsTransactional() || !c.selected.has(r.Offset):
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
	wanted := c.selected.within(start, end)
	if len(wanted) == 0 {
		return nil
	}
	scan := asideScan{AsideCopy: c.AsideCopy}
	scan.onRecord = func(r *kgo.Record) error {
		uncommitted := r.Attrs.IsTransactional() && c.uncommitted[r.ProducerID].has(r.Offset)
		// The outcome of a record that has become readable since is unknown.
		if r.Attrs.IsControl() || uncommitted || !wanted.has(r.Offset) || c.unreadable.has(r.Offset) {
			return nil
		}
		return visit(r)
	}
	scan.onGap = func(start, end int64) error {
		for _, gap := range wanted.within(start, end) {
			if known := c.unreadable.within(gap.Start, gap.End); len(known) != 1 || known[0] != gap {
				return fmt.Errorf("offsets %d to %d have become unreadable", gap.Start, gap.End-1)
			}
		}
		return nil
	}
	return scan.run(ctx, wanted[0].Start, wanted[len(wanted)-1].End)
}
