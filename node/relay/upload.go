package relay

import (
	"fmt"
	"io"

	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// encrypt gives sections their keys and ranges, and returns the object that they make. Its bytes do not come from the
// buffer pool: an HTTP client may still read them after a request has been canceled.
func (r *Relay) encrypt(sections []*section) (name string, data []byte, err error) {
	if len(sections) == 0 {
		return "", nil, nil
	}
	var random [12]byte
	if _, err := io.ReadFull(r.host.Secure, random[:]); err != nil {
		return "", nil, fmt.Errorf("draw a name: %w", err)
	}
	name = objectName(r.host.Clock.Wall().Add(r.lifetime()), r.o.Node, random)
	size := 0
	for _, s := range sections {
		s.id = sectionID{name: name, position: size, size: s.bytes + tagSize}
		if _, err := io.ReadFull(r.host.Secure, s.id.key[:]); err != nil {
			return "", nil, fmt.Errorf("draw a key: %w", err)
		}
		size += s.id.size
	}
	r.host.Tasks.Compute("relay.encrypt", size, func() {
		data = make([]byte, size)
		for _, s := range sections {
			at := s.id.position
			for _, piece := range s.pieces {
				at += copy(data[at:], piece)
			}
			s.id.seal(data[s.id.position:][:s.id.size])
		}
	})
	return name, data, nil
}

// upload stores an object whose bytes count as UploadMemory, and releases them when the request has ended. That may be
// after upload has given up, because a bucket extends the deadline of a request that makes progress.
func (r *Relay) upload(name string, data []byte) error {
	result := host.NewFuture[error](r.host.Tasks)
	r.tasks.Go("relay.put", func() { // the caller is a task of the group, so this one starts
		err := r.retry(func(deadline host.Instant) error { return r.put(name, data, deadline) })
		if err == nil {
			r.stats.PutBytes.Add(int64(len(data)))
		}
		r.stats.UploadMemory.Add(-int64(len(data)))
		result.Set(err)
		r.deleteLater(name, err == nil)
	})
	err, done := tasks.Await(r.tasks, result, r.o.Timeout)
	switch {
	case !done:
		return fmt.Errorf("an upload took longer than %s", r.o.Timeout)
	case err != nil:
		return fmt.Errorf("an upload failed: %w", err)
	}
	return nil
}

func (r *Relay) put(name string, data []byte, deadline host.Instant) error {
	r.stats.Puts.Add(1)
	if b, ok := r.o.Bucket.(host.TemporaryBucket); ok {
		return b.PutTemporary(name, data, deadline)
	}
	return r.o.Bucket.Put(name, data, false, deadline)
}
