package recordcmd

import (
	"bytes"
	"hash/maphash"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// validatedChunk spares a chunk of a file a second validation, which would take as long as all the rest of the command.
type validatedChunk struct {
	// hash finds a chunk that has changed since, which is then validated again.
	hash uint64
	// compact means that no value has white space to remove.
	compact bool
}

var chunkSeed = maphash.MakeSeed()

// storesJSON reports whether each value of the input is stored as its own text, after the id of a JSON Schema.
func (o *produceOptions) storesJSON() bool {
	s := o.schemas.value.parsed
	return o.format == "text" && o.delimiter == "" && s != nil && s.Type() == schema.JSON
}

func hashOf(lines []inputLine) (hash uint64) {
	for i := range lines {
		hash = maphash.Comparable(chunkSeed, [2]uint64{hash, maphash.Bytes(chunkSeed, lines[i].text)})
	}
	return hash
}

// findValidated returns what the check of a file knows about its chunk with an index and a hash, or nil.
func (input *recordInput) findValidated(index int, hash uint64) *validatedChunk {
	if input.firstPass || index >= len(*input.validated) || (*input.validated)[index].hash != hash {
		return nil
	}
	return &(*input.validated)[index]
}

// appendValue appends the payload for the text of a value, without white space around it.
func (c *validatedChunk) appendValue(b, text []byte) []byte {
	if c.compact {
		return append(b, text...)
	}
	return document.AppendCompact(b, bytes.TrimPrefix(text, []byte("\ufeff")))
}
