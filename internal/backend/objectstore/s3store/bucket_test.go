package s3store

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

const digitsMD5, digitsCRC32C = "JfnnlDI7RTiF9RgfG2JNCw==", "4waSgw=="

func refuse(w http.ResponseWriter, status int, code, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}

func TestSignatureOmitsWhatGoogleChanges(t *testing.T) {
	store := newMemoryS3()
	must(t, errors.Join(storetest.EachRequest(serve(t, func(w http.ResponseWriter, r *http.Request) {
		signature, encoding := r.Header.Get("Authorization"), r.Header.Get("Accept-Encoding")
		if strings.Contains(signature, "accept-encoding") || encoding != "identity" {
			t.Errorf("%s: got %q and Accept-Encoding %q, want identity, unsigned", r.Method, signature, encoding)
		}
		store.ServeHTTP(w, r)
	}))...))
}

func TestUploadHeaders(t *testing.T) {
	b := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		for name, want := range map[string]string{
			"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "alias/logs",
			"x-amz-storage-class": "GLACIER_IR", "x-amz-checksum-crc32c": digitsCRC32C,
		} {
			if got := r.Header.Get(name); got != want || !strings.Contains(r.Header.Get("Authorization"), name) {
				t.Errorf("%s: got %q, want %q, signed", name, got, want)
			}
		}
	}, "sse=aws:kms&sse-kms-key-id=alias/logs&storage-class=GLACIER_IR&checksum=crc32c")
	must(t, b.Put("x", digits, false, deadline))
}

func TestInvalidParameters(t *testing.T) {
	for address, want := range map[string]string{
		"b?storage-class=GLACIER":          "archive class",
		"b?storage-class=DEEP_ARCHIVE":     "archive class",
		"b?storage-class=glacier":          "capitals",
		"b?sse=":                           "sse must be",
		"b?sse=AES256&sse=aws:kms":         "several values",
		"b?sse=AES256&sse-kms-key-id=k":    "needs sse=aws:kms",
		"b?sse=aws:kms&sse-kms-key-id=%0A": "ARN",
		"b?read-back=never":                "always or auto",
		"b?checksum=sha1":                  "md5 or crc32c",
		"b--usw2-az1--x-s3":                "S3 Express",
	} {
		if _, err := objectstore.Open("s3://"+address, storetest.StoppedClock{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}

func TestObjectLockGetsItsChecksum(t *testing.T) {
	var conditional atomic.Int32
	b := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") == "*" {
			conditional.Add(1)
		}
		if r.Header.Get("Content-MD5") != digitsMD5 {
			refuse(w, 400, "InvalidRequest", "Content-MD5 HTTP header is required for Put Object requests with Object Lock parameters")
		}
	})
	must(t, b.Put("x", digits, true, deadline))
	must(t, b.Put("y", digits, true, deadline))
	if got := conditional.Load(); got != 3 {
		t.Errorf("got %d conditional requests, want 3", got)
	}
}

func TestTransientErrorKeepsTheCondition(t *testing.T) {
	err := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") != "" {
			refuse(w, 400, "RequestTimeout", "")
		}
	}).Put("claims/1", digits, true, deadline)
	if err == nil || errors.Is(err, host.ErrBucketRefused) {
		t.Errorf("got %v, want a transient error instead of an unconditional PUT", err)
	}
}

func TestUploadIsVerifiedOnlyAfterProof(t *testing.T) {
	for _, c := range []struct {
		parameters string
		status     int // of the response to a wrong checksum
		code       string
		verified   bool
		requests   int32
	}{
		{"read-back=auto", 400, "BadDigest", true, 4},
		{"read-back=auto&checksum=crc32c", 400, "BadDigest", true, 4},
		{"read-back=auto", 200, "", false, 3},
		{"read-back=auto", 400, "Unknown", false, 4},
		{"read-back=auto", 500, "InternalError", false, 6},
		{"checksum=md5", 400, "BadDigest", false, 3},
	} {
		var requests atomic.Int32
		b := serve(t, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if body, _ := io.ReadAll(r.Body); string(body) != string(digits) || r.URL.Path != "/logs/prefix/x" {
				t.Errorf("%v: got %q for %s, want only the caller's object", c, body, r.URL.Path)
			}
			if r.Header.Get("Content-MD5") != digitsMD5 && r.Header.Get("X-Amz-Checksum-Crc32c") != digitsCRC32C && c.code != "" {
				refuse(w, c.status, c.code, "")
			}
		}, c.parameters).(host.VerifyingBucket)
		for range 3 {
			if verified, err := b.PutVerified("x", digits, deadline); err != nil || verified != c.verified {
				t.Errorf("%v: got verified %v, %v, want %v", c, verified, err, c.verified)
			}
		}
		if got := requests.Load(); got != c.requests {
			t.Errorf("%v: got %d requests, want %d", c, got, c.requests)
		}
	}
}

