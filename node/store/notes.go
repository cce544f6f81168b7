package store

import (
	"encoding/binary"
	"errors"

	"millrace/node/sections"
)

// noteVersion begins every note between nodes.
const noteVersion = 0

var errNote = errors.New("malformed message, or one from a newer release")

// fields reads a note, an answer or a question.
type fields struct{ sections.Fields }

func fieldsOf(b []byte) fields { return fields{sections.Fields{Left: b}} }

func (f *fields) done() error {
	if !f.Whole() {
		return errNote
	}
	return nil
}

const (
	flagLeaving = 1
	flagFull    = 2
)

// encodeLeaders writes the note by which a node says what it leads.
func encodeLeaders(leaving, full bool, leaders []*announced) []byte {
	b := make([]byte, 2, 16+16*len(leaders))
	b[0] = noteVersion
	if leaving {
		b[1] = flagLeaving
	}
	if full {
		b[1] |= flagFull
	}
	b = binary.AppendUvarint(b, uint64(len(leaders)))
	for _, a := range leaders {
		b = binary.AppendUvarint(b, a.Shard)
		b = binary.AppendUvarint(b, a.Term)
		b = binary.AppendUvarint(b, a.sequence)
		b = binary.AppendUvarint(b, uint64(len(a.InSync)))
		for _, n := range a.InSync {
			b = binary.AppendVarint(b, int64(n))
		}
	}
	return b
}

func decodeLeaders(b []byte) (leaving, full bool, leaders []*announced, err error) {
	f := fieldsOf(b)
	if f.Byte() != noteVersion {
		return false, false, nil, errNote
	}
	flags := f.Byte()
	leaving, full = flags&flagLeaving != 0, flags&flagFull != 0
	for n := f.Count(4); n > 0; n-- {
		a := &announced{Leader: Leader{Shard: f.Unsigned(), Term: f.Unsigned()}, sequence: f.Unsigned()}
		for n := f.Count(1); n > 0; n-- {
			a.InSync = append(a.InSync, f.Int32())
		}
		if f.Bad {
			break
		}
		leaders = append(leaders, a)
	}
	return leaving, full, leaders, f.done()
}

func encodeBeat(b beat) []byte {
	out := binary.AppendVarint([]byte{noteVersion}, b.epoch)
	return append(out, b.incarnation[:]...)
}

func decodeBeat(b []byte) (out beat, err error) {
	f := fieldsOf(b)
	if f.Byte() != noteVersion {
		return out, errNote
	}
	out.epoch, out.incarnation = f.Signed(), f.ID()
	return out, f.done()
}
