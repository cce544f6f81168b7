package console

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/node/access"
	"millrace/node/schemas"
)

func schemaRoutes() []route {
	return slices.Concat(
		[]route{
			{pattern: "GET schemas", handler: withRegistry(listSubjects)},
			{pattern: "GET schemas/{subject}", handler: withRegistry(showVersion)},
			{pattern: "GET schemas/{subject}/compare", handler: withRegistry(compareVersions)},
			{pattern: "GET schemas/{subject}/download", handler: downloadSchema},
		},
		formRoutes("new-schema", registerSubject),
		formRoutes("default-compatibility", setDefaultLevel),
		formRoutes("schemas/{subject}/register", registerVersion),
		formRoutes("schemas/{subject}/compatibility", setSubjectLevel),
		formRoutes("schemas/{subject}/delete", deleteSchema),
	)
}

// withRegistry marks a page that was read while the registry's leader could not be reached.
func withRegistry(h handler) handler {
	return func(q *request) (*page, error) {
		var stale atomic.Bool
		q.ctx = registry.OnStale(q.ctx, func() { stale.Store(true) })
		p, err := h(q)
		if p != nil && stale.Load() {
			p.Badges = append(p.Badges, badge{"May be out of date", "warn"})
		}
		return p, err
	}
}

// registryProblem converts a refusal of the registry.
func registryProblem(e *registry.Error) *problem {
	switch {
	case e.Status == http.StatusForbidden:
		return &problem{e.Status, e.Message, aclHint}
	case e.Referrers != "":
		return &problem{e.Status, "the schema is referenced by " + e.Referrers, "delete what refers to it first"}
	case e.Status >= http.StatusInternalServerError:
		return &problem{http.StatusServiceUnavailable, e.Message, retryHint}
	}
	return &problem{Status: e.Status, Message: e.Message}
}

func notRegistered(err error) bool {
	e, ok := errors.AsType[*registry.Error](err)
	return ok && e.Status == http.StatusNotFound
}

// formatNames are the schema types, as options of a form.
func formatNames() []option {
	return []option{{string(schema.Avro), "Avro"}, {string(schema.Protobuf), "Protobuf"}, {string(schema.JSON), "JSON Schema"}}
}

func formatName(t schema.Type) string {
	for _, o := range formatNames() {
		if o.Value == string(t) {
			return o.Label
		}
	}
	return string(t)
}

type subjectList struct {
	Subjects []subjectRow `json:"subjects"`
	List     *listing     `json:"list"`
	Deleted  bool         `json:"-"`
}

type subjectRow struct {
	registry.Summary
	Format string `json:"-"`
}

func listSubjects(q *request) (*page, error) {
	d := &subjectList{Subjects: []subjectRow{}, Deleted: q.query.Get("deleted") != ""}
	all, err := q.schemas.Summaries(q.ctx, q.user)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s registry.Summary) bool { return s.Deleted && !d.Deleted })
	all, d.List = paginate(q, "subjects", all, func(s registry.Summary) string { return s.Subject }, orders[registry.Summary]{
		"name":     func(a, b registry.Summary) int { return cmp.Compare(a.Subject, b.Subject) },
		"versions": func(a, b registry.Summary) int { return cmp.Compare(a.Versions, b.Versions) },
		"id":       func(a, b registry.Summary) int { return cmp.Compare(a.ID, b.ID) },
	})
	d.List.Partial = !q.seesAllSubjects()
	for _, s := range all {
		d.Subjects = append(d.Subjects, subjectRow{s, formatName(s.Type)})
	}
	p := &page{Section: "Schemas", Title: "Schemas", Template: "schemas", Data: d}
	if q.mayOnCluster(access.Alter) {
		p.Actions = append(p.Actions, anchor{Label: "Default compatibility", URL: link("default-compatibility")})
	}
	if !q.ReadOnly {
		p.Actions = append(p.Actions, anchor{"Register schema", link("new-schema"), "primary"})
	}
	return p, nil
}

// subject has all versions of a subject in ascending order, including soft-deleted ones.
type subject struct {
	name     string
	versions []registry.Registered
	// latest is the highest version that is not deleted, or the highest if all are.
	latest registry.Registered
}

