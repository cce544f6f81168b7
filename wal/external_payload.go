package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"millrace/internal/base/crc"
	"millrace/node/host"
	"millrace/partition/batch"
)

// Place describes an external part: a range of a payload that is stored in another file of the data directory, so that
// it is written only once. The caller writes and syncs that range, and must not treat the entry as durable before then;
// see HardState.Settled. The file must keep the bytes until the entry is compacted or superseded. Once they are gone,
// reads return ErrGone or ErrCorrupt.
type Place struct {
	// The part is bytes [From, To) of the payload.
	From, To int
	File     string
	// At is the offset of the part in File, and Sum is its CRC-32C.
	At  int64
	Sum uint32
}

// Refer declares that bytes [from, to) of the payload are stored in file at offset at, so that the log omits them.
// Ranges must be added in ascending order and must not overlap.
func (p *Payload) Refer(from, to int, file string, at int64) {
	sum, start := uint32(0), 0
	for i, part := range p.Parts {
		if end := start + len(part); end > from && start < to {
			sum = p.extendSum(sum, i, max(from-start, 0), min(to-start, len(part)))
		}
		start += len(part)
	}
	p.Places = append(p.Places, Place{from, to, file, at, sum})
}

// extendSum returns sum updated with Parts[i][from:to]. If the checksum of Parts[i] is known and the range covers most
// of it, the result is derived from the bytes outside the range, which is cheaper.
func (p *Payload) extendSum(sum uint32, i, from, to int) uint32 {
	part, inside := p.Parts[i], to-from
	if i >= len(p.Sums) || inside < len(part)-inside+MinSummedPart {
		return crc.Update(sum, part[from:to])
	}
	return batch.JoinSums(sum, batch.InnerSum(part, p.Sums[i], from, to), inside)
}

// placeTable lists the external parts of an entry's payload. It is encoded after the entry's data.
type placeTable struct {
	size   uint32 // length of the payload, including external parts
	places []Place
}

const (
	tableHeaderBytes = 6
	placeBytes       = 22
)

// tableSize returns the encoded length of the payload's place table, or 0 if it has no external parts.
func (p *Payload) tableSize() int {
	if len(p.Places) == 0 {
		return 0
	}
	n := tableHeaderBytes
	for i := range p.Places {
		n += placeBytes + len(p.Places[i].File)
	}
	return n
}

// InlineSize returns the length of the payload without its external parts.
func (p *Payload) InlineSize() int {
	n := p.Size()
	for i := range p.Places {
		n -= p.Places[i].To - p.Places[i].From
	}
	return n
}

// putTable appends the payload's encoded place table to b.
func (p *Payload) putTable(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(p.Size()))
	b = le.AppendUint16(b, uint16(len(p.Places)))
	for i := range p.Places {
		x := &p.Places[i]
		b = le.AppendUint32(b, uint32(x.From))
		b = le.AppendUint32(b, uint32(x.To))
		b = le.AppendUint64(b, uint64(x.At))
		b = le.AppendUint32(b, x.Sum)
		b = le.AppendUint16(b, uint16(len(x.File)))
		b = append(b, x.File...)
	}
	return b
}

// appendInline appends to out the ranges of the payload that are not external, without copying their bytes.
func (p *Payload) appendInline(out [][]byte) [][]byte {
	at, places := 0, p.Places
	for _, part := range p.Parts {
		for len(part) > 0 {
			for len(places) > 0 && places[0].To <= at {
				places = places[1:]
			}
			n := len(part)
			switch {
			case len(places) > 0 && places[0].From <= at:
				n = min(n, places[0].To-at)
			case len(places) > 0:
				n = min(n, places[0].From-at)
				fallthrough
			default:
				out = append(out, part[:n])
			}
			part, at = part[n:], at+n
		}
	}
	return out
}

// parseTable decodes a place table. inline is the number of payload bytes in the record itself. It returns false if the
// table is malformed, or if the inline and external bytes do not add up to the payload's length.
func parseTable(b []byte, inline uint32) (placeTable, bool) {
	le := binary.LittleEndian
	if len(b) < tableHeaderBytes {
		return placeTable{}, false
	}
	t := placeTable{size: le.Uint32(b)}
	count := int(le.Uint16(b[4:]))
	b = b[tableHeaderBytes:]
	if t.size > MaxRecord || count == 0 || len(b) < count*placeBytes {
		return placeTable{}, false
	}
	t.places = make([]Place, 0, count)
	left, end := int64(t.size), uint32(0)
	for range count {
		if len(b) < placeBytes {
			return placeTable{}, false
		}
		from, to := le.Uint32(b), le.Uint32(b[4:])
		at, sum := le.Uint64(b[8:]), le.Uint32(b[16:])
		nameLen := int(le.Uint16(b[20:]))
		b = b[placeBytes:]
		validRange := end <= from && from < to && to <= t.size
		validName := 0 < nameLen && nameLen <= len(b)
		if !validRange || !validName || at > math.MaxInt64-MaxRecord {
			return placeTable{}, false
		}
		t.places = append(t.places, Place{int(from), int(to), string(b[:nameLen]), int64(at), sum})
		b = b[nameLen:]
		end = to
		left -= int64(to - from)
	}
	return t, len(b) == 0 && left == int64(inline)
}

// gather reassembles a payload from the bytes stored in the log (inline) and its external parts, which it reads and
// verifies. The caller releases the result.
func (t *placeTable) gather(pool *host.Pool, disk host.Disk, inline []byte) (*host.Buffer, error) {
	payload := pool.Get(int(t.size))
	out, at := payload.Bytes(), 0
	for i := range t.places {
		p := &t.places[i]
		inline = inline[copy(out[at:p.From], inline):]
		if err := p.read(disk, out[p.From:p.To]); err != nil {
			payload.Release()
			return nil, err
		}
		at = p.To
	}
	copy(out[at:], inline)
	return payload, nil
}

