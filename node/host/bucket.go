package host

import "errors"

// ErrBucketRefused marks a request that fails until an operator changes the credentials, permissions, region or bucket.
var ErrBucketRefused = errors.New("the object store refuses requests")

// Bucket is a prefix of an object store. Any task may call it. Each call is one request, without retries.
//
// A write is atomic, and visible to Get once it has succeeded; List may lag. After any error but ErrExist the outcome of a Put or
// Delete is unknown: it may still take effect much later.
type Bucket interface {
	// Put stores an object. With ifAbsent it returns ErrExist if there is one, provided that the store has conditional writes.
	Put(name string, data []byte, ifAbsent bool, deadline Instant) error
	// Get reads from a position until into is full or the object ends. It returns ErrNotExist if there is no such object.
	Get(name string, position int64, into []byte, deadline Instant) (int, error)
	// List returns the next page of objects with a prefix whose names sort after a name. The page is empty at the end.
	List(prefix, after string, deadline Instant) ([]Object, error)
	// Delete removes an object, if it exists.
	Delete(name string, deadline Instant) error
	// Close fails the requests in flight, and all later ones.
	Close()
}

// Object is an entry of a bucket's listing.
type Object struct {
	Name string
	Size int64
}

// Dialer opens authenticated connections to the brokers of another Kafka cluster. configFile names the client properties with the
// TLS and SASL settings; it is empty for plaintext.
type Dialer func(configFile, addr string, deadline Instant) (Conn, error)
