package recordcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/system/textfile"
)

// jsonFields are those of a record as consume --json prints it, of the last line of an export that has failed, and of
// a line of /t.
var jsonFields = append([]string{
	"topic", "partition", "offset", "timestamp", "key", "value", "keyBase64", "valueBase64", "headers",
	"keySchemaId", "keyDecoded", "keyMessage", "keySchemaGuessed", "keySchemaViolation", "keyFormat",
	"valueSchemaId", "valueDecoded", "valueMessage", "valueSchemaGuessed", "valueSchemaViolation", "valueFormat",
	"exportIncomplete",
}, serde.PageFields...)

var headerFields = []string{"name", "value", "nameBase64", "valueBase64"}

const unicodeRemedy = "save the file as UTF-8, or give bytes in keyBase64 and valueBase64"

// jsonPart is what a line says about its key or its value.
type jsonPart struct {
	// text and base64 are the two forms of the exact bytes.
	text, base64 []byte
	// given is set if the line has the field for the text, even if that is null.
	given bool
	sourceView
	// page has the field for the text too, and those of a line of /t.
	page serde.PagePart
}

// jsonLine is a line of --format json. Its topic is ignored, and its offset serves only the check for newer values.
type jsonLine struct {
	key, value jsonPart
	// incomplete is why an export has failed.
	incomplete string
	hasOffset  bool
}

// fromJSON fills a record from a line. The partition is -1 if it names none.
func (b *recordBuilder) fromJSON(r *kgo.Record, line []byte) error {
	var recordErr error
	err := schema.ParseJSON(line, func(object document.Value) error {
		l := &b.line
		*l = jsonLine{}
		err := b.readLine(l, r, object)
		if tool := exportingTool(object, err == nil); tool != "" {
			recordErr = fmt.Errorf("the record %.60q is an export of %s: %s", line, tool, exportRemedy)
			return nil
		}
		if err == nil {
			recordErr = b.applyLine(l, r, line)
		}
		return err
	})
	switch {
	case err == nil:
		return recordErr
	case bytes.IndexByte(line, 0) >= 0:
		return fmt.Errorf("the record %.60q %w", line, textfile.ErrNUL)
	case errors.Is(err, schema.ErrNotUTF8):
		return fmt.Errorf("the record %.60q is not UTF-8: %s", line, unicodeRemedy)
	case errors.Is(err, schema.ErrHalfSurrogate):
		return fmt.Errorf("the record %.60q has half a surrogate pair, which is no character: %s", line, unicodeRemedy)
	case serde.HasSeveralValues(line):
		return fmt.Errorf("there is more than one JSON value in the line %.60q", line)
	}
	return fmt.Errorf("the record %.60q is not JSON as consume --json prints it: %w", line, err)
}

func (b *recordBuilder) readLine(l *jsonLine, r *kgo.Record, object document.Value) error {
	r.Partition, l.key.page.Part, l.value.page.Part = -1, serde.Key, serde.Value
	var f serde.Fields
	for name := range f.Each(object, jsonFields) {
		switch name {
		case "topic":
			f.Is(document.String)
		case "offset":
			r.Offset, l.hasOffset = f.Int(64)
		case "partition":
			if partition, ok := f.Int(32); ok {
				r.Partition = int32(max(partition, -1))
			}
		case "timestamp":
			var t serde.Timestamp
			f.Err = t.UnmarshalJSON(f.Value.Raw())
			r.Timestamp = t.Time
		case "headers":
			r.Headers = readHeaders(&f)
		case "exportIncomplete":
			l.incomplete = f.String()
		default:
			if field, ok := strings.CutPrefix(name, "key"); ok && !strings.HasPrefix(field, "_") {
				b.readPart(&l.key, field, &f)
			} else if field, ok := strings.CutPrefix(name, "value"); ok {
				b.readPart(&l.value, field, &f)
			} else {
				serde.ReadPageField(name, &f, &l.key.page, &l.value.page)
			}
		}
	}
	return f.Err
}

// readPart reads a field whose name begins with "key" or "value", given the rest of that.
func (b *recordBuilder) readPart(p *jsonPart, field string, f *serde.Fields) {
	switch field {
	case "":
		p.page.JSON, p.text, p.given = f.Value, nil, true
		if f.Value.Kind() == document.String {
			p.text = b.arena.keep(f.AppendText(b.arena.free(len(f.Value.Raw()))))
		}
	case "Base64":
		p.base64 = f.Base64()
	case "SchemaId":
		id, _ := f.Int(32)
		p.id = int32(id)
	case "Decoded":
		p.value, p.decoded = f.Value, f.Value.Raw()
	case "Message":
		p.message = f.String()
	case "SchemaGuessed":
		p.guessed = f.Bool()
	case "SchemaViolation":
		p.violates = f.Is(document.String)
	case "Format":
		p.format = serde.Format(f.String())
	}
}

