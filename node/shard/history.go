package shard

import (
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/partition/history"
)

// beginSpan adds a record with a new ID for the offsets from start on.
func (a *admitter) beginSpan(p *hostedPartition, start int64, into *proposal) {
	id := history.ID(max(a.host.Random.Uint64("shard.history"), 1))
	addHistory(p, []history.Span{{ID: id, Start: start}}, into)
}

func addHistory(p *hostedPartition, spans []history.Span, into *proposal) {
	rec := record{kind: kindHistory, partition: p.id, number: p.home, command: history.AppendSpans(nil, spans)}
	into.data = rec.put(into.data)
	into.records++
}

// checkHistory returns an error if the step would append records of one history to those of another.
func (x *Import) checkHistory(local history.History) error {
	if c := history.Compare(local, x.History); c.Conflicts() {
		return fmt.Errorf("the partition and its source have different histories (%v)", c)
	}
	return nil
}

// addedSpans returns the spans of the offsets that the step adds to a log, or nil if the log's last span covers them.
func (x *Import) addedSpans(local history.History) []history.Span {
	end := x.To
	if x.Manifest != nil && local.End == 0 {
		end = max(end, x.Manifest.Remote.End())
	}
	if end <= local.End {
		return nil
	}
	added := x.History.Between(local.End, end)
	if slices.Equal(history.Extend(local.Spans, added), local.Spans) {
		return nil
	}
	return added
}

// addImportHistory adds the history record for an admitted import step, if it needs one. local means that this leader
// has written the step's batches.
func (a *admitter) addImportHistory(p *hostedPartition, x *Import, local bool, into *proposal) {
	if local {
		if x.To > x.From {
			a.beginSpan(p, x.From, into)
		}
		return
	}
	if added := x.addedSpans(p.log.History()); added != nil {
		addHistory(p, added, into)
	}
}

func (s *partitions) applyHistory(rec *record) error {
	f := sections.Fields{Left: rec.command}
	added := history.ReadSpans(&f)
	if !f.Whole() {
		return fmt.Errorf("%w: invalid history of %v", errMalformed, rec.partition)
	}
	p := s.byID[rec.partition]
	if p == nil || p.home != rec.number {
		return nil
	}
	s.touch(p)
	p.log.ExtendHistory(added)
	return nil
}

// followHistory gives a log the manifest's history for the offsets up to end, which are about to be appended ahead of
// the snapshot. The history record of an unapplied entry does not show whether that entry is part of the snapshot.
func followHistory(p *hostedPartition, m history.History, end int64) {
	if start := p.log.End(); start < end && len(m.Spans) > 0 {
		p.log.ExtendHistory(m.Between(start, end))
	}
}
