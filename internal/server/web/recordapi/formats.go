package recordapi

import (
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/serde"
)

// The verbatim formats put the bytes of a key or value into a JSON string, without a guess at their type.
const (
	textFormat   serde.Format = "text"
	base64Format serde.Format = "base64"
)

func isVerbatim(f serde.Format) bool { return f == textFormat || f == base64Format }

// parseFormat is serde.ParseFormat with the verbatim formats.
func parseFormat(name string) (serde.Format, error) {
	if f := serde.Format(name); isVerbatim(f) {
		return f, nil
	}
	f, err := serde.ParseFormat(name)
	if err != nil {
		return "", fmt.Errorf("%w, %s, %s", err, textFormat, base64Format)
	}
	return f, nil
}

// appendFormatted appends a key or value that is not null as JSON. After an error it returns b unchanged.
func appendFormatted(b []byte, f serde.Format, r *kgo.Record, p serde.Part) ([]byte, error) {
	switch data := p.Of(r); {
	case f == base64Format:
		return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"'), nil
	case f == textFormat && utf8.Valid(data):
		return appendString(b, data), nil
	case f == textFormat:
		return b, fmt.Errorf("the %s is not in the format text: it is not UTF-8", p)
	}
	d, err := f.Decode(r, p)
	return append(b, d.JSON...), err
}

// setVerbatim sets a key or value from a line that has it in a verbatim format.
func setVerbatim(r *kgo.Record, p *linePart) error {
	isString := p.text() != nil && p.json.Kind() == document.String
	if (!isString && string(p.text()) != "null") || p.original != nil || p.id != nil {
		return malformed("a %s in the format %s must be a string or null, without bytes or a schema", p.Part, p.format)
	}
	if !isString {
		return nil
	}
	data, err := parseData(p.json)
	if err != nil {
		return err
	}
	if p.format == base64Format {
		if data, err = base64.StdEncoding.AppendDecode([]byte{}, data); err != nil {
			return malformed("the %s is not base64: %v", p.Part, err)
		}
	}
	p.Set(r, data)
	return nil
}
