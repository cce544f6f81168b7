package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/system/ctxtime"
)

// QueueSummary is a share group as it is listed.
type QueueSummary struct {
	Group string `json:"group"`
	State string `json:"state"`
	// Members and Lag are -1 if unknown.
	Members int      `json:"members"`
	Topics  []string `json:"topics"`
	Lag     int64    `json:"lag"`
	// LagIncomplete is set if Lag omits partitions whose lag is unknown.
	LagIncomplete bool `json:"lagIncomplete"`
	// Counts is nil unless the brokers are Millrace's.
	Counts *adminapi.Counts `json:"counts,omitempty"`
	// CountsIncomplete is set if Counts omits partitions whose leaders have not responded.
	CountsIncomplete bool `json:"countsIncomplete,omitempty"`
	LetterCounts
}

// ListQueues lists the share groups.
func (k Client) ListQueues(ctx context.Context) ([]QueueSummary, error) {
	groups, err := k.ShareGroups(ctx)
	if err != nil {
		return nil, err
	}
	return k.SummarizeQueues(ctx, groups), nil
}

// ShareGroups is ListGroups for share groups only.
func (k Client) ShareGroups(ctx context.Context) ([]GroupSummary, error) {
	groups, err := k.ListGroups(ctx, nil, []string{"share"})
	// Older brokers ignore the filter.
	return slices.DeleteFunc(groups, func(g GroupSummary) bool { return g.Protocol != "share" }), err
}

// SummarizeQueues adds what can be found out about listed share groups.
func (k Client) SummarizeQueues(ctx context.Context, groups []GroupSummary) []QueueSummary {
	list, names := []QueueSummary{}, []string{}
	if len(groups) == 0 {
		return list
	}
	for _, g := range groups {
		names = append(names, g.Group)
	}
	members := k.CountMembers(ctx, groups)
	offsets, _ := k.Admin.DescribeShareGroupOffsets(ctx, names...) // the lag of a missing group is shown as unknown
	k.settleUnread(ctx, offsets)
	totals, detailed := k.Activity(ctx, adminapi.ActivityQuery{Queues: &adminapi.QueueQuery{Totals: true}}).QueueTotals()
	letters := make([]queueLetters, len(groups))
	for i, g := range groups {
		letters[i] = queueLetters{g.Group, totals[g.Group].LetterTarget}
	}
	letterCounts := k.countLetters(ctx, letters)
	for i, g := range groups {
		s := QueueSummary{Group: g.Group, State: g.State, Members: -1, Lag: -1, Topics: append([]string{}, sortedKeys(offsets[g.Group].Offsets)...)}
		if n, ok := members[g.Group]; ok {
			s.Members = n
		}
		lag := sumShareLag(slices.Collect(maps.Values(offsets[g.Group].Offsets))...)
		if lag.known > 0 {
			s.Lag = lag.records
		}
		s.LagIncomplete = lag.incomplete()
		described, ok := offsets[g.Group]
		s.CountsIncomplete = !ok || described.Err != nil || lacksLeader(described.Offsets)
		s.LetterCounts = letterCounts[i]
		counts := totals[g.Group].Counts
		if detailed {
			s.Counts = &counts
		}
		list = append(list, s)
	}
	return list
}

// lacksLeader reports whether the leader of a partition has not responded.
func lacksLeader(offsets kadm.ShareOffsets) bool {
	for _, partitions := range offsets {
		for _, o := range partitions {
			if o.Err != nil {
				return true
			}
		}
	}
	return false
}

// QueueTotals are the unfinished records of a share group.
type QueueTotals struct {
	Lag int64
	adminapi.Counts
	adminapi.LetterTarget
}

