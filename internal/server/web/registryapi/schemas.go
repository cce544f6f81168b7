package registryapi

import (
	"slices"
	"strings"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

type schemaBody struct {
	Subject    string              `json:"subject,omitempty"`
	Version    int32               `json:"version,omitempty"`
	ID         *int32              `json:"id,omitempty"`
	GUID       string              `json:"guid,omitempty"`
	Type       schema.Type         `json:"schemaType,omitempty"`
	References []schemas.Reference `json:"references,omitempty"`
	Metadata   schemas.Document    `json:"metadata,omitempty"`
	RuleSet    schemas.Document    `json:"ruleSet,omitempty"`
	Text       string              `json:"schema"`
	Timestamp  int64               `json:"ts,omitempty"`
	Aliases    []string            `json:"aliases,omitempty"`
	Deleted    *bool               `json:"deleted,omitempty"`
	Subjects   []string            `json:"subjects,omitzero"`
	MaxID      int32               `json:"maxId,omitempty"`

	MixedIndexes bool `json:"mixedIndexes,omitempty"`
}

// acceptsNewFields also looks for the header of the Python client, which sends the other one only with a body.
func (c *call) acceptsNewFields() bool {
	return c.request.Header.Get("Confluent-Accept-Unknown-Properties") != "" || c.request.Header.Get("Confluent-Client-Version") != ""
}

// render applies the parameter format, if the schema's type has that format.
func (c *call) render(r registry.Registered) (*schemaBody, error) {
	b := &schemaBody{References: r.References, Metadata: r.Metadata, RuleSet: r.RuleSet, Text: r.Text, Aliases: r.Aliases}
	if r.Deleted || c.acceptsNewFields() {
		b.Deleted = &r.Deleted
	}
	if r.Subject != "" {
		b.Subject, b.Version, b.ID = r.Subject, r.Version, &r.ID
	}
	if r.Type != schema.Avro {
		b.Type = r.Type
	}
	if c.acceptsNewFields() {
		b.GUID, b.Timestamp = r.GUID.String(), r.Timestamp
		b.MixedIndexes = c.registry.MixedIndexes(r)
	}
	if c.query.Get("referenceFormat") == "qualified" {
		b.References = qualifiedReferences(r)
	}
	if format := c.query.Get("format"); format != "" {
		parsed, err := c.registry.Parse(r)
		if err != nil {
			return nil, err
		}
		if text, ok := parsed.Format(strings.ToLower(format)); ok {
			b.Text = text
		}
	}
	return b, nil
}

func qualifiedReferences(r registry.Registered) []schemas.Reference {
	list := slices.Clone(r.References)
	for i, reference := range list {
		if !strings.HasPrefix(reference.Subject, ":.") {
			list[i].Subject = schemas.Qualify(r.Context(), reference.Subject)
		}
	}
	return list
}

func (c *call) byID() (registry.Registered, *schemaBody, error) {
	id, err := c.id()
	if err != nil {
		return registry.Registered{}, nil, err
	}
	return c.resolve(schemas.Ref{ID: id})
}

func (c *call) resolve(ref schemas.Ref) (registry.Registered, *schemaBody, error) {
	r, err := c.registry.Resolve(c.ctx, c.user, c.subject(), ref)
	if err != nil {
		return r, nil, err
	}
	if !c.acceptsNewFields() {
		r.Subject, r.Deleted = "", false
	}
	b, err := c.render(r)
	return r, b, err
}

func getByID(c *call) (any, error) {
	r, b, err := c.byID()
	if err == nil && c.flag("fetchMaxId") {
		b.MaxID, err = c.registry.HighestID(c.ctx, r.Context())
	}
	if err == nil && c.flag("includeSubjects") {
		b.Subjects, err = c.subjectsOfID()
	}
	return b, err
}

func getTextByID(c *call) (any, error) {
	_, b, err := c.byID()
	if err != nil {
		return nil, err
	}
	return rawText(b.Text), nil
}

func (c *call) uses() ([]registry.Registered, error) {
	id, err := c.id()
	if err != nil {
		return nil, err
	}
	return c.registry.Uses(c.ctx, c.user, id, c.subject(), c.flag("deleted"))
}

func (c *call) subjectsOfID() ([]string, error) {
	uses, err := c.uses()
	names := []string{}
	for _, r := range uses {
		names = append(names, r.Subject)
	}
	return slices.Compact(names), err
}

func listSubjectsOfID(c *call) (any, error) {
	names, err := c.subjectsOfID()
	if err != nil {
		return nil, err
	}
	return page(c, names)
}

func listVersionsOfID(c *call) (any, error) {
	uses, err := c.uses()
	if err != nil {
		return nil, err
	}
	var list []object
	for _, r := range uses {
		list = append(list, object{"subject": r.Subject, "version": r.Version})
	}
	return page(c, list)
}

func (c *call) guid() schemas.GUID {
	guid, _ := schemas.ParseGUID(c.request.PathValue("guid")) // no schema has the zero GUID
	return guid
}

// getByGUID returns the GUID that was asked for, of the several that a schema may have.
func getByGUID(c *call) (any, error) {
	_, b, err := c.resolve(schemas.Ref{GUID: c.guid(), ByGUID: true})
	if err == nil {
		b.GUID = c.guid().String()
	}
	return b, err
}

func listIDsOfGUID(c *call) (any, error) {
	found, err := c.registry.WithGUID(c.ctx, c.user, c.guid())
	var list []object
	for _, r := range found {
		list = append(list, object{"context": r.Context(), "id": r.ID})
	}
	return list, err
}

// list applies the parameters subjectPrefix, deleted and deletedOnly. Without a context or a prefix, it covers all contexts.
func (c *call) list(f registry.Filter) ([]registry.Registered, error) {
	prefix := c.query.Get("subjectPrefix")
	// Older clients send an empty prefix for none. For the newer ones it is that of the default context.
	given := prefix != "" || (c.query.Has("subjectPrefix") && c.acceptsNewFields())
	if !given && c.request.PathValue("context") == "" {
		prefix = registry.AllContexts
	} else if !strings.HasPrefix(prefix, registry.AllContexts) {
		prefix = schemas.Within(c.context(), prefix)
	}
	f.Prefix, f.Deleted = prefix, c.flag("deleted") || c.flag("deletedOnly")
	return c.registry.List(c.ctx, c.user, f)
}

func listSchemas(c *call) (any, error) {
	f := registry.Filter{LatestOnly: c.flag("latestOnly"), Aliases: c.flag("aliases"), RuleType: c.query.Get("ruleType")}
	versions, err := c.list(f)
	if err != nil {
		return nil, err
	}
	versions = slices.DeleteFunc(versions, func(r registry.Registered) bool { return c.flag("deletedOnly") && !r.Deleted })
	versions, err = page(c, versions)
	if err != nil {
		return nil, err
	}
	const copies = 3 // while the response is encoded
	size := 0
	for _, r := range versions {
		size += copies * (len(r.Text) + len(r.Metadata) + len(r.RuleSet))
	}
	if err := c.lease.Await(c.ctx, size); err != nil {
		return nil, err
	}
	list := make([]*schemaBody, len(versions))
	for i, r := range versions {
		if list[i], err = c.render(r); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func listContexts(c *call) (any, error) {
	names, err := c.registry.Contexts(c.ctx, c.user)
	if err != nil {
		return nil, err
	}
	return page(c, slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, c.query.Get("contextPrefix"))
	}))
}

func deleteContext(c *call) (any, error) {
	return noContent{}, c.registry.DeleteContext(c.ctx, c.user, c.context())
}
