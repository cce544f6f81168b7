package storetest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"millrace/internal/backend/objectstore"
	"millrace/node/host"
)

// StoppedClock always shows the instant 0.
type StoppedClock struct{ host.Clock }

// Now implements host.Clock.
func (StoppedClock) Now() host.Instant { return 0 }

// Deadline gives a request a minute.
const Deadline = host.Instant(time.Minute)

// Main runs the tests of a package, and keeps the SDKs from using any credentials or endpoint of the machine.
func Main(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "not-a-secret", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"GOOGLE_APPLICATION_CREDENTIALS": os.DevNull,
	} {
		os.Setenv(name, value)
	}
	m.Run()
}

// Open returns the bucket of a URL, which is closed when the test ends.
func Open(t *testing.T, address string) host.Bucket {
	t.Helper()
	b, err := objectstore.Open(address, StoppedClock{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

// Digits is the usual input for the check values of checksums.
// Digits is the content of most objects.
var Digits = []byte("123456789")

// Must ends the test on an error.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("got %v, want no error", err)
	}
}

// EachRequest returns the errors of a Put, Get, List and Delete.
func EachRequest(b host.Bucket) []error {
	put := b.Put("a/new", Digits, false, Deadline)
	_, get := b.Get("a/new", 0, make([]byte, 9), Deadline)
	_, list := b.List("a/", "", Deadline)
	return []error{put, get, list, b.Delete("a/new", Deadline)}
}

// UrlOfHandler serves a handler until the test ends.
func URLOfHandler(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// MarkedForms returns an ASCII line as Windows tools save it: in UTF-8 and in UTF-16, each with a byte-order mark.
func MarkedForms(line string) [][]byte {
	wide := []byte{0xff, 0xfe}
	for _, c := range []byte(line + "\r\n") {
		wide = append(wide, c, 0)
	}
	return [][]byte{[]byte("\ufeff" + line), wide}
}

// Pause sleeps, unless the context ends first.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}

func respondWith(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
}
