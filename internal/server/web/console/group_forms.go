package console

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// groupForm returns the page of a change to the route's group, if the user may make it.
func groupForm(q *request, k admin.Client, to access.Operation, title string) (*page, *admin.Group, error) {
	p, g, err := groupPage(q, k, "")
	if err == nil {
		err = q.require(to, access.Group, g.Group)
	}
	if err != nil {
		return nil, nil, err
	}
	return p.below(title, link("groups", g.Group)), g, nil
}

func deleteGroup(q *request, k admin.Client) (*page, error) {
	p, g, err := groupForm(q, k, access.Delete, "Delete group")
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Delete group", Danger: true, Cancel: link("groups", g.Group), Fields: []*field{confirmation(g.Group)},
		Text: []string{"This deletes the group's committed offsets. Consumers that join it later start where their `auto.offset.reset` says."}}
	if g.Type == "share" {
		f.Text = []string{"This deletes the group's acknowledgements, delivery counts and waiting dead letters. Consumers that join it later " +
			"start where its `share.auto.offset.reset` says."}
	}
	if q.confirmed(f, g.Group) {
		if _, err := k.DeleteGroups(q.ctx, []string{g.Group}, false); f.succeeded(err) {
			return q.done(link("groups"), "Deleted group %s.", g.Group)
		}
	}
	return f.show(p)
}

// reset is the page of an offset reset. Apply carries the previewed offsets, so that exactly those are committed.
type reset struct {
	Choose *form               `json:"choose"`
	Apply  *form               `json:"apply,omitempty"`
	Plan   []admin.OffsetReset `json:"plan,omitempty"`
	// Reread and Skipped count the offsets that the group goes back and forward.
	Reread  int64 `json:"reread"`
	Skipped int64 `json:"skipped"`
	Members int   `json:"members"`
	// Shown is the beginning of Plan.
	Shown []admin.OffsetReset `json:"-"`
}

func resetOffsets(q *request, k admin.Client) (*page, error) {
	p, g, err := groupForm(q, k, access.Read, "Reset offsets")
	if err != nil {
		return nil, err
	}
	d := &reset{Members: len(g.Members), Choose: &form{Submit: "Preview", Cancel: link("groups", g.Group), Fields: []*field{
		{Name: "strategy", Label: "Move to", Type: "select", Value: "to-earliest", Options: []option{
			{"to-earliest", "The earliest record"}, {"to-latest", "The end"}, {"to-datetime", "A time"}, {"to-offset", "An offset"}, {"shift-by", "The current offset plus a number"}}},
		{Name: "value", Label: "Time, offset or number", Hint: "A time is `2026-01-31 14:00`, or an age such as `2h`. A negative number goes back."},
		{Name: "topics", Label: "Topics", Placeholder: "All with committed offsets", Hint: "Separated by spaces. `orders:0,1` selects partitions."},
	}}}
	if g.Type == "share" {
		d.Choose.Text = []string{"A reset moves the start offsets, and discards the acknowledgements, delivery counts and waiting dead letters of the partitions."}
	}
	apply := &form{Submit: "Reset offsets", Danger: true, Fields: []*field{{Name: "plan", Type: "hidden", Required: true}, confirmation(g.Group)}}
	p.Template, p.Data = "group-reset", d
	switch {
	case q.posted() && q.r.PostFormValue("plan") != "":
		confirmed := q.confirmed(apply, g.Group)
		if d.Plan, err = decodePlan(apply.value("plan")); err != nil {
			return nil, err
		}
		if confirmed && apply.succeeded(k.CommitReset(q.ctx, g.Group, d.Plan)) {
			return q.done(d.Choose.Cancel, "Reset the offsets of %s.", count(int64(len(d.Plan)), "partition"))
		}
		d.Apply, p.Status = apply, apply.status()
	case q.submitted(d.Choose):
		o := resetRequest(d.Choose, g.Group)
		if d.Choose.valid() {
			if d.Plan, err = k.PlanReset(q.ctx, o); d.Choose.succeeded(err) {
				d.Apply, apply.Field("plan").Value = apply, encodePlan(d.Plan)
			}
		}
		fallthrough
	default:
		p.Status = d.Choose.status()
	}
	for _, r := range d.Plan {
		if r.Current >= 0 {
			d.Reread, d.Skipped = d.Reread+max(r.Current-r.New, 0), d.Skipped+max(r.New-r.Current, 0)
		}
	}
	d.Shown = d.Plan[:min(len(d.Plan), pageRows)]
	return p, nil
}

// resetRequest reads the form, and sets the errors of its fields.
func resetRequest(f *form, group string) *admin.ResetRequest {
	o := &admin.ResetRequest{Group: group, Strategy: f.value("strategy"), Topics: strings.Fields(f.value("topics"))}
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
		var err error
		if o.At, err = human.ParseTime(given, time.Now()); err != nil {
			value.Error = err.Error()
		}
	}
	return o
}

func encodePlan(plan []admin.OffsetReset) string {
	var b strings.Builder
	for _, r := range plan {
		fmt.Fprintf(&b, "%s %d %d %d %d,", r.Topic, r.Partition, r.Current, r.New, r.End)
	}
	return b.String()
}

func decodePlan(s string) (plan []admin.OffsetReset, err error) {
	for entry := range strings.SplitSeq(strings.TrimSuffix(s, ","), ",") {
		var r admin.OffsetReset
		if _, err := fmt.Sscan(entry, &r.Topic, &r.Partition, &r.Current, &r.New, &r.End); err != nil || r.New < 0 {
			return nil, &problem{Status: http.StatusBadRequest, Message: "the previewed offsets are malformed", Hint: "preview the reset again"}
		}
		plan = append(plan, r)
	}
	return plan, nil
}
