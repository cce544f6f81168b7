package registryapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/system/textfile"
	"millrace/node/schemas"
)

// maxBodyBytes leaves room for the escapes in the largest schema.
const maxBodyBytes = 4 * schema.MaxBytes

// call is one request.
type call struct {
	ctx      context.Context
	registry *registry.Service
	user     endpoint.User
	request  *http.Request
	query    url.Values
	lease    schema.Lease
}

// checkParameters refuses the parameters of Confluent's API whose features are missing here.
func (c *call) checkParameters() error {
	if strings.Contains(c.request.Pattern, "/associations/") { // serializers need its 404
		return nil
	}
	for _, name := range []string{"findTags", "resourceType", "associationType", "lifecycle"} {
		if c.query.Get(name) != "" {
			return unsupported("The parameter " + name)
		}
	}
	if strings.EqualFold(c.query.Get("format"), "ignore_extensions") {
		return unsupported("The format ignore_extensions")
	}
	return nil
}

// flag ignores case: Python clients send "True".
func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

// context returns the context in the path, which may be written "x", ".x" or ":.x:".
func (c *call) context() string {
	return "." + strings.TrimPrefix(strings.Trim(c.request.PathValue("context"), ":"), ".")
}

// subject returns the subject in the path or the query. Without one, it stands for the context.
func (c *call) subject() string {
	return schemas.Within(c.context(), cmp.Or(c.request.PathValue("subject"), c.query.Get("subject")))
}

func (c *call) id() (int32, error) {
	id, err := strconv.ParseInt(c.request.PathValue("id"), 10, 32)
	if err != nil {
		return 0, plainError(http.StatusNotFound)
	}
	return int32(id), nil
}

// version returns 0 if the path has none.
func (c *call) version() (int32, error) {
	text := c.request.PathValue("version")
	n, err := strconv.ParseInt(text, 10, 32)
	switch {
	case text == "":
		return 0, nil
	case strings.EqualFold(text, "latest") || n == -1:
		return registry.Latest, nil
	case err != nil || n < 1:
		return 0, invalid(int(schemas.InvalidVersion),
			`The specified version '%s' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`, text)
	}
	return int32(n), nil
}

// page applies the parameters offset and limit. A negative limit means none.
func page[T any](c *call, list []T) ([]T, error) {
	offset, offsetErr := strconv.Atoi(cmp.Or(c.query.Get("offset"), "0"))
	limit, limitErr := strconv.Atoi(cmp.Or(c.query.Get("limit"), "-1"))
	if offsetErr != nil || limitErr != nil || offset < 0 {
		return nil, invalid(http.StatusUnprocessableEntity, "The parameters offset and limit must be whole numbers, and offset at least 0.")
	}
	list = list[min(offset, len(list)):]
	if limit >= 0 {
		list = list[:min(limit, len(list))]
	}
	return append([]T{}, list...), nil
}

// readBody decodes the request's JSON.
func (c *call) readBody(into any) error {
	mediaType, _, _ := strings.Cut(strings.ToLower(c.request.Header.Get("Content-Type")), ";")
	if t := strings.TrimSpace(mediaType); t != "" && t != "application/octet-stream" && !slices.Contains(mediaTypes[:], t) {
		return plainError(http.StatusUnsupportedMediaType)
	}
	body, err := io.ReadAll(io.LimitReader(c.request.Body, maxBodyBytes+1))
	if _, limited := errors.AsType[*http.MaxBytesError](err); limited || len(body) > maxBodyBytes {
		return invalid(int(schemas.SchemaTooLarge), "The request is too large: a schema has at most %d bytes.", schema.MaxBytes)
	}
	if err := c.lease.Await(c.ctx, schema.ParsedBytesPerByte*len(body)); err != nil {
		return err
	}
	if err == nil {
		body, err = textfile.Decode(body)
	}
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	return bodyError(err)
}

func bodyError(err error) error {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return invalid(http.StatusUnprocessableEntity, "Invalid request: %s cannot be a JSON %s.", cmp.Or(e.Field, "the body"), e.Value)
	} else if err != nil {
		return &registry.Error{Status: http.StatusBadRequest, Code: http.StatusBadRequest, Message: "Invalid request body: " + err.Error()}
	}
	return nil
}

// counting recognizes Confluent's clients that do not count as the schema that they send.
func (c *call) counting() registry.Counting {
	language, _, _ := strings.Cut(c.request.Header.Get("Confluent-Client-Version"), "/")
	switch language {
	case "go":
		return registry.WithEntries
	case "javascript":
		return registry.WithoutEntries
	}
	return registry.AsDeclared
}

func (c *call) registration() (registry.Registration, error) {
	var body struct {
		Schema            *string             `json:"schema"`
		SchemaType        string              `json:"schemaType"`
		References        []schemas.Reference `json:"references"`
		Metadata, RuleSet schemas.Document
		ID, Version       int32
		GUID              string
		MixedIndexes      bool

		SchemaTagsToAdd, SchemaTagsToRemove []json.RawMessage
		PropagateSchemaTags                 bool
	}
	if err := c.readBody(&body); err != nil {
		return registry.Registration{}, err
	}
	r := registry.Registration{
		Type: schema.Type(cmp.Or(body.SchemaType, schemas.Avro)), References: body.References,
		Metadata: body.Metadata, RuleSet: body.RuleSet, ID: body.ID, Version: body.Version, Normalize: c.flag("normalize"),
		Details: c.acceptsNewFields(), Counting: c.counting(), ReuseDeletedID: c.flag("reuseDeletedId"), MixedIndexes: body.MixedIndexes,
	}
	var validGUID bool
	r.GUID, validGUID = schemas.ParseGUID(body.GUID)
	switch {
	case len(body.SchemaTagsToAdd)+len(body.SchemaTagsToRemove) > 0 || body.PropagateSchemaTags:
		return r, unsupported("Adding, removing or propagating tags")
	case body.GUID != "" && !validGUID:
		return r, invalid(http.StatusUnprocessableEntity, "Invalid guid %.40q: it must be a UUID.", body.GUID)
	case r.ID <= 0 && r.Type != schema.Avro && r.Type != schema.Protobuf && r.Type != schema.JSON:
		return r, invalid(http.StatusUnprocessableEntity, "Invalid schemaType %.40q: use AVRO, PROTOBUF or JSON.", r.Type)
	case body.Schema != nil:
		r.Text = *body.Schema
	case r.Metadata+r.RuleSet == "" && r.Version == 0:
		return r, invalid(http.StatusUnprocessableEntity, `The field "schema" is required. It holds the schema's text as a string.`)
	}
	if len(r.References) == 0 {
		return r, nil
	}
	size := c.registry.SourceBytes(c.subject(), r) + len(r.Metadata) + len(r.RuleSet)
	return r, c.lease.Await(c.ctx, schema.ParsedBytesPerByte*size)
}
