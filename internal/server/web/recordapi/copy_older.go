package recordapi

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"millrace/internal/client/admin"
)

var errReplacesNewer = refuse(http.StatusConflict,
	"it would replace a newer value or tombstone of its key, or one of an open transaction%s", wayOut)

// placedKey is a key in its partition, where alone its records replace each other.
type placedKey struct {
	partition int32
	key       string
}

func (w *writer) keyOf(it *item) placedKey {
	r := it.record
	if r.Partition == anyPartition {
		return placedKey{w.partitionOf(r.Key, 0), string(r.Key)}
	}
	return placedKey{r.Partition, string(r.Key)}
}

// hasKey reports whether the item has a key and no error.
func (it *item) hasKey() bool { return it.err == nil && it.record.Key != nil }

func (it *item) isOlder() bool { return it.older && it.err == nil }

// unrepaired returns the older lines that no other line of their key follows. It ignores the items with an error.
func (w *writer) unrepaired(items []*item) (found []*item) {
	if !slices.ContainsFunc(items, (*item).isOlder) {
		return nil
	}
	repaired := map[placedKey]bool{}
	for _, it := range slices.Backward(items) {
		switch {
		case !it.hasKey():
		case !it.older:
			repaired[w.keyOf(it)] = true
		case !repaired[w.keyOf(it)]:
			found = append(found, it)
		}
	}
	return found
}

// refuseUnrepaired refuses the older lines for which only lines make up that the topic would reject.
func (w *writer) refuseUnrepaired(items []*item) {
	if !slices.ContainsFunc(items, (*item).isOlder) {
		return
	}
	needed, repairs := map[placedKey]bool{}, map[int32][]*item{}
	for _, it := range items {
		if !it.hasKey() {
			continue
		}
		key := w.keyOf(it)
		if it.older {
			needed[key] = true
		} else if needed[key] {
			repairs[key.partition] = append(repairs[key.partition], it)
		}
	}
	var running sync.WaitGroup
	slots := make(chan struct{}, parallelBatches)
	for partition, batch := range repairs {
		slots <- struct{}{}
		running.Go(func() {
			w.validate(partition, batch)
			<-slots
		})
	}
	running.Wait()
	_ = failAll(w.unrepaired(items), errReplacesNewer)
}

// validate sets the error of each item that the partition's leader would reject. It leaves other failures to the write.
func (w *writer) validate(partition int32, items []*item) {
	ctx := context.WithoutCancel(w.Context())
	_, err := w.admin.ProduceAt(ctx, w.topic, partition, admin.UnreachedOffset, recordsOf(items)...)
	switch {
	case !refusedRecord(err):
	case len(items) == 1:
		items[0].err = err
	default:
		w.validate(partition, items[:len(items)/2])
		w.validate(partition, items[len(items)/2:])
	}
}

// reportReplaced fails the older lines that were written, although the write of the later lines of their keys failed.
func (w *writer) reportReplaced(items []*item) {
	for _, it := range w.unrepaired(items) {
		it.err = refuse(http.StatusConflict, "it was written at %v and has replaced a newer value of its key, "+
			"since a later line of that key has failed; post that line again",
			position{{it.record.Partition, it.record.Offset}})
	}
}
