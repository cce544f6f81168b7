package wal

import (
	"errors"
	"fmt"

	"millrace/internal/base/crc"
	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// fetch reads and verifies the record at a location. It returns the header, the data if wantData is set, and the
// payload without its external parts in a buffer that the caller releases.
func (c *cursor) fetch(pool *host.Pool, at Location, wantData bool) (recordHeader, []byte, *host.Buffer, error) {
	c.wantedEnd = at.offset + at.recordSize()
	b, err := c.readRange(at.offset, recordHeaderBytes+int64(at.data))
	if err != nil {
		return recordHeader{}, nil, nil, err
	}
	h, want := parseRecordHeader(b)
	sameLengths := h.data == at.data && h.payload == at.payload && h.pad == at.pad && h.table == at.table
	if !sameLengths || crc.Update(at.seed, b[4:]) != want {
		return h, nil, nil, fmt.Errorf("%w: the record in %s at offset %d has a bad checksum",
			ErrCorrupt, c.name, at.offset)
	}
	var data []byte
	if wantData {
		data = append(data, b[recordHeaderBytes:]...)
	}
	payload := pool.Get(int(at.payload))
	offset := at.offset + recordHeaderBytes + int64(at.data) + int64(at.pad)
	for rest := payload.Bytes(); len(rest) > 0; {
		if b, err = c.at(offset); err != nil {
			payload.Release()
			return h, nil, nil, err
		}
		n := copy(rest, b)
		rest, offset = rest[n:], offset+int64(n)
	}
	if crc.Update(at.seed, payload.Bytes()) != h.payloadSum {
		payload.Release()
		return h, nil, nil, fmt.Errorf("%w: the payload in %s at offset %d has a bad checksum",
			ErrCorrupt, c.name, at.offset)
	}
	return h, data, payload, nil
}

// Reader reads payloads with read-ahead, so it is fastest if they are read in log order. It is not safe for concurrent
// use.
type Reader struct {
	log    *Log
	cursor cursor
	file   uint64 // number of the file that cursor reads; 0 before the first read
}

// Reader returns a new Reader, which the caller must close.
func (l *Log) Reader() *Reader {
	r := &Reader{log: l}
	r.cursor.buffer = l.host.Buffers.Get(l.o.readBufferBytes())
	return r
}

// Close releases the reader's buffer.
func (r *Reader) Close() { r.cursor.buffer.Release() }

// ReadPayload returns the verified payload at a location, including its external parts. The caller releases it. ErrGone
// means that the entry was compacted or superseded and its file is gone; ErrCorrupt, that the stored bytes differ from
// those written.
func (r *Reader) ReadPayload(at Location) (*host.Buffer, error) {
	f, at := r.log.acquire(at)
	if f == nil {
		return nil, fmt.Errorf("%w: file %d", ErrGone, at.file)
	}
	defer f.ref.Release()
	end := at.offset + at.recordSize()
	if at.offset < headerBlock || end > f.header.size {
		return nil, fmt.Errorf("wal: a record of %s at offset %d with %d bytes is outside of the file",
			f.name, at.offset, at.recordSize())
	}
	if r.file != at.file {
		r.cursor.reset(f.handle, f.name, f.header.size)
		r.file = at.file
	}
	_, data, payload, err := r.cursor.fetch(r.log.host.Buffers, at, at.HasExternalParts())
	if errors.Is(err, ErrCorrupt) { // the buffer may have been filled before the record was written: read again
		r.cursor.filled = 0
		_, data, payload, err = r.cursor.fetch(r.log.host.Buffers, at, at.HasExternalParts())
	}
	if err != nil || !at.HasExternalParts() {
		return payload, err
	}
	defer payload.Release()
	t, ok := parseTable(data[len(data)-int(at.table):], at.payload)
	if !ok {
		return nil, fmt.Errorf("%w: the record in %s at offset %d has an invalid payload table",
			ErrCorrupt, f.name, at.offset)
	}
	return t.gather(r.log.host.Buffers, r.log.external, payload.Bytes())
}

// ReadPayload is like Reader.ReadPayload, but reads only the blocks of this one record. Use a Reader for a sequence of
// payloads. It is for followers that catch up, and waits for the volume's scheduler.
func (l *Log) ReadPayload(at Location) (*host.Buffer, error) {
	defer l.o.Scheduler.Acquire(iosched.CatchUp, int64(at.Size())).Done()
	r := Reader{log: l}
	span := roundUp(at.offset+at.recordSize()) - at.offset&^(host.Align-1)
	r.cursor.buffer = l.host.Buffers.Get(int(min(span, 1<<20)))
	r.cursor.eager = true
	defer r.Close()
	return r.ReadPayload(at)
}

// acquire returns the file that now contains a record, and the record's current location. The caller releases the
// file's reference. The file is nil if the record is no longer in the log.
//
// A file can be retired between loading the view and taking the reference. acquire then retries with the newer view,
// which has the relocated position if the record is still live.
func (l *Log) acquire(at Location) (*logFile, Location) {
	var seen *view
	for {
		v := l.view.Load()
		if v == seen {
			return nil, at
		}
		seen = v
		current := v.locate(at)
		f := v.files.find(current.file)
		if f == nil {
			return nil, at
		}
		if f.ref.Acquire() {
			return f, current
		}
	}
}
