package repair

import (
	"encoding/binary"
	"errors"
	"slices"

	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
	"millrace/partition/batch"
)

// fillWriteBytes is the approximate size of one repair write. It is small, so that rate limits apply evenly.
const fillWriteBytes = 128 << 10

// pullPiece fetches and writes the next range of a source file. It reports whether the fill needs more.
func (f *Filler) pullPiece(j *fillJob, c *fileCopy) (bool, error) {
	fill, from, file, position := c.fill, c.from, &c.file, c.position
	if c.ahead == nil {
		c.ahead = f.fetchRange(j, c, position, fill.Next())
	}
	fetched := c.ahead.Get()
	c.ahead = nil
	if fetched.err != nil {
		return false, fetched.err
	}
	defer fetched.response.Release()
	response, err := peercall.ReadFillResponse(fetched.response.Bytes())
	if err != nil {
		return false, err
	}
	at, n := binary.Varint(response)
	ended := file.Sparse && at == file.Bytes
	misplaced := position >= 0 && at != position
	empty := len(response) == n && !ended
	if n <= 0 || misplaced || empty {
		return false, errors.New("malformed response")
	}
	batches := response[n:]
	f.o.Space.Copying.Add(int64(len(batches)))
	defer f.o.Space.Copying.Add(-int64(len(batches)))
	j.lacksSpace = !f.takeSpace(j, from, len(batches))
	if j.lacksSpace {
		j.publish()
		return false, errNearlyFull
	}
	pipelined := j.pool == poolCopy && int64(len(batches)) <= f.responseBudget()
	if next := at + int64(len(batches)); next < file.Bytes && pipelined && endsBelow(batches, c.end) {
		c.ahead = f.fetchRange(j, c, next, 0)
	}
	for rest := batches; ; {
		part := batchPrefix(rest, fillWriteBytes)
		more, err := fill.Write(part)
		if err != nil {
			if errors.Is(err, partition.ErrCorrupt) {
				f.reportCorrupt(j, from, file)
			}
			return false, err
		}
		f.o.Metrics.Filled.Add(int64(len(part)))
		j.publish()
		f.pace(j, c, len(part))
		rest = rest[len(part):]
		if !more || len(rest) == 0 || (j.pool == poolThrottled && j.suspend.Load() > 0) {
			c.position = at + int64(len(batches)-len(rest))
			return more, nil
		}
	}
}

// takeSpace deducts bytes from the free space, and reports whether they may be written.
func (f *Filler) takeSpace(j *fillJob, from fillSource, bytes int) bool {
	if f.yieldsToProducers(j, from) && !f.o.Space.Moves.Take(bytes) {
		return false
	}
	return f.o.Space.Allowance.Take(bytes)
}

// yieldsToProducers reports whether a copy is for a partition that still takes writes elsewhere. A broker that keeps
// its replica is exempt: it links nearly everything, and must not hold up a move that relieves another disk. So is one
// that refills a replaced disk, since the records had fitted and nothing else restores their redundancy.
func (f *Filler) yieldsToProducers(j *fillJob, from fillSource) bool {
	place, held := j.shard.Held(j.id)
	if !held || place.Stage != shard.Incoming || f.isLocal(j, from) {
		return false
	}
	image := f.o.Node.Catalog()
	m, moving := image.Moves.Get(catalogID(j.id))
	if !moving || slices.Contains(m.Was, f.o.Self) {
		return false
	}
	return image.Fence(m.From) == nil && !m.Reclaims
}

// reportCorrupt informs another node that one of its files returned corrupt data.
func (f *Filler) reportCorrupt(j *fillJob, from fillSource, file *partition.SegmentInfo) {
	w := peercall.SegmentRequest{Shard: from.shard, ID: j.id, Base: file.Base, Generation: file.Generation}
	f.notify(from.node, peercall.Suspect, &w, f.o.Peers.Deadline(fillTimeout))
}

// batchPrefix returns the shortest prefix of complete batches that has at least the given size. It returns all the
// input if that is shorter or malformed.
func batchPrefix(batches []byte, bytes int) []byte {
	n := 0
	for n < min(bytes, len(batches)) {
		h, err := batch.Parse(batches[n:])
		if err != nil || h.Size() > len(batches)-n {
			return batches // Fill.Write reports the error
		}
		n += h.Size()
	}
	return batches[:n]
}

// endsBelow reports whether well-formed batches leave a gap before an offset.
func endsBelow(batches []byte, offset int64) bool {
	next := offset
	err := batch.Batches(batches, func(h *batch.Header, _ []byte) error {
		next = h.LastOffset() + 1
		return nil
	})
	return err == nil && next < offset
}
