package buckets

import (
	"strings"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
	"millrace/partition/remote"
)

// classChooser is a store that can override its storage class for any upload. The S3 driver is none: the bucket policy of
// an existing cluster may demand the URL's class, and a refused heartbeat would stop that cluster's deletions and backups.
type classChooser interface {
	host.Bucket
	host.VerifyingBucket
	bucketio.Pager
	PutStandard(name string, data []byte, ifAbsent bool, deadline host.Instant) error
}

// standardOwnership writes claims and heartbeats in the standard class. They are read or rewritten every few seconds,
// and cold classes bill each read, and a minimum duration for each write.
type standardOwnership struct{ classChooser }

func (s standardOwnership) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	if strings.HasPrefix(name, claims) || strings.HasPrefix(name, heartbeats) {
		return s.PutStandard(name, data, ifAbsent, deadline)
	}
	return s.classChooser.Put(name, data, ifAbsent, deadline)
}

func withStandardOwnership(store host.Bucket) host.Bucket {
	if chooser, ok := store.(classChooser); ok {
		return standardOwnership{chooser}
	}
	return store
}

// temporaryUploads writes in the class that the relay uses, so that a test needs the same permissions.
type temporaryUploads struct{ host.Bucket }

func (t temporaryUploads) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	if store, ok := t.Bucket.(host.TemporaryBucket); ok && !ifAbsent {
		return store.PutTemporary(name, data, deadline)
	}
	return t.Bucket.Put(name, data, ifAbsent, deadline)
}

func (t temporaryUploads) ListPage(q bucketio.Query, deadline host.Instant) (bucketio.Page, error) {
	return bucketio.ReadPage(t.Bucket, q, deadline)
}

// readableListings omits archived objects.
type readableListings struct{ *remote.Client }

func (r readableListings) Walk(prefix string, visit func([]host.Object) error) error {
	return bucketio.Walk(bucketio.Query{Prefix: prefix, Readable: true}, r.ReadPage, visit)
}

// Readable is Client with listings that omit archived objects, as far as the store marks them. It is for checks that
// accept a listed object without reading it.
func (k *Bucket) Readable() remote.Reader { return readableListings{k.Client} }
