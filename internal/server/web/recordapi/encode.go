package recordapi

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/node/schemas"
)

// requestedSchema returns the schema that a parameter selects, or nil if it is absent.
func (c *call) requestedSchema(p serde.Part, parameter string) (*serde.Schema, error) {
	text := c.query.Get(parameter)
	if !c.query.Has(parameter) {
		return nil, nil
	}
	if text == "latest" {
		latest, err := c.registry.Version(c.Context(), c.user, p.Subject(c.topic), registry.Latest)
		if err != nil {
			return nil, schemaError("the latest schema of "+p.Subject(c.topic), err)
		}
		return c.FindSchema(p, schemas.Ref{ID: latest.ID}, latest.Context())
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return nil, invalid("%s must be latest or a schema id, not %.100q", parameter, text)
	}
	return c.FindSchema(p, schemas.Ref{ID: int32(id)}, "")
}

// FindSchema implements serde.PageSchemas.
func (c *call) FindSchema(p serde.Part, ref schemas.Ref, wanted string) (*serde.Schema, error) {
	s, err := c.decoder.Find(c.Context(), c.topic, p, ref)
	if err != nil {
		c.decoder.Reset() // it may be registered before the next line of a stream
		return nil, schemaError(fmt.Sprintf("schema %v", ref), err)
	}
	if !ref.ByGUID && wanted != "" && wanted != s.Context {
		return nil, malformed("the %s has schema %v of the context %.100q, but in this topic that id means a schema of %q; register it under %.300s",
			p, ref, wanted, s.Context, schemas.Qualify(wanted, p.Subject(c.topic)))
	}
	return &s, nil
}

// schemaError keeps 404 for a missing topic or partition.
func schemaError(what string, err error) error {
	f := explain(err)
	if f.Status == 404 {
		return malformed("%s: %s", what, f.Message)
	}
	return refuse(f.Status, "%s: %s", what, f.Message)
}

// RequestedSchema implements serde.PageSchemas.
func (w *writer) RequestedSchema(p serde.Part) *serde.Schema { return w.requested[p] }

// checkUnverified refuses bytes whose meaning at the source is unknown, if the topic's readers would decode them.
// Others pass, since binary data can begin like an id.
func (w *writer) checkUnverified(r *kgo.Record, p *serde.PagePart) error {
	if !p.Unverified {
		return nil
	}
	r.Topic = w.topic
	d, err := w.decoder.Decode(w.Context(), r, p.Part, schema.Options{})
	if errors.Is(err, serde.ErrUnconfirmed) || errors.Is(err, schema.ErrBusy) {
		return schemaError(fmt.Sprintf("schema %v", d.Frame.Ref), err)
	}
	if err != nil || d.Schema.Guessed {
		return nil
	}
	return malformed("the %s has schema %v, which could not be looked up for its page and may be another one here; "+
		"get the page again, or omit unverified_schema to write the bytes as they are", p.Part, d.Frame.Ref)
}

// EncodePart implements serde.PageSchemas.
func (w *writer) EncodePart(s *serde.Schema, p *serde.PagePart) ([]byte, error) {
	o := schema.Options{Message: p.Message}
	if p.Part == serde.Value {
		o.Message = cmp.Or(p.Message, w.message)
	}
	if o.Message != "" && s.Type() != schema.Protobuf {
		return nil, malformed("only Protobuf has messages, but schema %d is %s", s.ID, s.Type())
	}
	if s.Type() == schema.JSON && w.Context().Err() != nil { // its patterns can take seconds for each record
		return nil, w.Context().Err()
	}
	data, err := p.AppendPayload(rest.NewFrame(s.ID, p.JSON), s.Schema, o)
	if err != nil {
		return nil, mismatch(s, p.Part, err)
	}
	// The hold covers the JSON, but not the defaults.
	return data, w.hold.Adopt(len(data) - len(p.Text()))
}

// encodeText is EncodePart for a key or value that is no part of a line.
func (w *writer) encodeText(s *serde.Schema, p serde.Part, text []byte) (data []byte, _ error) {
	parsed := false
	err := rest.ParseJSON(w.hold, text, func(v document.Value) (err error) {
		parsed = true
		data, err = w.EncodePart(s, &serde.PagePart{Part: p, JSON: v})
		return err
	})
	if parsed || errors.Is(err, memory.ErrBusy) {
		return data, err
	}
	return nil, mismatch(s, p, err)
}

func mismatch(s *serde.Schema, p serde.Part, cause error) error {
	return malformed("the %s does not match schema %d: %v", p, s.ID, cause)
}
