package buckets

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// ErrIncompleteListing means that an object can be read, but is not listed.
var ErrIncompleteListing = errors.New("the store's listings are incomplete")

func omitted(name string) error {
	return fmt.Errorf("%w: %s exists, but is not listed (see docs/object-stores.md)", ErrIncompleteListing, name)
}

// CheckUnlisted takes names that the bucket's records suggest, and that a listing of a prefix has not shown. It returns
// those that exist, with ErrIncompleteListing unless they were only too new.
func (k *Bucket) CheckUnlisted(prefix string, names []string) (existing []string, err error) {
	existing, err = k.existing(names)
	if err != nil || len(existing) == 0 {
		return nil, err
	}
	if !k.service.Tasks.Sleep(probeLag) {
		return nil, tasks.ErrStopped
	}
	return existing, k.checkListed(prefix, existing)
}

// checkListed returns ErrIncompleteListing unless each of some objects is listed, or has been deleted.
func (k *Bucket) checkListed(prefix string, names []string) error {
	unseen, err := notListed(bucketio.Query{Prefix: prefix}, k.Client.ReadPage, names)
	if err != nil {
		return err
	}
	existing, err := k.existing(unseen)
	if err != nil || len(existing) == 0 {
		return err
	}
	return omitted(existing[0])
}

type pageReader = func(bucketio.Query) (bucketio.Page, error)

// notListed returns those of some names that a listing lacks.
func notListed(q bucketio.Query, read pageReader, names []string) ([]string, error) {
	unseen := map[string]bool{}
	for _, name := range names {
		unseen[name] = true
	}
	err := bucketio.Walk(q, read, func(page []host.Object) error {
		for _, o := range page {
			delete(unseen, o.Name)
		}
		return nil
	})
	return slices.Sorted(maps.Keys(unseen)), err
}

// existing returns those of some objects that a read finds.
func (k *Bucket) existing(names []string) ([]string, error) {
	found := make([]string, len(names))
	err := k.service.Tasks.Each("buckets.exists", len(names), 8, func(i int) error {
		exists, err := k.Client.Exists(names[i])
		if exists {
			found[i] = names[i]
		}
		return err
	})
	return slices.DeleteFunc(found, func(name string) bool { return name == "" }), err
}

// writtenDecision is a sample of a broker's decisions. The controller finds them only by a listing.
type writtenDecision struct {
	name    string
	checkAt host.Instant
	// unlisted is set once a check has found the decision missing from the listing.
	unlisted error
}

// checkWritten looks for the sample in a listing, if that is due.
func (k *Bucket) checkWritten() {
	d, clock := k.written.Load(), k.broker.Host.Clock
	if d == nil || clock.Now() < d.checkAt {
		return
	}
	next := *d
	switch err := k.checkListed(path.Dir(d.name)+"/", []string{d.name}); {
	case err == nil:
		k.written.Store(nil)
		return
	case errors.Is(err, ErrIncompleteListing):
		next.unlisted = notDeleting(err)
		k.service.Warn(next.unlisted)
	}
	next.checkAt = clock.Now().Add(30 * k.service.Interval())
	k.written.Store(&next)
}
