package partition

import (
	"bytes"
	"fmt"

	"millrace/node/host"
)

// LastBlock is the partial block at the end of an active segment. An append rewrites that block, and so needs its bytes.
// A log lacks them only after Open.
type LastBlock struct {
	seg *segment
	// end is the position after the bytes.
	end   int64
	bytes []byte
	err   error
	// reader and view are for Read. The reader pins the segment.
	reader *segmentReader
	view   *View
}

// NeedsLastBlock reports whether the next Append, Import or Stage may read the disk. An owner that must not wait for that
// calls BeginLastBlock, lets another task call Read, and passes the result to TakeLastBlock.
func (l *Log) NeedsLastBlock() bool {
	t := &l.tail
	return t.chunk == nil && t.last == nil && t.pos != blockFloor(t.pos) && !l.dropped && !l.closed
}

// BeginLastBlock returns the block that the log needs. The caller must have its Read called.
func (l *Log) BeginLastBlock() *LastBlock {
	l.active.ref.Acquire() // cannot fail: the log holds a reference
	x := &segmentReader{shared: l.shared, awaited: true, seg: l.active, entries: l.entries, entriesFrom: l.entriesFrom,
		size: l.info.Bytes, info: l.info}
	return &LastBlock{seg: l.active, end: l.tail.pos, reader: x, view: l.view.Load()}
}

// Read reads the block, and verifies the batches that overlap it. Any task may call it, once.
func (b *LastBlock) Read() {
	x := b.reader
	block := newChunk(x.shared.host, b.seg, blockFloor(b.end), host.Align)
	block = block.upTo(int(b.end - block.at))
	err := x.shared.readBack(b.seg, block.mem, block.at)
	if err == nil {
		// This checks the copy instead of the file, because the copy is what will be served and rewritten.
		err = x.checkPiece(b.view, block.at, b.end, block)
	}
	if err != nil {
		b.err = fmt.Errorf("read the last block of segment %s: %w", b.seg.name, err)
	}
	b.bytes, b.reader, b.view = bytes.Clone(block.mem), nil, nil
	block.ref.Release()
	x.close()
}

// Err returns the error of Read.
func (b *LastBlock) Err() error { return b.err }

// TakeLastBlock gives the log a block that has been read, unless the log has moved on since. If the read has failed, the
// next append marks the segment as corrupt.
func (l *Log) TakeLastBlock(b *LastBlock) {
	if l.NeedsLastBlock() && b.seg == l.active && b.end == l.tail.pos {
		l.tail.last = b
	}
}

// keepLastBlock copies the partial block out of the chunk, which is about to be released.
func (l *Log) keepLastBlock() {
	t := &l.tail
	if partial := t.chunk.mem[blockFloor(t.used):t.used]; len(partial) > 0 {
		t.last = &LastBlock{seg: l.active, end: t.pos, bytes: bytes.Clone(partial)}
	}
}

// resume puts the partial last block into a chunk, if necessary, before an append. If the block is unreadable or corrupt,
// the segment becomes a hole and a new one starts at the log end.
func (l *Log) resume(incoming int) {
	t := &l.tail
	if l.NeedsLastBlock() {
		t.last = l.BeginLastBlock()
		t.last.Read()
	}
	b := t.last
	if b == nil {
		return
	}
	t.last = nil
	if b.err == nil {
		l.startChunk(b.bytes, incoming)
		return
	}
	t.pos, t.flushed = 0, 0
	t.discardChunks(l.active)
	l.markLost(&rolledSegment{seg: l.active, info: l.info, entries: l.entries, entriesFrom: l.entriesFrom}, b.err.Error())
	l.newActive()
}
