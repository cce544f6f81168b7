package relay

import (
	"errors"
	"fmt"

	"millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/wal"
)

var errDownloadMemory = errors.New("the downloads in progress have reached their memory limit")

// download is a section that is being read, or is kept for the appends that have yet to ask for it. Relay.receiving
// guards it.
type download struct {
	waiting []fetch
	// done is set when the request has ended, with plaintext or err.
	done      bool
	plaintext *host.Buffer
	err       error
	// unclaimed counts the bytes that no append has asked for. claimed is set when there are none.
	unclaimed int
	claimed   *host.Future[struct{}]
}

// fetch is a call of Relay.Fetch.
type fetch struct {
	position, size int
	deliver        func(wal.Payload, error)
}

// Fetch reads the payload that a reference names. It calls deliver once, possibly before it returns. deliver must not
// block, and owns a reference to the payload.
func (r *Relay) Fetch(encoded []byte, deliver func(wal.Payload, error)) {
	f, err := decodeReference(encoded)
	if err != nil {
		deliver(wal.Payload{}, err)
		return
	}
	r.receiving.Do(func() {
		d, err := r.downloadOf(f.section)
		if err != nil {
			deliver(wal.Payload{}, err)
			return
		}
		d.waiting = append(d.waiting, fetch{f.position, f.size, deliver})
		d.unclaimed -= f.size
		d.serve()
	})
}

// downloadOf returns the download of a section, which it starts if necessary. The caller holds Relay.receiving.
func (r *Relay) downloadOf(id sectionID) (*download, error) {
	if d := r.downloads[id]; d != nil {
		return d, nil
	}
	if _, ours := VoidAt(id.name); !ours {
		return nil, errBadReference
	}
	if !r.reserve(r.stats.DownloadMemory, id.size) {
		return nil, errDownloadMemory
	}
	d := &download{unclaimed: id.size - tagSize, claimed: host.NewFuture[struct{}](r.host.Tasks)}
	if !r.tasks.Go("relay.get", func() { r.download(id, d) }) {
		r.stats.DownloadMemory.Add(-int64(id.size))
		return nil, tasks.ErrStopped
	}
	r.downloads[id] = d
	return d, nil
}

// serve completes the waiting fetches, if the request has ended.
func (d *download) serve() {
	if !d.done {
		return
	}
	for _, f := range d.waiting {
		if d.err != nil {
			f.deliver(wal.Payload{}, d.err)
			continue
		}
		part := d.plaintext.Bytes()[f.position:][:f.size:f.size]
		f.deliver(wal.Payload{Parts: [][]byte{part}, Holds: []*host.Buffer{d.plaintext.Retain()}}, nil)
	}
	d.waiting = nil
	if d.unclaimed <= 0 {
		d.claimed.Set(struct{}{})
	}
}

// download is the task of a download.
func (r *Relay) download(id sectionID, d *download) {
	buffer := r.host.Buffers.Get(id.size)
	err := r.read(id, buffer.Bytes())
	r.receiving.Do(func() {
		d.done, d.plaintext, d.err = true, buffer, err
		d.serve()
	})
	if err != nil && !r.tasks.Stopped() {
		r.limited.Warn("cannot read replicated records from the bucket; the leader resends them", "reason", err)
	}
	r.Sweep() // the writer may crash before it deletes the object
	// A merged section has bytes that nobody here will claim.
	tasks.Await(r.tasks, d.claimed, min(r.o.Timeout, 2*r.o.Linger))
	r.receiving.Do(func() { delete(r.downloads, id) })
	buffer.Release()
	r.stats.DownloadMemory.Add(-int64(id.size))
}

// read downloads a section, verifies it and decrypts it.
func (r *Relay) read(id sectionID, into []byte) error {
	var n int
	err := r.retry(func(deadline host.Instant) (err error) {
		r.stats.Gets.Add(1)
		n, err = r.o.Bucket.Get(id.name, int64(id.position), into, deadline)
		return err
	})
	if err != nil {
		return fmt.Errorf("download %s: %w", id.name, err)
	}
	r.stats.GetBytes.Add(int64(n))
	if n < len(into) {
		return errCorrupt
	}
	r.host.Tasks.Compute("relay.decrypt", n, func() { err = id.unseal(into) })
	return err
}

// Verify reads the probe object that another broker has uploaded.
func (r *Relay) Verify(reference []byte) error {
	result := host.NewFuture[error](r.host.Tasks)
	r.Fetch(reference, func(p wal.Payload, err error) {
		p.Release()
		result.Set(err)
	})
	err, done := tasks.Await(r.tasks, result, r.o.Timeout)
	if !done {
		return fmt.Errorf("a download took longer than %s", r.o.Timeout)
	}
	return err
}
