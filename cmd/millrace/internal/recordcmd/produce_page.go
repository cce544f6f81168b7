package recordcmd

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// isOfPage reports whether a line has its key or value in a form that only /t has.
func (p *jsonPart) isOfPage() bool {
	page := &p.page
	isJSON := !serde.IsNull(page.JSON) && page.JSON.Kind() != document.String
	return isJSON || page.ID != nil || page.Original != nil || page.Format != "" || page.Message != ""
}

// applyPagePart sets a key or value as /t does, except that the schema of a flag replaces that of the line.
func (b *recordBuilder) applyPagePart(e *encoder, r *kgo.Record, p *jsonPart) error {
	page := &p.page
	switch {
	case p.base64 != nil || p.decoded != nil || p.id != 0:
		return fmt.Errorf("the %s has both the form of `consume --json` and that of /t: "+
			"keep either a JSON value, or %[1]sBase64 and %[1]sDecoded", e.part)
	case page.ID == nil:
	case e.parsed != nil && *page.ID != e.id:
		page.ID, page.Original = nil, nil
	case e.parsed == nil && page.Original != nil && b.schemas.allowMismatch:
		e.part.Set(r, page.Original)
		return nil
	}
	if err := page.SetIn(r, b); err != nil || !page.Unverified {
		return err
	}
	frame, _ := e.part.Frame(r)
	return b.schemas.check.verify(r, e.part, &sourceView{id: frame.Ref.ID})
}

func (b *recordBuilder) encoderOf(p serde.Part) *encoder {
	if p == serde.Key {
		return &b.schemas.key
	}
	return &b.schemas.value
}

// RequestedSchema implements serde.PageSchemas.
func (b *recordBuilder) RequestedSchema(p serde.Part) *serde.Schema {
	if e := b.encoderOf(p); e.parsed != nil {
		return &serde.Schema{Schema: e.parsed, ID: e.id}
	}
	return nil
}

// FindSchema implements serde.PageSchemas.
func (b *recordBuilder) FindSchema(p serde.Part, ref schemas.Ref, wanted string) (*serde.Schema, error) {
	if s := b.RequestedSchema(p); s != nil && ref == (schemas.Ref{ID: s.ID}) {
		return s, nil
	}
	if b.schemas.check == nil {
		return nil, fmt.Errorf("the %s has schema %v, but here it must be given as text or in base64", p, ref)
	}
	switch found := b.schemas.check.find(p, ref, true); {
	case registryclient.NotFound(found.err):
		return nil, fmt.Errorf("the %s has schema %v, which the destination's registry lacks: import the schemas "+
			"first with `millrace schema import`, or name another with %s", p, ref, schemaFlags[p])
	case found.err != nil:
		return nil, fmt.Errorf("the %s has schema %v, which cannot be looked up: %w", p, ref, found.err)
	case !ref.ByGUID && wanted != "" && wanted != cmp.Or(found.schema.Context, wanted):
		return nil, fmt.Errorf("the %s has schema %v of the context %.100q, but in this topic that id means a schema "+
			"of %q: name another with %s", p, ref, wanted, found.schema.Context, schemaFlags[p])
	default:
		return &found.schema, nil
	}
}

// EncodePart implements serde.PageSchemas.
func (b *recordBuilder) EncodePart(s *serde.Schema, p *serde.PagePart) ([]byte, error) {
	e := *b.encoderOf(p.Part)
	e.id, e.options.Message = s.ID, cmp.Or(e.options.Message, p.Message)
	if e.options.Message != "" && s.Type() != schema.Protobuf {
		return nil, fmt.Errorf("only Protobuf has messages, but schema %d is %s", s.ID, s.Type())
	}
	data, err := p.AppendPayload(schema.AppendHeader(b.arena.free(len(p.Text())), s.ID), s.Schema, b.optionsOf(&e))
	b.addRemarks(&e)
	return b.arena.keep(data), e.explain(err)
}
