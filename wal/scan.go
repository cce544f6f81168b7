package wal

import (
	"fmt"
	"io"

	"millrace/internal/base/crc"
	"millrace/node/host"
)

// cursor provides buffered reads at arbitrary offsets of a file that requires aligned I/O. Its read-ahead starts small
// after a seek and grows while access is sequential. It is not safe for concurrent use.
type cursor struct {
	handle    host.File
	name      string
	size      int64
	buffer    *host.Buffer
	start     int64  // file offset of the first byte in buffer
	filled    int64  // number of valid bytes in buffer
	readAhead int64  // current size of a disk read, in bytes
	eager     bool   // fill the whole buffer even after a seek
	wantedEnd int64  // if not 0, the end of the record that is being fetched; a scan leaves it 0
	joined    []byte // holds a result of readRange that spans several disk reads
}

// readBufferBytes returns the size of a cursor's buffer: 1 MiB with the default FileSize.
func (o *Options) readBufferBytes() int {
	return int(min(1<<20, max(host.Align, roundUp(o.FileSize/64))))
}

// minReadAhead is the number of bytes that a cursor reads after a seek.
const minReadAhead = 16 << 10

// reset points the cursor to another file.
func (c *cursor) reset(handle host.File, name string, size int64) {
	c.handle, c.name, c.size, c.filled = handle, name, size, 0
}

// at returns the buffered bytes starting at offset, at least one, reading from disk if necessary. It requires offset <
// c.size.
func (c *cursor) at(offset int64) ([]byte, error) {
	if offset < c.start || offset >= c.start+c.filled {
		if err := c.refill(offset &^ (host.Align - 1)); err != nil {
			return nil, err
		}
	}
	return c.buffer.Bytes()[offset-c.start : c.filled], nil
}

// refill reads at least the block at start. A scan reads through small payloads, since a disk operation for each would
// take longer. It also keeps the last bytes, because it returns to them after looking at the next groups.
func (c *cursor) refill(start int64) error {
	buffer := c.buffer.Bytes()
	size, gap := int64(len(buffer)), start-(c.start+c.filled)
	var kept int64
	switch {
	case c.filled > 0 && c.wantedEnd == 0 && gap >= 0 && gap <= size/16:
		kept = min(c.filled, (size/4)&^(host.Align-1))
		copy(buffer, buffer[c.filled-kept:c.filled])
		start -= gap
		c.readAhead = 4*c.readAhead + gap
	case c.filled > 0 && gap == 0:
		c.readAhead *= 4
	case c.eager:
		c.readAhead = size
	default:
		c.readAhead = max(minReadAhead, roundUp(c.wantedEnd)-start)
	}
	c.readAhead = min(c.readAhead, size-kept)
	n := min(c.readAhead, c.size-start)
	c.filled = 0
	got, err := c.handle.ReadAt(buffer[kept:kept+n], start)
	if err != nil && !(err == io.EOF && int64(got) == n) {
		return fmt.Errorf("wal: reading %s at offset %d: %w", c.name, start, err)
	}
	c.start, c.filled = start-kept, kept+n
	return nil
}

// readRange returns the n bytes at offset, and requires offset+n <= c.size. The result is valid until the cursor's next
// read.
func (c *cursor) readRange(offset, n int64) ([]byte, error) {
	b, err := c.at(offset)
	if err != nil || int64(len(b)) >= n {
		return b[:min(n, int64(len(b)))], err
	}
	c.joined = append(c.joined[:0], b...)
	for int64(len(c.joined)) < n {
		b, err := c.at(offset + int64(len(c.joined)))
		if err != nil {
			return nil, err
		}
		c.joined = append(c.joined, b[:min(int64(len(b)), n-int64(len(c.joined)))]...)
	}
	return c.joined, nil
}

// sum returns the given checksum updated with the n bytes at offset.
func (c *cursor) sum(sum uint32, offset, n int64) (uint32, error) {
	for n > 0 {
		b, err := c.at(offset)
		if err != nil {
			return 0, err
		}
		b = b[:min(int64(len(b)), n)]
		sum = crc.Update(sum, b)
		offset += int64(len(b))
		n -= int64(len(b))
	}
	return sum, nil
}

// scannedRecord is a decoded record, ready for replay. The payload of an entry is not loaded.
type scannedRecord struct {
	recordHeader
	body   []byte // the record's data, without the place table
	places []Place
	value  []byte // the payload of a keyed record
	at     Location
}

// parseTable moves the place table, if any, from the end of r.body into r.places. It returns false if the table is
// malformed.
func (r *scannedRecord) parseTable() bool {
	if r.recordHeader.table == 0 {
		return true
	}
	at := len(r.body) - int(r.recordHeader.table)
	if at < 0 {
		return false
	}
	t, ok := parseTable(r.body[at:], r.payload)
	r.body, r.places, r.at.size = r.body[:at:at], t.places, t.size
	return ok
}

