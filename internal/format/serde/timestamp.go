package serde

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"millrace/internal/base/human"
)

// Timestamp is a record's timestamp in JSON. Unlike time.Time it covers all of Kafka's range: a producer that sends
// microseconds writes years above 9999.
type Timestamp struct{ time.Time }

// MarshalJSON writes RFC 3339 in UTC. A year outside its range has the expanded form of ISO 8601, such as +058054.
func (t Timestamp) MarshalJSON() ([]byte, error) { return t.appendJSON(nil), nil }

func (t Timestamp) appendJSON(b []byte) []byte {
	utc := t.UTC()
	if year := utc.Year(); year < 0 || year > 9999 {
		return fmt.Appendf(b, `"%+07d%s"`, year, utc.Format("-01-02T15:04:05.999999999Z"))
	}
	return append(utc.AppendFormat(append(b, '"'), time.RFC3339Nano), '"')
}

// UnmarshalJSON reads a number of Unix milliseconds, or a string for human.ParseAbsoluteTime. Null leaves t as it is.
func (t *Timestamp) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	var written time.Time
	if written.UnmarshalJSON(data) == nil { // RFC 3339, as in every line that consume prints
		t.Time = written.UTC()
		return nil
	}
	if ms, err := strconv.ParseInt(string(data), 10, 64); err == nil {
		t.Time = time.UnixMilli(ms)
		return nil
	}
	var text string
	if json.Unmarshal(data, &text) == nil {
		if parsed, ok := human.ParseAbsoluteTime(text); ok {
			t.Time = parsed
			return nil
		}
	}
	return fmt.Errorf("the timestamp %.60s is neither Unix milliseconds nor a time such as 2026-01-31T14:00:00Z", data)
}
