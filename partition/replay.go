package partition

import (
	"errors"
	"fmt"

	"millrace/partition/batch"
)

// Replay passes verified, complete batches to do in offset order, starting with the one that contains offset, or at the
// log start if that is higher. It reads only local segments, not the object store. It is for code in the broker that
// interprets records, whereas [Log.Read] leaves CRC checks to the client. The bytes are valid only during the call.
//
// After an error the caller must discard all results of do, because a sparse segment's offsets are verified only at its
// end. Errors include ErrCorrupt, ErrMissing, ErrDropped and those of do.
func (l *Log) Replay(offset int64, do func(batches []byte) error) error {
	for end := l.view.Load().End; offset < end; {
		v := l.view.Load()
		offset = max(offset, v.LogStart)
		if v.Dropped || offset >= v.End {
			break
		}
		i := v.segmentAt(offset)
		retry, err := l.shared.replay(v, i, offset, do)
		switch {
		case retry:
			continue
		case err != nil && l.isDropped():
			return ErrDropped // not corruption: closing the log discarded its unwritten tail
		case err != nil:
			l.reportCorrupt(v, i, err)
			return fmt.Errorf("replay %v from offset %d on: %w", l.id, offset, err)
		}
		offset = v.segment(i).info.End
	}
	if l.isDropped() {
		return ErrDropped
	}
	return nil
}

// replay verifies segment i of v, and passes its batches from offset on to do. retry is true if the segment has been
// deleted since v was published.
func (s *Shared) replay(v *View, i int, offset int64, do func(batches []byte) error) (retry bool, err error) {
	info := v.segment(i).info
	switch {
	case info.Base > offset:
		return false, ErrMissing
	case info.vacant():
		return false, nil
	}
	x := s.pin(v, i)
	if x == nil {
		return true, nil
	}
	defer x.close()
	x.awaited = true // coordinators serve nothing until they have loaded
	return false, x.verify(v, info, func(int) bool { return true }, func(batches []byte) error {
		for len(batches) > 0 {
			h, err := batch.Parse(batches)
			if err != nil {
				return errors.Join(err, ErrCorrupt) // unreachable: verify has parsed the batch
			}
			if h.LastOffset() >= offset {
				return do(batches)
			}
			batches = batches[h.Size():]
		}
		return nil
	})
}
