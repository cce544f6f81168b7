package history

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"

	"millrace/internal/base/sections"
)

const idBytes = 8

var errMalformed = errors.New("malformed partition history")

// AppendSpans appends the encoding of spans to b.
func AppendSpans(b []byte, spans []Span) []byte {
	b = binary.AppendUvarint(b, uint64(len(spans)))
	previous := int64(0)
	for _, s := range spans {
		b = binary.LittleEndian.AppendUint64(b, uint64(s.ID))
		b = binary.AppendUvarint(b, uint64(s.Start-previous))
		previous = s.Start
	}
	return b
}

// ReadSpans reads what AppendSpans wrote. It fails f unless the starts ascend.
func ReadSpans(f *sections.Fields) (spans []Span) {
	previous := int64(0)
	for i := range f.Count(idBytes + 1) {
		id, distance := f.Bytes(idBytes), f.Unsigned()
		repeated := i > 0 && distance == 0
		if f.Bad || repeated || distance > uint64(math.MaxInt64-previous) {
			f.Fail()
			return nil
		}
		previous += int64(distance)
		spans = append(spans, Span{ID: ID(binary.LittleEndian.Uint64(id)), Start: previous})
	}
	return spans
}

// Encode appends the encoding of h to b.
func (h History) Encode(b []byte) []byte {
	return AppendSpans(binary.AppendUvarint(b, uint64(h.End)), h.Spans)
}

// Read reads what Encode wrote, or fails f.
func Read(f *sections.Fields) History {
	end := int64(f.Unsigned())
	spans := ReadSpans(f)
	if end < 0 || startingBelow(spans, end) < len(spans) {
		f.Fail()
		return History{}
	}
	return History{Spans: spans, End: end}
}

// Decode reads what Encode wrote, which must be all of b.
func Decode(b []byte) (History, error) {
	f := sections.Fields{Left: b}
	h := Read(&f)
	if !f.Whole() {
		return History{}, errMalformed
	}
	return h, nil
}

// MarshalText implements encoding.TextMarshaler.
func (h History) MarshalText() ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(nil, h.Encode(nil)), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *History) UnmarshalText(text []byte) error {
	b, err := base64.RawURLEncoding.AppendDecode(nil, text)
	if err != nil {
		return errMalformed
	}
	*h, err = Decode(b)
	return err
}
