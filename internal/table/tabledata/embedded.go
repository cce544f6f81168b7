package tabledata

import (
	"bytes"
	"hash/crc32"
	"iter"
)

// embeddedSchemas caches the schemas that Connect's JsonConverter writes into each record, as {"schema":...,"payload":...}.
type embeddedSchemas struct {
	// byText has nil for JSON that is not such a schema.
	byText map[string]*cachedSchema
	// last is the schema of the last record, and prefix all that came before its payload.
	last   *cachedSchema
	prefix []byte
}

// embeddedSchema has a negative checksum as its id, so that rows say which schema they had, and no registry has that id.
func embeddedSchema(text []byte, source Source) Registered {
	return Registered{ID: int32(crc32.ChecksumIEEE(text) | 1<<31), Source: source}
}

// findEmbedded returns nil unless data carries its schema.
func (d *partDecoder) findEmbedded(data []byte) (_ *cachedSchema, payload []byte) {
	if d.ParseConnect == nil {
		return nil, nil
	}
	d.limitCache()
	e := &d.embedded
	// The schema is most of a record, and comparing it is much faster than finding its end.
	if e.last != nil && bytes.HasPrefix(data, e.prefix) {
		if payload, ok := lastMember(data[len(e.prefix):]); ok {
			return e.last, payload
		}
	}
	text, start := splitEmbedded(data)
	if text == nil {
		return nil, nil
	}
	payload, ok := lastMember(data[start:])
	if !ok {
		return nil, nil
	}
	s, cached := e.byText[string(text)]
	if !cached {
		if source, err := d.ParseConnect(text); err == nil {
			s = &cachedSchema{Registered: embeddedSchema(text, source), text: string(text), bindings: map[string]*binding{}}
		}
		e.byText[string(text)] = s
		d.cachedColumns += entryColumns + len(text)/valueBytes
	}
	e.last, e.prefix = s, append(e.prefix[:0], data[:start]...)
	return s, payload
}

// splitEmbedded returns the schema and the start of the payload, if these are the first two members of a JSON object.
func splitEmbedded(data []byte) (schema []byte, payloadStart int) {
	name, start := memberAt(data, after(data, 0, '{'))
	if string(name) != "schema" || !isJSONObject(data[start:]) {
		return nil, 0
	}
	end := endOfJSON(data, start)
	name, payloadStart = memberAt(data, after(data, end, ','))
	if string(name) != "payload" {
		return nil, 0
	}
	return data[start:end], payloadStart
}

// lastMember returns the value at the start of text, if only the end of its object follows.
func lastMember(text []byte) (value []byte, ok bool) {
	end := endOfJSON(text, 0)
	return text[:end], after(text, end, '}') == len(text)
}

// The functions below find the parts of valid JSON. They accept any other bytes too, with some result.

func isJSONObject(text []byte) bool { return after(text, 0, '{') >= 0 }

func skipSpace(text []byte, i int) int {
	for i < len(text) && (text[i] == ' ' || text[i] == '\n' || text[i] == '\t' || text[i] == '\r') {
		i++
	}
	return i
}

// after returns the position of what follows the punctuation c at i, or -1 if there is something else.
func after(text []byte, i int, c byte) int {
	if i = skipSpace(text, i); i == len(text) || text[i] != c {
		return -1
	}
	return skipSpace(text, i+1)
}

// memberAt returns the name of the member at i, as it is written, and the start of its value. The name is nil if there is none.
func memberAt(text []byte, i int) (name []byte, value int) {
	if i < 0 || i == len(text) || text[i] != '"' {
		return nil, 0
	}
	end := endOfJSON(text, i)
	if value = after(text, end, ':'); value < 0 {
		return nil, 0
	}
	return text[i+1 : end-1], value
}

// endOfJSON returns the position after the value that begins at i.
func endOfJSON(text []byte, i int) int {
	for depth := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = closingQuote(text, i)
			if depth == 0 {
				return min(i+1, len(text))
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return i
			}
			depth--
			if depth == 0 {
				return i + 1
			}
		case ',', ' ', '\n', '\t', '\r':
			if depth == 0 {
				return i
			}
		}
	}
	return len(text)
}

// closingQuote returns the position of the quote that ends the string at i, or at least len(text).
func closingQuote(text []byte, i int) int {
	for i++; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// jsonMembers yields the names and values of an object, as they are written.
func jsonMembers(text []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for name, start := memberAt(text, after(text, 0, '{')); name != nil; {
			end := endOfJSON(text, start)
			if !yield(name, text[start:end]) {
				return
			}
			name, start = memberAt(text, after(text, end, ','))
		}
	}
}

// jsonMember returns nil if the object has no such member.
func jsonMember(text []byte, name string) []byte {
	for got, value := range jsonMembers(text) {
		if string(got) == name {
			return value
		}
	}
	return nil
}
