package commit

import (
	"fmt"
	"strings"

	"millrace/internal/table/tabledata"
)

// Mode is how records become rows. Only a table without records can change it.
type Mode struct {
	// name is the stored form. envelope and key are the values of table.envelope and table.key, or their equivalents in an older mode.
	name, envelope, key string
}

var (
	// Appends gives each record a row.
	Appends = Mode{}
	// Upserts keeps the latest row of each key in each partition.
	Upserts = Mode{name: "upsert", key: "bytes"}
	// PayloadUpserts is Upserts that ignores the schema ids of keys.
	PayloadUpserts = Mode{name: "upsert-by-payload", key: "payload"}
)

// UpsertsWith returns a mode of feature level 9, from the values of table.envelope and table.key.
func UpsertsWith(envelope, key string) Mode {
	return Mode{name: "upsert/" + envelope + "/" + key, envelope: envelope, key: key}
}

// MarshalText implements encoding.TextMarshaler.
func (m Mode) MarshalText() ([]byte, error) { return []byte(m.name), nil }

// UnmarshalText accepts an unknown mode, so that CheckMode can name it.
func (m *Mode) UnmarshalText(text []byte) error {
	*m = Mode{name: string(text)}
	switch settings, found := strings.CutPrefix(m.name, "upsert/"); {
	case found:
		m.envelope, m.key, _ = strings.Cut(settings, "/")
	case m.name == Upserts.name:
		*m = Upserts
	case m.name == PayloadUpserts.name:
		*m = PayloadUpserts
	}
	return nil
}

// Envelope is empty for the modes from before feature level 9.
func (m Mode) Envelope() tabledata.Envelope { return tabledata.Envelope(m.envelope) }

// RecordsKeyFormats reports whether the table records how its keys are written, before it takes a record with such a key.
func (m Mode) RecordsKeyFormats() bool { return m.envelope != "" && m.key != "bytes" }

// KeyIdentity returns what identifies the rows of a table in this mode.
func (m Mode) KeyIdentity(formats []tabledata.KeyFormat) tabledata.KeyIdentity {
	if !m.RecordsKeyFormats() {
		formats = nil
	}
	return tabledata.KeyIdentity{Formats: formats, Payload: m.key == "payload"}
}

// OtherMode means that the table's rows were written in another mode than the configured one. A rebuild ends it.
const OtherMode Reason = "other-mode"

// Accepts reports whether records of a mode can follow.
func (p Position) Accepts(m Mode) bool { return p.Mode == m || len(p.Offsets) == 0 }

// CheckMode returns a *Pause unless the table can continue in a mode.
func (s *State) CheckMode(want Mode) error {
	if !s.Position.Accepts(want) {
		return paused(OtherMode, "the table was written with %s, and the topic now has %s: set that back to continue",
			s.Position.Mode.configs(), want.configs())
	}
	return nil
}

func (m Mode) configs() string {
	switch {
	case m == Appends:
		return "table.mode=append"
	case m == Upserts || m == PayloadUpserts:
		return "table.mode=upsert and table.key=" + m.key
	case m.envelope != "":
		return fmt.Sprintf("table.mode=upsert, table.key=%s and table.envelope=%s", m.key, m.envelope)
	}
	return "the unknown mode " + m.name
}

// KeyIdentity returns what identifies the rows of the table.
func (p Position) KeyIdentity() tabledata.KeyIdentity { return p.Mode.KeyIdentity(p.KeyFormats) }
