package partition

import (
	"fmt"
	"sort"
	"time"

	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

// remoteWait limits how long a reader without a deadline of its own waits for the object store.
const remoteWait = 30 * time.Second

// awaitRemote calls read. While that returns a *remote.Loading error, it waits for the download and retries, for at
// most remoteWait.
func (l *Log) awaitRemote(read func() error) error {
	if l.shared.o.Remote == nil {
		return read()
	}
	return l.shared.o.Remote.Await(l.shared.host.Clock.Now().Add(remoteWait), read)
}

// readRemote sets r to the batches in [offset, stop) of one remote.Block, limited by maxBytes and atLeastOne as in
// Read. It requires offset < View.LocalStart. past is true if the extent has no batch at or after offset; the caller
// then continues at r.Next. It returns a *remote.Loading error instead of waiting for a download.
func (l *Log) readRemote(r *Range, offset, stop int64, maxBytes int, atLeastOne bool) (past bool, err error) {
	cache, dir, extents := l.shared.o.Remote, l.id.RemoteDir(), r.View.Remote.From(offset)
	x, err := cache.Index(dir, &extents[0])
	if err != nil {
		return false, err
	}
	number := x.Find(offset)
	if number == len(x.Blocks) {
		r.Next = min(extents[0].End, stop)
		return true, nil
	}
	cold := sort.Search(len(extents), func(i int) bool { return extents[i].Start >= r.View.LocalStart })
	sequential := maxBytes > 1
	pin, err := cache.Block(dir, extents[:cold], x, number, sequential)
	if err != nil {
		return false, err
	}
	from, to := 0, 0
	for to < len(pin.Bytes) {
		h, err := batch.Parse(pin.Bytes[to:])
		if err != nil || h.Size() > len(pin.Bytes)-to {
			pin.Release()
			return false, fmt.Errorf("%s: %w", extents[0].Object(dir, x.Blocks[number].Part), remote.ErrCorrupt)
		}
		if h.BaseOffset >= stop {
			r.Next = max(r.Next, stop)
			break
		}
		if h.LastOffset() < offset {
			from += h.Size()
		} else if to+h.Size()-from > maxBytes && (to > from || !atLeastOne) {
			break
		} else if to == from {
			r.Timestamp = h.MaxTimestamp
		}
		to, r.Next = to+h.Size(), max(r.Next, h.LastOffset()+1)
	}
	pin.Finished = to == len(pin.Bytes) || maxBytes == 1
	if from == to {
		pin.Release()
		return false, nil
	}
	r.block, r.index, r.Bytes, r.Parts = pin, x, to-from, []host.Part{{Bytes: pin.Bytes[from:to:to]}}
	return false, nil
}

// Aborted returns the aborted transactions with First < r.Next and Marker >= offset, where offset is the one that the
// range was read from. Unlike View.Aborted, it also covers ranges from the object store.
func (r *Range) Aborted(offset int64) (out []AbortedTransaction) {
	if r.index == nil {
		return r.View.Aborted(offset, r.Next)
	}
	for _, a := range r.index.Aborted {
		if a.Marker >= offset && a.First < r.Next {
			out = append(out, AbortedTransaction{ProducerID: a.ProducerID, First: a.First, Marker: a.Marker})
		}
	}
	return out
}

func (l *Log) awaitIndex(e *remote.Extent, deadline host.Instant) (x *remote.Index, err error) {
	err = l.shared.o.Remote.Await(deadline, func() error {
		x, err = l.shared.o.Remote.Index(l.id.RemoteDir(), e)
		return err
	})
	return x, err
}

// remoteBatches visits the batches of the extents that overlap [LogStart, LocalStart), until visit returns true. It
// skips batches below the log start and those whose greatest timestamp is below *ts, which visit may raise. It waits
// for each download in turn: a search that restarted after each one would never end unless all of its blocks fitted in
// the cache together.
func (l *Log) remoteBatches(v *View, ts *int64, deadline host.Instant, visit func(*batch.Header, []byte) (bool, error)) (found bool, err error) {
	cache, extents := l.shared.o.Remote, v.Remote.All()
	for ; len(extents) > 0 && max(extents[0].Start, v.LogStart) < v.LocalStart; extents = extents[1:] {
		if extents[0].MaxTimestamp < *ts {
			continue
		}
		x, err := l.awaitIndex(&extents[0], deadline)
		if err != nil {
			return false, err
		}
		for number := x.Find(v.LogStart); number < len(x.Blocks); number++ {
			if x.Blocks[number].MaxTimestamp < *ts {
				continue
			}
			var pin *remote.Pin
			if err := cache.Await(deadline, func() (err error) {
				pin, err = cache.Block(l.id.RemoteDir(), extents, x, number, false)
				return err
			}); err != nil {
				return false, err
			}
			err = batch.Batches(pin.Bytes, func(h *batch.Header, one []byte) (err error) {
				if !found && h.MaxTimestamp >= *ts && h.LastOffset() >= v.LogStart {
					found, err = visit(h, one)
				}
				return err
			})
			pin.Finished = found || deadline > 0
			pin.Release()
			if found || err != nil {
				return found, err
			}
		}
	}
	return false, nil
}

// searchRemote returns the first record at or after the log start with a timestamp >= ts in the extents that overlap
// [LogStart, LocalStart). It waits until deadline for downloads.
func (l *Log) searchRemote(v *View, ts int64, deadline host.Instant) (p Position, found bool, err error) {
	found, err = l.remoteBatches(v, &ts, deadline, func(h *batch.Header, one []byte) (found bool, err error) {
		p, found, err = l.shared.searchRecords(one, h, ts, v.LogStart)
		return found, err
	})
	return p, found, err
}

// greatestRemote returns the largest timestamp of the remote and local records at or after the log start, or -1.
// It requires LogStart < LocalStart. It downloads at most the first extent's index and the remote.Block that
// contains the log start.
func (l *Log) greatestRemote(v *View, deadline host.Instant) (int64, error) {
	x, err := l.awaitIndex(&v.Remote.Extents[0], deadline)
	if err != nil {
		return 0, err
	}
	above := int64(0)
	for i := v.segmentAt(v.LocalStart); i < v.Segments(); i++ {
		above = max(above, v.segment(i).info.MaxTimestamp+1)
	}
	for _, e := range v.Remote.Extents[1:] {
		above = max(above, e.MaxTimestamp+1)
	}
	for _, k := range x.Blocks[min(x.Find(v.LogStart)+1, len(x.Blocks)):] {
		above = max(above, k.MaxTimestamp+1)
	}
	_, err = l.remoteBatches(v, &above, deadline, func(h *batch.Header, one []byte) (bool, error) {
		latest, err := l.shared.maxTimestampFrom(one, h, v.LogStart)
		above = max(above, latest+1)
		return false, err
	})
	return above - 1, err
}

// RemoteTime estimates the timestamp of a remote offset without a download: it returns the largest timestamp of the
// offset's extent. It panics unless offset < v.Remote.End().
func (v *View) RemoteTime(offset int64) int64 { return v.Remote.From(offset)[0].MaxTimestamp }
