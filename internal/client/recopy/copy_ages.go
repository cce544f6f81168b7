package recopy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxSharedBytes limits the records that a rangeCopy holds in memory so that they share a segment.
const maxSharedBytes = 64 << 20

// sharedSegment makes the first records of a rangeCopy share a segment, so that the unexpired ones keep the expired
// ones. They need one transaction, because the timestamp of a marker between them would roll the segment.
type sharedSegment struct {
	// end is the source's offset after those records, or 0 if there are none or they are written.
	end  int64
	held []*kgo.Record
	// lost means that the plan has found records that retention deletes at once, which the operator has accepted.
	lost bool
	// relies means that the plan has found expired records. writing then follows the records again as they are written.
	relies  bool
	writing *Ages
}

// checkAge takes the next record that the plan will produce, and its offset at the source.
func (c *rangeCopy) checkAge(ctx context.Context, produced *kgo.Record, offset int64, report *Report) error {
	ages := c.into.ages
	step, err := ages.Add(ctx, produced)
	if err != nil {
		return err
	}
	if ages.tailOf(produced.Partition).filling {
		c.shared.end = offset + 1
	}
	c.shared.lost = c.shared.lost || step.Lost
	c.shared.relies = c.shared.relies || ages.HasExpired(produced.Timestamp)
	if ages.IsNear(produced.Timestamp) {
		addOnce(&report.Warnings, "%s", ages.Warning())
	}
	return nil
}

// finishAges follows the last checkAge of a range. It adds a risk if retention would delete records at once.
func (c *rangeCopy) finishAges(report *Report) {
	ages := c.into.ages
	c.shared.lost = c.shared.lost || ages.IsWaitingIn(c.Partition)
	ages.Withdraw()
	ages.tailOf(c.Partition).filling = false
	if c.shared.lost {
		c.shared.end = 0
		addOnce(&report.Risks, "%s", ages.Risk())
	}
}

// write produces records in one transaction, except that it holds back those of the shared segment until it has all.
func (c *rangeCopy) write(ctx context.Context, writer *kgo.Client, records []*kgo.Record) error {
	if c.shared.end == 0 {
		return c.writeNow(ctx, writer, records)
	}
	rest := slices.IndexFunc(records, func(r *kgo.Record) bool { return r.Offset >= c.shared.end })
	if rest < 0 {
		rest = len(records)
	}
	for _, r := range records[:rest] {
		if c.copyOf(r) != nil {
			c.shared.held = append(c.shared.held, r)
		}
	}
	if rest == len(records) {
		return nil
	}
	if err := c.writeHeld(ctx, writer); err != nil {
		return err
	}
	return c.writeNow(ctx, writer, records[rest:])
}

// writeHeld produces the records of the shared segment. It must follow the last write.
func (c *rangeCopy) writeHeld(ctx context.Context, writer *kgo.Client) error {
	held := c.shared.held
	c.shared.end, c.shared.held = 0, nil
	if len(held) == 0 {
		return nil
	}
	return c.writeNow(ctx, writer, held)
}

// recheckAges fails if the records of a transaction are no longer kept as planned, because the unexpired ones have
// expired since. The next run then plans anew, and asks for consent if it must.
func (c *rangeCopy) recheckAges(ctx context.Context, records []*kgo.Record, now time.Time) error {
	c.into.ages.Advance(now)
	if c.shared.lost || !c.shared.relies {
		return nil
	}
	if c.shared.writing == nil {
		c.shared.writing = c.into.ages.NewAges()
	}
	ages, lost := c.shared.writing, false
	for _, r := range records {
		step, err := ages.Add(ctx, r)
		if err != nil {
			return err
		}
		lost = lost || step.Lost
	}
	if lost || ages.IsWaiting() {
		return fmt.Errorf("the plan for partition %d is out of date, so run the command again: %s",
			c.Partition, ages.Risk())
	}
	return nil
}

// noteAges passes produced records to the check that follows the copy, unless their loss was accepted.
func (c *rangeCopy) noteAges(records []*kgo.Record) {
	c.into.ages.noteNewest(records)
	if c.shared.lost {
		return
	}
	for _, r := range records {
		c.into.ages.NoteWritten(r.Partition, r.Offset, r.Timestamp)
	}
}
