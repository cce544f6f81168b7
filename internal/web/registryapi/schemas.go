package registryapi

import (
	"slices"
	"strings"

	"millrace/internal/registry"
	"millrace/internal/schema"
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
	Deleted    bool                `json:"deleted,omitempty"`
	Subjects   []string            `json:"subjects,omitzero"`
	MaxID      int32               `json:"maxId,omitempty"`
}

func (c *call) acceptsNewFields() bool {
	return c.request.Header.Get("Confluent-Accept-Unknown-Properties") != ""
}

// render applies the parameter format, if the schema's type has that format.
func (c *call) render(r registry.Registered) (*schemaBody, error) {
	b := &schemaBody{References: r.References, Metadata: r.Metadata, RuleSet: r.RuleSet, Text: r.Text, Deleted: r.Deleted}
	if r.Subject != "" {
		b.Subject, b.Version, b.ID = r.Subject, r.Version, &r.ID
	}
	if r.Type != schema.Avro {
		b.Type = r.Type
	}
	if c.acceptsNewFields() {
		b.GUID = r.GUID.String()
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

func (c *call) byID() (r registry.Registered, b *schemaBody, err error) {
	id, err := c.id()
	if err == nil {
		r, err = c.registry.ByID(c.ctx, id, c.subject())
	}
	if err == nil {
		b, err = c.render(r)
	}
	return r, b, err
}

func getByID(c *call) (any, error) {
	r, b, err := c.byID()
	if err == nil && c.flag("fetchMaxId") {
		b.MaxID = c.registry.HighestID(c.ctx, r.Context())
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

func (c *call) byGUID() ([]registry.Registered, error) {
	guid, _ := schemas.ParseGUID(c.request.PathValue("guid")) // no schema has the zero GUID
	return c.registry.ByGUID(c.ctx, guid)
}

func getByGUID(c *call) (any, error) {
	found, err := c.byGUID()
	if err != nil {
		return nil, err
	}
	b, err := c.render(found[0])
	if err == nil {
		b.GUID = found[0].GUID.String()
	}
	return b, err
}

func listIDsOfGUID(c *call) (any, error) {
	found, err := c.byGUID()
	var list []object
	for _, r := range found {
		list = append(list, object{"context": r.Context(), "id": r.ID})
	}
	return list, err
}

// list applies the parameters subjectPrefix, deleted and deletedOnly. Without a context or a prefix, it covers all contexts.
func (c *call) list(latestOnly bool) []registry.Registered {
	prefix := c.query.Get("subjectPrefix")
	if prefix == "" && c.request.PathValue("context") == "" {
		prefix = registry.AllContexts
	} else if !strings.HasPrefix(prefix, registry.AllContexts) {
		prefix = schemas.Within(c.context(), prefix)
	}
	return c.registry.List(c.ctx, c.user, registry.Filter{Prefix: prefix, Deleted: c.flag("deleted") || c.flag("deletedOnly"), LatestOnly: latestOnly})
}

func listSchemas(c *call) (any, error) {
	var list []*schemaBody
	for _, r := range c.list(c.flag("latestOnly")) {
		b, err := c.render(r)
		if err != nil {
			return nil, err
		}
		list = append(list, b)
	}
	return page(c, list)
}

func listContexts(c *call) (any, error) { return page(c, c.registry.Contexts(c.ctx)) }

func deleteContext(c *call) (any, error) {
	return noContent{}, c.registry.DeleteContext(c.ctx, c.user, c.context())
}