// readAttempts is the number of consecutive I/O errors after which an external part counts as unreadable.
const readAttempts = 3

// errUnreadable is the ErrCorrupt of an external part whose contents are unknown because of an I/O error.
var errUnreadable = fmt.Errorf("%w", ErrCorrupt)

// read reads the external part into b and verifies its checksum. It requires len(b) == p.To-p.From. It retries after an
// I/O error, because callers treat the payload as lost on ErrCorrupt.
func (p *Place) read(disk host.Disk, b []byte) (err error) {
	for range readAttempts {
		if err = p.readOnce(disk, b); !errors.Is(err, errUnreadable) {
			break
		}
	}
	return err
}

func (p *Place) readOnce(disk host.Disk, b []byte) error {
	f, err := disk.Open(p.File, host.Mode{ReadOnly: true})
	if errors.Is(err, host.ErrNotExist) {
		return fmt.Errorf("%w: %s", ErrGone, p.File)
	}
	if err != nil {
		return fmt.Errorf("wal: opening %s: %w", p.File, err)
	}
	n, err := f.ReadAt(b, p.At)
	f.Close()
	switch {
	case n == len(b) && p.Holds(b):
		return nil
	case n == len(b):
		return fmt.Errorf("%w: a part of a payload in %s at offset %d has a bad checksum", ErrCorrupt, p.File, p.At)
	case err == io.EOF:
		return fmt.Errorf("%w: %s ends at %d, and a payload needs it up to %d",
			ErrCorrupt, p.File, p.At+int64(n), p.At+int64(len(b)))
	}
	return fmt.Errorf("%w: reading %s at offset %d: %w", errUnreadable, p.File, p.At, err)
}

// ExternalFiles returns, for each file with external parts of the recovered entries, the offset after the last of them.
func ExternalFiles(recovered []RecoveredShard) map[string]int64 {
	files := map[string]int64{}
	for _, s := range recovered {
		for i := range s.Entries {
			for _, p := range s.Entries[i].Payload.Places {
				files[p.File] = max(files[p.File], p.At+int64(p.To-p.From))
			}
		}
	}
	return files
}

// Holds reports whether b has the length and checksum of the external part.
func (p *Place) Holds(b []byte) bool {
	return len(b) == p.To-p.From && crc.Checksum(b) == p.Sum
}

// rewrite writes b, the verified bytes of the external part, back to its file and syncs it. A killed process may have
// left them only in the page cache, where a power failure would lose them.
func (p *Place) rewrite(disk host.Disk, b []byte) error {
	f, err := disk.Open(p.File, host.Mode{})
	if err == nil {
		err = errors.Join(f.WriteAt(p.At, b), f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("wal: syncing a payload in %s: %w", p.File, err)
	}
	return nil
}

// truncateIncomplete drops each shard's entries from the first one that has Index > HardState.Settled and a missing or
// corrupt external part. A crash after the group write but before the sync of the external file leaves such an entry,
// which the shard cannot have acknowledged. The commit index is capped at the new last index.
func (r *logScan) truncateIncomplete() error {
	for _, id := range r.ids() {
		s := r.shards[id]
		for i := range s.entries {
			e := &s.entries[i]
			if e.Index <= s.record.hard.Settled || len(e.Payload.Places) == 0 {
				// A settled entry was durable with its external parts, and may have been acknowledged. It is kept even
				// if those parts have been lost since; its shard then repairs the records from another replica.
				continue
			}
			complete, err := r.payloadComplete(e.At)
			if err != nil {
				return err
			}
			if !complete {
				// The later entries go too. A shard completes its appends in order, so it has acknowledged none of
				// them.
				last := s.entries[len(s.entries)-1]
				r.dropped.note(id, LogEnd{last.Term, last.Index})
				r.w.host.Log.Warn("dropped the last entries of a shard, whose batches are torn or corrupt in a segment",
					"shard", id, "first", e.Index, "last", last.Index)
				clear(s.entries[i:])
				s.entries = s.entries[:i]
				s.record.hard.Commit = min(s.record.hard.Commit, s.lastIndex())
				r.truncated = append(r.truncated, id)
				break
			}
		}
	}
	return nil
}

// payloadComplete returns false if an external part of a payload is missing or has the wrong contents. Otherwise it
// makes the readable parts durable. An I/O error is no evidence of an interrupted write, so the entry may have been
// acknowledged: it is kept, and ReadPayload reports the error to its shard, as for a settled entry.
func (r *logScan) payloadComplete(at Location) (bool, error) {
	f := r.w.files.find(at.file)
	r.scanner.reset(f.handle, f.name, f.header.size)
	_, data, inline, err := r.scanner.fetch(r.w.host.Buffers, at, true)
	if err != nil {
		return false, err
	}
	defer inline.Release()
	t, _ := parseTable(data[len(data)-int(at.table):], at.payload)
	payload := r.w.host.Buffers.Get(int(t.size))
	defer payload.Release()
	var verified []Place
	for _, p := range t.places {
		switch err := p.read(r.w.external, payload.Bytes()[p.From:p.To]); {
		case err == nil:
			verified = append(verified, p)
		case errors.Is(err, errUnreadable): // another part may still show that the entry is incomplete
		case errors.Is(err, ErrCorrupt) || errors.Is(err, ErrGone):
			return false, nil
		default:
			return false, err
		}
	}
	for _, p := range verified {
		if err := p.rewrite(r.w.external, payload.Bytes()[p.From:p.To]); err != nil {
			return false, err
		}
	}
	return true, nil
}
