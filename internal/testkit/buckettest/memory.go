package buckettest

import (
	"bytes"
	"strings"

	"millrace/internal/base/ordered"
	"millrace/node/host"
)

// Memory is a bucket that fails only on request. The zero value is empty. It has no lock: the simulator runs one task at a time.
type Memory struct {
	// BeforeGet, if not nil, can delay or count downloads.
	BeforeGet func()
	// DeleteError, if not nil, fails every deletion.
	DeleteError error
	// BeforePut, if not nil, can count or fail uploads.
	BeforePut func(name string) error
	// Unlisted, if not empty, is a prefix whose objects no listing shows.
	Unlisted string
	// IgnoresDeletions confirms each deletion without an effect.
	IgnoresDeletions bool
	// CredentialsError is the result of CheckCredentialsFile.
	CredentialsError error

	objects ordered.Map[ordered.String, *[]byte]
}

// Put implements host.Bucket.
func (b *Memory) Put(name string, data []byte, ifAbsent bool, _ host.Instant) error {
	if b.BeforePut != nil {
		if err := b.BeforePut(name); err != nil {
			return err
		}
	}
	if _, exists := b.objects.Get(ordered.String(name)); exists && ifAbsent {
		return host.ErrExist
	}
	b.objects = b.objects.Set(ordered.String(name), new(bytes.Clone(data)))
	return nil
}

// Get implements host.Bucket.
func (b *Memory) Get(name string, position int64, into []byte, _ host.Instant) (int, error) {
	if b.BeforeGet != nil {
		b.BeforeGet()
	}
	data, exists := b.objects.Get(ordered.String(name))
	if !exists {
		return 0, host.ErrNotExist
	}
	return copy(into, (*data)[min(int(position), len(*data)):]), nil
}

// List implements host.Bucket, with a single page.
func (b *Memory) List(prefix, after string, _ host.Instant) (page []host.Object, _ error) {
	for name, data := range b.objects.All {
		hidden := b.Unlisted != "" && strings.HasPrefix(string(name), b.Unlisted)
		if !hidden && strings.HasPrefix(string(name), prefix) && string(name) > after {
			page = append(page, host.Object{Name: string(name), Size: int64(len(*data))})
		}
	}
	return page, nil
}

// Delete implements host.Bucket.
func (b *Memory) Delete(name string, _ host.Instant) error {
	if b.DeleteError != nil || b.IgnoresDeletions {
		return b.DeleteError
	}
	b.objects = b.objects.Delete(ordered.String(name))
	return nil
}

// CheckCredentialsFile is the method of the drivers whose credentials are in a file.
func (b *Memory) CheckCredentialsFile() error { return b.CredentialsError }

// Close does nothing, so that the bucket outlives a restart of its broker.
func (*Memory) Close() {}
