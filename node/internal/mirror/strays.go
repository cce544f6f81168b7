package mirror

import (
	"errors"
	"slices"

	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/batch"
)

// A stray is a forwarded batch that the source has written, but that was not imported before the failover. It was never
// acknowledged, so its producer has retried it here. It is no late write once that retry is stored.

// straySearchBytes limits the search for retries. A later one leaves the alarm on, and `mirror restore` finds it.
const straySearchBytes = 256 << 20

var errSearchEnded = errors.New("the search has ended")

// skipStrays counts the strays at the beginning of a topic's late writes as fetched.
func (s *syncer) skipStrays(w *watched) error {
	c := *w.cutover
	c.Fetched = slices.Clone(c.Fetched)
	for i, p := range w.partitions {
		from, open := unfetchedRange(c.MirrorCutover, p.Index)
		if from >= w.ends[i] || i >= len(c.Fetched) {
			continue
		}
		end, err := s.straysEnd(w, p, open, from)
		if err != nil {
			return err
		}
		c.Fetched[i] = end
	}
	if slices.Equal(c.Fetched, w.cutover.Fetched) {
		return nil
	}
	if err := s.change(c.command()); err != nil {
		return err
	}
	w.cutover = cutoverOf(s.broker.Store.Catalog(), w.topic.ID)
	return nil
}

// straysEnd returns the source's offset after the strays that begin at from. It skips none after a transactional
// batch from open on, because a fetch must then begin with that transaction.
func (s *syncer) straysEnd(w *watched, p source.Partition, open, from int64) (int64, error) {
	const maxKeys = 4096
	id := partition.ID{Topic: w.topic.ID, Index: p.Index}
	q := logQuery{ID: id, Kind: queryRetries, Value: offsetAt(w.cutover.Ends, p.Index)}
	batches, err := s.client.Read(p, open, fetchBytes/4)
	ends := []int64{from}
	_ = batch.Batches(batches, func(h *batch.Header, _ []byte) error { // Read has checked them
		switch {
		case h.Transactional():
			return errSearchEnded
		case h.LastOffset() < from:
			return nil
		case !h.Idempotent() || h.BaseOffset != ends[len(q.Keys)] || len(q.Keys) == maxKeys:
			return errSearchEnded
		}
		q.Keys = append(q.Keys, keyOf(h))
		ends = append(ends, h.LastOffset()+1)
		return nil
	})
	if len(q.Keys) == 0 {
		return from, err
	}
	a, err := s.queryLog(q)
	return ends[a.Found], err
}

// countRetries returns how many of the first keys belong to batches that a led partition has from an offset on.
func (s *Service) countRetries(log *partition.Log, from int64, keys []batchKey) (int, error) {
	// The producer state spares the search for true late writes, which would be repeated in every round.
	missing, candidates := map[batchKey]bool{}, 0
	for _, key := range keys {
		if _, passed := s.producerOf(log.ID(), key); !passed {
			break
		}
		missing[key] = true
		candidates++
	}
	v, left := log.View(), straySearchBytes
	err := scanLog(log)(max(from, v.LogStart), v.End, func(h *batch.Header, one []byte) error {
		delete(missing, keyOf(h))
		left -= len(one)
		if len(missing) == 0 || left < 0 {
			return errSearchEnded
		}
		return nil
	})
	if err != nil && !errors.Is(err, errSearchEnded) {
		return 0, err
	}
	if i := slices.IndexFunc(keys, func(key batchKey) bool { return missing[key] }); i >= 0 {
		return i, nil
	}
	return candidates, nil
}
