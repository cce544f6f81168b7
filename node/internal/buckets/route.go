package buckets

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/storage/bucketio"
	"millrace/internal/storage/retrying"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/relay"
)

const policyTimeout = 10 * time.Second

// policyReader is an optional interface of a host.Bucket that can ask its store what happens to deleted objects.
type policyReader interface {
	DeletionPolicy(deadline host.Instant) (softDeletion time.Duration, versions bool, err error)
}

// RouteURL returns the value of replication.route.url.
func (s *Service) RouteURL() string { return s.static().String(config.RouteURL) }

// TestRoute is Bucket.Test for Route, which has no owner. It needs permissions only for the names of the relay.
func (s *Service) TestRoute() (*adminapi.RemoteTestResult, error) {
	if err := checkCredentials(s.broker.Config.RouteBucket); err != nil {
		return nil, err
	}
	return s.testRelay(s.Route)
}

// TestSharedRoute tests the names of the relay in Tier, whose own test must have shown that the cluster owns it.
func (s *Service) TestSharedRoute() error {
	store := retrying.New(s.broker.Host, temporaryUploads{s.Tier.store}, retrying.Options{ReadOnly: s.ReadOnly()})
	store.Tasks = s.Tasks // so that the broker's stop ends its pauses
	_, err := s.testRelay(store)
	return err
}

func (s *Service) testRelay(store *retrying.Bucket) (*adminapi.RemoteTestResult, error) {
	const dir = relay.Prefix + probes
	h := s.broker.Host
	name := fmt.Sprintf("%s%016x", dir, h.Random.Uint64("buckets.test"))
	r, began := new(adminapi.RemoteTestResult), h.Clock.Now()
	if err := store.Put(name, []byte(name), false); err != nil {
		return nil, err
	}
	written := h.Clock.Now()
	_, read := store.GetChecked(name, 1, make([]byte, len(name)), func(got []byte) bool { return string(got) == name[1:] })
	r.WriteSeconds, r.ReadSeconds = written.Sub(began).Seconds(), h.Clock.Now().Sub(written).Seconds()
	r.ConditionalWrites = errors.Is(store.Put(name, []byte("overwritten"), true), host.ErrExist)
	listings := 0
	unlisted := fmt.Errorf("list %s: a new object is not listed after %s, so leftover objects may never be deleted", dir, probeLag)
	listed := awaitChange(store.Tasks, unlisted, func() (bool, error) {
		listings++
		unseen, err := notListed(bucketio.Query{Prefix: name}, store.ReadPage, []string{name})
		return len(unseen) == 0, err
	})
	r.ConsistentListing = listings == 1
	names := []string{name}
	if listed == nil {
		names, listed = probePaging(store.Tasks, name, store.Put, store.ReadPage)
	}
	var deleted error
	for _, name := range names {
		deleted = cmp.Or(deleted, store.Delete(name))
	}
	if deleted == nil {
		deleted = awaitDeletion(store.Tasks, name, func() error {
			_, err := store.Get(name, 0, make([]byte, 1))
			return err
		})
	}
	return r, cmp.Or(read, listed, deleted)
}

// RouteWarnings returns what makes the bucket of replication expensive. It follows a test, because some stores show
// their versioning only in the response to a deletion.
func (s *Service) RouteWarnings() (warnings []string) {
	c := &s.broker.Config
	name, store := config.RouteURL, c.RouteBucket
	if store == nil {
		name, store = config.RemoteURL, c.Bucket
	}
	if kept := keptAfterDeletion(store, s.broker.Host.Clock.Now().Add(policyTimeout)); kept != "" {
		warnings = append(warnings, fmt.Sprintf("%s: %s. Deleted objects that are kept are billed, so for topics with %s=mixed or bucket, "+
			"%s should name a bucket without soft deletion and versioning", name, kept, config.Route, config.RouteURL))
	}
	_, query, _ := strings.Cut(strings.TrimSpace(s.RouteURL()), "?")
	parameters, _ := url.ParseQuery(query) // the driver has validated it
	if class := parameters.Get("storage-class"); !slices.Contains([]string{"", "STANDARD", "EXPRESS_ONEZONE"}, class) {
		warnings = append(warnings, fmt.Sprintf("%s: the storage class %s may bill a minimum duration for objects that live for seconds", name, class))
	}
	return warnings
}

// keptAfterDeletion says how a store keeps deleted objects. It is empty if nothing suggests that it does.
func keptAfterDeletion(store host.Bucket, deadline host.Instant) string {
	const versioned = "the bucket keeps deleted versions"
	if reader, ok := store.(policyReader); ok {
		switch softDeletion, versions, err := reader.DeletionPolicy(deadline); {
		case err != nil:
			return fmt.Sprintf("cannot see whether the bucket has soft deletion: %v", err)
		case softDeletion > 0:
			return fmt.Sprintf("the bucket has soft deletion for %.3g days", softDeletion.Hours()/24)
		case versions:
			return versioned
		}
	}
	if v, ok := store.(host.VersionedBucket); ok && v.KeepsVersions() {
		return versioned
	}
	return ""
}
