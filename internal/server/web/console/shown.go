package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"millrace/node"
)

// shownField is the hidden field with the facts that a form has shown.
const shownField = "shown"

// fact is something that a form's action relies on, as the user reads it. Its Value must not change by itself.
type fact struct{ Label, Value string }

// lossLabel names the number of records that a change deletes. It is the one fact that may change by itself, so that
// a topic under steady traffic can be deleted. It differs only once it is no longer noLoss.
const lossLabel, noLoss = "Records to delete", "None"

// lossText returns the value of lossLabel for a number that is -1 if unknown.
func lossText(records int64) string {
	switch {
	case records < 0:
		return "Unknown"
	case records == 0:
		return noLoss
	}
	return number(records)
}

// topicIDs returns the value of a fact that tells topics from later ones of the same names.
func (q *request) topicIDs(topics []string) string {
	image := node.Newest(q.server.Broker())
	var ids []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		if t, exists := image.Topic(name); exists {
			ids = append(ids, name+" "+t.ID.String())
		}
	}
	return strings.Join(ids, ", ")
}

// difference is a fact that has changed since it was shown.
type difference struct {
	Label string `json:"label"`
	Was   string `json:"was"`
	Now   string `json:"now"`
}

// shows declares a fact of the form's object. If it has changed when the form is submitted, request.submitted refuses.
func (q *request) shows(label, value string) { q.facts = append(q.facts, fact{label, value}) }

// factsOf returns the declared facts, and the defaults of the fields that show the object.
func (q *request) factsOf(f *form) []fact {
	facts := slices.Clone(q.facts)
	for _, in := range f.Fields {
		if in.Shows {
			facts = append(facts, fact{in.Label, in.Value})
		}
	}
	return abridged(facts)
}

// maxFactBytes limits a value in a hidden field, which could otherwise have a whole schema, or all partitions.
const maxFactBytes = 2000

// abridged returns facts as they are compared. A long value ends with the checksum of the whole.
func abridged(facts []fact) (short []fact) {
	for _, f := range facts {
		value := text(f.Value)
		if len(value) > maxFactBytes {
			value = strings.ToValidUTF8(value[:maxFactBytes], "") + "… (checksum " + checksum([]byte(f.Value)) + ")"
		}
		short = append(short, fact{f.Label, value})
	}
	return short
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return fmt.Sprintf("%x", sum[:8])
}

// encodeHidden returns the value of a hidden field. Base64 passes a browser unchanged, unlike line breaks.
func encodeHidden(v any) string {
	data, _ := json.Marshal(v) // it has only strings
	return base64.RawURLEncoding.EncodeToString(data)
}

var errDamagedForm = &problem{http.StatusConflict, "the form is damaged", "nothing was done; open it again"}

// decodeHidden reads a hidden field of the submitted form.
func (q *request) decodeHidden(name string, into any) error {
	data, err := base64.RawURLEncoding.DecodeString(q.r.PostForm.Get(name))
	if err != nil {
		return errDamagedForm
	}
	if err := q.user.Memory().GrowValues(strings.Count(string(data), "{")); err != nil {
		return err
	}
	if len(data) > 0 && json.Unmarshal(data, into) != nil {
		return errDamagedForm
	}
	return nil
}

func valueOf(facts []fact, label string) string {
	if i := slices.IndexFunc(facts, func(f fact) bool { return f.Label == label }); i >= 0 {
		return facts[i].Value
	}
	return ""
}

// differences compares the facts that were shown with the present ones. A missing fact counts as empty.
func differences(was, now []fact) (all []difference) {
	for _, f := range slices.Concat(now, was) {
		d := difference{f.Label, valueOf(was, f.Label), valueOf(now, f.Label)}
		expected := d.Label == lossLabel && d.Was != noLoss
		if d.Was != d.Now && !expected && !slices.Contains(all, d) {
			all = append(all, d)
		}
		if len(all) == pageRows { // the client chooses how many it sends
			break
		}
	}
	return all
}

// Excerpts returns Was and Now for a table. Long values begin shortly before the first word that differs.
func (d difference) Excerpts() [2]string {
	const runes, lead = 160, 30
	same := 0
	for same < min(len(d.Was), len(d.Now)) && d.Was[same] == d.Now[same] {
		same++
	}
	from := 0
	if same > runes/2 {
		from = strings.LastIndexByte(d.Was[:same-lead], ' ') + 1
	}
	excerpt := func(value string) string {
		if from > 0 {
			value = "… " + value[from:]
		}
		return cmp.Or(shorten(value, runes), "–")
	}
	return [2]string{excerpt(d.Was), excerpt(d.Now)}
}

// checkShown refuses a submitted form whose object has changed. The form then describes the present object: hidden
// fields, and those that the user has not edited, return to their defaults.
func (q *request) checkShown(f *form, now []fact, defaults map[string]string) {
	if !q.r.PostForm.Has(shownField) {
		return
	}
	var was []fact
	if !f.succeeded(q.decodeHidden(shownField, &was)) {
		return
	}
	changed := differences(was, now)
	if changed == nil {
		return
	}
	for _, in := range f.Fields {
		unedited := in.Shows && in.Value == valueOf(was, in.Label)
		if unedited || in.Type == "hidden" {
			in.Value, in.Error = defaults[in.Name], ""
		}
	}
	f.refuseChanged("this has changed since the form was opened", changed...)
}

// refuseChanged shows why nothing was done. The user confirms again, since the confirmation was for something else.
func (f *form) refuseChanged(message string, changed ...difference) {
	f.refuse(&problem{http.StatusConflict, message, "nothing was done; check the form, and submit it again"})
	f.Differences = changed
}

// refuse shows an error above the fields, and withdraws the confirmation.
func (f *form) refuse(p *problem) {
	f.Problem = p
	if f.has(confirmField) {
		in := f.Field(confirmField)
		in.Value, in.Error = "", ""
	}
}
