package console

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/schematext"
	"millrace/internal/system/textfile"
	"millrace/node/access"
	"millrace/node/schemas"
)

// registration is the page that checks a schema, and then registers it.
type registration struct {
	Form  *form    `json:"form"`
	Check *verdict `json:"check,omitempty"`
}

// verdict is the result of a compatibility check.
type verdict struct {
	Compatible bool          `json:"compatible"`
	Level      schemas.Level `json:"compatibility"`
	// Reasons are the first of them, and MoreReasons counts the rest.
	Reasons     []string `json:"reasons,omitempty"`
	MoreReasons int      `json:"moreReasons,omitempty"`
	// Warnings are the changes of meaning that the level allows.
	Warnings []string `json:"warnings,omitempty"`
	// Existing is the version that has this schema already, or 0.
	Existing int32 `json:"existingVersion,omitempty"`
	// Diff compares the schema with the latest version, if there is one.
	Diff *comparison `json:"diff,omitempty"`

	// latest describes that version.
	latest string
}

func registrationForm(cancel string) *form {
	return &form{Cancel: cancel, Fields: []*field{
		{Name: "subject", Label: "Subject", Required: true, Hint: "Serializers look for `TOPIC-value` and `TOPIC-key`."},
		{Name: "type", Label: "Format", Type: "select", Value: string(schema.Avro), Options: formatNames()},
		{Name: "schema", Label: "Schema", Type: "textarea"},
		{Name: "file", Label: "Or a file", Type: "file", Hint: "It replaces the schema's text."},
		{Name: "references", Label: "References", Type: "textarea", Hint: "Optional, one per line as `NAME=SUBJECT:VERSION`, such as `shop.Address=address:1`. Without a version it is the latest."},
	}}
}

func registerSubject(q *request) (*page, error) {
	f := registrationForm(link("schemas"))
	f.Field("subject").Value, f.Field("subject").Focus = q.query.Get("subject"), !q.posted()
	return register(q, f, &page{Section: "Schemas", Title: "Register a schema", Crumbs: []anchor{{Label: "Schemas", URL: link("schemas")}}})
}

// registerVersion starts from the subject's latest version.
func registerVersion(q *request) (*page, error) {
	p, s, err := subjectPage(q, "")
	if err == nil {
		err = q.require(registry.Permission(q.user, access.Write, s.name))
	}
	if err != nil {
		return nil, err
	}
	q.shows("Latest version", versionsText(s.latest))
	f := registrationForm(link("schemas", s.name))
	f.Field("subject").Type, f.Field("subject").Value = "hidden", s.name
	f.Field("type").Value, f.Field("schema").Value = string(s.latest.Type), schematext.Pretty(s.latest.Type, s.latest.Text)
	f.Field("references").Value = strings.Join(referenceLines(s.latest.References), "\n")
	return register(q, f, p.below("Register a version", f.Cancel))
}

func register(q *request, f *form, p *page) (*page, error) {
	d := &registration{Form: f}
	if q.submitted(f) {
		name := f.value("subject")
		if f.Field("subject").Type != "hidden" {
			name = strings.TrimSpace(name)
		}
		r := readRegistration(q, f)
		if f.valid() && f.succeeded(q.require(registry.Permission(q.user, access.Write, name))) {
			var err error
			d.Check, err = checkSchema(q, name, r)
			if f.succeeded(err) && d.Check.Compatible && q.previewed(f, d.Check.preview()) {
				if v, err := q.schemas.Register(q.ctx, q.user, name, r); f.succeeded(err) {
					return q.done(fmt.Sprintf("%s?version=%d", link("schemas", v.Subject), v.Version), "The schema is version %d of %s, with ID %d.", v.Version, v.Subject, v.ID)
				}
				d.Check = nil
			}
		}
	}
	p.Template, p.Data, p.Status, p.Assets = "schema-register", d, f.status(), []string{"schemas.css"}
	if d.Check != nil && !d.Check.Compatible {
		p.Status = http.StatusConflict
	}
	return p, nil
}

