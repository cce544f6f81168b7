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
		return c.findSchema(p, schemas.Ref{ID: latest.ID}, latest.Context())
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return nil, invalid("%s must be latest or a schema id, not %.100q", parameter, text)
	}
	return c.findSchema(p, schemas.Ref{ID: int32(id)}, "")
}

// findSchema returns the schema that the topic's readers will use. An id must be of the wanted context, unless that is "".
func (c *call) findSchema(p serde.Part, ref schemas.Ref, wanted string) (*serde.Schema, error) {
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

// setPart sets the key or value of a record that has its headers. The original bytes are used unless their JSON has been edited.
func (w *writer) setPart(r *kgo.Record, p *linePart) error {
	if p.format != "" {
		return setFormatted(r, p)
	}
	if p.original != nil {
		p.Set(r, p.original)
		if unchanged, err := w.showsOriginal(r, p); unchanged || err != nil {
			return err
		}
	}
	var data []byte
	var err error
	switch s := w.requested[p.Part]; {
	case serde.IsNull(p.json):
	case p.id != nil:
		if s, err = w.findSchema(p.Part, schemas.Ref{ID: *p.id}, p.context); err != nil {
			return err
		}
		fallthrough
	case s != nil:
		p.DropSchemaHeader(r)
		data, err = w.encode(s, p)
	case p.message != "":
		err = malformed("the %s has a message, but no schema", p.Part)
	default:
		data, err = parseData(p.json)
	}
	p.Set(r, data)
	return err
}

// checkUnverified refuses bytes whose meaning at the source is unknown, if the topic's readers would decode them.
// Others pass, since binary data can begin like an id.
func (w *writer) checkUnverified(r *kgo.Record, p *linePart) error {
	if !p.unverified {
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

// showsOriginal reports whether a line's JSON is what the topic's readers get from the bytes that the record has.
func (w *writer) showsOriginal(r *kgo.Record, p *linePart) (bool, error) {
	if p.id == nil {
		return w.requested[p.Part] == nil && p.text() != nil && serde.SameJSON(p.text(), p.original), nil
	}
	frame, ok := p.Frame(r)
	if !ok {
		return false, nil
	}
	s, err := w.findSchema(p.Part, frame.Ref, p.context)
	if err != nil {
		return false, err
	}
	d, err := s.DecodeFrame(frame, schema.Options{})
	sameSchema := s.ID == *p.id || (frame.Ref.ByGUID && s.Context != p.context)
	return err == nil && sameSchema && d.Message == p.message && d.Shows(p.text(), schema.Options{}), nil
}

// setFormatted restores a part that a page has decoded with a format. An edit is refused, since it would be lost.
func setFormatted(r *kgo.Record, p *linePart) error {
	if isVerbatim(p.format) {
		return setVerbatim(r, p)
	}
	if _, err := parseFormat(string(p.format)); err != nil {
		return malformed("the format of the %s: %v", p.Part, err)
	}
	p.Set(r, p.original)
	d, err := p.format.Decode(r, p.Part)
	if err != nil || !d.Shows(p.text(), schema.Options{}) {
		return malformed(`a %s with a format must be what its bytes decode to; to change it, remove both fields and write {"base64":"…"}`, p.Part)
	}
	return nil
}

// encode converts JSON to the wire format with an id prefix.
func (w *writer) encode(s *serde.Schema, p *linePart) ([]byte, error) {
	o := schema.Options{Message: p.message, Unambiguous: p.original != nil}
	if p.Part == serde.Value {
		o.Message = cmp.Or(p.message, w.message)
	}
	if o.Message != "" && s.Type() != schema.Protobuf {
		return nil, malformed("only Protobuf has messages, but schema %d is %s", s.ID, s.Type())
	}
	data, err := rest.EncodeFramed(s.ID, s.Schema, p.json, o)
	if err != nil {
		return nil, mismatch(s, p.Part, err)
	}
	// The hold covers the JSON, but not the defaults.
	return data, w.hold.Adopt(len(data) - len(p.text()))
}

// encodeText is encode for a key or value that is no part of a line.
func (w *writer) encodeText(s *serde.Schema, p serde.Part, text []byte) (data []byte, _ error) {
	parsed := false
	err := rest.ParseJSON(w.hold, text, func(v document.Value) (err error) {
		parsed = true
		data, err = w.encode(s, &linePart{Part: p, json: v})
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
