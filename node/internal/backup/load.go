package backup

import (
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
	"millrace/partition/remote"
)

// loader restores one led partition.
type loader struct {
	*Service
	*plan
	from   readers
	id     partition.ID
	limits offsetLimits
	coders *batch.Coders
	report *PartitionReport
}

// loadPartition carries out a plan, or the rest of it.
func (s *Service) loadPartition(j *partitionJob, r *partitionResult) error {
	from, err := s.readers(slices.ContainsFunc(j.Load.Pieces, func(p piece) bool { return p.InTier }))
	if err != nil {
		return err
	}
	l := &loader{Service: s, plan: j.Load, from: from, id: j.ID, limits: j.Limits, coders: batch.NewCoders(), report: &r.Report}
	if err := l.adoptExtents(); err != nil {
		return err
	}
	for _, p := range l.Pieces { // also the adopted ones: an earlier attempt may have adopted fewer
		if err := l.loadPiece(p); remote.Unreadable(err) {
			return buckets.Refusef("offsets %d to %d: %v; %s", p.From, p.To-1, err, lossAdvice)
		} else if err != nil {
			return err
		}
	}
	if err := l.closeLastGap(); err != nil {
		return err
	}
	last := partition.Manifest{ID: j.ID, End: j.Stored.End}
	if j.Stored.Queues != nil {
		if last.Queues, err = queue.DecodeSet(j.Stored.Queues); err != nil {
			return err
		}
		last.Queues = last.Queues.Map(func(q *queue.Queue) *queue.Queue { return queue.Rewind(q, j.Stored.End) })
	}
	// Offsets that the backup has seen are never given again, even if their records are missing.
	if err := l.copy(shard.Import{To: l.End, LogStart: l.Start, Manifest: &last}, l.Epoch, nil); err != nil {
		return err
	}
	at, err := l.leading()
	if err == nil {
		v := at.Log.View()
		r.Report.Start, r.Report.End, r.Report.Open = v.LogStart, v.End, v.LastStable < v.End
	}
	return err
}

// copy appends a step of the import.
func (l *loader) copy(step shard.Import, epoch int32, hold *host.Buffer) error {
	if len(l.limits) == 0 { // otherwise the records differ from their source's
		step.History = l.History
	}
	return l.imports.Copy(l.id, step, epoch, hold)
}

func (l *loader) leading() (store.Partition, error) {
	at, _, err := l.imports.Leading(l.broker.Store.Catalog(), l.id)
	return at, err
}

func (l *loader) adoptExtents() error {
	if l.Adopted == 0 {
		return nil
	}
	if err := l.buckets.Tier.Owns(); err != nil { // this broker's bucket may be another one
		return err
	}
	var extents []remote.Extent
	for i, p := range l.Pieces[:l.Adopted] {
		if i > 0 {
			extents[i-1].End = p.From // readers skip a gap as they do after compaction
		}
		extents = append(extents, p.Extent)
	}
	m := partition.Manifest{ID: l.id, LogStart: l.Start, Epochs: l.Epochs,
		Remote: remote.NewList(extents, false)}
	m.End, m.LastStable = m.Remote.End(), m.Remote.End()
	return l.copy(shard.Import{Manifest: &m}, l.Epoch, nil)
}

func (l *loader) loadPiece(p piece) error {
	at, err := l.leading()
	if err != nil {
		return err
	}
	from := max(p.From, at.Log.View().End)
	if from >= p.To {
		return nil
	}
	if slices.ContainsFunc(l.Missing, func(g Gap) bool { return g.End == from }) {
		if err := l.abortOpen(at, from); err != nil {
			return err
		}
	}
	r, dir := l.from.reader(p.InTier), l.dir(p.Area)
	x, err := remote.ConfirmedIndex(r, dir, &p.Extent)
	if err != nil {
		return err
	}
	return r.Stream(dir, &p.Extent, blocksOf(x, from, p.To), func(k remote.Chunk) error {
		batches, same, err := l.rewrite(k.Buffer.Bytes(), from, p.To, l.coders)
		if err != nil {
			return err
		}
		l.report.Bytes += int64(len(batches))
		if len(l.limits) > 0 {
			same = false
			if batches, err = l.limits.apply(batches, l.coders); err != nil {
				return err
			}
		}
		hold := k.Buffer
		if !same {
			hold = nil
		}
		return l.copy(shard.Import{Batches: batches, LogStart: l.Start}, 0, hold)
	})
}

// closeLastGap puts a marker at the last offset if that is missing. A consumer moves past a gap only when it gets a later
// batch, so it would otherwise never reach the end of the log.
func (l *loader) closeLastGap() error {
	if n := len(l.Pieces); n == 0 || l.Pieces[n-1].To == l.End {
		return nil
	}
	h := batch.Header{BaseOffset: l.End - 1, MaxTimestamp: l.broker.Host.Clock.Wall().UnixMilli()}
	at, err := l.leading()
	if err != nil {
		return err
	}
	v := at.Log.View()
	h.LeaderEpoch = v.EpochOf(v.End - 1)
	marker, err := appendMarker(nil, h, batch.EndMarker{First: -1})
	if err != nil {
		return err
	}
	return l.copy(shard.Import{Batches: marker, LogStart: l.Start}, 0, nil)
}

// abortOpen ends the open transactions with markers in a gap. If their own markers were in it, the producer's next
// commit would otherwise commit them.
func (l *loader) abortOpen(at store.Partition, gapEnd int64) (err error) {
	v := at.Log.View()
	if v.LastStable == v.End {
		return nil
	}
	producers, ok := tasks.Await(l.tasks, at.Shard.Producers(l.id), 10*time.Second)
	if !ok {
		return wire.ErrRequestTimedOut
	}
	var markers []byte
	offset := v.End
	for _, p := range producers {
		if p.TransactionStart < 0 || offset >= gapEnd {
			continue
		}
		h := batch.Header{BaseOffset: offset, LeaderEpoch: v.EpochOf(v.End - 1), ProducerID: p.ID, ProducerEpoch: p.Epoch, MaxTimestamp: p.LastTimestamp}
		if markers, err = appendMarker(markers, h, batch.EndMarker{CoordinatorEpoch: max(p.CoordinatorEpoch, 0), First: p.TransactionStart}); err != nil {
			return err
		}
		offset++
	}
	return l.copy(shard.Import{Batches: markers, LogStart: l.Start}, 0, nil)
}
