package objectstore

import (
	"net/http"
	"testing"

	"millrace/node/host"
)

func TestWrongDownloadsFail(t *testing.T) {
	for name, h := range map[string]http.HandlerFunc{
		"an ignored range": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", `"1"`)
			_, _ = w.Write(digits)
		},
		"a range without bytes": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPartialContent)
		},
		"a broken chunked response": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPartialContent)
			_, _ = w.Write(digits[2:4])
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		},
	} {
		for _, b := range []host.Bucket{serve(t, h), serveGCS(t, h, "")} {
			if n, err := b.Get("x", 2, make([]byte, 5), deadline); err == nil {
				t.Errorf("%T, %s: got %d bytes, want an error", b, name, n)
			}
		}
	}
}
