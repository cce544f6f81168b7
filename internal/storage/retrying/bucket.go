package retrying

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

var (
	// ErrCorrupt is the error of a download whose bytes were still wrong in the last attempt.
	ErrCorrupt = errors.New("the object is corrupt")
	// ErrReadOnly is the error of a write to a bucket with Options.ReadOnly.
	ErrReadOnly = fmt.Errorf("%w: the broker runs with remote.storage.read.only=true", host.ErrBucketRefused)
)

// The kinds of requests, as indexes of Bucket.Stats.
const (
	kindPut = iota
	kindGet
	kindList
	kindDelete
)

// Stats counts the requests of one kind. Each attempt is a request.
type Stats struct {
	Kind                     string
	Succeeded, Failed, Bytes *host.Counter
	Nanoseconds              *host.Histogram
}

// Options configure a Bucket.
type Options struct {
	// ReadOnly fails every PUT and DELETE with ErrReadOnly, before it is sent.
	ReadOnly bool
	// Stats, if not nil, are those of another Bucket, in which this one counts its requests too.
	Stats []Stats
	// ReadBacks, if not nil, limits the buffers into which uploads are read back.
	ReadBacks *tasks.Semaphore
	// LargeBytes is the size from which the duration of an upload lengthens the timeout of later ones; 1 MiB when 0.
	LargeBytes int
}

// Bucket sends requests to a store, which it owns. Any task may call it.
type Bucket struct {
	// Tasks is stopped by Close, which also ends the pauses between attempts.
	Tasks *tasks.Group
	Stats []Stats

	host    host.Host
	store   host.Bucket
	options Options
	// full is the last write that has failed with bucketio.ErrFull, or nil.
	full *host.Snapshot[refusedWrite]

	lock tasks.Lock
	// putDuration is how long the PUT of the last large upload took.
	putDuration time.Duration
}

// New wraps a store.
func New(h host.Host, store host.Bucket, o Options) *Bucket {
	o.LargeBytes = cmp.Or(o.LargeBytes, 1<<20)
	b := &Bucket{Tasks: tasks.NewGroup(h), Stats: o.Stats, host: h, store: store, options: o, lock: tasks.NewLock(h.Tasks)}
	b.full = host.NewSnapshot[refusedWrite](h.Tasks, nil)
	if b.Stats == nil {
		for _, kind := range []string{"put", "get", "list", "delete"} {
			b.Stats = append(b.Stats, Stats{kind, host.NewCounter(h.Tasks), host.NewCounter(h.Tasks), host.NewCounter(h.Tasks), host.NewHistogram(h.Tasks)})
		}
	}
	return b
}

// Close fails the requests in flight, and all later ones.
func (b *Bucket) Close() {
	b.Tasks.Stop()
	b.store.Close()
}

// Put stores an object without verifying it. With ifAbsent the error is host.ErrExist if the object exists, unless an earlier
// attempt of this call may have written it and it has the same bytes.
func (b *Bucket) Put(name string, data []byte, ifAbsent bool) error {
	sent := 0
	err := b.do(kindPut, name, len(data), func(deadline host.Instant) (int, error) {
		sent++
		return len(data), b.store.Put(name, data, ifAbsent, deadline)
	})
	if sent == 1 || !errors.Is(err, host.ErrExist) {
		return err
	}
	// The extra byte shows an object that is longer than data.
	_, readErr := b.GetChecked(name, 0, make([]byte, len(data)+1), func(got []byte) bool { return bytes.Equal(got, data) })
	if errors.Is(readErr, ErrCorrupt) {
		return err
	}
	return readErr
}

// Get reads from a position until into is full or the object ends. The error is host.ErrNotExist if there is no such object.
func (b *Bucket) Get(name string, position int64, into []byte) (int, error) {
	return b.GetChecked(name, position, into, func([]byte) bool { return true })
}

// GetChecked is Get, and also repeats the request if valid rejects the bytes. The error is ErrCorrupt if that does not help.
func (b *Bucket) GetChecked(name string, position int64, into []byte, valid func([]byte) bool) (n int, err error) {
	err = b.do(kindGet, name, len(into), func(deadline host.Instant) (_ int, err error) {
		n, err = b.store.Get(name, position, into, deadline)
		if err == nil && !valid(into[:n]) {
			return n, ErrCorrupt
		}
		return n, err
	})
	return n, err
}

// Walk visits the objects with a prefix, a page at a time and in no particular order.
func (b *Bucket) Walk(prefix string, visit func([]host.Object) error) error {
	return bucketio.Walk(bucketio.Query{Prefix: prefix}, b.ReadPage, visit)
}

// ReadPage returns one page of a listing.
func (b *Bucket) ReadPage(q bucketio.Query) (page bucketio.Page, err error) {
	err = b.do(kindList, q.Prefix, 0, func(deadline host.Instant) (_ int, err error) {
		page, err = bucketio.ReadPage(b.store, q, deadline)
		return 0, err
	})
	return page, err
}

// fullFor is how long a refused write makes the bucket count as full. A later success proves nothing, because a smaller
// object may fit. It is longer than the pauses between the attempts of an upload.
const fullFor = 30 * time.Second

type refusedWrite struct {
	err error
	at  host.Instant
}

// Full returns the error of a recent write for which the store had no space, or nil.
func (b *Bucket) Full() error {
	if last := b.full.Peek(); last != nil && b.host.Clock.Now().Sub(last.at) < fullFor {
		return last.err
	}
	return nil
}

// Delete removes an object, if it exists.
func (b *Bucket) Delete(name string) error {
	return b.do(kindDelete, name, 0, func(deadline host.Instant) (int, error) { return 0, b.store.Delete(name, deadline) })
}

// Unreadable reports whether an error means that an object is missing, corrupt or archived.
func Unreadable(err error) bool {
	return errors.Is(err, host.ErrNotExist) || errors.Is(err, ErrCorrupt) || errors.Is(err, host.ErrArchived)
}
