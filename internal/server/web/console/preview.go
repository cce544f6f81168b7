package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/human"
)

const (
	// previewedField is the hidden field with the state of a preview.
	previewedField = "previewed"
	// previewButton is the name of the button that only previews.
	previewButton = "preview"
)

// preview is the consequence of a form's values, which the user sees before the change. It is part of the same <form>
// as the fields, so that a submission has the values that the user sees, also without script.
type preview struct {
	// Text are its paragraphs, and Warnings those that stand out. They may have `code` in backquotes.
	Text     []string `json:"text,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Facts must be the same when the user applies the preview.
	Facts []fact `json:"-"`
	// Plan is for what changes by itself, such as end offsets. Once request.previewed has returned true, it is the Plan
	// of the preview that the user has seen.
	Plan string `json:"-"`
	// Confirm is the name that the user must type, if any. request.previewed adds the field Confirmation for it.
	Confirm      string `json:"-"`
	Confirmation *field `json:"confirmation,omitempty"`
	// Submit labels the button that applies it. Button is the button's name, by default "apply".
	Submit string `json:"-"`
	Button string `json:"-"`
	// State is the value of previewedField.
	State string `json:"-"`
}

// previewState is what a preview has shown.
type previewState struct {
	Choice, Facts []fact
	Plan          string
}

// previewed shows a preview in a submitted form, and reports whether the user applies it, with the values and facts
// that it had. A program applies a change without a preview by sending the preview's Button.
func (q *request) previewed(f *form, p *preview) bool {
	now := previewState{abridged(f.choice()), abridged(p.Facts), p.Plan}
	f.Preview, p.State, p.Button = p, encodeHidden(now), cmp.Or(p.Button, "apply")
	if p.Confirm != "" {
		p.Confirmation = confirmation(p.Confirm)
	}
	posted := q.r.PostForm
	switch {
	case posted.Has(previewButton):
		q.mayHaveActed = false
	case posted.Has(previewedField):
		q.mayHaveActed = q.checkPreviewed(f, now) && q.checkConfirmation(p)
	default:
		q.mayHaveActed = posted.Has(p.Button) && q.checkConfirmation(p)
	}
	return q.mayHaveActed
}

func (q *request) checkPreviewed(f *form, now previewState) bool {
	var was previewState
	if !f.succeeded(q.decodeHidden(previewedField, &was)) {
		return false
	}
	if changed := differences(was.Choice, now.Choice); changed != nil {
		f.refuseChanged("the preview was for other values", changed...)
	} else if changed := differences(was.Facts, now.Facts); changed != nil {
		f.refuseChanged("this has changed since the preview", changed...)
	}
	f.Preview.Plan = was.Plan
	return f.Problem == nil
}

func (q *request) checkConfirmation(p *preview) bool {
	if p.Confirmation == nil {
		return true
	}
	p.Confirmation.Value = q.r.PostForm.Get(confirmField)
	return p.Confirmation.checkConfirmation(p.Confirm)
}

// choice returns the values of the fields, as the user reads them.
func (f *form) choice() (facts []fact) {
	for _, in := range f.Fields {
		value := in.Value
		if i := slices.IndexFunc(in.Options, func(o option) bool { return o.Value == value }); i >= 0 {
			value = in.Options[i].Label
		}
		if in.Type != "hidden" && in.Type != "password" && in.Type != "file" {
			facts = append(facts, fact{in.Label, value})
		}
	}
	return facts
}

// timeHint is the Hint of a field for form.time.
const timeHint = "A time is `2026-01-31 14:00` in UTC, `2026-01-31 14:00 +01:00` in another zone, " +
	"or an age such as `2h`."

// time returns a field's point in time, or the zero time if it is empty. It sets the field's error.
func (f *form) time(name string) time.Time {
	in := f.Field(name)
	value := strings.TrimSpace(in.Value)
	if value == "" {
		return time.Time{}
	}
	at, err := human.ParseTime(value, time.Now())
	if err != nil {
		in.Error = err.Error()
	}
	return at
}

// timeText formats a resolved time for a preview. The distance from now reveals a mistaken zone.
func timeText(at time.Time) string {
	exact := at.UTC().Format(time.DateTime) + " UTC"
	switch age := time.Since(at).Round(time.Second); {
	case age > 0:
		return exact + ", " + duration(age.Seconds()) + " ago"
	case age < 0:
		return exact + ", " + duration(-age.Seconds()) + " in the future"
	}
	return exact + ", which is now"
}
