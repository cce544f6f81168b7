package console

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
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
		if f.value("topic") == "" {
			f.Text = []string{"This queue has no dead letter topic that you may describe. Enter an earlier one."}
		}
	}
	if q.submitted(f) {
		if o := replayRequest(f, g.Group); f.valid() && d.preview(q, k, g, &o) {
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
func (d *replay) preview(q *request, k admin.Client, g *admin.Group, o *admin.ReplayRequest) (applied bool) {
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
		{"Records to copy", number(d.Total.Copied)}, {"Records to replay", someOrNone(d.Total.Replayed)},
		{"IDs of the jobs’ topics", q.topicIDs(jobTopics(g, r))},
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

// jobTopics returns the topics of a queue and of its letters.
func jobTopics(g *admin.Group, r *admin.Replay) []string {
	topics := topicsOf(g)
	for _, queue := range r.Queues {
		topics = append(topics, queue.Topic)
	}
	return topics
}

// someOrNone is the fact of a count that grows by itself.
func someOrNone(n int64) string {
	if n == 0 {
		return "None"
	}
	return "Some"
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

// letterStates returns the function that marks the dead letters among a topic's records by their replay.
func (q *request) letterStates(k admin.Client, topic string) func(context.Context, []browse.Match) {
	states := &admin.LetterStates{Client: k, Topic: topic,
		MayDescribe: func(queue string) bool { return q.sees(access.Group, adminapi.ReplayGroup(queue)) }}
	return func(ctx context.Context, matches []browse.Match) {
		var letters []*admin.Letter
		for _, m := range matches {
			if m.Letter != nil {
				letters = append(letters, m.Letter)
			}
		}
		states.Add(ctx, letters)
	}
}

func replayBadge(l *admin.Letter) badge {
	switch {
	case l.AwaitsReplay == nil:
		return badge{"Replay unknown", ""}
	case *l.AwaitsReplay:
		return badge{"Not replayed", "warn"}
	}
	return badge{"Replayed or discarded", "good"}
}

// replayPosition is the page of a replay group, which has offsets but no lag.
func replayPosition(q *request, p *page, g *admin.Group) *page {
	var l *listing
	g.Partitions, l = paginate(q, "partitions", g.Partitions, nil, nil)
	l.Partial = !q.seesAll(access.Topic)
	p.Template, p.Data = "group-replay", struct {
		*admin.Group
		List *listing `json:"list"`
	}{g, l}
	return p
}
