package store

import (
	"encoding/binary"
	"errors"

	"millrace/partition"
	"millrace/partition/batch"
)

// fillWrite is how much of a piece is written at once. Others wait for the disk as long as it takes.
const fillWrite = 128 << 10

// pullPiece asks for one piece of a file and adds it to the fill. It returns the position behind it.
func (f *filler) pullPiece(j *fillJob, fill *partition.Fill, from fillSource, file *partition.SegmentInfo, position int64) (int64, bool, error) {
	w := wanted{shard: from.shard, id: j.id, base: file.Base, generation: file.Generation, position: position,
		offset: fill.Next(), bytes: fillBytes}
	b, err := f.set.callAny(from.node, callRange, w.encode(), f.set.host.Clock.Now().Add(fillCall))
	if err != nil {
		return position, false, err
	}
	defer b.Release()
	answer, err := readFillAnswer(b.Bytes())
	if err != nil {
		return position, false, err
	}
	at, n := binary.Varint(answer)
	if ended := file.Sparse && at == file.Bytes; n <= 0 || position >= 0 && at != position || len(answer) == n && !ended {
		return position, false, errors.New("malformed response")
	}
	batches := answer[n:]
	if !f.set.space.allowance.Take(len(batches)) {
		return position, false, errors.New("the disk is nearly full")
	}
	for rest := batches; ; {
		part := frontOf(rest, fillWrite)
		more, err := fill.Write(part)
		if err != nil {
			if errors.Is(err, partition.ErrCorrupt) {
				f.reportCorrupt(j, from, file)
			}
			return position, false, err
		}
		f.set.numbers.Filled.Add(int64(len(part)))
		f.filling.Store(&filling{j.key(), f.filling.Load().bytes + int64(len(part))})
		f.pace(j.id, from.node, len(part))
		if rest = rest[len(part):]; !more || len(rest) == 0 {
			return at + int64(len(batches)), more, nil
		}
	}
}

// reportCorrupt informs another node that one of its files returned corrupt data.
func (f *filler) reportCorrupt(j *fillJob, from fillSource, file *partition.SegmentInfo) {
	w := wanted{shard: from.shard, id: j.id, base: file.Base, generation: file.Generation}
	if b, err := f.set.callAny(from.node, callDoubtful, w.encode(), f.set.host.Clock.Now().Add(fillCall)); err == nil {
		b.Release()
	}
}

// frontOf is the fewest whole batches that have so many bytes, or everything where that cannot be told.
func frontOf(batches []byte, bytes int) []byte {
	n := 0
	for n < min(bytes, len(batches)) {
		h, err := batch.Parse(batches[n:])
		if err != nil || h.Size() > len(batches)-n {
			return batches // who writes it says what is wrong
		}
		n += h.Size()
	}
	return batches[:n]
}
