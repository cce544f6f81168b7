package objectstore

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// eachDriver returns a bucket of each store, all of whose responses come from a handler.
func eachDriver(t *testing.T, h http.HandlerFunc) []host.Bucket {
	return []host.Bucket{serve(t, h), serveGCS(t, h, ""), serveAzure(t, h, "")}
}

func respondWith(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
}

func TestGatewayPagesProveNothing(t *testing.T) {
	const page = "<html><body>Down for maintenance</body></html>"
	for name, h := range map[string]http.HandlerFunc{
		"HTML": respondWith(page),
		"text": respondWith("Down for maintenance"),
		"JSON": respondWith(`{"status":"maintenance"}`),
		"a static file": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", `"1"`)
			http.ServeContent(w, r, "index.html", time.Time{}, strings.NewReader(page))
		},
	} {
		for _, b := range eachDriver(t, h) {
			for i, err := range eachRequest(b) {
				if err == nil || errors.Is(err, host.ErrNotExist) || errors.Is(err, host.ErrBucketRefused) {
					t.Errorf("%T, %s, request %d: got %v, want a transient error", b, name, i, err)
				}
			}
		}
	}
}

func TestObjectIsEmptyOnlyIfTheStoreSaysSo(t *testing.T) {
	for _, c := range []struct {
		status        int
		header, value string
		empty         bool
	}{
		{http.StatusOK, "ETag", `"1"`, true},
		{http.StatusRequestedRangeNotSatisfiable, "Content-Type", "application/xml", true},
		{http.StatusPartialContent, "Content-Range", "bytes 0--1/0", true}, // Azurite
		{http.StatusOK, "Server", "gateway", false},
		{http.StatusNoContent, "Server", "gateway", false},
		{http.StatusRequestedRangeNotSatisfiable, "Content-Type", "text/html", false},
	} {
		for _, b := range eachDriver(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(c.header, c.value)
			w.WriteHeader(c.status)
		}) {
			if n, err := b.Get("x", 0, make([]byte, 9), deadline); n != 0 || (err == nil) != c.empty {
				t.Errorf("%T, %+v: got %d bytes and %v, want an empty object: %t", b, c, n, err, c.empty)
			}
		}
	}
}

func TestWriteWithoutABodyMayHaveAnyType(t *testing.T) {
	b := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Type", "text/html") })
	must(t, errors.Join(b.Put("x", digits, false, deadline), b.Delete("x", deadline)))
}

func TestIncompleteListingsFail(t *testing.T) {
	const start, end = "<ListBucketResult><IsTruncated>false</IsTruncated>", "</ListBucketResult>"
	for _, body := range []string{
		"",
		"<Error><Code>InternalError</Code></Error>",
		"<ListAllMyBucketsResult><Buckets/></ListAllMyBucketsResult>",
		"<ListBucketResult>",
		start,
		start + "<Contents><Key>prefix/a</Key><Size>1</Size></Contents>",
		start + "<Contents><Key>prefix/a</Key></Contents>" + end,
		start + "<Contents><Size>1</Size></Contents>" + end,
	} {
		for _, b := range eachDriver(t, respondWith(body)) {
			if got, err := b.List("", "", deadline); err == nil {
				t.Errorf("%T, %q: got %v, want an error", b, body, got)
			}
		}
	}
}

func TestS3ListingNeedsNoIsTruncatedOnItsLastPage(t *testing.T) {
	for rows, want := range map[string]int{"": 0, "<Contents><Key>prefix/a</Key><Size>1</Size></Contents>": 1} {
		b := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `<?xml version="1.0"?><ListBucketResult>%s</ListBucketResult>`, rows)
		}).(*s3Bucket)
		if page, err := b.ListPage(bucketio.Query{}, deadline); err != nil || len(page.Objects) != want {
			t.Errorf("%q: got %+v and %v, want %d objects", rows, page, err, want)
		}
	}
}
