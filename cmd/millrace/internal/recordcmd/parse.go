package recordcmd

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/serde"
)

// ParseJSON parses a record as `consume --json` prints it, without schemas.
func ParseJSON(line []byte) (*kgo.Record, error) {
	o := produceOptions{schemas: encoders{key: encoder{part: serde.Key}, value: encoder{part: serde.Value}}}
	b, r := recordBuilder{produceOptions: &o, valueOptional: true}, new(kgo.Record)
	return r, b.fromJSON(r, line)
}
