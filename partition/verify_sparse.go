package partition

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// pieceList divides a sparse segment into pieces that can be verified separately. It lists the start of each piece but
// the first, so a segment from before feature level 11 is one piece. It is a string to keep SegmentInfo comparable.
type pieceList string

// pieceStart is the position of a batch, and the offset checksum of all batches before it.
type pieceStart struct {
	position int64
	sum      uint32
}

const pieceStartBytes = 8

func (p pieceList) count() int { return len(p)/pieceStartBytes + 1 }

func (p pieceList) start(piece int) pieceStart {
	if piece == 0 {
		return pieceStart{}
	}
	b := []byte(p[(piece-1)*pieceStartBytes:][:pieceStartBytes])
	return pieceStart{int64(binary.BigEndian.Uint32(b)), binary.BigEndian.Uint32(b[4:])}
}

// with begins a new piece at next, if the last one then has at least minBytes.
func (p pieceList) with(next pieceStart, minBytes int64) pieceList {
	if next.position-p.start(p.count()-1).position < minBytes {
		return p
	}
	b := binary.BigEndian.AppendUint32(nil, uint32(next.position))
	return p + pieceList(binary.BigEndian.AppendUint32(b, next.sum))
}

// at returns the piece that contains a position.
func (p pieceList) at(position int64) int {
	return sort.Search(p.count(), func(i int) bool { return p.start(i).position > position }) - 1
}

// valid reports whether the pieces ascend within a segment of that size.
func (p pieceList) valid(size int64) bool {
	for i := 1; i < p.count(); i++ {
		if at := p.start(i).position; at <= p.start(i-1).position || at >= size {
			return false
		}
	}
	return len(p)%pieceStartBytes == 0
}

// sparseCheck records which pieces of a sparse file have been verified since the log was opened. All readers share it.
type sparseCheck struct {
	// info describes the file as it was then.
	info SegmentInfo
	// lock is held during a verification, so that concurrent readers do not repeat it.
	lock     tasks.Lock
	verified *host.Snapshot[[]bool]
}

// requireVerification makes readers verify the existing contents of the segment's file, which info describes.
func (g *segment) requireVerification(info SegmentInfo) {
	if !info.Sparse || info.Bytes == 0 {
		g.unverifiedBytes = info.Bytes
		return
	}
	t := g.shared.host.Tasks
	verified := make([]bool, info.pieces.count())
	g.sparse = &sparseCheck{info: info, lock: tasks.NewLock(t), verified: host.NewSnapshot(t, &verified)}
}

// checkSparse verifies the pieces of a sparse segment that overlap the positions [from, to). The range must include
// every header that has decided where a read begins or ends, because a corrupt offset there would hide records.
func (x *segmentReader) checkSparse(v *View, from, to int64) (err error) {
	c := x.seg.sparse
	if c == nil || from >= c.info.Bytes {
		return nil
	}
	last := c.info.pieces.at(to - 1)
	for piece := c.info.pieces.at(from); piece <= last && err == nil; piece++ {
		if !(*c.verified.Load())[piece] {
			c.lock.Do(func() { err = c.verify(x.seg, v, piece) })
		}
	}
	return err
}

// verify reads one piece from the file, unless another reader has done so meanwhile. It does not record a failure,
// since that may be a transient read error.
func (c *sparseCheck) verify(g *segment, v *View, piece int) error {
	verified := *c.verified.Load()
	if verified[piece] {
		return nil
	}
	start, end := c.info.pieces.start(piece), pieceStart{c.info.Bytes, c.info.Sum}
	if piece+1 < len(verified) {
		end = c.info.pieces.start(piece + 1)
	}
	g.ref.Acquire() // for x, which releases it; cannot fail because the caller pins the segment
	x := &segmentReader{shared: g.shared, seg: g, size: end.position, info: c.info}
	defer x.close()
	at := scanPosition{next: c.info.Base, sparse: true, sum: start.sum}
	if _, err := x.verifyFrom(v, start.position, &at, func(int) bool { return true }, nil); err != nil {
		return err
	}
	if err := at.checkEnd(&SegmentInfo{End: c.info.End, Sum: end.sum}); err != nil {
		return fmt.Errorf("segment %s, positions %d to %d: %w", g.name, start.position, end.position, err)
	}
	verified = slices.Clone(verified)
	verified[piece] = true
	c.verified.Store(&verified)
	return nil
}
