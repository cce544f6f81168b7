package commit

import (
	"fmt"
	"strings"

	"millrace/internal/tabledata"
)

// Mode is how records become rows. Only a table without records can change it.
type Mode string

// The modes besides Appends exist from feature level 8 on.
const (
	// Appends gives each record a row.
	Appends Mode = ""
	// Upserts keeps the latest row of each key in each partition.
	Upserts Mode = "upsert"
	// PayloadUpserts is Upserts that ignores the schema ids of keys.
	PayloadUpserts Mode = "upsert-by-payload"
)

// UpsertsWith returns a mode of feature level 9, from the values of table.envelope and table.key.
func UpsertsWith(envelope, key string) Mode { return Mode("upsert/" + envelope + "/" + key) }

// settings returns the arguments of UpsertsWith, or their equivalents in an older mode.
func (m Mode) settings() (envelope, key string) {
	if rest, found := strings.CutPrefix(string(m), "upsert/"); found {
		envelope, key, _ = strings.Cut(rest, "/")
		return envelope, key
	}
	if m == PayloadUpserts {
		return "", "payload"
	}
	return "", "bytes"
}

// Envelope is empty for the modes from before feature level 9.
func (m Mode) Envelope() tabledata.Envelope {
	envelope, _ := m.settings()
	return tabledata.Envelope(envelope)
}

// RecordsKeyFormats reports whether the table records how its keys are written, before it takes a record with such a key.
func (m Mode) RecordsKeyFormats() bool {
	envelope, key := m.settings()
	return envelope != "" && key != "bytes"
}

// KeyIdentity returns what identifies the rows of a table in this mode.
func (m Mode) KeyIdentity(formats []tabledata.KeyFormat) tabledata.KeyIdentity {
	_, key := m.settings()
	if !m.RecordsKeyFormats() {
		formats = nil
	}
	return tabledata.KeyIdentity{Formats: formats, Payload: key == "payload"}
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
	switch envelope, key := m.settings(); {
	case m == Appends:
		return "table.mode=append"
	case m == Upserts || m == PayloadUpserts:
		return "table.mode=upsert and table.key=" + key
	case envelope != "":
		return fmt.Sprintf("table.mode=upsert, table.key=%s and table.envelope=%s", key, envelope)
	}
	return "the unknown mode " + string(m)
}

// KeyIdentity returns what identifies the rows of the table.
func (p Position) KeyIdentity() tabledata.KeyIdentity { return p.Mode.KeyIdentity(p.KeyFormats) }
