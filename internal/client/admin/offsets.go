package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResetRequest selects partitions of a group, and the offsets to reset them to.
type ResetRequest struct {
	Group string
	// Topics are selectors of the form topic or topic:0,1. AllTopics instead selects the topics in which the group has
	// committed; see groupPartitions.
	Topics    []string
	AllTopics bool
	// Strategy is to-earliest, to-latest, to-current, to-datetime, by-duration, to-offset, shift-by or from-file.
	Strategy string
	Offset   int64     // for to-offset
	Shift    int64     // for shift-by
	At       time.Time // for to-datetime and by-duration
	// Offsets are the targets for from-file, by topic and partition. They also select the partitions.
	Offsets map[string]map[int32]int64

	// untouched are the partitions of the group's topics that PlanReset has left out, for Effect.
	untouched map[string][]int32
}

// timestamp returns the target time, if the strategy has one.
func (o *ResetRequest) timestamp() (time.Time, bool) {
	return o.At, o.Strategy == "to-datetime" || o.Strategy == "by-duration"
}

// OffsetReset is the planned reset of one partition's committed offset.
type OffsetReset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Current   int64  `json:"current"` // -1: none committed
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
	New       int64  `json:"new"`
	// Clamped is true if the requested offset was out of range.
	Clamped bool `json:"moved,omitempty"`
	// replayOf is the queue whose replay position is reset, if any.
	replayOf string
}

// GroupActive reports whether a group has members, which rules out an offset reset.
func (k Client) GroupActive(ctx context.Context, name string) (bool, error) {
	var g *Group
	err := retryCoordinator(ctx, func() (err error) {
		g, err = k.findVisibleGroup(ctx, name)
		return err
	})
	switch {
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.UnsupportedVersion):
		return false, nil // committing offsets creates the group
	case err != nil:
		return false, GroupError{name, err}
	}
	return len(g.Members) > 0 || g.State != "Empty", nil
}

// ListOffsetsTime returns the timestamp by which ListOffsets finds the first record at or after a time. Negative ones
// have other meanings, such as the end for -1. A time before 1970 is therefore taken as the start of the log, which
// also has the records without a timestamp.
func ListOffsetsTime(t time.Time) int64 {
	const earliest = -2
	if t.UnixMilli() < 0 {
		return earliest
	}
	return t.UnixMilli()
}

// PlanReset computes the new offsets without committing them.
func (k Client) PlanReset(ctx context.Context, o *ResetRequest) ([]OffsetReset, error) {
	committed, err := k.currentOffsets(ctx, o.Group)
	if err != nil {
		return nil, err
	}
	chosen, err := k.resetPartitions(ctx, o, committed)
	if err != nil {
		return nil, err
	}
	topics := sortedKeys(chosen)
	starts, err := k.Admin.ListStartOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing start offsets: %w", k.nameDenied(ctx, err, topics, kmsg.ACLOperationDescribe))
	}
	ends, err := k.Admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	var timed kadm.ListedOffsets
	if at, ok := o.timestamp(); ok {
		if timed, err = k.Admin.ListOffsetsAfterMilli(ctx, ListOffsetsTime(at), topics...); err != nil {
			return nil, fmt.Errorf("listing offsets by timestamp: %w", err)
		}
	}
	plan := []OffsetReset{}
	replayOf := k.FindReplayGroups(ctx, o.Group)[o.Group]
	for _, topic := range topics {
		for _, partition := range chosen[topic] {
			r := OffsetReset{Topic: topic, Partition: partition, Current: -1, replayOf: replayOf}
			if c, ok := committed.Lookup(topic, partition); ok && c.Err == nil {
				r.Current = c.At
			}
			if r.Start, err = LookupOffset(starts, topic, partition); err == nil {
				r.End, err = LookupOffset(ends, topic, partition)
			}
			timedAt := int64(-1)
			if err == nil && timed != nil {
				timedAt, err = LookupOffset(timed, topic, partition)
			}
			if err == nil {
				err = r.resolve(o, timedAt)
			}
			if err != nil {
				return nil, err
			}
			plan = append(plan, r)
		}
	}
	return plan, nil
}

// resetPartitions returns the selected partitions, sorted.
func (k Client) resetPartitions(ctx context.Context, o *ResetRequest, committed kadm.OffsetResponses) (map[string][]int32, error) {
	chosen := map[string][]int32{}
	switch {
	case o.Offsets != nil:
		for topic, list := range o.Offsets {
			chosen[topic] = sortedPartitions(list)
		}
		return chosen, nil
	case o.AllTopics:
		return k.groupPartitions(ctx, o, committed)
	}
	return k.selectPartitions(ctx, o.Topics)
}

