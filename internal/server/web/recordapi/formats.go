package recordapi

import (
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/serde"
)

// appendFormatted appends a key or value that is not null as JSON. After an error it returns b unchanged.
func appendFormatted(b []byte, f serde.Format, r *kgo.Record, p serde.Part) ([]byte, error) {
	switch data := p.Of(r); {
	case f == serde.Base64Format:
		return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"'), nil
	case f == serde.TextFormat && utf8.Valid(data):
		return appendString(b, data), nil
	case f == serde.TextFormat:
		return b, fmt.Errorf("the %s is not in the format text: it is not UTF-8", p)
	}
	d, err := f.Decode(r, p)
	return append(b, d.JSON...), err
}
