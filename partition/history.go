package partition

import (
	"millrace/internal/base/limits"
	"millrace/partition/history"
)

// History returns which leadership wrote each offset, including unpublished appends. Only the owner calls it.
func (l *Log) History() history.History { return history.Of(l.spans, l.end) }

// ExtendHistory records who writes the offsets from added[0].Start on. It precedes their append. It has no effect if the
// log already has that offset.
func (l *Log) ExtendHistory(added []history.Span) {
	if len(added) == 0 || added[0].Start < l.end {
		return
	}
	l.spans = history.Extend(l.spans, added)
	if limit := limits.HistorySpans.On(l.shared.host); len(l.spans) > limit {
		limits.HistorySpans.Reach(l.shared.host)
		l.spans = history.Trim(l.spans, limit)
	}
	l.dirty = true
}

// History returns which leadership wrote each offset below End, also below LogStart.
func (v *View) History() history.History { return history.Of(v.spans, v.End) }

// History returns which leadership wrote each offset below End, also below LogStart.
func (m *Manifest) History() history.History { return history.Of(m.Spans, m.End) }
