package share

import (
	"iter"
	"time"

	"millrace/node/host"
)

// maxUnreadablePause is the longest time for which plans leave out a span that could not be read.
const maxUnreadablePause = 20 * time.Second

// MarkUnreadable leaves a span out of plans for a while, so that the records after it are delivered. Its records stay
// unfinished. The pause grows with the number of such spans, which limits the rate of retries.
func (q *Queue) MarkUnreadable(s Span, now host.Instant) {
	pause := min(time.Duration(len(q.unreadable)+1)*time.Second, maxUnreadablePause)
	q.unreadable.set(s, now.Add(pause))
}

// FirstUnreadable returns the lowest offset that was marked unreadable and has not been read since.
func (q *Queue) FirstUnreadable() (offset int64, ok bool) {
	if len(q.unreadable) == 0 {
		return 0, false
	}
	return q.unreadable[0].First, true
}

// markRead ends every mark that overlaps a span that was read.
func (q *Queue) markRead(s Span) {
	for q.unreadable.overlaps(s) {
		q.unreadable.clear(q.unreadable[q.unreadable.search(s.First)].Span)
	}
}

// readableDue yields the offsets of a span that wait neither for their due time nor for another attempt to read them.
func (q *Queue) readableDue(log Span, now host.Instant) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		for piece, retryAt := range q.unreadable.pieces(log) {
			if retryAt != nil && now < *retryAt {
				continue
			}
			for span := range q.waits.due(piece, now) {
				if !yield(span) {
					return
				}
			}
		}
	}
}
