package registryapi

import (
	"cmp"
	"net/http"
	"slices"

	"millrace/internal/format/registry"
	"millrace/node/schemas"
)

// listSubjects lists in the order of registration, as Karapace does. Pages, and the list for Confluent's newer
// clients, are by name, which is the same on all brokers.
func listSubjects(c *call) (any, error) {
	versions, err := c.list(registry.Filter{})
	if err != nil {
		return nil, err
	}
	if !c.query.Has("offset") && !c.query.Has("limit") && !c.acceptsNewFields() {
		slices.SortStableFunc(versions, func(a, b registry.Registered) int { return cmp.Compare(a.Offset, b.Offset) })
	}
	var names []string
	live := map[string]bool{}
	for _, r := range versions {
		if _, listed := live[r.Subject]; !listed {
			names = append(names, r.Subject)
		}
		live[r.Subject] = live[r.Subject] || !r.Deleted
	}
	if c.flag("deletedOnly") {
		names = slices.DeleteFunc(names, func(name string) bool { return live[name] })
	}
	return page(c, names)
}

func listVersions(c *call) (any, error) {
	only, negative := c.flag("deletedOnly"), c.flag("deletedAsNegative")
	versions, err := c.registry.Versions(c.ctx, c.user, c.subject(), only || negative || c.flag("deleted"))
	if err != nil {
		return nil, err
	}
	var numbers []int32
	for _, r := range versions {
		if r.Deleted && negative {
			numbers = append(numbers, -r.Version)
		} else if r.Deleted || !only || negative {
			numbers = append(numbers, r.Version)
		}
	}
	return page(c, numbers)
}

// inAnyContext tries the request's subject and then its namesakes, for clients whose URL names no context.
func (c *call) inAnyContext(find func(subject string) (registry.Registered, error)) (registry.Registered, error) {
	r, err := find(c.subject())
	if err == nil || hasCode(err, http.StatusServiceUnavailable) { // the subject may exist
		return r, err
	}
	for _, subject := range c.registry.Namesakes(c.subject()) {
		if other, err := find(subject); err == nil {
			return other, nil
		}
	}
	return r, err
}

func (c *call) byVersion() (*schemaBody, error) {
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	r, err := c.inAnyContext(func(subject string) (registry.Registered, error) {
		return c.registry.FindVersion(c.ctx, c.user, subject, version, c.flag("deleted"))
	})
	if err != nil {
		return nil, err
	}
	if version == registry.Latest { // use.latest.version
		c.registry.NoteCounting(c.user, r, c.counting())
	}
	return c.render(r)
}

func getVersion(c *call) (any, error) { return c.byVersion() }

func getVersionText(c *call) (any, error) {
	b, err := c.byVersion()
	if err != nil {
		return nil, err
	}
	return rawText(b.Text), nil
}

func getByMetadata(c *call) (any, error) {
	keys, values := c.query["key"], c.query["value"]
	if len(keys) != len(values) {
		return nil, invalid(http.StatusUnprocessableEntity, "Each parameter key needs a parameter value.")
	}
	versions, err := c.registry.Versions(c.ctx, c.user, c.subject(), c.flag("deleted"))
	if err != nil {
		return nil, err
	}
	for _, r := range slices.Backward(versions) {
		if slices.EqualFunc(keys, values, func(key, want string) bool {
			value, ok := r.Metadata.Property(key)
			return ok && value == want
		}) {
			return c.render(r)
		}
	}
	return nil, &registry.Error{Status: http.StatusNotFound, Code: int(schemas.SchemaNotFound), Message: "Schema not found"}
}

func listReferrers(c *call) (any, error) {
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	ids, err := c.registry.ReferencedBy(c.ctx, c.user, c.subject(), version, c.flag("deleted"))
	if err != nil {
		return nil, err
	}
	return page(c, ids)
}

func register(c *call) (any, error) {
	request, err := c.registration()
	if err != nil {
		return nil, err
	}
	r, err := c.registry.Register(c.ctx, c.user, c.subject(), request)
	if err != nil {
		return nil, err
	}
	c.registry.NoteCounting(c.user, r, request.Counting)
	if c.acceptsNewFields() {
		return c.render(r)
	}
	return object{"id": r.ID}, nil
}

func lookUp(c *call) (any, error) {
	request, err := c.registration()
	if err != nil {
		return nil, err
	}
	r, err := c.inAnyContext(func(subject string) (registry.Registered, error) {
		return c.registry.Lookup(c.ctx, c.user, subject, request, c.flag("deleted"))
	})
	if err != nil {
		return nil, err
	}
	return c.render(r)
}

func checkCompatibility(c *call) (any, error) {
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	request, err := c.registration()
	if err != nil {
		return nil, err
	}
	reasons, err := c.registry.Check(c.ctx, c.user, c.subject(), version, request, c.flag("verbose"))
	if hasCode(err, schemas.InvalidSchema) && c.flag("verbose") && c.acceptsNewFields() {
		reasons, err = []string{"Invalid schema: " + err.Error()}, nil
	}
	result := object{"is_compatible": len(reasons) == 0}
	if len(reasons) > 0 || c.flag("verbose") {
		result["messages"] = append([]string{}, reasons...)
	}
	return result, err
}

func deleteSubject(c *call) (any, error) {
	return c.registry.DeleteSubject(c.ctx, c.user, c.subject(), c.flag("permanent"))
}

func deleteVersion(c *call) (any, error) {
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	return c.registry.DeleteVersion(c.ctx, c.user, c.subject(), version, c.flag("permanent"))
}
