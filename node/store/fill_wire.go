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

// serveFill serves a peer's repair or compaction call. It runs outside the shard's task, and so reads only published
// state, or asks that task.
func (h handler) serveFill(kind uint8, request []byte) ([]host.Part, func(), error) {
	s := h.set
	w, err := peercall.DecodeSegmentRequest(request)
	if err != nil {
		return nil, nil, err
	}
	shard, ok := s.shards.Load().Get(ordered.Int(w.Shard))
	if !ok {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	place, ok := shard.Held(w.ID)
	if !ok || s.diverged(w.Shard) || mayHaveOtherHistory(shard.Status()) {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	log := place.Log
	switch kind {
	case peercall.Files, peercall.Segments:
		files, err := log.Files()
		if err != nil {
			return peercall.FillResponse(peercall.FillNotHere), nil, nil
		}
		at := level.One
		if kind == peercall.Segments {
			at = level.Two
		}
		return []host.Part{{Bytes: partition.EncodeSegments([]byte{peercall.FillVersion, peercall.FillOK}, files, at)}}, nil, nil
	case peercall.Range:
		return serveRange(log, &w, s.scrubber)
	case peercall.Suspect:
		s.scrubber.suspect(w.ID, w.Base, w.Generation)
		return peercall.FillResponse(peercall.FillOK), nil, nil
	case peercall.Holes:
		return s.filler.serveHoles(shard, w.ID), nil, nil
	case peercall.Settled:
		return s.cleaner.ServeSettled(log), nil, nil
	}
	return nil, nil, fmt.Errorf("this release does not know calls of kind %d", kind)
}

func serveRange(log *partition.Log, w *peercall.SegmentRequest, damaged *scrubber) ([]host.Part, func(), error) {
	r, err := log.ReadFile(w.Base, w.Generation, w.Position, w.Offset, int(max(1, min(w.Bytes, peercall.MaxRangeBytes))))
	switch {
	case errors.Is(err, partition.ErrChanged):
		return peercall.FillResponse(peercall.FillChanged), nil, nil
	case errors.Is(err, partition.ErrDropped):
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	case errors.Is(err, partition.ErrCorrupt):
		damaged.suspect(w.ID, w.Base, w.Generation)
		return nil, nil, err
	case err != nil:
		return nil, nil, err
	}
	head := binary.AppendVarint([]byte{peercall.FillVersion, peercall.FillOK}, r.Position)
	return append([]host.Part{{Bytes: head}}, r.Parts...), r.Release, nil
}