func TestErrorsKeepTheStoresText(t *testing.T) {
	denied := "User: " + strings.Repeat("r", 200) + " is not authorized to perform: kms:Decrypt in this Region"
	for _, c := range []struct {
		status              int
		code, message, want string
		kind                error
	}{
		{403, "AccessDenied", denied, "the KMS key cannot be used (HTTP 403, AccessDenied: " + denied, host.ErrBucketRefused},
		{400, "KMS.DisabledException", "disabled", "disabled", host.ErrBucketRefused},
		{403, "InvalidObjectState", "in Glacier", "in Glacier", host.ErrArchived},
		{403, "SignatureDoesNotMatch", "key not-a-secret", "key [redacted]", host.ErrBucketRefused},
		{500, "InternalError", "the region is down" + strings.Repeat("!", 5000), "is down", nil},
	} {
		b := serve(t, func(w http.ResponseWriter, _ *http.Request) { refuse(w, c.status, c.code, c.message) })
		_, err := b.Get("x", 0, make([]byte, 1), deadline)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || len(got) > 1000 {
			t.Errorf("got %q, want at most 1000 bytes with %q", got, c.want)
		}
		for _, kind := range []error{host.ErrBucketRefused, host.ErrArchived, host.ErrNotExist} {
			if got := errors.Is(err, kind); got != (kind == c.kind) {
				t.Errorf("%s is %q: got %v, want %v", c.code, kind, got, !got)
			}
		}
	}
}

func TestThrottling(t *testing.T) {
	for header, want := range map[string]time.Duration{"": 0, "-1": 0, "7": 7 * time.Second, "Thu, 01 Jan 2026 00:01:00 GMT": time.Minute} {
		for _, status := range []int{429, 503} {
			for _, err := range storetest.EachRequest(serve(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Date", "Thu, 01 Jan 2026 00:00:00 GMT")
				w.Header().Set("Retry-After", header)
				http.Error(w, "<html><hr></html>", status)
			})) {
				if e, ok := errors.AsType[*host.ThrottledError](err); !ok || e.RetryAfter != want {
					t.Errorf("%d with Retry-After %q: got %#v, want a pause of %v", status, header, err, want)
				}
			}
		}
	}
}

func TestRotatedCredentialsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	const profile = "[default]\naws_secret_access_key=test\naws_access_key_id="
	must(t, os.WriteFile(file, []byte(profile+"one"), 0o600))
	var signature atomic.Value
	b := serve(t, func(_ http.ResponseWriter, r *http.Request) { signature.Store(r.Header.Get("Authorization")) })
	for _, step := range [][2]string{{profile + "one", "one"}, {profile + "two", "two"}, {"", "two"}, {profile, "two"}, {profile + "six", "six"}} {
		must(t, os.WriteFile(file, []byte(step[0]), 0o600))
		must(t, b.Put("x", digits, false, deadline))
		if got := fmt.Sprint(signature.Load()); !strings.Contains(got, "Credential="+step[1]+"/") {
			t.Errorf("with the file %q: got %s, want the key %s", step[0], got, step[1])
		}
	}
}

func TestS3ReadableListingOmitsArchiveClasses(t *testing.T) {
	b := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated>")
		for _, class := range []string{"DEEP_ARCHIVE", "GLACIER", "GLACIER_IR"} {
			fmt.Fprintf(w, "<Contents><Key>prefix/%s</Key><Size>1</Size><StorageClass>%[1]s</StorageClass></Contents>", class)
		}
		fmt.Fprint(w, "</ListBucketResult>")
	}).(*s3Bucket)
	all, err := b.List("", "", deadline)
	must(t, err)
	page, err := b.ListPage(bucketio.Query{Readable: true}, deadline)
	must(t, err)
	readable := page.Objects
	if len(all) != 3 || len(readable) != 1 || readable[0].Name != "GLACIER_IR" {
		t.Errorf("got %v of %v, want only GLACIER_IR of three", readable, all)
	}
}

func TestEndpointWithBucketIsNamed(t *testing.T) {
	b := serve(t, func(w http.ResponseWriter, _ *http.Request) { refuse(w, 404, "NoSuchKey", "") })
	if _, err := b.List("claims/", "", deadline); !strings.Contains(fmt.Sprint(err), "endpoint= must not") {
		t.Errorf("got %v, want the endpoint as the cause", err)
	}
}

func TestRoleOutlastsItsTokenService(t *testing.T) {
	var status, issued atomic.Int32
	t.Setenv("AWS_ENDPOINT_URL_STS", storetest.URLOfHandler(t, func(w http.ResponseWriter, _ *http.Request) {
		if failure := int(status.Load()); failure != 0 {
			w.WriteHeader(failure)
			return
		}
		fmt.Fprintf(w, "<Response><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%d</AccessKeyId>"+
			"<SecretAccessKey>dummy</SecretAccessKey><SessionToken>dummy</SessionToken><Expiration>%s</Expiration>"+
			"</Credentials></AssumeRoleWithWebIdentityResult></Response>",
			issued.Add(1), time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	file := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(file, digits, 0o600))
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", file)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/dummy")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	b := serve(t, func(http.ResponseWriter, *http.Request) {}).(*s3Bucket)
	keys := &b.credentials.provider().current
	// put sends a request when a renewal is due, and waits for that.
	put := func(failure int32) error {
		status.Store(failure)
		keys.MakeDue(false)
		err := b.Put("x", digits, false, deadline)
		keys.AwaitRenewal()
		return err
	}
	must(t, errors.Join(put(0), put(0), put(503)))
	if got := issued.Load(); got != 2 {
		t.Errorf("got %d sets of keys before the first has expired, want 2", got)
	}
	keys.MakeDue(true)
	if err := put(503); !errors.As(err, new(*host.ThrottledError)) {
		t.Errorf("an outage after the expiry: got %v, want a transient error", err)
	}
	if err := put(403); !errors.Is(err, host.ErrBucketRefused) {
		t.Errorf("a denial: got %v, want a refusal", err)
	}
	must(t, put(0))
}
