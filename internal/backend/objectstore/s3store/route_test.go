package s3store

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

func serveRoute(t *testing.T, bucket string, h http.HandlerFunc, parameters string) host.Bucket {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	b, err := objectstore.OpenForRoute("s3://"+bucket+"/prefix?region=us-east-1&endpoint="+server.URL+"&"+parameters, storetest.StoppedClock{})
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

func TestExpressSessionIsSharedAndReplaced(t *testing.T) {
	s := newMemoryS3()
	b := serveRoute(t, expressBucket, s.ServeHTTP, "")
	must(t, errors.Join(storetest.EachRequest(b)...))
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
	for _, err := range storetest.EachRequest(b) {
		if !errors.Is(err, host.ErrBucketRefused) || !strings.Contains(err.Error(), "s3express:CreateSession") {
			t.Errorf("got %v, want a refusal that names s3express:CreateSession", err)
		}
	}
}