// subjectPage returns the page of the route's subject, without content.
func subjectPage(q *request, tab string) (*page, *subject, error) {
	versions, err := q.schemas.Versions(q.ctx, q.user, q.name("subject"), true)
	if err != nil {
		return nil, nil, err
	}
	s := &subject{name: versions[0].Subject, versions: versions, latest: versions[0]}
	for _, v := range versions {
		if !v.Deleted || s.latest.Deleted {
			s.latest = v
		}
	}
	p := &page{Section: "Schemas", Title: s.name, Tab: tab, Assets: []string{"schemas.css"},
		Crumbs: []anchor{{Label: "Schemas", URL: link("schemas")}}, Badges: []badge{{Label: formatName(s.latest.Type)}},
		Tabs: []anchor{{Label: "Schema", URL: link("schemas", s.name)}, {Label: "Compare versions", URL: link("schemas", s.name, "compare")}}}
	if s.latest.Deleted {
		p.Badges = append(p.Badges, badge{"Deleted", "warn"})
	}
	if label := s.deletion(q, s.latest); label != "" {
		p.Actions = append(p.Actions, anchor{label, link("schemas", s.name, "delete"), "danger"})
	}
	if q.may(registry.Permission(q.user, access.Write, s.name)) {
		p.Actions = append(p.Actions, anchor{"Register version", link("schemas", s.name, "register"), "primary"})
	}
	return p, s, nil
}

// deletionNeeds returns the ACL for deleting a version. Deleting it a second time is permanent.
func (s *subject) deletionNeeds(q *request, v registry.Registered) (access.Operation, access.Resource, string) {
	if v.Deleted {
		return registry.Permission(q.user, access.Delete, s.name)
	}
	return registry.Permission(q.user, access.Write, s.name)
}

// deletion labels the button that deletes a version, and is empty if the user may not.
func (s *subject) deletion(q *request, v registry.Registered) string {
	switch {
	case !q.may(s.deletionNeeds(q, v)):
		return ""
	case v.Deleted:
		return "Delete permanently"
	}
	return "Delete"
}

// selected returns the version that a parameter names, or otherwise if it is absent.
func (s *subject) selected(q *request, parameter string, otherwise registry.Registered) (registry.Registered, error) {
	if !q.query.Has(parameter) {
		return otherwise, nil
	}
	asked := q.query.Get(parameter)
	for _, v := range s.versions {
		if strconv.Itoa(int(v.Version)) == asked {
			return v, nil
		}
	}
	return otherwise, &problem{Status: http.StatusNotFound, Message: fmt.Sprintf("subject %s has no version %.20q", s.name, asked)}
}

// before returns the version before v, or v if it is the first.
func (s *subject) before(v registry.Registered) registry.Registered {
	return s.versions[max(slices.IndexFunc(s.versions, func(o registry.Registered) bool { return o.Version == v.Version })-1, 0)]
}

// choice returns a field that selects a version, newest first.
func (s *subject) choice(name, label string, chosen registry.Registered) *field {
	in := &field{Name: name, Label: label, Type: "select", Value: strconv.Itoa(int(chosen.Version))}
	for _, v := range slices.Backward(s.versions) {
		o := option{strconv.Itoa(int(v.Version)), fmt.Sprintf("Version %d", v.Version)}
		if v.Deleted {
			o.Label += " (deleted)"
		} else if v.Version == s.latest.Version {
			o.Label += " (latest)"
		}
		in.Options = append(in.Options, o)
	}
	return in
}

type versionView struct {
	Subject    string              `json:"subject"`
	Version    int32               `json:"version"`
	ID         int32               `json:"id"`
	Type       schema.Type         `json:"type"`
	Text       string              `json:"schema"`
	Deleted    bool                `json:"deleted"`
	Level      schemas.Level       `json:"compatibility"`
	Mode       schemas.Mode        `json:"mode"`
	Metadata   schemas.Document    `json:"metadata,omitempty"`
	RuleSet    schemas.Document    `json:"ruleSet,omitempty"`
	References []schemas.Reference `json:"references"`
	// Referrers are the first of those that the user may see. OtherReferrers counts the rest.
	Referrers      []subjectVersion `json:"referrers"`
	OtherReferrers int              `json:"otherReferrers"`
	// Topic is the topic that the subject is named after, and TopicExists whether that is known to exist.
	Topic       string `json:"topic,omitempty"`
	TopicExists bool   `json:"topicExists"`
	ParseError  string `json:"parseError,omitempty"`

	Source   source `json:"-"`
	Choice   *field `json:"-"`
	Previous int32  `json:"-"`
	Deletion string `json:"-"`
	MayAlter bool   `json:"-"`
}

