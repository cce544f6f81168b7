package console

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// The labels of the replay's fields, which its messages name.
const (
	sinceLabel = "Letters since"
	copyLabel  = "Produce removed records anew"
)

// replay is the page of a replay.
type replay struct {
	Form    *form               `json:"form"`
	Preview *admin.Replay       `json:"preview,omitempty"`
	Total   admin.ReplayedQueue `json:"-"`
	// Shown is the beginning of the preview's queues.
	Shown []admin.ReplayedQueue `json:"-"`
	// Left describes the letters that would still await a replay.
	Left []string `json:"left,omitempty"`
}

// replayPlan is what moves by itself after a preview. Letters keep arriving in an incident, so they do not make the
// preview invalid: the replay ends where the preview did.
type replayPlan struct {
	Scope admin.ReplayScope
	Since time.Time
}

func replayLetters(q *request, k admin.Client) (*page, error) {
	p, g, err := queuePage(q, k, "")
	if err == nil {
		err = q.require(access.Read, access.Group, g.Group)
	}
	if err != nil {
		return nil, err
	}
	back := link("queues", g.Group)
	f := &form{Submit: "Preview", Cancel: back, Fields: []*field{
		{Name: "topic", Label: "Dead letter topic", Required: true},
		{Name: "since", Label: sinceLabel, Placeholder: "Any time",
			Hint: timeHint + " Older letters stay for a later replay."},
		{Name: "all", Type: "checkbox", Label: "Include letters that were replayed before"},
		{Name: "copy", Type: "checkbox", Label: copyLabel,
			Hint: "From the copies in their letters. All consumers of the topic get those."},
	}}
	d := &replay{Form: f}
	p = p.below("Replay dead letters", back)
	p.Template, p.Data = "queue-replay", d
	if !q.posted() {
		f.Field("topic").Value = k.DescribeQueue(q.ctx, g).LetterTopic
	}
	if q.submitted(f) {
		if o := replayRequest(f, g.Group); f.valid() && d.preview(q, k, &o) {
			r, err := k.ReplayLetters(q.ctx, o)
			if err == nil {
				q.warnings = lettersLeft(r)
				return q.done(back, "%s.", replayedText(r))
			}
			d.fail(r, err)
		}
	}
	p.Status = f.status()
	return p, nil
}

// replayRequest reads the form, and sets the errors of its fields.
func replayRequest(f *form, group string) admin.ReplayRequest {
	return admin.ReplayRequest{Topic: strings.TrimSpace(f.value("topic")), Group: group, Since: f.time("since"),
		FromBeginning: f.value("all") != "", CopyRemoved: f.value("copy") != ""}
}

// preview shows what a replay would do. If the user applies that, it limits the request to what was shown.
func (d *replay) preview(q *request, k admin.Client, o *admin.ReplayRequest) (applied bool) {
	dry := *o
	dry.DryRun = true
	r, err := k.ReplayLetters(q.ctx, dry)
	if !d.Form.succeeded(err) {
		return false
	}
	d.Preview, d.Total, d.Shown, d.Left = r, r.Total(), r.Queues[:min(len(r.Queues), pageRows)], lettersLeft(r)
	plan := replayPlan{r.Scope, o.Since}
	encoded, err := json.Marshal(plan)
	if err != nil {
		d.Form.Field("since").Error, d.Preview = "Enter a time before the year 10000.", nil
		return false
	}
	p := &preview{Submit: "Replay", Plan: string(encoded), Facts: []fact{
		{"Topic ID", r.Scope.TopicID}, {"Last replay", lastReplayText(r)},
		{"Records to copy", number(d.Total.Copied)},
	}}
	if !o.Since.IsZero() {
		p.Text = []string{"The letters since " + timeText(o.Since) + "."}
	}
	if !q.previewed(d.Form, p) {
		return false
	}
	var shown replayPlan
	if json.Unmarshal([]byte(p.Plan), &shown) != nil {
		return d.Form.fail(errDamagedForm)
	}
	o.Previewed, o.Since = &shown.Scope, shown.Since
	return true
}

// fail shows why a replay has stopped, with what it had done by then. The preview no longer applies.
func (d *replay) fail(done *admin.Replay, err error) {
	d.Preview, d.Form.Preview = nil, nil
	failure := *explain(err)
	if done != nil {
		failure.Message = replayedText(done) + ", and then the replay stopped: " + failure.Message
	}
	d.Form.Problem = &failure
}

func lastReplayText(r *admin.Replay) string {
	if r.LastReplay.IsZero() {
		return "None recorded"
	}
	return r.LastReplay.Format("2006-01-02 15:04:05.000 UTC")
}

func replayedText(r *admin.Replay) string {
	return fmt.Sprintf("Replayed %s, and copied %s", count(r.Total().Replayed, "record"), number(r.Total().Copied))
}

// lettersLeft describes the letters that a replay leaves to a later one.
func lettersLeft(r *admin.Replay) (left []string) {
	total := r.Total()
	for _, kind := range []struct {
		letters int64
		why     string
	}{
		{r.Older, "from before the time in “" + sinceLabel + "”"},
		{r.Uncopied + total.Copyable, "of removed records, which need “" + copyLabel + "”"},
		{total.Orphaned, "for a topic or offsets that were deleted"},
	} {
		if kind.letters > 0 {
			left = append(left, "left for a later replay: "+count(kind.letters, "letter")+" "+kind.why)
		}
	}
	return left
}

// replayedQueue returns the queue whose replay position a group keeps, or "" for any other group.
func replayedQueue(q *request, k admin.Client, g *admin.Group) string {
	queue, ok := adminapi.ReplayedGroup(g.Group)
	switch {
	case ok && g.Protocol == adminapi.ReplayProtocol:
		return queue
	case !ok || g.Protocol != "" || !q.user.Allowed(access.Describe, access.Group, queue):
		return ""
	}
	// A position that no replay has joined, as after a reset or from release 0.7.0, has no protocol type.
	if kind, _ := k.GroupType(q.ctx, queue); kind == "share" {
		return queue
	}
	return ""
}

// replayGroups maps the replay group of each queue to the queue. Their lag is no consumer's: the list of queues shows
// the letters that await a replay.
func replayGroups(a admin.Activity) map[string]string {
	queues, _ := a.QueueTotals()
	groups := map[string]string{}
	for queue := range queues {
		groups[adminapi.ReplayGroup(queue)] = queue
	}
	return groups
}
