package admin

import (
	"fmt"

	"millrace/internal/base/human"
)

// ResetEffect is what a reset changes for the group's consumers. It counts offsets that are still in the log.
type ResetEffect struct {
	// Reread and Skipped count how far the partitions with a committed offset go back and forward.
	Reread  int64 `json:"reread"`
	Skipped int64 `json:"skipped"`
	// Uncommitted is the number of the other partitions. Of their records the group will read Ahead, but not Passed.
	Uncommitted int   `json:"uncommittedPartitions"`
	Ahead       int64 `json:"uncommittedRead"`
	Passed      int64 `json:"uncommittedSkipped"`
	// AtEnd is the number of partitions that move to their end, because they have no record as late as the target time.
	AtEnd int `json:"partitionsWithoutLaterRecord"`
	// Untouched are the partitions of the group's topics that have no committed offset, and get none.
	Untouched map[string][]int32 `json:"untouched,omitempty"`

	committed int
	replayOf  string
}

// Effect sums up a plan of PlanReset.
func (o *ResetRequest) Effect(plan []OffsetReset) (e ResetEffect) {
	_, timed := o.timestamp()
	e.Untouched = o.untouched
	for _, r := range plan {
		e.replayOf = r.replayOf
		if timed && r.New == r.End {
			e.AtEnd++
		}
		if r.Current < 0 {
			e.Uncommitted++
			e.Ahead, e.Passed = AddOffsets(e.Ahead, r.End-r.New), AddOffsets(e.Passed, r.New-r.Start)
			continue
		}
		e.committed++
		from := min(max(r.Current, r.Start), r.End)
		e.Reread, e.Skipped = AddOffsets(e.Reread, max(from-r.New, 0)), AddOffsets(e.Skipped, max(r.New-from, 0))
	}
	return e
}

// Summary says what the group reads and skips, with the front end's format of numbers.
func (e ResetEffect) Summary(number func(int64) string) string {
	records := func(n int64) string {
		if n == 1 {
			return "1 record"
		}
		return number(n) + " records"
	}
	moved := fmt.Sprintf("reads %s again, skips %s", records(e.Reread), number(e.Skipped))
	fresh := fmt.Sprintf("reads %s and skips %s in %s without a committed offset", records(e.Ahead), number(e.Passed),
		human.Count(e.Uncommitted, "partition"))
	switch {
	case e.Uncommitted == 0:
		return moved
	case e.committed == 0:
		return fresh
	}
	return moved + "; " + fresh
}

// Notes returns what may not be meant.
func (e ResetEffect) Notes() (notes []string) {
	if e.replayOf != "" {
		notes = append(notes, ReplayPositionText(e.replayOf)+": the reset discards the dead letters before the new "+
			"offsets, and all later ones await a replay, also those that were replayed before")
	}
	if e.AtEnd > 0 {
		notes = append(notes, "the group moves to the end of "+human.Count(e.AtEnd, "partition")+
			", where no record is as late as that time")
	}
	if len(e.Untouched) > 0 {
		notes = append(notes, "the reset leaves out "+namePartitions(e.Untouched)+", where the group has no committed "+
			"offset; its consumers start there as their auto.offset.reset says, unless you name the topic")
	}
	return notes
}

// namePartitions lists partitions as topic:0,1. Of many it names the first, and counts the rest.
func namePartitions(all map[string][]int32) string {
	const maxNamed = 30
	named, room, rest := map[string][]int32{}, maxNamed, 0
	for _, topic := range sortedKeys(all) {
		n := min(room, len(all[topic]))
		if n > 0 {
			named[topic] = all[topic][:n]
		}
		room, rest = room-n, rest+len(all[topic])-n
	}
	if rest > 0 {
		return human.Partitions(named) + " and " + human.Count(rest, "more partition")
	}
	return human.Partitions(named)
}

// UncommittedError refuses a reset that needs committed offsets: any of the group, or with a Topic that of one
// partition.
type UncommittedError struct {
	Group     string
	Topic     string
	Partition int32
}

func (e *UncommittedError) Error() string {
	if e.Topic == "" {
		return "group " + e.Group + " has no committed offsets"
	}
	return fmt.Sprintf("group %s has no committed offset for %s-%d to shift", e.Group, e.Topic, e.Partition)
}

// Unwrap returns the error as the command line words it.
func (e *UncommittedError) Unwrap() error {
	if e.Topic == "" {
		return &Error{Kind: NotFound, Message: e.Error(), Hint: "specify the topics with --topic"}
	}
	return &Error{Kind: Rejected, Message: e.Error(),
		Hint: "exclude the partition with --topic, or reset it with --to-offset, --to-earliest or --to-latest"}
}
