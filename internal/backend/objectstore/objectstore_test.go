package objectstore

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"millrace/node/host"
)

type stoppedClock struct{ host.Clock }

func (stoppedClock) Now() host.Instant { return 0 }

const deadline = host.Instant(time.Minute)

// TestMain keeps the SDK from using any credentials or endpoint of the machine.
func TestMain(m *testing.M) {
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

func open(t *testing.T, address string) host.Bucket {
	t.Helper()
	b, err := Open(address, stoppedClock{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func serve(t *testing.T, h http.HandlerFunc, parameters ...string) host.Bucket {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return open(t, "s3://logs/prefix?region=us-east-1&endpoint="+server.URL+"&"+strings.Join(parameters, "&"))
}

func TestInvalidURLsAreNotRepeated(t *testing.T) {
	for _, address := range []string{"ftp://hunter2", "gs://id:hunter2@logs", "gs://logs?key=hunter2", "gs://logs?endpoint=http://a:hunter2@b", "s3://id:hunter2@logs", "s3://logs?key=hunter2", "s3://logs?endpoint=hunter2:9000", "s3://logs?endpoint=http://a:hunter2@b", "file://hunter2/dir"} {
		if _, err := Open(address, stoppedClock{}); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error without the secret", address, err)
		}
	}
}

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
