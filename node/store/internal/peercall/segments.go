package peercall

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/node/host"
	"millrace/partition"
)

const (
	// FillVersion begins a request and its response. Version 0 could not describe segments with offset gaps.
	FillVersion = 1
	// MaxRangeBytes limits the bytes that one call returns, unless a single batch is larger.
	MaxRangeBytes = 4 << 20
)

// The status byte of a repair response, which follows the version.
const (
	FillOK      = 0
	FillNotHere = 1 // the node does not have the partition
	FillChanged = 2 // the file has changed: ask for the list again
)

// ErrNotHere means that the node does not have the partition or the shard.
var ErrNotHere = errors.New("partition not found")

// SegmentRequest is the request of all repair calls. It names a partition and, if the call needs them, a file and a
// range in it.
type SegmentRequest struct {
	Shard                              uint64
	ID                                 partition.ID
	Base, Generation, Position, Offset int64
	Bytes                              int64
}

// Encode returns the bytes of the request.
func (w *SegmentRequest) Encode() []byte {
	b := binary.AppendUvarint([]byte{FillVersion}, w.Shard)
	b = append(b, w.ID.Topic[:]...)
	for _, v := range []int64{int64(w.ID.Index), w.Base, w.Generation, w.Position, w.Offset, w.Bytes} {
		b = binary.AppendVarint(b, v)
	}
	return b
}

// DecodeSegmentRequest is the inverse of Encode.
func DecodeSegmentRequest(b []byte) (SegmentRequest, error) {
	var w SegmentRequest
	if len(b) == 0 || b[0] != FillVersion {
		return w, fmt.Errorf("unsupported version of a repair request")
	}
	f := FieldsOf(b[1:])
	w.Shard, w.ID.Topic, w.ID.Index = f.Unsigned(), f.ID(), f.Int32()
	w.Base, w.Generation, w.Position, w.Offset, w.Bytes = f.Signed(), f.Signed(), f.Signed(), f.Signed(), f.Signed()
	if f.Done() != nil {
		return w, fmt.Errorf("malformed repair request")
	}
	return w, nil
}

// FillResponse returns a response that has only a status.
func FillResponse(status byte) []host.Part { return []host.Part{{Bytes: []byte{FillVersion, status}}} }

// ReadFillResponse returns the body of a repair response, or the error that its status stands for.
func ReadFillResponse(b []byte) ([]byte, error) {
	switch {
	case len(b) < 2 || b[0] != FillVersion:
		return nil, fmt.Errorf("unsupported version of a repair response")
	case b[1] == FillNotHere:
		return nil, ErrNotHere
	case b[1] == FillChanged:
		return nil, partition.ErrChanged
	case b[1] != FillOK:
		return nil, fmt.Errorf("unknown status %d in a repair response", b[1])
	}
	return b[2:], nil
}
