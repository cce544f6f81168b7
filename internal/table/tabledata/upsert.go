package tabledata

import (
	"bytes"

	"millrace/node/schemas"
)

// Upsert is Convert for an upsert table. It returns no row for a record that deletes its key, or that truncates. Any other
// record without a key can neither replace nor delete a row, so it gets an error row, which stays.
//
// Columns for which the record has a placeholder are null, so a row must be completed before it is stored: see Incomplete.
func (c *Converter) Upsert(r Record) (Row, error) {
	if r.Key != nil && r.Value == nil {
		c.forgetValue()
		return nil, nil
	}
	row, err := c.Convert(r)
	switch op := c.value.arena.change.op; {
	case err != nil:
		return nil, err
	case op == opTruncate && r.Key == nil:
		return nil, nil
	case op == opTruncate:
		c.forgetValue()
		c.addReason("the change event is a truncation, but has a key, unlike Debezium's: it deletes no other row")
	case r.Key == nil:
		c.addReason("the record has no key, so it replaces and deletes no row")
	case op == opDelete:
		return nil, c.examineDelete(r.Key)
	case op == noEvent:
		return c.upsertOther(r, row)
	}
	return row, nil
}

// Truncates reports whether the last record of Upsert deletes all rows.
func (c *Converter) Truncates() bool { return c.value.arena.change.op == opTruncate }

// upsertOther returns the row of a value that its present schema does not read as a change event. Plain JSON still deletes
// if it did so before: otherwise a rebuild after a change of the subject would bring deleted keys back.
func (c *Converter) upsertOther(r Record, row Row) (Row, error) {
	envelope := c.value.layout.Envelope
	if envelope == EnvelopeNone || !isJSONObject(r.Value) {
		return row, nil
	}
	forced := envelope == EnvelopeDebezium
	if !forced && len(c.versions()) == 0 {
		return row, nil
	}
	if !bytes.Contains(r.Value, []byte(`"d"`)) || !hasDeleteOperation(r.Value) {
		return row, nil
	}
	if forced {
		return nil, nil
	}
	deleted, err := c.deletesByAnyVersion(r.Value)
	if deleted || err != nil {
		return nil, err
	}
	return c.Convert(r) // the search has overwritten the row
}

// hasDeleteOperation reports whether a JSON object, or its member payload, has "op":"d".
func hasDeleteOperation(text []byte) bool {
	if payload := jsonMember(text, "payload"); isJSONObject(payload) && jsonMember(text, "schema") != nil {
		text = payload
	}
	return string(jsonMember(text, "op")) == `"d"`
}

func (c *Converter) versions() []int32 {
	if c.jsonVersions == nil {
		c.jsonVersions = new([]int32)
		if c.value.JSONVersions != nil {
			*c.jsonVersions = c.value.JSONVersions()
		}
	}
	return *c.jsonVersions
}

func (c *Converter) deletesByAnyVersion(value []byte) (bool, error) {
	for _, id := range c.versions() {
		s, err := c.value.lookup(schemas.Ref{ID: id})
		if err != nil {
			return false, err
		}
		c.forgetValue()
		if c.value.decode(c.row, s, value).err == nil && c.value.arena.change.op == opDelete {
			return true, nil
		}
	}
	return false, nil
}
