package s3store

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"millrace/internal/backend/objectstore/storetest"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

func TestErrorsNameTheirCauseAfterOneRequest(t *testing.T) {
	for _, c := range []struct {
		status             int
		code, region, want string
	}{
		{404, "NoSuchBucket", "", "the bucket logs does not exist"},
		{301, "PermanentRedirect", "eu-west-1", "is in region eu-west-1, not us-east-1"},
		{403, "InvalidAccessKeyId", "", "the access key id is unknown"},
		{403, "SignatureDoesNotMatch", "", "the secret access key is wrong"},
		{403, "AccessDenied", "", "need s3:PutObject"},
		{503, "SlowDown", "", "HTTP 503, SlowDown"},
	} {
		var requests atomic.Int32
		err := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("X-Amz-Bucket-Region", c.region)
			w.WriteHeader(c.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>two\nlines</Message></Error>", c.code)
		}).Put("x", []byte("x"), false, deadline)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "\n") || requests.Load() != 1 || errors.Is(err, host.ErrBucketRefused) != (c.status < 500) {
			t.Errorf("%s: got %q after %d requests, want one line with %q after one", c.code, got, requests.Load(), c.want)
		}
	}
}

func TestStoreWithoutChecksumsOrConditions(t *testing.T) {
	var stored atomic.Value
	err := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if regexp.MustCompile(`(?i)checksum|trailer|chunked|if-none-match`).MatchString(fmt.Sprint(r.Header)) {
			w.WriteHeader(http.StatusNotImplemented)
			return
		}
		stored.Store(r.URL.Path + "=" + string(body))
	}).Put("claims/1", []byte("mine"), true, deadline)
	if want := "/logs/prefix/claims/1=mine"; err != nil || stored.Load() != want {
		t.Errorf("got %v, %v, want %s", stored.Load(), err, want)
	}
}

func TestWriteWithoutABodyMayHaveAnyType(t *testing.T) {
	b := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Type", "text/html") })
	must(t, errors.Join(b.Put("x", digits, false, deadline), b.Delete("x", deadline)))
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

// S3 has one version, and grows by headers and parameters, which compatible stores learn years later.
func TestS3APIVersionIsFixed(t *testing.T) {
	var log storetest.RequestLog
	must(t, errors.Join(storetest.EachRequest(serve(t, log.Before(newMemoryS3())))...))
	const signed = "X-Amz-Content-Sha256 X-Amz-Date"
	log.Want(t,
		"PUT AWS4-HMAC-SHA256 "+signed,
		"GET AWS4-HMAC-SHA256 Range "+signed,
		"GET list-type=2 prefix AWS4-HMAC-SHA256 "+signed,
		"GET continuation-token list-type=2 prefix AWS4-HMAC-SHA256 "+signed,
		"DELETE AWS4-HMAC-SHA256 "+signed)
}
