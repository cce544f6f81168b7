package recordcmd

import "github.com/twmb/franz-go/pkg/kgo"

// ParseJSON parses a record as `consume --json` prints it, without schemas.
func ParseJSON(line []byte) (*kgo.Record, error) { return recordOfJSON(line, &encoders{}) }
