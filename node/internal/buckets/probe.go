package buckets

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/adminapi"
	"millrace/node/host"
)

const probes = "test/"

// ErrUndeletable is the error of a test in which only the deletion was refused.
var ErrUndeletable = errors.New("objects cannot be deleted now")

// Test writes, reads, lists and deletes an object. It does not write to the bucket of another cluster.
func (k *Bucket) Test() (*adminapi.RemoteTestResult, error) {
	check := k.Owns
	if k.broker.IsController() {
		check = k.Beat // a broker that has just started claims its bucket first
	}
	if err := check(); err != nil {
		return nil, err
	}
	h, c := k.broker.Host, k.Client
	r, began := new(adminapi.RemoteTestResult), h.Clock.Now()
	name, err := k.writeProbe()
	if err != nil {
		return nil, err
	}
	written := h.Clock.Now()
	read := c.GetJSON(name, 1024, new(string))
	r.WriteSeconds, r.ReadSeconds = written.Sub(began).Seconds(), h.Clock.Now().Sub(written).Seconds()
	// The content differs from the probe's, which a repeated request would take for its own first attempt.
	r.ConditionalWrites = errors.Is(c.PutJSON(name, "overwritten", true), host.ErrExist)
	page, listed := c.Page(name, "")
	r.ConsistentListing = slices.ContainsFunc(page, func(o host.Object) bool { return o.Name == name })
	deleted := k.remove(&Decision{Reason: probed}, []string{name})
	if errors.Is(deleted, host.ErrBucketRefused) {
		deleted = fmt.Errorf("%w: %w", ErrUndeletable, deleted)
	}
	return r, cmp.Or(read, listed, deleted)
}

// writeProbe writes a small object with a new name.
func (k *Bucket) writeProbe() (name string, err error) {
	name = fmt.Sprintf("%s%016x", probes, k.broker.Host.Random.Uint64("buckets.test"))
	return name, k.Client.PutJSON(name, name, false)
}
