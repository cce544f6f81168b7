package hosted

import (
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/node/shard/internal/entry"
	"millrace/partition/history"
)

// beginSpan adds a history record that gives the offsets from start on a new random ID.
func (a *Admitter) beginSpan(p *hostedPartition, start int64, into *Proposal) {
	id := history.ID(max(a.host.Random.Uint64("shard.history"), 1))
	addHistory(p, []history.Span{{ID: id, Start: start}}, into)
}

func addHistory(p *hostedPartition, spans []history.Span, into *Proposal) {
	rec := entry.Record{Kind: entry.KindHistory, Partition: p.id, Number: p.Home, Body: history.AppendSpans(nil, spans)}
	into.Data = rec.AppendTo(into.Data)
	into.records++
}

// checkHistory returns an error if the import step would append records of one history to those of another.
func (x *Import) checkHistory(local history.History) error {
	if c := history.Compare(local, x.History); c.Conflicts() {
		return fmt.Errorf("the partition and its source have different histories (%v)", c)
	}
	return nil
}

// addedSpans returns the history spans of the offsets that the import step adds to a log, or nil if the log's last span
// covers them.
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
// has itself written the batches, which then have no source.
func (a *Admitter) addImportHistory(p *hostedPartition, x *Import, local bool, into *Proposal) {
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

func (s *Partitions) applyHistory(rec *entry.Record) error {
	f := sections.Fields{Left: rec.Body}
	added := history.ReadSpans(&f)
	if !f.Whole() {
		return fmt.Errorf("%w: invalid history of %v", entry.ErrMalformed, rec.Partition)
	}
	p := s.byID[rec.Partition]
	if p == nil || p.Home != rec.Number {
		return nil
	}
	s.touch(p)
	p.log.ExtendHistory(added)
	return nil
}

// followHistory gives a log the history in a snapshot's manifest for the offsets up to end, which are about to be
// appended ahead of the snapshot. The history record of an unapplied entry does not show whether that entry is part of
// the snapshot.
func followHistory(p *hostedPartition, m history.History, end int64) {
	if start := p.log.End(); start < end && len(m.Spans) > 0 {
		p.log.ExtendHistory(m.Between(start, end))
	}
}