// groupPartitions returns the partitions of the topics in which a group has committed. Many clients never commit in a
// partition that was empty, and would start at its end. A reset to a time or to the start therefore covers those too.
// Other targets leave them to the consumer's auto.offset.reset.
func (k Client) groupPartitions(
	ctx context.Context, o *ResetRequest, committed kadm.OffsetResponses,
) (map[string][]int32, error) {
	if len(committed) == 0 {
		return nil, &UncommittedError{Group: o.Group}
	}
	all, err := k.selectPartitions(ctx, sortedKeys(committed))
	if _, timed := o.timestamp(); err != nil || timed || o.Strategy == "to-earliest" {
		return all, err
	}
	chosen := map[string][]int32{}
	o.untouched = map[string][]int32{}
	for topic, partitions := range all {
		for _, partition := range partitions {
			if _, listed := committed[topic][partition]; listed {
				chosen[topic] = append(chosen[topic], partition)
			} else {
				o.untouched[topic] = append(o.untouched[topic], partition)
			}
		}
	}
	return chosen, nil
}

// resolve computes the new offset. timed is the offset for the target time.
func (r *OffsetReset) resolve(o *ResetRequest, timed int64) error {
	to := int64(0)
	switch o.Strategy {
	case "to-earliest":
		to = r.Start
	case "to-latest":
		to = r.End
	case "to-current":
		to = r.Current
		if r.Current < 0 {
			to = r.End
		}
	case "to-datetime", "by-duration":
		to = timed
		if timed < 0 { // no record is that recent
			to = r.End
		}
	case "to-offset":
		to = o.Offset
	case "from-file":
		to = o.Offsets[r.Topic][r.Partition]
	case "shift-by":
		if r.Current < 0 {
			return &UncommittedError{o.Group, r.Topic, r.Partition}
		}
		to = AddOffsets(r.Current, o.Shift)
	}
	r.New = min(max(to, r.Start), r.End)
	r.Clamped = r.New != to
	return nil
}

func resetOffsets(plan []OffsetReset) kadm.Offsets {
	offsets := kadm.Offsets{}
	for _, r := range plan {
		offsets.Add(kadm.Offset{Topic: r.Topic, Partition: r.Partition, At: r.New, LeaderEpoch: -1})
	}
	return offsets
}

func planTopics(plan []OffsetReset) []string { return sortedKeys(resetOffsets(plan)) }

// CommitReset commits the offsets of a plan, or makes them the start offsets if the group is a share group.
func (k Client) CommitReset(ctx context.Context, group string, plan []OffsetReset) error {
	if kind, err := k.GroupType(ctx, group); err != nil {
		return err
	} else if kind == "share" {
		return k.CommitShareReset(ctx, group, plan)
	}
	// A broker commits the offsets of the allowed topics even if it denies others, which would leave half a reset.
	topics := planTopics(plan)
	if len(topics) > 1 {
		denied, err := k.deniedTopics(ctx, topics, kmsg.ACLOperationRead)
		if err != nil {
			return GroupError{group, err}
		}
		if len(denied) > 0 {
			return GroupError{group, TopicError{Topic: denied[0], Err: kerr.TopicAuthorizationFailed}}
		}
	}
	responses, err := k.Admin.CommitOffsets(ctx, group, resetOffsets(plan))
	if err != nil {
		return GroupError{group, k.nameDenied(ctx, err, topics, kmsg.ACLOperationRead)}
	}
	for _, r := range plan {
		a, ok := responses.Lookup(r.Topic, r.Partition)
		if !ok {
			return GroupError{group, fmt.Errorf("the commit response omits %s-%d", r.Topic, r.Partition)}
		}
		if a.Err != nil {
			return GroupError{group, k.nameDenied(ctx, a.Err, []string{r.Topic}, kmsg.ACLOperationRead)}
		}
	}
	return nil
}

// DeletedOffset is a partition whose committed offset was deleted.
type DeletedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// DeleteOffsets deletes a group's committed offsets. If only some fail, it returns the rest together with the first error.
func (k Client) DeleteOffsets(ctx context.Context, group string, topics []string) ([]DeletedOffset, error) {
	chosen, err := k.selectPartitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	// DELETE on the group implies DESCRIBE.
	if kind, err := k.GroupType(ctx, group); err != nil {
		return nil, err
	} else if kind == "share" {
		return k.deleteShareOffsets(ctx, group, topics, chosen)
	}
	set := kadm.TopicsSet{}
	for topic, list := range chosen {
		set.Add(topic, list...)
	}
	responses, err := k.Admin.DeleteOffsets(ctx, group, set)
	if err != nil {
		return nil, GroupError{group, err}
	}
	done := []DeletedOffset{}
	var failed error
	for _, topic := range sortedKeys(chosen) {
		for _, partition := range chosen[topic] {
			err, ok := responses[topic][partition]
			switch {
			case !ok:
				err = fmt.Errorf("the offset deletion response omits %s-%d", topic, partition)
			case err == nil:
				done = append(done, DeletedOffset{topic, partition})
				continue
			}
			if failed == nil {
				failed = GroupError{group, err}
			}
		}
	}
	return done, failed
}
