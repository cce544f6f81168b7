package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

const (
	fillVersion = 1 // version 0 could not describe segments with offset gaps
	// maxRangeBytes limits the bytes that one call returns, unless a single batch is larger.
	maxRangeBytes = 4 << 20
)

// The status byte of a repair response, which follows the version.
const (
	fillOK      = 0
	fillNotHere = 1 // the node does not have the partition
	fillChanged = 2 // the file has changed: ask for the list again
)

var errNotHere = errors.New("partition not found")

// segmentRequest is the request of all repair calls. It names a partition and, if the call needs them, a file and a
// range in it.
type segmentRequest struct {
	shard                              uint64
	id                                 partition.ID
	base, generation, position, offset int64
	bytes                              int64
}

func (w *segmentRequest) encode() []byte {
	b := binary.AppendUvarint([]byte{fillVersion}, w.shard)
	b = append(b, w.id.Topic[:]...)
	for _, v := range []int64{int64(w.id.Index), w.base, w.generation, w.position, w.offset, w.bytes} {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func decodeSegmentRequest(b []byte) (segmentRequest, error) {
	var w segmentRequest
	if len(b) == 0 || b[0] != fillVersion {
		return w, fmt.Errorf("unsupported version of a repair request")
	}
	f := peercall.FieldsOf(b[1:])
	w.shard, w.id.Topic, w.id.Index = f.Unsigned(), f.ID(), f.Int32()
	w.base, w.generation, w.position, w.offset, w.bytes = f.Signed(), f.Signed(), f.Signed(), f.Signed(), f.Signed()
	if f.Done() != nil {
		return w, fmt.Errorf("malformed repair request")
	}
	return w, nil
}

// serveFill serves a peer's repair or compaction call. It runs outside the shard's task, and so reads only published
// state, or asks that task.
func (h handler) serveFill(kind uint8, request []byte) ([]host.Part, func(), error) {
	s := h.set
	w, err := decodeSegmentRequest(request)
	if err != nil {
		return nil, nil, err
	}
	shard, ok := s.shards.Load().Get(ordered.Int(w.shard))
	if !ok {
		return fillResponse(fillNotHere), nil, nil
	}
	place, ok := shard.Held(w.id)
	if !ok || s.diverged(w.shard) || mayHaveOtherHistory(shard.Status()) {
		return fillResponse(fillNotHere), nil, nil
	}
	log := place.Log
	switch kind {
	case peercall.Files, peercall.Segments:
		files, err := log.Files()
		if err != nil {
			return fillResponse(fillNotHere), nil, nil
		}
		at := level.One
		if kind == peercall.Segments {
			at = level.Two
		}
		return []host.Part{{Bytes: partition.EncodeSegments([]byte{fillVersion, fillOK}, files, at)}}, nil, nil
	case peercall.Range:
		return serveRange(log, &w, s.scrubber)
	case peercall.Suspect:
		s.scrubber.suspect(w.id, w.base, w.generation)
		return fillResponse(fillOK), nil, nil
	case peercall.Holes:
		return s.filler.serveHoles(shard, w.id), nil, nil
	case peercall.Settled:
		return s.cleaner.serveSettled(log), nil, nil
	}
	return nil, nil, fmt.Errorf("this release does not know calls of kind %d", kind)
}

func fillResponse(status byte) []host.Part { return []host.Part{{Bytes: []byte{fillVersion, status}}} }

func serveRange(log *partition.Log, w *segmentRequest, damaged *scrubber) ([]host.Part, func(), error) {
	r, err := log.ReadFile(w.base, w.generation, w.position, w.offset, int(max(1, min(w.bytes, maxRangeBytes))))
	switch {
	case errors.Is(err, partition.ErrChanged):
		return fillResponse(fillChanged), nil, nil
	case errors.Is(err, partition.ErrDropped):
		return fillResponse(fillNotHere), nil, nil
	case errors.Is(err, partition.ErrCorrupt):
		damaged.suspect(w.id, w.base, w.generation)
		return nil, nil, err
	case err != nil:
		return nil, nil, err
	}
	head := binary.AppendVarint([]byte{fillVersion, fillOK}, r.Position)
	return append([]host.Part{{Bytes: head}}, r.Parts...), r.Release, nil
}

// readFillResponse returns the body of a repair response, or the error that its status stands for.
func readFillResponse(b []byte) ([]byte, error) {
	switch {
	case len(b) < 2 || b[0] != fillVersion:
		return nil, fmt.Errorf("unsupported version of a repair response")
	case b[1] == fillNotHere:
		return nil, errNotHere
	case b[1] == fillChanged:
		return nil, partition.ErrChanged
	case b[1] != fillOK:
		return nil, fmt.Errorf("unknown status %d in a repair response", b[1])
	}
	return b[2:], nil
}
