package tabledata

import "millrace/node/schemas"

// Decoding is what a row says about its own conversion. The registry, the topic's configs and the rules may have changed since.
type Decoding struct {
	// SchemaID and KeySchemaID are 0 for a part that was not decoded. Both are 0 in a row of the legacy rules.
	SchemaID, KeySchemaID int32
	Guessed, HasBytes     bool
}

// DecodingOf reads a row of the converter's layout.
func (c *Converter) DecodingOf(row Row) Decoding {
	number := func(column int) int32 {
		if at := c.metadata[column]; at >= 0 && row[at].Valid {
			return int32(row[at].Int)
		}
		return 0
	}
	return Decoding{
		SchemaID: number(metaSchemaID), KeySchemaID: number(metaKeySchemaID),
		Guessed: number(metaGuessed) != 0, HasBytes: row[c.base[baseValue]].Valid,
	}
}

// Repeat is Convert with the decisions of an existing row. A part that cannot be decoded that way stays raw.
func (c *Converter) Repeat(r Record, how Decoding) (Row, error) {
	row := c.Raw(r)
	if c.value.Lookup == nil {
		return row, nil
	}
	if err := c.repeatValue(&r, how); err != nil {
		return nil, err
	}
	if how.KeySchemaID == 0 || r.Key == nil || c.key.Lookup == nil {
		return row, nil
	}
	ref, payload, framed := unframe(r.Key, r.Headers, schemas.KeyHeader)
	if !framed {
		ref.ID = how.KeySchemaID
	}
	s, err := c.key.lookup(ref)
	if err != nil {
		return nil, err
	}
	return row, c.decodeKey(s, payload)
}

func (c *Converter) repeatValue(r *Record, how Decoding) error {
	ref, payload, framed := unframe(r.Value, r.Headers, schemas.ValueHeader)
	if !framed {
		ref.ID = how.SchemaID
	}
	p := &c.value
	switch {
	case r.Value == nil:
		return nil
	case how.SchemaID > 0:
	case how.KeySchemaID == 0 && framed:
		p = &c.legacy
	default:
		if s, inner := p.findEmbedded(r.Value); s != nil {
			return c.decodeValue(s, inner)
		}
		return nil
	}
	s, err := p.lookup(ref)
	if err != nil {
		return err
	}
	d := p.decode(c.row, s, payload)
	if d.binding == nil {
		return nil
	}
	if p != &c.legacy {
		c.describeValue(p, s, d, how.Guessed)
	} else if !how.HasBytes && !p.arena.Undeclared {
		// Release 0.2.0 kept the bytes for no other reason.
		c.row[c.base[baseValue]] = Value{}
	}
	return nil
}
