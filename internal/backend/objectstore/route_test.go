package objectstore

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

func serveRoute(t *testing.T, bucket string, h http.HandlerFunc, parameters string) host.Bucket {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	b, err := OpenForRoute("s3://"+bucket+"/prefix?region=us-east-1&endpoint="+server.URL+"&"+parameters, stoppedClock{})
	must(t, err)
	t.Cleanup(b.Close)
	return b
}

func TestTemporaryObjectsInheritEncryptionButNoClass(t *testing.T) {
	var got atomic.Value
	record := func(_ http.ResponseWriter, r *http.Request) {
		got.Store(r.Header.Get("X-Amz-Storage-Class") + "," + r.Header.Get("X-Amz-Server-Side-Encryption"))
	}
	for want, b := range map[string]host.Bucket{
		",":               serve(t, record),
		"STANDARD,AES256": serve(t, record, "storage-class=STANDARD_IA&sse=AES256"),
		"FAST,":           serveRoute(t, "logs", record, "storage-class=FAST"),
	} {
		must(t, b.(host.TemporaryBucket).PutTemporary("x", digits, deadline))
		if got.Load() != want {
			t.Errorf("got the class and encryption %q, want %q", got.Load(), want)
		}
	}
}

func TestInvalidRouteURLs(t *testing.T) {
	for address, want := range map[string]string{
		"s3://" + expressBucket + "?checksum=md5":           "do not support checksum=md5",
		"s3://" + expressBucket + "?path-style=true":        "do not support path-style",
		"s3://" + expressBucket + "?storage-class=STANDARD": "one storage class",
		"gs://logs?storage-class=NEARLINE":                  "standard class",
		"az://logs?account=dummy&access-tier=Cool":          "standard class",
	} {
		if _, err := OpenForRoute(address, stoppedClock{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}

func TestExpressSessionIsSharedAndReplaced(t *testing.T) {
	s := newMemoryS3()
	b := serveRoute(t, expressBucket, s.ServeHTTP, "")
	must(t, errors.Join(eachRequest(b)...))
	s.mu.Lock()
	if s.session != 1 {
		t.Errorf("got %d sessions, want 1", s.session)
	}
	s.session++
	s.mu.Unlock()
	if err := b.Delete("x", deadline); err == nil || errors.Is(err, host.ErrBucketRefused) {
		t.Errorf("in an expired session: got %v, want a transient error", err)
	}
	must(t, b.Delete("x", deadline))
}

func TestExpressNamesTheMissingPermission(t *testing.T) {
	b := serveRoute(t, expressBucket, func(w http.ResponseWriter, _ *http.Request) { refuse(w, 403, "AccessDenied", "") }, "")
	for _, err := range eachRequest(b) {
		if !errors.Is(err, host.ErrBucketRefused) || !strings.Contains(err.Error(), "s3express:CreateSession") {
			t.Errorf("got %v, want a refusal that names s3express:CreateSession", err)
		}
	}
}

func TestUnorderedListingKeepsTheFirstNames(t *testing.T) {
	left := 3 * maxSortedObjects
	store := pagerFunc(func() (bucketio.Page, error) {
		var objects []host.Object
		for range 1000 {
			left--
			objects = append(objects, host.Object{Name: fmt.Sprintf("root/%06d", left)})
		}
		return newPage("root/", objects, left > 0, fmt.Sprint(left))
	})
	got, err := requests{clock: stoppedClock{}}.sortedListing(store, "", "000009", deadline)
	if err != nil || len(got) != maxSortedObjects {
		t.Fatalf("got %d objects, %v, want %d", len(got), err, maxSortedObjects)
	}
	for i, o := range got {
		if want := fmt.Sprintf("%06d", i+10); o.Name != want {
			t.Fatalf("object %d: got %s, want %s", i, o.Name, want)
		}
	}
}

type pagerFunc func() (bucketio.Page, error)

func (f pagerFunc) ListPage(bucketio.Query, host.Instant) (bucketio.Page, error) { return f() }