func (v *verdict) preview() *preview {
	return &preview{Submit: "Register", Button: "register",
		Facts: []fact{{"Latest version", v.latest}, {"Compatibility level", string(v.Level)}}}
}

func checkSchema(q *request, subject string, r registry.Registration) (*verdict, error) {
	config, err := q.schemas.Config(q.ctx, q.user, subject, true)
	if err != nil {
		return nil, err
	}
	v := &verdict{Compatible: true, Level: config.Level}
	if existing, err := q.schemas.Lookup(q.ctx, q.user, subject, r, false); err == nil {
		v.Existing = existing.Version
		return v, nil
	}
	reasons, err := q.schemas.Check(q.ctx, q.user, subject, 0, r, true)
	if err != nil {
		return nil, err
	}
	v.Reasons = reasons[:min(len(reasons), pageRows)]
	v.Compatible, v.MoreReasons = len(reasons) == 0, len(reasons)-len(v.Reasons)
	latest, err := q.schemas.Version(q.ctx, q.user, subject, registry.Latest)
	if notRegistered(err) {
		return v, nil
	} else if err != nil {
		return nil, err
	}
	v.latest = versionsText(latest)
	v.Warnings = q.schemas.Reinterpreted(q.ctx, q.user, subject, r)
	v.Diff = compare(sideOf(latest), side{"New schema", r.Type, r.Text, r.References})
	return v, nil
}

// readRegistration reads a submitted form, and sets the errors of its fields. A file's text moves into the field for the schema,
// because a browser does not send the file again with the next step.
func readRegistration(q *request, f *form) registry.Registration {
	in := f.Field("schema")
	if uploaded, err := uploadedSchema(q); err == nil {
		in.Value = uploaded
	} else if !errors.Is(err, http.ErrMissingFile) && !errors.Is(err, http.ErrNotMultipart) {
		f.Field("file").Error = err.Error()
	}
	if in.Value = strings.ReplaceAll(in.Value, "\r\n", "\n"); strings.TrimSpace(in.Value) == "" && f.valid() {
		in.Error = "Enter a schema, or choose a file that has one."
	}
	r := registry.Registration{Type: schema.Type(f.value("type")), Text: in.Value}
	for line := range strings.Lines(f.value("references")) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		reference, ok := parseReference(line)
		if !ok {
			f.Field("references").Error = fmt.Sprintf("%.100q is not of the form NAME=SUBJECT:VERSION", line)
			break
		}
		r.References = append(r.References, reference)
	}
	return r
}

func uploadedSchema(q *request) (string, error) {
	file, header, err := q.r.FormFile("file")
	if err != nil {
		return "", err
	}
	defer file.Close()
	if header.Size > 2*schema.MaxBytes { // UTF-16 takes two bytes for a character
		return "", fmt.Errorf("the file is too large: a schema has at most %s", byteSize(schema.MaxBytes))
	}
	if err := q.user.Memory().Grow(schema.ParsedCost(int(header.Size))); err != nil {
		return "", err
	}
	content, err := io.ReadAll(file)
	if err == nil {
		content, err = textfile.Decode(content)
	}
	return string(content), err
}

// parseReference reads NAME=SUBJECT[:VERSION]. The subject may have colons, as in a context.
func parseReference(line string) (r schemas.Reference, ok bool) {
	name, target, _ := strings.Cut(line, "=")
	r = schemas.Reference{Name: strings.TrimSpace(name), Subject: strings.TrimSpace(target), Version: registry.Latest}
	if colon := strings.LastIndexByte(r.Subject, ':'); colon > 0 {
		if version, err := strconv.ParseInt(r.Subject[colon+1:], 10, 32); err == nil {
			r.Subject, r.Version = r.Subject[:colon], int32(version)
		}
	}
	return r, r.Name != "" && r.Subject != ""
}

func referenceLines(references []schemas.Reference) (list []string) {
	for _, r := range references {
		line := r.Name + "=" + r.Subject
		if r.Version != registry.Latest {
			line += fmt.Sprint(":", r.Version)
		}
		list = append(list, line)
	}
	return list
}
