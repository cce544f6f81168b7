package retrying

import (
	"bytes"
	"fmt"
	"time"

	"millrace/node/host"
)

const (
	// maxPutTimeout limits how long the PUT of an upload may show no progress.
	maxPutTimeout = 10 * time.Minute
	// readBackBytes limits the buffer that verifies an upload. A part of tiered storage fits.
	readBackBytes = 8 << 20
)

// Upload stores an object, and reads it back unless the store has verified a checksum. data is not modified.
// The name must never be used for other bytes, because a failed attempt may take effect later.
func (b *Bucket) Upload(name string, data []byte) error {
	u := b.NewUpload(name, data)
	if err := b.retry(u.send); err != nil {
		return err
	}
	return u.verify()
}

// Upload is what the attempts to upload one object have achieved. It belongs to one task.
type Upload struct {
	bucket  *Bucket
	name    string
	data    []byte
	timeout time.Duration
	// stored means that a PUT has succeeded, and verified that the store has also compared a checksum.
	stored, verified bool
}

// NewUpload prepares the steps of [Bucket.Upload] for a caller that decides itself how long to repeat them.
func (b *Bucket) NewUpload(name string, data []byte) *Upload {
	u := &Upload{bucket: b, name: name, data: data}
	b.lock.Do(func() { u.timeout = min(requestTimeout(len(data))+2*b.putDuration, maxPutTimeout) })
	return u
}

// Stored reports whether the next attempt only has to read the object back.
func (u *Upload) Stored() bool { return u.stored }

// Attempt takes the remaining steps of the upload, with at most one PUT.
func (u *Upload) Attempt() error {
	if !u.stored {
		if err := u.send(); err != nil {
			return err
		}
	}
	return u.verify()
}

// send sends one PUT. A proxy or a page cache can accept a whole object at once and hide its progress, so the
// timeout doubles when it expires, and later uploads start from the time that this one took.
func (u *Upload) send() error {
	b := u.bucket
	began := b.host.Clock.Now()
	err := b.once(kindPut, u.name, u.timeout, func(deadline host.Instant) (_ int, err error) {
		if store, ok := b.store.(host.VerifyingBucket); ok {
			u.verified, err = store.PutVerified(u.name, u.data, deadline)
			return len(u.data), err
		}
		return len(u.data), b.store.Put(u.name, u.data, false, deadline)
	})
	u.stored = err == nil
	switch took := b.host.Clock.Now().Sub(began); {
	case u.stored && len(u.data) >= b.options.LargeBytes:
		b.lock.Do(func() { b.putDuration = took })
	case !u.stored && took >= u.timeout:
		u.timeout = min(2*u.timeout, maxPutTimeout)
	}
	return err
}

// verify follows a successful PUT.
func (u *Upload) verify() error {
	if u.verified {
		return nil
	}
	if err := u.readBack(); err != nil {
		u.stored = !Unreadable(err) // a failed download is no reason to upload again
		return fmt.Errorf("verify the upload: %w", err)
	}
	return nil
}

// readBack compares the object with its data. It uses a second buffer, because a retry needs the data intact.
func (u *Upload) readBack() (err error) {
	b := u.bucket
	limit := b.options.ReadBacks
	if limit != nil {
		limit.Acquire()
	}
	buffer := b.host.Buffers.Get(min(len(u.data), readBackBytes))
	for at := 0; at < len(u.data) && err == nil; at += readBackBytes {
		want := u.data[at:min(at+readBackBytes, len(u.data))]
		_, err = b.GetChecked(u.name, int64(at), buffer.Bytes()[:len(want)], func(got []byte) bool { return bytes.Equal(got, want) })
	}
	buffer.Release()
	if limit != nil {
		limit.Release()
	}
	return err
}
