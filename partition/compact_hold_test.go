package partition_test

import (
	"errors"
	"fmt"
	"testing"

	"millrace/partition"
)

// Each of the five closed segments has two offsets, and a little more than 2,000 bytes.
func TestHoldsLimitCompaction(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		if err := x.putSegments(halfSuperseded(5)...); err != nil {
			return err
		}
		const large = 1 << 20
		for _, c := range []struct {
			holds []partition.Hold
			to    int64
			held  string
		}{
			{nil, 10, ""},
			{[]partition.Hold{{From: 0, Bytes: large, Reason: "all"}}, 0, "all"},
			{[]partition.Hold{{From: 5, Bytes: large, Reason: "inside a segment"}}, 4, "inside a segment"},
			{[]partition.Hold{{From: 10, Bytes: large, Reason: "only the active segment"}}, 10, ""},
			{[]partition.Hold{{From: 0, Bytes: 5000, Reason: "the newest"}}, 6, "the newest"},
			{[]partition.Hold{{From: 9, Bytes: 1500, Reason: "less than a segment"}}, 8, "less than a segment"},
			{[]partition.Hold{{From: 0, Bytes: 1, Reason: "exceeded"}}, 10, ""},
			{[]partition.Hold{{From: 0, Bytes: 5000, Reason: "a"}, {From: 2, Bytes: large, Reason: "b"}}, 2, "b"},
		} {
			v := x.l.View()
			got := v.CompactionBacklog(x.config.WithHolds(v, c.holds), x.h.Clock.Wall().UnixMilli())
			if got.To != c.to || got.Held != c.held {
				return fmt.Errorf("%+v: got a backlog to %d (%q), want %d (%q)", c.holds, got.To, got.Held, c.to, c.held)
			}
		}
		return nil
	})
}

func TestCompactionNoticesALaterHold(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		if err := x.putSegments(halfSuperseded(5)...); err != nil {
			return err
		}
		from := func(offset int64) []partition.Hold { return []partition.Hold{{From: offset, Bytes: 1 << 20}} }
		run := x.l.BeginCompaction(x.config.WithHolds(x.l.View(), from(4)), x.h.Clock.Wall().UnixMilli())
		if run == nil {
			return errors.New("got no compaction, want one below the hold")
		}
		defer run.Abandon()
		if err := run.Run(partition.CompactOptions{MapBytes: 1 << 16, Pace: anyPace}); err != nil {
			return err
		}
		if same, lower := run.Honors(from(4)), run.Honors(from(3)); !same || lower {
			return fmt.Errorf("honors its own hold and a lower one: got %t and %t, want true and false", same, lower)
		}
		return nil
	})
}