// scanner reads the groups of a file.
type scanner struct {
	cursor
	header  fileHeader
	records []scannedRecord // the records decoded by the last call to read
	arena   []byte          // the memory block from which clone allocates small copies
	// passedGroup is the offset of the last group header that proved nothing to the last call of findProof, or 0.
	passedGroup int64
}

// verification is how much of a record a scan verifies. Each includes the previous.
type verification uint8

const (
	verifyHeaders  verification = iota // the header and the data
	verifyValues                       // the value of a keyed record
	verifyPayloads                     // the payload of an entry
)

// clone returns a copy of b that stays valid after further reads. Small copies share an allocation.
func (s *scanner) clone(b []byte) []byte {
	const arenaBytes = 64 << 10
	if len(b) >= arenaBytes/8 {
		return append([]byte(nil), b...)
	}
	if cap(s.arena)-len(s.arena) < len(b) {
		s.arena = make([]byte, 0, arenaBytes)
	}
	at := len(s.arena)
	s.arena = append(s.arena, b...)
	return s.arena[at:len(s.arena):len(s.arena)]
}

// groupAt returns the group header at offset, or false if there is no valid one of the file's current generation.
func (s *scanner) groupAt(offset int64) (groupHeader, bool, error) {
	if offset+groupHeaderBytes > s.header.size {
		return groupHeader{}, false, nil
	}
	b, err := s.readRange(offset, groupHeaderBytes)
	if err != nil {
		return groupHeader{}, false, err
	}
	h, ok := parseGroupHeader(b, s.header, offset)
	return h, ok, nil
}

// read verifies the records of a group and stores them in s.records. It returns false if the group is torn or corrupt.
func (s *scanner) read(g groupHeader, verify verification) (bool, error) {
	s.records = s.records[:0]
	seed := g.seed()
	at, end := g.offset+groupHeaderBytes, g.offset+g.length
	for range g.records {
		if end-at < recordHeaderBytes {
			return false, nil
		}
		r, ok, err := s.record(seed, at, end, verify)
		if err != nil || !ok {
			return false, err
		}
		s.records = append(s.records, r)
		at += r.size()
	}
	return at == end, nil
}

// record decodes the record at offset at. It returns false if the record is invalid or extends past end.
func (s *scanner) record(seed uint32, at, end int64, verify verification) (scannedRecord, bool, error) {
	b, err := s.readRange(at, recordHeaderBytes)
	if err != nil {
		return scannedRecord{}, false, err
	}
	h, want := parseRecordHeader(b)
	if h.data > MaxRecord || h.payload > MaxRecord || h.size() > end-at {
		return scannedRecord{}, false, nil
	}
	r := scannedRecord{recordHeader: h, at: Location{
		file: s.header.number, offset: at, data: h.data, payload: h.payload, pad: h.pad,
		seed: seed, table: h.table, size: h.payload,
	}}
	if b, err = s.readRange(at, recordHeaderBytes+int64(h.data)); err != nil {
		return scannedRecord{}, false, err
	}
	sum := crc.Update(seed, b[4:])
	if sum != want {
		return scannedRecord{}, false, nil
	}
	r.body = s.clone(b[recordHeaderBytes:])
	if !r.parseTable() {
		return scannedRecord{}, false, nil
	}
	payload := at + recordHeaderBytes + int64(h.data) + int64(h.pad)
	switch {
	case h.kind == kindState && h.payload > 0 && verify >= verifyValues:
		if b, err = s.readRange(payload, int64(h.payload)); err != nil {
			return scannedRecord{}, false, err
		}
		sum = crc.Update(seed, b)
		r.value = s.clone(b)
	case verify == verifyPayloads:
		if sum, err = s.sum(seed, payload, int64(h.payload)); err != nil {
			return scannedRecord{}, false, err
		}
	default:
		sum = h.payloadSum
	}
	return r, sum == h.payloadSum, nil
}

// findProof searches each block from offset to the end of the file for a group header which shows that the group with
// the given sequence number was durable. It returns the offset of that header.
func (s *scanner) findProof(offset int64, sequence uint64) (int64, bool, error) {
	s.passedGroup = 0
	for ; offset < s.header.size; offset += host.Align {
		g, ok, err := s.groupAt(offset)
		if err != nil {
			return offset, false, err
		}
		// A valid header alone proves nothing: its group may have been in flight together with the torn one.
		if ok && g.durableThrough() >= sequence {
			return offset, true, nil
		}
		if ok {
			s.passedGroup = offset
		}
	}
	return 0, false, nil
}
