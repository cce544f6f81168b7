package sim

import "slices"

// reference is a file range that a connection has sent and its peer has not read. As after sendfile(2), the bytes on their way
// are the file's cached pages: truncation and buffered writes change them, also after the sender has died.
type reference struct {
	from  *conn
	path  string
	off   int64  // in the file
	bytes []byte // the chunk on its way
	end   int64  // of the chunk in the stream
}

// unread is the part of the range that the peer may still read, and its offset in the file.
func (r *reference) unread() (int64, []byte) {
	to := r.from.peer
	if to.closed || to.inc.dead || to.broken != nil {
		return r.off, nil
	}
	read := int64(len(r.bytes)) - min(max(r.end-to.received, 0), int64(len(r.bytes)))
	return r.off + read, r.bytes[read:]
}

// referenced forgets the ranges that have been read, and reports whether any is left.
func (f *inode) referenced() bool {
	f.references = slices.DeleteFunc(f.references, func(r reference) bool {
		_, rest := r.unread()
		return len(rest) == 0
	})
	return len(f.references) > 0
}

// refer notes that the chunk which a connection transmits next is a range of the file.
func (f *file) refer(c *conn, off int64, chunk []byte) {
	if n := f.node; len(n.references) == cap(n.references) {
		n.referenced()
	}
	f.node.references = append(f.node.references, reference{from: c, path: f.name, off: off, bytes: chunk, end: c.sent + int64(len(chunk))})
}

// alter changes the referenced bytes from one offset up to another: to those of b, or to zeros when b is nil. Truncation zeroes
// the rest of a folio, and a folio may have any size.
func (f *inode) alter(from, to int64, b []byte) {
	for i := range f.references {
		r := &f.references[i]
		off, rest := r.unread()
		changed := false
		for at := max(from, off); at < min(to, off+int64(len(rest))); at++ {
			var was, now byte
			if at < int64(len(f.data)) {
				was = f.data[at]
			}
			if b != nil {
				now = b[at-from]
			}
			if now != was {
				rest[at-off], changed = now, true
			}
		}
		if told := r.from.world.options.Altered; changed && told != nil {
			told(r.from.inc.node, r.path)
		}
	}
}

// SetBufferedDirectIO makes the node's file system accept direct I/O and use its page cache anyway, as ext4 does with data=journal.
func (n *Node) SetBufferedDirectIO(on bool) { n.disk.buffers = on }

// direct reports that the handle really bypasses the page cache.
func (f *file) direct() bool { return f.mode.Direct && !f.disk.d.buffers }

// Overwrites implements host.Overwriter.
func (f *file) Overwrites() bool { return f.direct() }

// Detach implements host.Detacher.
func (f *file) Detach() bool {
	if !f.node.referenced() {
		return true
	}
	f.world().fired["sent/file still referenced"]++
	return false
}
