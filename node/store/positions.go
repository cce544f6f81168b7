package store

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
	"millrace/partition/batch"
)

// PositionQuery asks a partition's leader for its log start and end offsets. If Offset >= 0, it also asks for the
// timestamp of the first record at or after Offset.
type PositionQuery struct {
	Topic  catalog.ID
	Index  int32
	Offset int64
}

// Position is the response to a PositionQuery. Known is false if the node does not lead the partition.
type Position struct {
	Known      bool
	Start, End int64
	// Timestamp is that of the record, to within maxBatchSpanMs, in milliseconds since 1970: -1 when it was
	// not asked for, the offset is not below End, or it cannot be read now. It is NoRecord if no record follows the offset.
	Timestamp int64
}

// NoRecord is the Timestamp of offsets that hold only transaction markers, aborted records and gaps left by compaction.
const NoRecord = -2

// positionsAtOnce is how many partitions one call asks about.
const positionsAtOnce = 1000

// Positions queries a node about partitions that it leads, in calls of positionsAtOnce. The results are for display
// only: a deposed leader may respond with stale offsets. It returns false if any call fails or times out.
func (s *Set) Positions(node int32, queries []PositionQuery, deadline host.Instant) ([]Position, bool) {
	if node == s.o.Node {
		return s.ownPositions(queries), true
	}
	all := make([]Position, 0, len(queries))
	for len(queries) > 0 {
		n := min(len(queries), positionsAtOnce)
		response, err := s.peers.Call(node, peercall.Positions, encodePositionQueries(queries[:n]), deadline)
		if err != nil {
			return nil, false
		}
		some, err := decodePositions(response.Bytes())
		response.Release()
		if err != nil || len(some) != n {
			return nil, false
		}
		all, queries = append(all, some...), queries[n:]
	}
	return all, true
}

func (s *Set) ownPositions(queries []PositionQuery) []Position {
	all := make([]Position, len(queries))
	for i, q := range queries {
		all[i].Timestamp = -1
		at, code := s.Lookup(q.Topic, q.Index)
		if code != wire.ErrNone {
			continue
		}
		v := at.Log.View()
		all[i] = Position{Known: true, Start: v.LogStart, End: v.End, Timestamp: -1}
		if from := max(q.Offset, v.LogStart); q.Offset >= 0 && from < v.LocalStart {
			all[i].Timestamp = v.RemoteTime(from)
		} else if q.Offset >= 0 && from < v.End {
			all[i].Timestamp = timeOf(at.Log, v, from)
		}
	}
	return all
}

// horizonBit is the batch attribute that marks the base timestamp as replaced by compaction's delete horizon.
const horizonBit = 1 << 6

// maxSkippedBatches limits the reads of timeOf. The batch after them counts as a record.
const maxSkippedBatches = 32

// maxBatchSpanMs is how far a batch's timestamps may be apart for its header to stand for all of its records. Few
// batches exceed it, so measuring the lag of many groups rarely decompresses one.
const maxBatchSpanMs = 1000

// timeOf returns the timestamp of the first record at or after offset, NoRecord if there is none, or -1 if it cannot
// be read.
func timeOf(log *partition.Log, v *partition.View, offset int64) int64 {
	for skipped := 0; offset < v.End; skipped++ {
		h, err := headerAt(log, offset)
		switch {
		case errors.Is(err, io.EOF):
			return NoRecord
		case err != nil:
			return -1
		case skipped < maxSkippedBatches && !hasRecords(v, &h):
			offset = h.LastOffset() + 1
		case h.LogAppendTime(), h.Attributes&horizonBit != 0 && h.Count == 1:
			return max(h.MaxTimestamp, -1)
		case beginsNear(&h, offset):
			return max(h.BaseTimestamp, -1)
		default:
			if timestamp, found, err := log.TimestampAt(max(offset, h.BaseOffset)); err != nil {
				return -1
			} else if found {
				return max(timestamp, -1)
			}
			offset = h.LastOffset() + 1 // compaction has removed the rest of the batch
		}
	}
	return NoRecord
}

// beginsNear reports whether a batch's base timestamp can stand for that of its record at an offset.
func beginsNear(h *batch.Header, offset int64) bool {
	short := h.MaxTimestamp-h.BaseTimestamp <= maxBatchSpanMs
	first := offset <= h.BaseOffset && h.Count == h.LastOffsetDelta+1
	return h.Attributes&horizonBit == 0 && (short || first)
}

// hasRecords reports whether a read_committed consumer gets records from a batch, now or after its transaction commits.
func hasRecords(v *partition.View, h *batch.Header) bool {
	if h.Control() || h.Count == 0 {
		return false
	}
	return !h.Transactional() || !slices.ContainsFunc(v.Aborted(h.BaseOffset, h.BaseOffset+1), func(a partition.AbortedTransaction) bool {
		return a.ProducerID == h.ProducerID
	})
}

// headerAt reads the header of the batch that contains or follows offset. It returns io.EOF if there is no such batch.
func headerAt(log *partition.Log, offset int64) (batch.Header, error) {
	r, err := log.Read(offset, 1, true)
	if err != nil {
		return batch.Header{}, err
	}
	defer r.Release()
	if r.Bytes == 0 {
		return batch.Header{}, io.EOF
	}
	head := make([]byte, 0, batch.HeaderSize)
	for _, p := range r.Parts {
		want := batch.HeaderSize - len(head)
		if p.File == nil {
			head = append(head, p.Bytes[:min(want, len(p.Bytes))]...)
			continue
		}
		want = int(min(int64(want), p.Len))
		part := make([]byte, want)
		if n, err := p.File.ReadAt(part, p.Off); err != nil && !(errors.Is(err, io.EOF) && n == want) {
			return batch.Header{}, io.ErrUnexpectedEOF
		}
		head = append(head, part...)
	}
	return batch.Parse(head)
}

func (h handler) servePositions(request []byte) ([]byte, error) {
	s := h.set
	queries, err := decodePositionQueries(request)
	if err != nil {
		return nil, err
	}
	return encodePositions(s.ownPositions(queries)), nil
}

func encodePositionQueries(queries []PositionQuery) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, uint64(len(queries)))
	for _, q := range queries {
		b = append(b, q.Topic[:]...)
		b = binary.AppendVarint(b, int64(q.Index))
		b = binary.AppendVarint(b, q.Offset)
	}
	return b
}

func decodePositionQueries(b []byte) ([]PositionQuery, error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	n := f.Count(18)
	if n > positionsAtOnce {
		return nil, peercall.ErrMalformed
	}
	queries := make([]PositionQuery, 0, n)
	for ; n > 0; n-- {
		queries = append(queries, PositionQuery{Topic: f.ID(), Index: f.Int32(), Offset: f.Signed()})
	}
	return queries, f.Done()
}

func encodePositions(all []Position) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, uint64(len(all)))
	for _, p := range all {
		if !p.Known {
			b = append(b, 0)
			continue
		}
		b = append(b, 1)
		b = binary.AppendVarint(b, p.Start)
		b = binary.AppendVarint(b, p.End)
		b = binary.AppendVarint(b, p.Timestamp)
	}
	return b
}

func decodePositions(b []byte) ([]Position, error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	all := make([]Position, f.Count(1))
	for i := range all {
		all[i].Timestamp = -1
		if f.Byte() == 1 {
			all[i] = Position{Known: true, Start: f.Signed(), End: f.Signed(), Timestamp: f.Signed()}
		}
	}
	return all, f.Done()
}
