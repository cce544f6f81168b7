package console

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// form is a form with its values and errors. A handler builds it, calls request.submitted, and shows it again if that or the
// change fails.
type form struct {
	// Action is where the form is posted; empty means the current address.
	Action string `json:"-"`
	// Text are paragraphs above the fields, which may have `code` in backquotes.
	Text   []string `json:"text,omitempty"`
	Fields []*field `json:"fields"`
	// Submit labels the button, and Danger makes it red.
	Submit string `json:"-"`
	Danger bool   `json:"-"`
	// Cancel is the address of the page to go back to, if any.
	Cancel  string   `json:"-"`
	Problem *problem `json:"problem,omitempty"`
	// Consents are the checkboxes for the risks that Problem names.
	Consents []*field `json:"consents,omitempty"`
	// Doubts are why the submitted values are probably not what was meant.
	Doubts []string `json:"doubts,omitempty"`
	// Blocked means that the change is certain to fail for now, which the page explains. The form then has no button.
	Blocked bool `json:"-"`
	// Differences are what has changed, if that is the Problem.
	Differences []difference `json:"differences,omitempty"`
	// Preview is set by request.previewed.
	Preview *preview `json:"preview,omitempty"`
	// State are the hidden fields by which the form acts once, and on what it showed. request.submitted sets them.
	State []*field `json:"-"`
}

// field is one input.
type field struct {
	Name  string `json:"name"`
	Label string `json:"label"`
	// Type is "textarea", "select", "radio", or the type of an <input>; empty means text. A checked checkbox has the value "on".
	Type string `json:"-"`
	// Value is the default until the form is submitted. That of a password is never shown.
	Value   string   `json:"-"`
	Options []option `json:"-"`
	// Hint is shown below the input, and may have `code` in backquotes.
	Hint         string `json:"hint,omitempty"`
	Placeholder  string `json:"-"`
	Autocomplete string `json:"-"`
	Required     bool   `json:"required,omitempty"`
	Focus        bool   `json:"-"`
	// Exact marks a name, whose spaces are significant as on the command line.
	Exact bool `json:"-"`
	// Shows marks a default that is the object's present value, and so a fact as for request.shows.
	Shows bool   `json:"-"`
	Error string `json:"error,omitempty"`
}

// option is a choice of a select or radio field.
type option struct{ Value, Label string }

// maxFormMemory is how much of a multipart form stays in memory. The server's limit on bodies is lower, so no file is written.
const maxFormMemory = 1 << 30

// readForm parses the body of a POST.
func readForm(r *http.Request) error {
	err := r.ParseForm()
	if err == nil {
		err = r.ParseMultipartForm(maxFormMemory)
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return err
	} else if err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return &problem{Status: http.StatusBadRequest, Message: "the form could not be read: " + err.Error()}
	}
	return nil
}

// submitted reads a posted form into f, and reports whether to act on it: it has all required values, is not known to
// have acted before, and its object is as it showed. A handler calls it for a GET too, to prepare the form.
func (q *request) submitted(f *form) bool {
	facts, defaults := q.factsOf(f), map[string]string{}
	if q.token != (token{}) {
		f.State = []*field{
			{Name: tokenField, Type: "hidden", Value: q.token.String()},
			{Name: shownField, Type: "hidden", Value: encodeHidden(facts)},
		}
	}
	if !q.posted() || !f.succeeded(q.unreadable) || !f.succeeded(q.chargeFields(f)) {
		return false
	}
	for _, in := range f.Fields {
		defaults[in.Name], in.Value = in.Value, q.r.PostForm.Get(in.Name)
		switch {
		case in.Type == "file":
		case in.Required && in.Value == "":
			in.Error = "This field is required."
		case in.Options != nil && !slices.ContainsFunc(in.Options, func(o option) bool { return o.Value == in.Value }):
			in.Error = "Choose one of the options."
		}
	}
	if f.State != nil {
		q.checkShown(f, facts, defaults)
	}
	if q.doubt != nil {
		f.refuse(q.doubt)
	}
	q.mayHaveActed = f.valid()
	return q.mayHaveActed
}

