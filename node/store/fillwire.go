package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/partition"
)

// The calls of filling. Their formats are drawn in the package comment.
const (
	callFiles    = callFill     // which segment files of a partition are there
	callRange    = callFill + 1 // a piece of one
	callDoubtful = callFill + 2 // a piece of one came with bad bytes: look at it
	callSettled  = callFill + 3 // how far a partition is compacted
	callSegments = callFill + 4 // callFiles since level 2, answered with sections

	fillVersion = 1 // in version 0 segments had no gaps
	// mostRange bounds the bytes that one call asks for, unless a single batch has more.
	mostRange = 4 << 20
)

// What answers begin with, behind the version.
const (
	fillGood    = 0
	fillNotHere = 1 // the partition is not here
	fillChanged = 2 // the file has changed: ask for the list again
)

var errNotHere = errors.New("partition not found")

// wanted is a question of filling: a partition, and for a range where it lies.
type wanted struct {
	shard                              uint64
	id                                 partition.ID
	base, generation, position, offset int64
	bytes                              int64
}

func (w *wanted) encode() []byte {
	b := binary.AppendUvarint([]byte{fillVersion}, w.shard)
	b = append(b, w.id.Topic[:]...)
	for _, v := range []int64{int64(w.id.Index), w.base, w.generation, w.position, w.offset, w.bytes} {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func decodeWanted(b []byte) (wanted, error) {
	var w wanted
	if len(b) == 0 || b[0] != fillVersion {
		return w, fmt.Errorf("unsupported version of a repair request")
	}
	f := fieldsOf(b[1:])
	w.shard, w.id.Topic, w.id.Index = f.Unsigned(), f.ID(), f.Int32()
	w.base, w.generation, w.position, w.offset, w.bytes = f.Signed(), f.Signed(), f.Signed(), f.Signed(), f.Signed()
	if f.done() != nil {
		return w, fmt.Errorf("malformed repair request")
	}
	return w, nil
}

// serveFill answers a call of another node that fills. It reads nothing but published state, and only what is held.
func (h handler) serveFill(kind uint8, request []byte) ([]host.Part, func(), error) {
	s := h.set
	w, err := decodeWanted(request)
	if err != nil {
		return nil, nil, err
	}
	shard, ok := s.shards.Load().Get(ordered.Int(w.shard))
	if !ok {
		return fillAnswer(fillNotHere), nil, nil
	}
	place, ok := shard.Held(w.id)
	if !ok || s.diverged(w.shard) {
		return fillAnswer(fillNotHere), nil, nil
	}
	log := place.Log
	switch kind {
	case callFiles, callSegments:
		files, err := log.Files()
		if err != nil {
			return fillAnswer(fillNotHere), nil, nil
		}
		at := level.One
		if kind == callSegments {
			at = level.Two
		}
		return []host.Part{{Bytes: partition.EncodeSegments([]byte{fillVersion, fillGood}, files, at)}}, nil, nil
	case callRange:
		return serveRange(log, &w, s.scrubber)
	case callDoubtful:
		s.scrubber.suspect(w.id, w.base, w.generation)
		return fillAnswer(fillGood), nil, nil
	case callSettled:
		return s.cleaner.answer(log), nil, nil
	}
	return nil, nil, fmt.Errorf("this release does not know calls of kind %d", kind)
}

func fillAnswer(status byte) []host.Part { return []host.Part{{Bytes: []byte{fillVersion, status}}} }

func serveRange(log *partition.Log, w *wanted, damaged *scrubber) ([]host.Part, func(), error) {
	r, err := log.ReadFile(w.base, w.generation, w.position, w.offset, int(max(1, min(w.bytes, mostRange))))
	switch {
	case errors.Is(err, partition.ErrChanged):
		return fillAnswer(fillChanged), nil, nil
	case errors.Is(err, partition.ErrDropped):
		return fillAnswer(fillNotHere), nil, nil
	case errors.Is(err, partition.ErrCorrupt):
		damaged.suspect(w.id, w.base, w.generation)
		return nil, nil, err
	case err != nil:
		return nil, nil, err
	}
	head := binary.AppendVarint([]byte{fillVersion, fillGood}, r.Position)
	return append([]host.Part{{Bytes: head}}, r.Parts...), r.Release, nil
}

// readFillAnswer returns what comes behind the status.
func readFillAnswer(b []byte) ([]byte, error) {
	switch {
	case len(b) < 2 || b[0] != fillVersion:
		return nil, fmt.Errorf("unsupported version of a repair response")
	case b[1] == fillNotHere:
		return nil, errNotHere
	case b[1] == fillChanged:
		return nil, partition.ErrChanged
	case b[1] != fillGood:
		return nil, fmt.Errorf("unknown status %d in a repair response", b[1])
	}
	return b[2:], nil
}
