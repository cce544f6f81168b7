package recopy

import (
	"cmp"
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// searchWindow limits the records that one search holds in memory, at about 200 bytes each.
const searchWindow = 1 << 19

// originTopicHeader is the header in which a record from a set-aside copy has the id of the topic that it was first
// written to. It tells equal records of two topics apart in a shared destination.
const originTopicHeader = "millrace.origin.topic.id"

// originTopicOf returns a record's originTopicHeader, or "".
func originTopicOf(r *kgo.Record) string {
	for _, h := range r.Headers {
		if h.Key == originTopicHeader {
			return string(h.Value)
		}
	}
	return ""
}

// presenceSearch finds the records of a set-aside copy that need not be produced: the destination has them, as
// originals or from an earlier restore, or gets them from another copy.
type presenceSearch struct {
	// topic is the id of the copy's topic.
	topic string
	// elsewhere visits those other records. It may skip the ones that cannot match the window.
	elsewhere func(w *window) error
	limit     int
	window    window
	// present is the result. It may include offsets without a committed record, which keeps it short.
	present offsetSet
	// assumed counts the records of present that only an assumedMatch has found.
	assumed int
}

// match says how certain it is that a record need not be produced.
type match uint8

const (
	noMatch match = iota
	// assumedMatch is an equal restored record in another topic, which does not name the topic that it is from.
	assumedMatch
	provenMatch
)

// window has consecutive committed records of a copy.
type window struct {
	records []recordTraits
	// topics has the id of the topic that each record was first written to.
	topics []string
	found  []match
	byID   map[recordID][]int32
	// firstOrigin and firstMillis are the lowest ones of the records.
	firstOrigin, firstMillis int64
}

func (s *presenceSearch) run(ctx context.Context, c *committedCopy, start int64) error {
	if err := c.each(ctx, start, c.End, s.add); err != nil {
		return err
	}
	return s.flush()
}

func (s *presenceSearch) add(r *kgo.Record) error {
	w := &s.window
	if w.byID == nil {
		*w = window{byID: map[recordID][]int32{}, firstOrigin: math.MaxInt64, firstMillis: math.MaxInt64}
	}
	id, traits := idOf(r), traitsOf(r)
	w.byID[id] = append(w.byID[id], int32(len(w.records)))
	w.records = append(w.records, traits)
	w.topics = append(w.topics, cmp.Or(originTopicOf(r), s.topic))
	w.firstOrigin, w.firstMillis = min(w.firstOrigin, traits.origin), min(w.firstMillis, traits.millis)
	if len(w.records) < s.limit {
		return nil
	}
	return s.flush()
}

// flush searches for the records of the window, and empties it.
func (s *presenceSearch) flush() error {
	w := s.window
	s.window = window{}
	if len(w.records) == 0 {
		return nil
	}
	w.found = make([]match, len(w.records))
	if err := s.elsewhere(&w); err != nil {
		return err
	}
	for i, r := range w.records {
		start := r.offset
		if i > 0 && w.found[i-1] != noMatch {
			start = w.records[i-1].offset + 1
		}
		if w.found[i] != noMatch {
			s.present.add(start, r.offset+1)
		}
		if w.found[i] == assumedMatch {
			s.assumed++
		}
	}
	return nil
}

// visit marks the records of the window that are the same write as r, which is in the topic with the id holder. Two
// originals are if their topics, offsets, contents and timestamps are equal. A restored record without
// originTopicHeader, which release 0.5.0 did not write, may be from any topic.
func (w *window) visit(r *kgo.Record, holder string) {
	other, topic := traitsOf(r), originTopicOf(r)
	anyTopic := other.hasOrigin && topic == ""
	for _, i := range w.byID[idOf(r)] {
		found := provenMatch
		if cmp.Or(topic, holder) != w.topics[i] {
			if !anyTopic {
				continue
			}
			found = assumedMatch
		}
		if own := w.records[i]; own.millis == other.millis || own.isSameRecord(other) {
			w.found[i] = max(w.found[i], found)
		}
	}
}
