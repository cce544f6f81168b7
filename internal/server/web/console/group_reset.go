package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/client/admin"
	"millrace/node/access"
)

// reset is the page of an offset reset.
type reset struct {
	Form *form               `json:"form"`
	Plan []admin.OffsetReset `json:"plan,omitempty"`
	admin.ResetEffect
	Members int `json:"members"`
	// Consequence is the ResetEffect in words.
	Consequence string `json:"-"`
	// Shown is a page of Plan.
	Shown []admin.OffsetReset `json:"-"`
}

func resetForm(g *admin.Group) *form {
	f := &form{Submit: "Preview", Cancel: link("groups", g.Group), Fields: []*field{
		{Name: "strategy", Label: "Move to", Type: "select", Value: "to-earliest", Options: []option{
			{"to-earliest", "The earliest record"}, {"to-latest", "The end"}, {"to-datetime", "A time"},
			{"to-offset", "An offset"}, {"shift-by", "The current offset plus a number"}}},
		{Name: "value", Label: "Time, offset or number", Hint: timeHint + " A negative number goes back."},
		{Name: "topics", Label: "Topics", Placeholder: "All topics of the group",
			Hint: "Separated by spaces or commas. `orders:0,1` selects partitions."},
	}}
	if g.Type == "share" {
		f.Text = []string{"A reset moves the start offsets, and discards the acknowledgements, delivery counts and " +
			"waiting dead letters of the partitions."}
	}
	return f
}

func resetOffsets(q *request, k admin.Client) (*page, error) {
	p, g, err := groupForm(q, k, access.Read, "Reset offsets")
	if err != nil {
		return nil, err
	}
	f := resetForm(g)
	if !q.posted() {
		q.readQuery(f)
	}
	d := &reset{Form: f, Members: len(g.Members)}
	if q.submitted(f) {
		if plan := d.preview(q, k, resetRequest(f, g.Group)); plan != nil {
			if d.Members > 0 {
				f.fail(k.ActiveGroupError(q.ctx, g.Group))
			} else if f.succeeded(k.CommitReset(q.ctx, g.Group, plan)) {
				return q.done(f.Cancel, "Reset the offsets of %s.", count(int64(len(plan)), "partition"))
			}
		}
	}
	f.Blocked = f.Preview != nil && d.Members > 0
	p.Template, p.Data, p.Status = "group-reset", d, f.status()
	return p, nil
}

// preview plans a reset. If the user applies it, it returns the plan with the new offsets that the user has seen: the
// end of a partition, or the offset for an age, has moved since.
func (d *reset) preview(q *request, k admin.Client, o *admin.ResetRequest) []admin.OffsetReset {
	f := d.Form
	if !f.valid() {
		return nil
	}
	var err error
	if d.Plan, err = k.PlanReset(q.ctx, o); err != nil {
		failReset(f, err)
		return nil
	}
	d.ResetEffect, d.Shown = o.Effect(d.Plan), shownResets(d.Plan)
	d.Consequence = d.Summary(number)
	p := &preview{Submit: "Reset offsets", Confirm: typeable(o.Group), Facts: q.resetFacts(d.Plan),
		Text: []string{resetTarget(o)}, Warnings: d.Notes()}
	var planned []byte
	for _, r := range d.Plan {
		planned = fmt.Appendf(planned, "%d ", r.New)
	}
	p.Plan = string(planned)
	if !q.previewed(f, p) {
		return nil
	}
	offsets := strings.Fields(p.Plan)
	if len(offsets) != len(d.Plan) {
		f.fail(errDamagedForm)
		return nil
	}
	plan := make([]admin.OffsetReset, len(d.Plan))
	for i, r := range d.Plan {
		// A consumer would leave an offset that retention has passed to its auto.offset.reset, and skip to the end.
		seen, err := strconv.ParseInt(offsets[i], 10, 64)
		if err != nil || seen < r.Start || seen > r.End {
			f.refuseChanged("a previewed offset is no longer in its partition",
				difference{fmt.Sprintf("New offset of %s-%d", r.Topic, r.Partition), offsets[i], fmt.Sprint(r.New)})
			return nil
		}
		plan[i] = r
		plan[i].New = seen
	}
	return plan
}

