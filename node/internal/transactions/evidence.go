package transactions

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/history"
)

const (
	// evidenceTime is how long a leader works on an evidenceCall. It is below the caller's timeout, so that a retry keeps the progress.
	evidenceTime = time.Second
	// scanBatches and scanBytes limit what is read after one receipt.
	scanBatches = 1024
	scanBytes   = 8 << 20
)

// evidenceCall asks a leader what some partitions have of a coordinator's receipts and sorted producer ids.
type evidenceCall struct {
	Receipts  []txn.Receipt
	Producers []int64
}

func (s *Service) evidenceCall() core.LeaderCall[evidenceCall, []txn.Evidence] {
	return core.NewLeaderCall(s.broker, callEvidence, s.serveEvidence)
}

// serveEvidence leaves out the partitions that this broker does not lead, or has no time for.
func (s *Service) serveEvidence(q *evidenceCall) (all []txn.Evidence) {
	b := s.broker
	deadline := b.Host.Clock.Now().Add(evidenceTime)
	var barrier core.ReadBarrier // the log of a deposed leader may lack a marker
	for _, r := range q.Receipts {
		if at, code := b.Store.LookupStored(r.Place.Topic, r.Place.Index); code == wire.ErrNone {
			barrier.Add(at.Shard)
		}
	}
	for _, r := range q.Receipts {
		at, code := b.Store.LookupStored(r.Place.Topic, r.Place.Index)
		if code != wire.ErrNone || b.Host.Clock.Now() >= deadline {
			continue
		}
		barrier.Add(at.Shard).GetUntil(deadline)
		if !barrier.Passed(at.Shard) {
			continue
		}
		if e, ok := s.examine(r, q.Producers, at.Log, deadline); ok {
			all = append(all, e)
		}
	}
	return all
}

// examine returns the evidence of a log whose shard has passed a ReadIndex, unless the partition has left that shard.
func (s *Service) examine(r txn.Receipt, producers []int64, log *partition.Log, deadline host.Instant) (e txn.Evidence, ok bool) {
	at, code := s.broker.Store.LookupStored(r.Place.Topic, r.Place.Index)
	if code != wire.ErrNone || at.Log != log {
		return e, false
	}
	states, ok := at.Shard.ProducersAmong(at.ID, producers).GetUntil(deadline)
	// The metadata is read after the log, so it has any import that has truncated the log.
	v := log.View()
	image := s.broker.Store.Catalog()
	topic, imported := storedTopic(image, r.Place), image.ImportOf(r.Place.Topic)
	if !ok || topic == nil || v.Dropped {
		return e, false
	}
	e.Place, e.Position = r.Place, positionOf(v, imported.Number)
	e.Topic, e.Renamed = topic.Name, image.HasFormerNames(topic.ID)
	switch {
	case imported.Active || imported.Number != r.Position.Import:
	case lacks(v.History(), r.Position):
		e.Lost = true
	default:
		e.Producers = s.traces(log, states, r.Position.End, deadline)
	}
	return e, true
}

// positionOf returns the end of a log in an import.
func positionOf(v *partition.View, importNumber uint64) txn.Position {
	return txn.Position{End: v.End, History: uint64(v.History().At(v.End - 1)), Import: importNumber}
}

// lacks reports whether a log is shorter than a position, or has another record there. An unknown writer proves nothing.
func lacks(h history.History, p txn.Position) bool {
	was, is := history.ID(p.History), h.At(p.End-1)
	replaced := was != history.NoID && is != history.NoID && was != is
	return h.End < p.End || replaced
}

// traces describes the producers of a log. It reads the log only if one has written since the receipt, which ordinarily means
// that a transaction was in progress at the election.
func (s *Service) traces(log *partition.Log, states []partition.ProducerState, receiptEnd int64, deadline host.Instant) (all []txn.Trace) {
	var until int64
	for _, p := range states {
		until = max(until, scanLimit(p))
	}
	headers := s.readHeaders(log, receiptEnd, until, deadline)
	for _, p := range states {
		t := txn.Trace{ProducerID: p.ID, Epoch: p.Epoch, CoordinatorEpoch: p.CoordinatorEpoch, Raised: p.LastBatch < 0, Open: p.TransactionStart}
		t.Ended = countEnded(headers, p.ID, scanLimit(p))
		// Without an open transaction, the last batch has a marker, unless it belongs to no transaction.
		if p.TransactionStart < 0 && p.LastBatch >= receiptEnd {
			last := s.readHeaders(log, p.LastBatch, p.LastBatch+1, host.Never)
			if slices.ContainsFunc(last, func(h batch.Header) bool { return h.Transactional() }) {
				t.Ended++
			}
		}
		all = append(all, t)
	}
	return all
}

// scanLimit returns an offset in a producer's last transaction. The markers below it are those of earlier transactions.
func scanLimit(p partition.ProducerState) int64 {
	if p.TransactionStart >= 0 {
		return p.TransactionStart
	}
	return p.LastBatch
}

// countEnded counts a producer's markers below a limit that follow one of its batches. Others may be repetitions.
func countEnded(headers []batch.Header, producer, limit int64) (n int) {
	open := false
	for i := range headers {
		h := &headers[i]
		if h.ProducerID != producer || h.BaseOffset >= limit || !h.Transactional() {
			continue
		}
		if h.Control() && open {
			n++
		}
		open = !h.Control()
	}
	return n
}

// readHeaders returns the headers of the first local batches that begin in [from, until). It stops at an error, since the
// records that are gone are no evidence either way.
func (s *Service) readHeaders(log *partition.Log, from, until int64, deadline host.Instant) (headers []batch.Header) {
	v, bytes := log.View(), 0
	for offset := max(from, v.LogStart, v.LocalStart); offset < until && len(headers) < scanBatches && bytes < scanBytes; {
		one, next, err := log.ReadBatch(offset)
		if err != nil || len(one) == 0 {
			break
		}
		h, err := batch.Parse(one)
		if err != nil || h.BaseOffset >= until {
			break
		}
		headers, offset, bytes = append(headers, h), next, bytes+len(one)
		if s.broker.Host.Clock.Now() >= deadline {
			break
		}
	}
	return headers
}
