package repair

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// Serve serves a peer's repair call for a local replica. It runs outside the shard's task, and so reads only published
// state, or asks that task.
func (f *Filler) Serve(
	kind uint8, w *peercall.SegmentRequest, local *shard.Shard, log *partition.Log,
) ([]host.Part, func(), error) {
	switch kind {
	case peercall.Segments:
		files, err := log.Files()
		if err != nil {
			return peercall.FillResponse(peercall.FillNotHere), nil, nil
		}
		head := []byte{peercall.FillVersion, peercall.FillOK}
		return []host.Part{{Bytes: partition.EncodeSegments(head, files)}}, nil, nil
	case peercall.Range:
		return serveRange(log, w, f.scrubber)
	case peercall.Suspect:
		f.scrubber.Suspect(w.ID, w.Base, w.Generation)
		return peercall.FillResponse(peercall.FillOK), nil, nil
	case peercall.Holes:
		return f.serveHoles(local, w.ID), nil, nil
	}
	return nil, nil, fmt.Errorf("this release does not know calls of kind %d", kind)
}

func serveRange(log *partition.Log, w *peercall.SegmentRequest, damaged *Scrubber) ([]host.Part, func(), error) {
	r, err := log.ReadFile(w.Base, w.Generation, w.Position, w.Offset, int(max(1, min(w.Bytes, peercall.MaxRangeBytes))))
	switch {
	case errors.Is(err, partition.ErrChanged):
		return peercall.FillResponse(peercall.FillChanged), nil, nil
	case errors.Is(err, partition.ErrDropped):
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	case errors.Is(err, partition.ErrCorrupt):
		damaged.Suspect(w.ID, w.Base, w.Generation)
		return nil, nil, err
	case err != nil:
		return nil, nil, err
	}
	head := binary.AppendVarint([]byte{peercall.FillVersion, peercall.FillOK}, r.Position)
	return append([]host.Part{{Bytes: head}}, r.Parts...), r.Release, nil
}