// QueueTotals returns the totals by share group, and whether any broker has reported them.
func (a Activity) QueueTotals() (all map[string]QueueTotals, reported bool) {
	all = map[string]QueueTotals{}
	for _, r := range a {
		if r.Queues == nil {
			continue
		}
		reported = true
		for _, t := range r.Queues.Totals {
			sum := all[t.Group]
			sum.Lag += t.Lag
			sum.Add(t.Counts)
			sum.LetterTarget = cmp.Or(sum.LetterTarget, t.LetterTarget)
			all[t.Group] = sum
		}
	}
	return all, reported
}

// Queue describes a share group.
type Queue struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
	// Lag is the total over the partitions whose lag is known. LagIncomplete is set if there are others.
	Lag           int64 `json:"lag"`
	LagIncomplete bool  `json:"lagIncomplete"`
	// Counts is nil unless the brokers are Millrace's.
	Counts *adminapi.Counts `json:"counts,omitempty"`
	// CountsIncomplete is set if Counts omits partitions whose leaders have not responded.
	CountsIncomplete bool `json:"countsIncomplete,omitempty"`
	LetterCounts
	// Transactions describes the partitions in which an open transaction blocks the group.
	Transactions []BlockedPartition `json:"transactions,omitempty"`
	// Holds has the group's retention hold in each of its topics.
	Holds      []Hold           `json:"holds,omitempty"`
	Members    []QueueMember    `json:"members"`
	Partitions []QueuePartition `json:"partitions"`
}

// Removals describes the records that were deleted before the group finished them, or is empty.
func (q *Queue) Removals() string {
	if q.Counts == nil {
		return ""
	}
	return queueRemovals(q.Counts.Removed)
}

// QueueMember is a member of a share group.
type QueueMember struct {
	GroupMember
	// Locked is the number of records that it holds; -1 if unknown.
	Locked int64 `json:"locked"`
}

// QueuePartition is a partition that a share group has subscribed to.
type QueuePartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Start, End and Lag are -1 if absent or unknown.
	Start   int64 `json:"start"`
	End     int64 `json:"end"`
	Lag     int64 `json:"lag"`
	Members int   `json:"members"`
	// Counts is nil unless the leader reports them.
	Counts  *adminapi.Counts       `json:"counts,omitempty"`
	Holders []adminapi.QueueHolder `json:"holders,omitempty"`
	Error   string                 `json:"error,omitempty"`
}

// DescribeShareGroup is DescribeGroup, and fails for a group of another type.
func (k Client) DescribeShareGroup(ctx context.Context, name string) (*Group, error) {
	g, err := k.DescribeGroup(ctx, name)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, noShareGroup(name)
	}
	if err == nil && g.Type != "share" {
		return nil, NotShareGroup(name, g.Type)
	}
	return g, err
}

func noShareGroup(name string) error {
	return &Error{Kind: NotFound, Code: kerr.GroupIDNotFound.Message, Message: "share group " + human.OneLine(name) + " does not exist",
		Hint: "see `millrace queue list`; a share group is created by `millrace queue create`, or when a member joins"}
}