// chargeFields charges the lists that handlers parse from a form's fields, and the page that shows them again.
func (q *request) chargeFields(f *form) error {
	if q.user == nil { // the server allows only a small body
		return nil
	}
	const pageBytesPerByte = 12 // an HTML escape has up to six, and the page is copied once
	isSeparator := func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }
	size, words := 0, 0
	for _, in := range f.Fields {
		value := q.r.PostForm.Get(in.Name)
		size += len(value)
		if in.Name == "value" { // a record's, which is no list
			continue
		}
		for range strings.FieldsFuncSeq(value, isSeparator) {
			words++
		}
	}
	if err := q.user.Memory().GrowValues(words); err != nil {
		return err
	}
	return q.user.Memory().Grow(pageBytesPerByte * size)
}

// Field returns a field by name, for templates that lay out a form themselves. It must exist.
func (f *form) Field(name string) *field {
	return f.Fields[slices.IndexFunc(f.Fields, func(in *field) bool { return in.Name == name })]
}

func (f *form) has(name string) bool {
	return slices.ContainsFunc(f.Fields, func(in *field) bool { return in.Name == name })
}

// Multipart reports whether the form uploads a file.
func (f *form) Multipart() bool {
	return slices.ContainsFunc(f.Fields, func(in *field) bool { return in.Type == "file" })
}

func (f *form) value(name string) string { return f.Field(name).Value }

// groupedDigits matches a number as pages print it.
var groupedDigits = regexp.MustCompile(`^[+-]?\d{1,3}(,\d{3})+$`)

// integer returns a field's number, or otherwise if the field is empty. It sets the field's error if the number is out of range.
func (f *form) integer(name string, least, most, otherwise int64) int64 {
	in := f.Field(name)
	value := strings.TrimSpace(in.Value)
	if value == "" && !in.Required {
		return otherwise
	}
	if groupedDigits.MatchString(value) {
		value = strings.ReplaceAll(value, ",", "")
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < least || n > most {
		in.Error = fmt.Sprintf("Enter a whole number from %s to %s.", number(least), number(most))
	}
	return n
}

// fail shows an error above the fields, and returns false.
func (f *form) fail(err error) bool {
	f.Problem = explain(err)
	return false
}

// succeeded reports whether a change had no error, and shows the error otherwise.
func (f *form) succeeded(err error) bool { return err == nil || f.fail(err) }

func (f *form) valid() bool { return f.status() == http.StatusOK }

func (f *form) status() int {
	switch {
	case f.Problem != nil:
		return f.Problem.Status
	case slices.ContainsFunc(f.Fields, func(in *field) bool { return in.Error != "" }),
		f.Preview != nil && f.Preview.Confirmation != nil && f.Preview.Confirmation.Error != "":
		return http.StatusUnprocessableEntity
	}
	return http.StatusOK
}

// show makes the form the content of a page.
func (f *form) show(p *page) (*page, error) {
	p.Template, p.Data, p.Status = "form", f, f.status()
	return p, nil
}

const confirmField = "confirm"

// confirmation returns the field in which the user types the name of what a destructive action affects.
func confirmation(name string) *field {
	return &field{Name: confirmField, Label: "Type " + typeable(name) + " to confirm", Required: true}
}

// checkConfirmation reports whether the user has typed the name, and sets the field's error otherwise.
func (in *field) checkConfirmation(name string) bool {
	matches := in.Value != "" && (in.Value == typeable(name) || in.Value == name)
	if !matches {
		in.Error = "The name does not match."
	}
	return matches
}

// confirmed is submitted for a form with a confirmation.
func (q *request) confirmed(f *form, name string) bool {
	if !q.submitted(f) {
		return false
	}
	q.mayHaveActed = f.Field(confirmField).checkConfirmation(name)
	return q.mayHaveActed
}

// typeable returns a name as it can be typed.
func typeable(name string) string {
	if name == "" || strings.TrimSpace(name) != name {
		return strconv.Quote(name)
	}
	return text(name)
}
