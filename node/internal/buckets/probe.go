package buckets

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

const probes = "test/"

// probeLag is how long a test waits for a listing or a read to show a change.
const probeLag = 5 * time.Second

var errNotDeleted = errors.New("the store confirms a deletion, but still has the object")

// credentialsChecker is an optional interface of a host.Bucket that keeps working after its credentials file has become invalid.
type credentialsChecker interface {
	CheckCredentialsFile() error
}

// ErrUndeletable is the error of a test in which only the deletion was refused, or had no effect.
var ErrUndeletable = errors.New("objects cannot be deleted now")

// Test writes, reads, lists and deletes an object. It does not write to the bucket of another cluster.
func (k *Bucket) Test() (*adminapi.RemoteTestResult, error) {
	if err := checkCredentials(k.store); err != nil {
		return nil, err
	}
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
	unseen, listed := notListed(bucketio.Query{Prefix: name}, c.ReadPage, []string{name})
	r.ConsistentListing = len(unseen) == 0
	names := []string{name}
	if listed == nil {
		names, listed = probePaging(c.Tasks, name, c.Put, c.ReadPage)
	}
	deleted := k.remove(&Decision{Reason: probed}, names)
	if deleted == nil {
		deleted = awaitDeletion(c.Tasks, name, func() error { return c.GetJSON(name, 1024, new(string)) })
	}
	if errors.Is(deleted, host.ErrBucketRefused) || errors.Is(deleted, errNotDeleted) {
		deleted = fmt.Errorf("%w: %w", ErrUndeletable, deleted)
	}
	return r, cmp.Or(read, listed, deleted)
}

// probePaging adds two objects to a probe, and lists all three in pages of one. It returns the names to delete.
func probePaging(g *tasks.Group, probe string, put func(string, []byte, bool) error, read pageReader) ([]string, error) {
	names := []string{probe, probe + "-1", probe + "-2"}
	for _, name := range names[1:] {
		if err := put(name, []byte(name), false); err != nil {
			return names, err
		}
	}
	incomplete := fmt.Errorf("list %s in several pages: %w after %s", probe, ErrIncompleteListing, probeLag)
	return names, awaitChange(g, incomplete, func() (bool, error) {
		unseen, err := notListed(bucketio.Query{Prefix: probe, Limit: 1}, read, names)
		return len(unseen) == 0, err
	})
}

// writeProbe writes a small object with a new name.
func (k *Bucket) writeProbe() (name string, err error) {
	name = fmt.Sprintf("%s%016x", probes, k.broker.Host.Random.Uint64("buckets.test"))
	return name, k.Client.PutJSON(name, name, false)
}

func checkCredentials(store host.Bucket) error {
	if checker, ok := store.(credentialsChecker); ok {
		return checker.CheckCredentialsFile()
	}
	return nil
}

// awaitDeletion returns nil once a probe that was readable is gone.
func awaitDeletion(g *tasks.Group, name string, read func() error) error {
	return awaitChange(g, fmt.Errorf("delete %s: %w", name, errNotDeleted), func() (bool, error) {
		err := read()
		// Amazon S3 may report a missing object as access denied if listings are allowed only for a prefix.
		if errors.Is(err, host.ErrNotExist) || errors.Is(err, host.ErrBucketRefused) {
			return true, nil
		}
		return false, err
	})
}

// awaitChange repeats a request until it shows a change. After probeLag it returns the given error.
func awaitChange(g *tasks.Group, unchanged error, shows func() (bool, error)) error {
	for waited := time.Duration(0); ; waited += time.Second {
		switch shown, err := shows(); {
		case shown || err != nil:
			return err
		case waited >= probeLag:
			return unchanged
		case !g.Sleep(time.Second):
			return tasks.ErrStopped
		}
	}
}
