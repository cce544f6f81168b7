package storetest

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	_ "millrace/drivers/all"
	"millrace/internal/backend/objectstore"
)

// These select a real server for TestContract. Each URL is that of an empty prefix.
var (
	contractURL   = flag.String("bucket", "", "the `URL` of an ordinary bucket")
	versionedURL  = flag.String("bucket.versioned", "", "the `URL` of a bucket with versioning")
	limitedURL    = flag.String("bucket.limited", "", "the `URL` of a bucket with a quota of 1 MiB")
	contractKeys  = flag.String("bucket.keys", "", "the server's `ID:SECRET`, instead of the keys of TestMain")
	unnamedQuota  = flag.Bool("bucket.unnamed-quota", false, "the server reports its quota as an internal error")
	unconditional = flag.Bool("bucket.unconditional", false, "the server has no conditional writes")
)

func TestMain(m *testing.M) { Main(m) }

func TestContract(t *testing.T) {
	if *contractURL+*versionedURL+*limitedURL == "" {
		t.Skip("no flag names a server")
	}
	if id, secret, given := strings.Cut(*contractKeys, ":"); given {
		t.Setenv("AWS_ACCESS_KEY_ID", id)
		t.Setenv("AWS_SECRET_ACCESS_KEY", secret)
	}
	server := func(address string) Contract {
		return Contract{Bucket: Open(t, address), Real: true, Unconditional: *unconditional,
			UnnamedQuota: *unnamedQuota, NoClasses: strings.HasPrefix(address, "file:")}
	}
	if *versionedURL != "" {
		t.Run("server with versions", server(*versionedURL).Versions)
	}
	if *limitedURL != "" {
		t.Run("server with a quota", server(*limitedURL).Quota)
	}
	if *contractURL != "" {
		t.Run("server", server(*contractURL).Check)
	}
}

func TestInvalidURLsAreNotRepeated(t *testing.T) {
	for _, address := range []string{"ftp://hunter2", "gs://id:hunter2@logs", "gs://logs?key=hunter2", "gs://logs?endpoint=http://a:hunter2@b", "s3://id:hunter2@logs", "s3://logs?key=hunter2", "s3://logs?endpoint=hunter2:9000", "s3://logs?endpoint=http://a:hunter2@b", "file://hunter2/dir"} {
		if _, err := objectstore.Open(address, StoppedClock{}); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error without the secret", address, err)
		}
	}
}

func TestInvalidRouteURLs(t *testing.T) {
	for address, want := range map[string]string{
		"s3://logs--use1-az4--x-s3?checksum=md5":           "do not support checksum=md5",
		"s3://logs--use1-az4--x-s3?path-style=true":        "do not support path-style",
		"s3://logs--use1-az4--x-s3?storage-class=STANDARD": "one storage class",
		"gs://logs?storage-class=NEARLINE":                 "standard class",
		"az://logs?account=dummy&access-tier=Cool":         "standard class",
	} {
		if _, err := objectstore.OpenForRoute(address, StoppedClock{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}
