package console

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/format/registry"
	"millrace/node/access"
	"millrace/node/schemas"
)

// levelForm returns the form that selects a compatibility level.
func levelForm(current schemas.Level, cancel string) *form {
	return &form{Submit: "Set compatibility", Cancel: cancel, Fields: []*field{{Name: "level", Label: "Compatibility level", Type: "radio", Value: string(current),
		Shows: true, Hint: "A level applies to later registrations. Existing versions are not checked again.",
		Options: []option{
			{string(schemas.Backward), "BACKWARD: the new schema reads data of the latest version"},
			{string(schemas.BackwardTransitive), "BACKWARD_TRANSITIVE: it reads data of every version"},
			{string(schemas.Forward), "FORWARD: the latest version reads data of the new schema"},
			{string(schemas.ForwardTransitive), "FORWARD_TRANSITIVE: every version reads its data"},
			{string(schemas.Full), "FULL: both directions, with the latest version"},
			{string(schemas.FullTransitive), "FULL_TRANSITIVE: both directions, with every version"},
			{string(schemas.None), "NONE: any change is accepted"},
		}}}}
}

func setDefaultLevel(q *request) (*page, error) {
	if err := q.requireOnCluster(access.Alter); err != nil {
		return nil, err
	}
	config, err := q.schemas.Config(q.ctx, q.user, "", true)
	if err != nil {
		return nil, err
	}
	f := levelForm(config.Level, link("schemas"))
	f.Text = []string{"This level applies to every subject that has none of its own."}
	if q.submitted(f) && f.succeeded(q.schemas.SetConfig(q.ctx, q.user, "", schemas.Config{Level: schemas.Level(f.value("level"))})) {
		return q.done(f.Cancel, "The default compatibility is now %s.", f.value("level"))
	}
	return f.show(&page{Section: "Schemas", Title: "Default compatibility", Crumbs: []anchor{{Label: "Schemas", URL: f.Cancel}}})
}

func setSubjectLevel(q *request) (*page, error) {
	p, s, err := subjectPage(q, "")
	if err == nil {
		err = q.require(registry.Permission(q.user, access.AlterConfigs, s.name))
	}
	if err != nil {
		return nil, err
	}
	own, err := q.schemas.Config(q.ctx, q.user, s.name, false)
	if err != nil && !notRegistered(err) {
		return nil, err
	}
	q.shows("Latest version", versionsText(s.latest))
	f := levelForm(own.Level, link("schemas", s.name))
	// The registry removes a subject's settings only all together.
	in := f.Field("level")
	if own.Level == "" || own == (schemas.Config{Level: own.Level}) {
		in.Options = slices.Insert(in.Options, 0, option{"", "Follow the default"})
	}
	if q.submitted(f) {
		level := schemas.Level(f.value("level"))
		switch err = nil; {
		case level != "":
			err = q.schemas.SetConfig(q.ctx, q.user, s.name, schemas.Config{Level: level})
		case own.Level != "":
			_, _, err = q.schemas.DeleteConfig(q.ctx, q.user, s.name)
		}
		if f.succeeded(err) {
			if level == "" {
				return q.done(f.Cancel, "Subject %s follows the default compatibility.", s.name)
			}
			return q.done(f.Cancel, "The compatibility of %s is now %s.", s.name, level)
		}
	}
	return f.show(p.below("Compatibility", f.Cancel))
}

// deleteSchema deletes the version in the address, or the whole subject. What is soft-deleted already is deleted permanently.
func deleteSchema(q *request) (*page, error) {
	p, s, err := subjectPage(q, "")
	if err != nil {
		return nil, err
	}
	v, err := s.selected(q, "version", s.latest)
	if err == nil {
		err = q.require(s.deletionNeeds(q, v))
	}
	if err != nil {
		return nil, err
	}
	whole := !q.query.Has("version")
	f, what := deletionForm(s, v, whole)
	p = p.below(f.Submit, f.Cancel)
	if whole {
		q.shows("Versions", versionsText(s.versions...))
	} else {
		q.shows("Version", versionsText(v))
	}
	if !q.confirmed(f, s.name) {
		return f.show(p)
	}
	// The form says which deletion it means, so that a program's repeated request does not make a soft one permanent.
	permanent := f.value("permanent") != ""
	if whole {
		_, err = q.schemas.DeleteSubject(q.ctx, q.user, s.name, permanent)
	} else {
		_, err = q.schemas.DeleteVersion(q.ctx, q.user, s.name, v.Version, permanent)
	}
	if !f.succeeded(err) {
		return f.show(p)
	}
	next := f.Cancel
	if whole || len(s.versions) == 1 {
		next = link("schemas")
	}
	if permanent {
		return q.done(next, "Permanently deleted %s.", what)
	}
	return q.done(next, "Deleted %s.", what)
}

// versionsText describes versions as a fact. The ID tells a version from a later one with the same number.
func versionsText(versions ...registry.Registered) string {
	texts := make([]string, len(versions))
	for i, v := range versions {
		texts[i] = fmt.Sprintf("%d with ID %d", v.Version, v.ID)
		if v.Deleted {
			texts[i] += " (deleted)"
		}
	}
	return strings.Join(texts, ", ")
}

// deletionForm returns the form of deleteSchema, and what it deletes in words.
func deletionForm(s *subject, v registry.Registered, whole bool) (f *form, what string) {
	f = &form{Danger: true, Cancel: link("schemas", s.name), Fields: []*field{{Name: "permanent", Type: "hidden"}, confirmation(s.name)}}
	f.Submit, what = "Delete subject", "subject "+s.name
	if !whole {
		f.Submit, what = fmt.Sprintf("Delete version %d", v.Version), fmt.Sprintf("version %d of %s", v.Version, s.name)
	}
	f.Text = []string{"This soft-deletes " + what + ". Consumers can still look up schemas by their IDs, so existing records stay readable. " +
		"Serializers that do not register schemas themselves can no longer use what is deleted."}
	if v.Deleted {
		f.Submit, f.Field("permanent").Value = f.Submit+" permanently", "on"
		f.Text = []string{"This removes " + what + " for good. Records that were written with it can no longer be decoded, unless another version has the same schema ID."}
	}
	return f, what
}