// DescribeQueue adds to a share group what the leaders of its partitions know.
func (k Client) DescribeQueue(ctx context.Context, g *Group) *Queue {
	q := &Queue{Group: g.Group, State: g.State, Coordinator: g.Coordinator, Lag: g.Lag, LagIncomplete: g.LagIncomplete,
		Members: []QueueMember{}, Partitions: []QueuePartition{}}
	statuses, held := map[TopicPartition]adminapi.QueueStatus{}, map[string]int64{}
	for _, r := range k.Activity(ctx, adminapi.ActivityQuery{Queues: &adminapi.QueueQuery{Group: []byte(g.Group), Describe: true}}) {
		if r.Queues != nil {
			q.Counts = &adminapi.Counts{}
			for _, s := range r.Queues.Statuses {
				statuses[TopicPartition{s.Topic, s.Partition}] = s
			}
		}
	}
	var reported []adminapi.QueueStatus
	letters := queueLetters{group: g.Group}
	for _, p := range g.Partitions {
		out := QueuePartition{Topic: p.Topic, Partition: p.Partition, Start: p.Committed, End: p.End, Lag: p.Lag, Members: p.Members, Error: p.Error}
		if s, ok := statuses[TopicPartition{p.Topic, p.Partition}]; ok {
			out.Counts, out.Holders, letters.LetterTarget = &s.Counts, s.Holders, s.LetterTarget
			reported = append(reported, s)
			q.Counts.Add(s.Counts)
			if s.Hold != nil {
				q.Holds = append(q.Holds, Hold{*s.Hold})
			}
			for _, h := range s.Holders {
				held[h.Member] += h.Records
			}
		} else if p.Error != "" || p.Committed >= 0 {
			q.CountsIncomplete = true
		}
		q.Partitions = append(q.Partitions, out)
	}
	if q.Counts != nil {
		k.AddQueueRemovals(ctx, g)
		q.Counts.Removed = g.Removed
	}
	q.Holds = distinctHolds(q.Holds)
	q.LetterCounts = k.countLetters(ctx, []queueLetters{letters})[0]
	q.Transactions = k.queueTransactions(ctx, reported)
	for _, m := range g.Members {
		if q.Counts == nil {
			held[m.Member] = -1
		}
		q.Members = append(q.Members, QueueMember{m, held[m.Member]})
	}
	return q
}

// leaderPatience is how long a query about a queue is repeated while its leader changes, or asks for that.
const leaderPatience = 5 * time.Second

// changePatience takes its place after the errors of a step that changes a queue, so that the command outlasts a
// failover or the end of a reassignment.
const changePatience = 3 * leaderPatience

// askQueue sends a query to the leader of its partition.
func (k Client) askQueue(ctx context.Context, q *adminapi.QueueQuery) (*adminapi.QueueReport, error) {
	return k.askQueueFor(ctx, q, leaderPatience, nil)
}

// askQueueFor is askQueue with a time for which errors are retried. A lock, if not nil, guards each attempt.
func (k Client) askQueueFor(
	ctx context.Context, q *adminapi.QueueQuery, patience time.Duration, lock *replayLock,
) (r *adminapi.QueueReport, err error) {
	began := time.Now()
	err = ctxtime.Retry{Pause: 100 * time.Millisecond}.Do(ctx, func() (retry bool, err error) {
		limit := patience
		if r, retry, err = k.askQueueOnce(ctx, q, lock); err == nil {
			limit = leaderPatience
		}
		return !retry || time.Since(began) > limit, err
	})
	return r, err
}

func (k Client) askQueueOnce(
	ctx context.Context, q *adminapi.QueueQuery, lock *replayLock,
) (_ *adminapi.QueueReport, retry bool, _ error) {
	p, err := k.partitionOf(ctx, q.Topic, q.Partition)
	if err != nil {
		return nil, false, err
	}
	if leaderless(p) {
		return nil, true, TopicError{Topic: q.Topic, Err: kerr.LeaderNotAvailable}
	}
	var report *adminapi.QueueReport
	invoke := func(ctx context.Context) { report, err = adminapi.InvokeQueues(k.transport(ctx, p.Leader), q) }
	if lock == nil {
		invoke(ctx)
	} else if lost := lock.act(ctx, invoke); lost != nil {
		return nil, false, lost
	}
	if adminapi.IsUnknown(err) {
		return nil, false, &Error{Kind: Rejected, Message: "the broker does not explain or replay the records of share groups",
			Hint: "only Millrace brokers do; `millrace queue describe` works with any broker"}
	}
	if err != nil {
		return nil, true, fmt.Errorf("asking broker %d: %w", p.Leader, err)
	}
	switch err := kerr.ErrorForCode(report.Error); {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return nil, false, GroupError{string(q.Group), err}
	case err != nil:
		return nil, kerr.IsRetriable(err), TopicError{Topic: q.Topic, Err: err}
	}
	return report, report.Retry, nil
}
