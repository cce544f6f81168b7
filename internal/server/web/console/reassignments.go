package console

import (
	"slices"

	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

type reassignmentList struct {
	Reassignments []reassignmentRow   `json:"reassignments"`
	List          *listing            `json:"list"`
	Ended         []endedReassignment `json:"ended"`
	// Throttled are the topics with a throttle, which outlasts their reassignments.
	Throttled []string `json:"throttledTopics"`
}

type reassignmentRow struct {
	admin.Reassignment
	State string `json:"state"`
	// Refill is set if the replicas stay, and a broker that has lost its copy gets it back.
	Refill bool  `json:"refill"`
	Done   int64 `json:"-"`
}

type endedReassignment struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	admin.ReplicaChange
	// Begun is in Unix milliseconds.
	Begun int64 `json:"begun"`
	// Outcome is "Finished", "Cancelled", or "Ended" if the replicas do not show which.
	Outcome string `json:"outcome"`
}

// Stayed reports whether the replicas were to remain as they were, as in a refill.
func (e endedReassignment) Stayed() bool { return slices.Equal(e.From, e.To) }

// shownEnded limits the reassignments that the page lists after their end.
const shownEnded = 10

func showReassignments(q *request, k admin.Client) (*page, error) {
	moves, err := k.Reassignments(q.ctx)
	unknown, err := q.failedList(err)
	if err != nil {
		return nil, err
	}
	moves = slices.DeleteFunc(moves, func(m admin.Reassignment) bool { return !q.sees(access.Topic, m.Topic) })
	d := &reassignmentList{Reassignments: []reassignmentRow{}}
	d.Ended, d.Throttled = q.endedReassignments(), q.throttledTopics()
	moves, d.List = paginate(q, "reassignments", moves, nil, nil)
	d.List.Partial, d.List.Unknown = !q.seesAll(access.Topic), unknown
	k.MeasureRates(q.ctx, moves)
	for _, m := range moves {
		// A new order of the same brokers copies nothing, but neither does the refill of an empty partition.
		refill := slices.Equal(m.From, m.To) || (sameBrokers(m.From, m.To) && m.Total > 0)
		row := reassignmentRow{m, admin.ReassignmentState(&m), refill, m.Total - m.Left}
		d.Reassignments = append(d.Reassignments, row)
	}
	return brokersPage("Reassignments", "reassignments", d), nil
}

func sameBrokers(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// endedReassignments returns the last reassignment of partitions that have none in progress, the newest first. The
// cluster metadata records only the start, so the partition's replicas tell how it has ended.
func (q *request) endedReassignments() []endedReassignment {
	image := node.Newest(q.server.Broker())
	all := []endedReassignment{}
	for _, reason := range image.Reasons.All {
		for _, m := range reason.Moved {
			t, exists := image.TopicByID(m.ID.Topic)
			if _, running := image.Moves.Get(m.ID); running || !exists || int(m.ID.Index) >= len(t.Partitions) {
				continue
			}
			change := admin.ReplicaChange{From: m.Was, To: m.Replicas}
			all = append(all, endedReassignment{t.Name, m.ID.Index, change, reason.Begun,
				outcome(change, t.Partitions[m.ID.Index].Replicas)})
		}
	}
	shown := []endedReassignment{}
	for _, e := range slices.Backward(all) {
		isLater := func(other endedReassignment) bool { return other.Topic == e.Topic && other.Partition == e.Partition }
		if len(shown) < shownEnded && !slices.ContainsFunc(shown, isLater) && q.sees(access.Topic, e.Topic) {
			shown = append(shown, e)
		}
	}
	return shown
}

func outcome(c admin.ReplicaChange, now []int32) string {
	switch {
	case slices.Equal(c.From, c.To):
	case slices.Equal(now, c.To):
		return "Finished"
	case slices.Equal(now, c.From):
		return "Cancelled"
	}
	return "Ended"
}

// throttledTopics reads the broker's own metadata, since describing the configs of all topics is too slow for a page.
func (q *request) throttledTopics() []string {
	topics := []string{}
	for _, t := range node.Newest(q.server.Broker()).Topics.All {
		for _, c := range t.Configs {
			if admin.Throttles(c.Name, c.Value) && q.sees(access.Topic, t.Name) {
				topics = append(topics, t.Name)
				break
			}
		}
	}
	return topics
}
