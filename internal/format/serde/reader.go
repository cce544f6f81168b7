package serde

import (
	"bytes"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// Reader decodes the records of a stream with their schemas, each part at most once and into the same memory. It is not
// safe for concurrent use, but many may share a Decoder.
type Reader struct {
	Decoder *Decoder
	Options schema.Options
	// Indexed makes the documents usable by a filter.
	Indexed bool

	key, value Reading
}

// Reading is the result for one part. It is valid until its Reader is given another record.
type Reading struct {
	// Decoded has only the Frame after an error.
	Decoded
	Document document.Document
	// Err is ErrNoSchema, the error of the lookup, or if Found is set that of the conversion.
	Err   error
	Found *Schema

	record *kgo.Record
	// last is the latest schema that was found. It spares the Decoder's lock, for which the cores would compete.
	last    Schema
	lastUse use
}

// Read decodes a key or value, unless it has just done so.
func (r *Reader) Read(ctx context.Context, record *kgo.Record, p Part) *Reading {
	part := &r.value
	if p == Key {
		part = &r.key
	}
	if part.record == record {
		return part
	}
	// Most data without a schema shows that by its first byte, which is no magic byte.
	if data := p.Of(record); part.Err == ErrNoSchema && len(record.Headers) == 0 && (len(data) == 0 || data[0] > 1) {
		return part
	}
	frame, ok := p.Frame(record)
	part.record, part.Decoded, part.Found, part.Err = record, Decoded{}, nil, ErrNoSchema
	part.Document.Reset()
	if !ok {
		return part
	}
	if part.Err = part.find(ctx, r.Decoder, use{record.Topic, p, frame.Ref}); part.Err != nil {
		part.Frame = frame
		return part
	}
	o := r.Options
	o.Into, part.Document.Indexed, part.Found = &part.Document, r.Indexed, &part.last
	part.Decoded, part.Err = part.last.DecodeFrame(frame, o)
	return part
}

func (r *Reading) find(ctx context.Context, d *Decoder, u use) error {
	if u == r.lastUse {
		return nil
	}
	s, err := d.Find(ctx, u.topic, u.part, u.ref)
	if err == nil {
		r.last, r.lastUse = s, u
	}
	return err
}

// Forget makes the reader look its schemas up again, and releases the last record.
func (r *Reader) Forget() {
	for _, part := range []*Reading{&r.key, &r.value} {
		part.Document.Reset()
		*part = Reading{Document: part.Document}
	}
}

// Structured reports whether data begins like a JSON object or array. Other JSON is taken as text: the key 42 is "42".
func Structured(data []byte) bool {
	if len(data) > 0 && data[0] <= ' ' {
		data = bytes.TrimLeft(data, " \t\r\n")
	}
	return len(data) > 0 && (data[0] == '{' || data[0] == '[')
}
