package recopy

import (
	"context"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// CopyLoss is what the deletion of a set-aside copy gives up.
type CopyLoss struct {
	Copy      string `json:"copy"`
	Partition string `json:"partition"`
	// Offsets are the copy's missing offsets, which include those of records that were restored.
	Offsets []adminapi.Offsets `json:"offsets"`
	// Records counts the committed records that the partition lacks. It is nil if Unknown gives a reason.
	Records *int64 `json:"records"`
	Unknown string `json:"unknown,omitempty"`
	// Undecided and Unreadable are as in Range.
	Undecided  int64              `json:"undecided,omitempty"`
	Unreadable []adminapi.Offsets `json:"unreadable,omitempty"`
}

// UnknownLoss describes a copy that cannot be compared with its partition.
func UnknownLoss(c adminapi.Copy, reason string) CopyLoss {
	return CopyLoss{Copy: c.ID, Partition: c.Name(), Offsets: c.Missing, Unknown: reason}
}

// LossOf compares a copy with its partition, by the dry run of its restore. Other copies do not count, because they may
// be discarded too.
func LossOf(ctx context.Context, k admin.Client, c AsideCopy) CopyLoss {
	report, err := RestoreCopies(ctx, k, []AsideCopy{c}, CopyOptions{DryRun: true})
	if err != nil {
		return UnknownLoss(c.Copy, err.Error())
	}
	loss := CopyLoss{Copy: c.ID, Partition: c.Name(), Offsets: c.Missing, Records: new(int64)}
	for _, r := range report.Partitions {
		*loss.Records += r.Records
		loss.Undecided += r.Undecided
		loss.Unreadable = append(loss.Unreadable, r.Unreadable...)
	}
	return loss
}

// IsEmpty reports whether the copy is proven to have nothing that a restore would add or leave out.
func (l CopyLoss) IsEmpty() bool {
	return l.Records != nil && *l.Records+l.Undecided == 0 && len(l.Unreadable) == 0
}

// String describes the loss in one line.
func (l CopyLoss) String() string {
	offsets := adminapi.FormatOffsets(l.Offsets)
	switch {
	case l.IsEmpty():
		return fmt.Sprintf("copy %s has no committed record that %s lacks", l.Copy, l.Partition)
	case l.Records == nil && len(l.Offsets) == 0:
		return fmt.Sprintf("copy %s may have records that the cluster lacks; it was not compared: %s", l.Copy, l.Unknown)
	case l.Records == nil:
		return fmt.Sprintf("copy %s has offsets %s, which %s may lack; it was not compared: %s",
			l.Copy, offsets, l.Partition, l.Unknown)
	}
	text := fmt.Sprintf("copy %s has %s that %s lacks, within offsets %s",
		l.Copy, human.Count(int(*l.Records), "record"), l.Partition, offsets)
	if l.Undecided > 0 {
		text += fmt.Sprintf(", and %d of undecided transactions", l.Undecided)
	}
	if len(l.Unreadable) > 0 {
		text += fmt.Sprintf("; offsets %s are unreadable", adminapi.FormatOffsets(l.Unreadable))
	}
	return text
}
