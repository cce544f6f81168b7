package serde

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

const (
	// maxRemembered limits the parsed schemas that a Decoder keeps in memory.
	maxRemembered = 64
	// rememberedShare divides the memory limit into the limit on their size.
	rememberedShare = 16
	// maxConfirmedMisses limits the requests to the registry's leader for binary data that only looks like the wire format.
	maxConfirmedMisses = 8
	// textCopies is how often a response holds a decoded text.
	textCopies = 3
)

// ErrNoSchema is the error for data that names no schema.
var ErrNoSchema = errors.New("no magic byte and schema id")

// ErrUnknownSchema matches the error of a lookup if the registry has no such schema. The data may then be binary data
// that only looks like the wire format.
var ErrUnknownSchema = errors.New("the registry has no such schema")

// ErrUnconfirmed matches the error of a lookup if the registry cannot tell whether it has the schema.
var ErrUnconfirmed = errors.New("the registry cannot be read completely")

// Schema is a parsed schema with its place in the registry.
type Schema struct {
	schema.Schema
	ID      int32
	Context string
	// Guessed means that no subject ties the schema to the topic. A reader must say so, and offer the bytes too.
	Guessed bool
	// MixedIndexes is the result of schemas.Image.MixedIndexes.
	MixedIndexes bool
}

// Decoder remembers its lookups. It is safe for concurrent use.
type Decoder struct {
	// Lookup finds a schema. Unless confirm is set, it need not wait for the latest registrations.
	Lookup func(ctx context.Context, subject string, ref schemas.Ref, confirm bool) (Schema, error)

	mu     sync.Mutex
	found  map[use]result
	misses int
	// textBytes is the size of the schemas in found.
	textBytes int
	// unconfirmed is the error of the last miss if that was ErrUnconfirmed. A miss without confirmation then proves nothing.
	unconfirmed error
}

type use struct {
	topic string
	part  Part
	ref   schemas.Ref
}

type result struct {
	schema Schema
	err    error
}

// Reset discards the lookups, so that a stream sees new schemas.
func (d *Decoder) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.found, d.misses, d.unconfirmed = nil, 0, nil
}

// Find returns the schema that an id or a GUID means in a topic.
func (d *Decoder) Find(ctx context.Context, topic string, p Part, ref schemas.Ref) (Schema, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := use{topic, p, ref}
	if r, ok := d.found[key]; ok {
		return r.schema, r.err
	}
	if d.misses >= maxConfirmedMisses {
		s, err := d.Lookup(ctx, p.Subject(topic), ref, false)
		if d.unconfirmed != nil && errors.Is(err, ErrUnknownSchema) {
			return s, d.unconfirmed
		}
		return s, err
	}
	s, err := d.Lookup(ctx, p.Subject(topic), ref, true)
	if err != nil {
		d.misses++
		d.unconfirmed = nil
	}
	if errors.Is(err, ErrUnconfirmed) {
		d.unconfirmed = err
	}
	d.remember(key, result{s, err})
	return s, err
}

// remember keeps a lookup. The registry's cache may have discarded its schema, so the Decoder has a limit of its own,
// which the schemas of one key and one value may exceed.
func (d *Decoder) remember(key use, r result) {
	size := 0
	if r.schema.Schema != nil {
		size = len(r.schema.Canonical())
	}
	tooLarge := len(d.found) > 1 && d.textBytes+size > schema.MemoryShare(rememberedShare)/schema.ParsedBytesPerByte
	if d.found == nil || len(d.found) >= maxRemembered || tooLarge {
		d.found, d.textBytes = map[use]result{}, 0
	}
	d.found[key] = r
	d.textBytes += size
}

// Decode converts a key or value to JSON. After an error other than ErrNoSchema, the result has its Frame.
func (d *Decoder) Decode(ctx context.Context, r *kgo.Record, p Part, o schema.Options) (Decoded, error) {
	frame, ok := p.Frame(r)
	if !ok {
		return Decoded{}, ErrNoSchema
	}
	s, err := d.Find(ctx, r.Topic, p, frame.Ref)
	if err != nil {
		return Decoded{Frame: frame}, err
	}
	return s.DecodeFrame(frame, o)
}

// ResponseBytes returns the memory that a response with the text needs.
func (d *Decoded) ResponseBytes() int { return textCopies * len(d.JSON) }

// DecodeLeased is Decode for a response, whose lease then covers the text. It may return schema.ErrBusy.
func (d *Decoder) DecodeLeased(ctx context.Context, r *kgo.Record, p Part, o schema.Options, lease *schema.Lease) (Decoded, error) {
	decoded, err := d.Decode(ctx, r, p, o)
	size := decoded.ResponseBytes()
	if err != nil || lease.Grow(size) == nil {
		return decoded, err
	}
	// The text is not kept while the request waits.
	if err := lease.Await(ctx, size); err != nil {
		return Decoded{}, err
	}
	return d.Decode(ctx, r, p, o)
}
