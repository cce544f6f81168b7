package storetest

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
)

// Serve returns a bucket of one driver, all of whose responses come from a handler.
type Serve func(*testing.T, http.HandlerFunc) host.Bucket

// ForeignResponses checks that the driver trusts only responses in the form that a store gives them.
func (serve Serve) ForeignResponses(t *testing.T) {
	t.Run("a gateway's pages prove nothing", serve.gatewayPages)
	t.Run("an object is empty only if the store says so", serve.emptyObjects)
	t.Run("incomplete listings fail", serve.incompleteListings)
}

func (serve Serve) gatewayPages(t *testing.T) {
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
		b := serve(t, h)
		for i, err := range EachRequest(b) {
			if err == nil || errors.Is(err, host.ErrNotExist) || errors.Is(err, host.ErrBucketRefused) {
				t.Errorf("%T, %s, request %d: got %v, want a transient error", b, name, i, err)
			}
		}
	}
}

func (serve Serve) emptyObjects(t *testing.T) {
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
		b := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(c.header, c.value)
			w.WriteHeader(c.status)
		})
		if n, err := b.Get("x", 0, make([]byte, 9), Deadline); n != 0 || (err == nil) != c.empty {
			t.Errorf("%T, %+v: got %d bytes and %v, want an empty object: %t", b, c, n, err, c.empty)
		}
	}
}

func (serve Serve) incompleteListings(t *testing.T) {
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
		b := serve(t, respondWith(body))
		if got, err := b.List("", "", Deadline); err == nil {
			t.Errorf("%T, %q: got %v, want an error", b, body, got)
		}
	}
}

// WrongDownloads checks that a response without the requested range is an error.
func (serve Serve) WrongDownloads(t *testing.T) {
	for name, h := range map[string]http.HandlerFunc{
		"an ignored range": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", `"1"`)
			_, _ = w.Write(Digits)
		},
		"a range without bytes": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPartialContent)
		},
		"a broken chunked response": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPartialContent)
			_, _ = w.Write(Digits[2:4])
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		},
	} {
		b := serve(t, h)
		if n, err := b.Get("x", 2, make([]byte, 5), Deadline); err == nil {
			t.Errorf("%T, %s: got %d bytes, want an error", b, name, n)
		}
	}
}