// shownResets returns a page of a plan. Of a longer one, the partitions without a committed offset come first.
func shownResets(plan []admin.OffsetReset) []admin.OffsetReset {
	if len(plan) <= pageRows {
		return plan
	}
	return slices.SortedStableFunc(slices.Values(plan), func(a, b admin.OffsetReset) int {
		return cmp.Compare(min(a.Current, 0), min(b.Current, 0))
	})[:pageRows]
}

// resetFacts returns the partitions of a plan with their committed offsets, and the IDs of their topics.
func (q *request) resetFacts(plan []admin.OffsetReset) []fact {
	var offsets, topics []string
	for _, r := range plan {
		offsets = append(offsets, committedText(r.Topic, r.Partition, r.Current))
		topics = append(topics, r.Topic)
	}
	return []fact{{"Committed offsets", strings.Join(offsets, ", ")}, {"Topic IDs", q.topicIDs(topics)}}
}

// resetTarget names the choice that a preview is for.
func resetTarget(o *admin.ResetRequest) string {
	switch o.Strategy {
	case "to-earliest":
		return "Moves to the earliest record."
	case "to-latest":
		return "Moves to the end, as of this preview."
	case "to-offset":
		return "Moves to offset " + number(o.Offset) + "."
	case "shift-by":
		return fmt.Sprintf("Moves by %+d from the current offset.", o.Shift)
	}
	return "Moves to the first record at or after " + timeText(o.At) + "."
}

// failReset shows an error of planning at the field that has caused it, since the error's own hint names flags.
func failReset(f *form, err error) {
	topics := f.Field("topics")
	missing, uncommitted := errors.AsType[*admin.UncommittedError](err)
	on, aboutTopic := errors.AsType[admin.TopicError](err)
	switch {
	case uncommitted && missing.Topic == "":
		topics.Error = "The group has no committed offsets. Enter the topics to reset."
	case uncommitted:
		topics.Error = missing.Error() + ". Leave the partition out here, or make another choice under “Move to”."
	case aboutTopic && (errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException)):
		topics.Error = "There is no topic `" + on.Topic + "`."
	default:
		f.fail(err)
	}
}

// resetRequest reads the form, and sets the errors of its fields.
func resetRequest(f *form, group string) *admin.ResetRequest {
	o := &admin.ResetRequest{Group: group, Strategy: f.value("strategy"), Topics: topicSelectors(f.value("topics"))}
	o.AllTopics = len(o.Topics) == 0
	if _, err := admin.ParseTopics(o.Topics); err != nil {
		f.Field("topics").Error = err.Error()
	}
	value := f.Field("value")
	switch given := strings.TrimSpace(value.Value); {
	case o.Strategy == "to-earliest" || o.Strategy == "to-latest":
		if given != "" {
			value.Error = "Leave this empty, or move to a time, an offset or a number."
		}
	case given == "":
		value.Error = "This choice needs a value."
	case o.Strategy == "to-offset":
		o.Offset = f.integer("value", 0, math.MaxInt64, 0)
	case o.Strategy == "shift-by":
		o.Shift = f.integer("value", -math.MaxInt64, math.MaxInt64, 0)
	default:
		o.At = f.time("value")
	}
	return o
}

// topicSelectors splits a list at spaces and commas. A number that follows a partition and a comma is a partition too.
func topicSelectors(list string) (selectors []string) {
	for word := range strings.FieldsSeq(list) {
		inPartitions := false
		for part := range strings.SplitSeq(word, ",") {
			switch {
			case part == "":
			case inPartitions && strings.Trim(part, "0123456789") == "":
				topic, _, _ := strings.Cut(selectors[len(selectors)-1], ":")
				selectors = append(selectors, topic+":"+part)
			default:
				selectors, inPartitions = append(selectors, part), strings.Contains(part, ":")
			}
		}
	}
	return selectors
}