type subjectVersion struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

func showVersion(q *request) (*page, error) {
	p, s, err := subjectPage(q, "Schema")
	if err != nil {
		return nil, err
	}
	v, err := s.selected(q, "version", s.latest)
	if err != nil {
		return nil, err
	}
	topic, _ := schemas.TopicOf(s.name)
	config, configErr := q.schemas.Config(q.ctx, q.user, s.name, true)
	mode, modeErr := q.schemas.Mode(q.ctx, q.user, s.name, true)
	referrers, hidden, err := q.schemas.Referrers(q.ctx, q.user, s.name, v.Version)
	if err = cmp.Or(configErr, modeErr, err); err != nil {
		return nil, err
	}
	d := &versionView{Subject: s.name, Version: v.Version, ID: v.ID, Type: v.Type, Text: v.Text, Deleted: v.Deleted, Level: config.Level, Mode: mode,
		Metadata: v.Metadata, RuleSet: v.RuleSet, References: []schemas.Reference{}, Referrers: []subjectVersion{}, Topic: topic,
		Source: sourceOf(v.Type, v.Text), Choice: s.choice("version", "Version", v), Previous: s.before(v).Version,
		Deletion: s.deletion(q, v), MayAlter: q.may(registry.Permission(q.user, access.AlterConfigs, s.name))}
	for _, r := range v.References {
		r.Subject = schemas.Within(v.Context(), r.Subject)
		d.References = append(d.References, r)
	}
	for _, r := range referrers[:min(len(referrers), pageRows)] {
		d.Referrers = append(d.Referrers, subjectVersion{r.Subject, r.Version})
	}
	d.OtherReferrers = hidden + len(referrers) - len(d.Referrers)
	if _, err := q.schemas.Parse(v); err != nil {
		d.ParseError = err.Error()
	}
	if k, err := q.admin(); err == nil && d.Topic != "" {
		topics, err := k.Admin.ListTopics(q.ctx, d.Topic)
		d.TopicExists = err == nil && topics.Has(d.Topic)
	}
	p.Template, p.Data = "schema", d
	return p, nil
}

// downloadSchema sends a version's text as it is stored.
func downloadSchema(q *request) (*page, error) {
	_, s, err := subjectPage(q, "")
	if err != nil {
		return nil, err
	}
	v, err := s.selected(q, "version", s.latest)
	if err != nil {
		return nil, err
	}
	extension := cmp.Or(map[schema.Type]string{schema.Avro: "avsc", schema.Protobuf: "proto"}[v.Type], "json")
	name := fmt.Sprintf("%s-v%d.%s", text(s.name), v.Version, extension)
	q.w.Header().Set("Content-Type", "application/octet-stream")
	q.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	q.w.Write([]byte(v.Text))
	return nil, nil
}

type versionsCompared struct {
	Subject string      `json:"subject"`
	Diff    *comparison `json:"diff,omitempty"`
	From    *field      `json:"-"`
	To      *field      `json:"-"`
}

func compareVersions(q *request) (*page, error) {
	p, s, err := subjectPage(q, "Compare versions")
	if err != nil {
		return nil, err
	}
	to, toErr := s.selected(q, "to", s.latest)
	earlier := s.before(to)
	if earlier.Version == to.Version && len(s.versions) > 1 && !q.query.Has("from") { // the first has none before it
		to = s.versions[1]
	}
	from, err := s.selected(q, "from", earlier)
	if err = cmp.Or(toErr, err); err != nil {
		return nil, err
	}
	d := &versionsCompared{Subject: s.name, From: s.choice("from", "From", from), To: s.choice("to", "To", to)}
	if len(s.versions) > 1 {
		d.Diff = compare(sideOf(from), sideOf(to))
	}
	p.Template, p.Data = "schema-compare", d
	return p, nil
}