func readHeaders(f *serde.Fields) (headers []kgo.RecordHeader) {
	if f.Value.Kind() == document.Object {
		headers, f.Err = serde.AppendHeaders(nil, f.Value)
		return headers
	}
	if !f.Is(document.Array) {
		return nil
	}
	for item := f.Value.First(); item != f.Value.Next() && f.Err == nil; item = item.Next() {
		var h kgo.RecordHeader
		h, f.Err = readHeader(item)
		headers = append(headers, h)
	}
	return headers
}

func readHeader(object document.Value) (h kgo.RecordHeader, err error) {
	var exactName, exactValue []byte
	var f serde.Fields
	for name := range f.Each(object, headerFields) {
		switch name {
		case "name":
			h.Key = f.String()
		case "value":
			h.Value = f.AppendText(nil)
		case "nameBase64":
			exactName = f.Base64()
		case "valueBase64":
			exactValue = f.Base64()
		}
	}
	if f.Err != nil {
		return h, f.Err
	}
	if len(exactName) > 0 {
		if shown := string([]rune(string(exactName))); h.Key != "" && h.Key != shown {
			return h, fmt.Errorf("the header name %.60q differs from its nameBase64: remove one of them", h.Key)
		}
		h.Key = string(exactName)
	}
	if len(exactValue) > 0 {
		h.Value, err = oneForm("header "+h.Key, h.Value, exactValue)
	}
	return h, err
}

// oneForm returns the bytes of a field that is given as text or in Base64, or nil for neither.
func oneForm(what string, text, base64 []byte) ([]byte, error) {
	if text != nil && base64 != nil {
		return nil, fmt.Errorf("%s has both a text and a Base64 form", what)
	}
	if text != nil {
		return text, nil
	}
	return base64, nil
}

func (b *recordBuilder) applyLine(l *jsonLine, r *kgo.Record, line []byte) error {
	if l.incomplete != "" {
		return fmt.Errorf("the export is incomplete: %.200q", l.incomplete)
	}
	// A record must not be null only because its line has no value, since null deletes the key.
	if v := &l.value; !v.given && v.base64 == nil && v.decoded == nil && !b.valueOptional {
		return fmt.Errorf(`the record %.60q has no "value"; write "value":null for a tombstone, which deletes its key`,
			line)
	}
	if l.hasOffset {
		l.key.page.NoteOffset()
		l.value.page.NoteOffset()
	}
	b.violates = l.key.violates || l.key.page.Violates || l.value.violates || l.value.page.Violates
	if err := b.applyPart(&b.schemas.key, r, &l.key); err != nil {
		return err
	}
	return b.applyPart(&b.schemas.value, r, &l.value)
}

func (b *recordBuilder) applyPart(e *encoder, r *kgo.Record, p *jsonPart) error {
	if p.isOfPage() {
		return b.applyPagePart(e, r, p)
	}
	data, err := oneForm(string(e.part), p.text, p.base64)
	if err != nil {
		return err
	}
	e.part.Set(r, data)
	return b.choose(e, r, &p.sourceView)
}

// choose encodes the decoded form of a key or value if there is a schema for it. Bytes that stay must pass the check.
func (b *recordBuilder) choose(e *encoder, r *kgo.Record, source *sourceView) error {
	switch {
	case source.decoded != nil && e.parsed == nil && e.part.Of(r) == nil:
		return fmt.Errorf("the record has only %sDecoded, which needs a schema to encode it: "+
			"see --schema and --key-schema", e.part)
	case e.parsed == nil:
		if err := b.schemas.check.verify(r, e.part, source); err != nil {
			return err
		}
		fallthrough
	case source.decoded == nil:
		return b.encodeText(e, r)
	}
	data, err := b.encodeDecoded(e, r, source)
	e.part.Set(r, data)
	e.part.DropSchemaHeader(r)
	return err
}

// encodeDecoded keeps the payload of a line that has the encoder's schema and was not edited.
func (b *recordBuilder) encodeDecoded(e *encoder, r *kgo.Record, source *sourceView) ([]byte, error) {
	data := schema.AppendHeader(b.arena.free(len(source.decoded)), e.id)
	if frame, ok := e.part.Frame(r); ok && source.id == e.id && e.options.Message == "" {
		d, err := serde.Schema{Schema: e.parsed}.DecodeFrame(frame, e.options)
		unedited := err == nil && (source.message == "" || source.message == d.Message) &&
			d.Shows(source.decoded, e.options)
		if unedited && (source.violates || d.Violation() == "") {
			return b.arena.keep(append(data, frame.Payload()...)), nil
		}
	}
	o := b.optionsOf(e)
	o.Message = cmp.Or(o.Message, source.message)
	data, err := serde.AppendPayload(data, e.parsed, source.value, o, source.violates)
	b.addRemarks(e)
	return b.arena.keep(data), e.explain(err)
}
