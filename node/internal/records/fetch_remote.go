package records

import (
	"errors"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/remote"
)

// A partition whose records are in the object store counts as empty until its download is complete, so it never delays the other
// partitions of a fetch. The download continues after the response, for the next fetch.

// noteLoading reports whether a read has started a download, and has the fetch woken at its end.
func (f *fetchRun) noteLoading(item *fetchItem, err error) bool {
	loading, ok := errors.AsType[*remote.Loading](err)
	if ok {
		item.loading = loading
		loading.Done.Watch(f.req.Waiter)
	}
	return ok
}

// downloaded reports whether the download that an item waited for has ended.
func (item *fetchItem) downloaded() bool {
	if item.loading == nil {
		return false
	}
	_, done := item.loading.Done.Try()
	return done
}

func (f *fetchRun) forgetLoading(item *fetchItem) {
	if item.loading != nil {
		item.loading.Done.Unwatch(f.req.Waiter)
		item.loading = nil
	}
}

// remoteDeadline is the deadline of a fetch that has no records yet and waits for a download.
func (f *fetchRun) remoteDeadline() host.Instant {
	return max(f.deadline, f.req.Arrived.Add(min(f.broker.Layers(f.image).Duration("remote.fetch.max.wait.ms"), maxFetchWait)))
}

// endLoading fails the partitions whose records the object store cannot deliver.
func (f *fetchRun) endLoading() {
	for i := range f.items {
		item := &f.items[i]
		if item.loading != nil && item.loading.Permanent() && item.bytes == 0 && item.code == wire.ErrNone {
			item.code = wire.ErrKafkaStorageError
		}
		f.forgetLoading(item)
	}
}
