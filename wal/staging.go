package wal

import "millrace/node/host"

// staging is the buffer in which a group is assembled. It consists of chunks aligned for direct I/O, which are reused
// for later groups because writing to recently used memory is much cheaper than writing to fresh memory.
type staging struct {
	pool      *host.Pool
	chunkSize int // in bytes
	chunks    []*host.Buffer
	slices    [][]byte // the result of finish, reused to avoid an allocation
	size      int64    // bytes staged so far, including the group header
	headerBuf [recordHeaderBytes]byte
	// reserved lists the copies that fill has yet to make.
	reserved []reservation
}

// reservation is space in a chunk, and the bytes that belong there.
type reservation struct{ to, from []byte }

// minReservedBytes is the size from which a copy costs more than its reservation.
const minReservedBytes = 1 << 10

// chunkBytes returns the size of a staging chunk: 256 KiB with the default GroupBytes.
func (o *Options) chunkBytes() int {
	return min(256<<10, max(host.Align, int(roundUp(int64(o.GroupBytes/16)))))
}

// next returns the unused rest of the current chunk, adding a chunk if necessary. The result is never empty.
func (s *staging) next() []byte {
	i := int(s.size / int64(s.chunkSize))
	if i == len(s.chunks) {
		s.chunks = append(s.chunks, s.pool.Get(s.chunkSize))
	}
	return s.chunks[i].Bytes()[s.size%int64(s.chunkSize):]
}

// put appends p to the group.
func (s *staging) put(p []byte) {
	for len(p) > 0 {
		n := copy(s.next(), p)
		s.size += int64(n)
		p = p[n:]
	}
}

// reserve is like put, but may leave the copy to fill. p must not change until then.
func (s *staging) reserve(p []byte) {
	if len(p) < minReservedBytes {
		s.put(p)
		return
	}
	for len(p) > 0 {
		to := s.next()
		n := min(len(to), len(p))
		s.reserved = append(s.reserved, reservation{to[:n], p[:n]})
		s.size += int64(n)
		p = p[n:]
	}
}

// fill completes the group. The task that writes it calls fill, because the single writer would limit the broker.
func (s *staging) fill() {
	for _, r := range s.reserved {
		copy(r.to, r.from)
	}
	clear(s.reserved)
	s.reserved = s.reserved[:0]
}

// zero appends n zero bytes to the group.
func (s *staging) zero(n int64) {
	for n > 0 {
		free := s.next()
		if int64(len(free)) > n {
			free = free[:n]
		}
		clear(free)
		s.size += int64(len(free))
		n -= int64(len(free))
	}
}

// begin starts a new group and reserves space for its header.
func (s *staging) begin() {
	s.size = 0
	s.next()
	s.size = groupHeaderBytes
}

// finish fills in the group header, pads the group to a multiple of host.Align and returns its bytes. They are valid
// from fill until the next call to begin or shrink.
func (s *staging) finish(h groupHeader) [][]byte {
	h.put(s.chunks[0].Bytes()[:groupHeaderBytes])
	s.zero(roundUp(s.size) - s.size)
	s.slices = s.slices[:0]
	for left := s.size; left > 0; left -= int64(s.chunkSize) {
		b := s.chunks[len(s.slices)].Bytes()
		s.slices = append(s.slices, b[:min(left, int64(s.chunkSize))])
	}
	return s.slices
}

// shrink keeps at most the given number of chunks and returns the others to the pool.
func (s *staging) shrink(chunks int) {
	for len(s.chunks) > chunks {
		last := len(s.chunks) - 1
		s.chunks[last].Release()
		s.chunks[last] = nil
		s.chunks = s.chunks[:last]
	}
	clear(s.slices[:cap(s.slices)]) // or they would keep released chunks from the garbage collector
	s.slices = s.slices[:0]
}
