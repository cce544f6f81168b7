package gcsstore

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/gcsmock"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

// startGCS starts a mock with the bucket logs, and makes it the only source of tokens.
func startGCS(t *testing.T, identity gcsmock.Identity) *gcsmock.Server {
	s := gcsmock.Start("logs")
	t.Cleanup(s.Close)
	variables, err := s.Environment(identity, t.TempDir())
	must(t, err)
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	return s
}

func openGCSAt(t *testing.T, endpoint, parameters string) *gcsBucket {
	return storetest.Open(t, "gs://logs/prefix?endpoint="+endpoint+"&"+parameters).(*gcsBucket)
}

// serveGCS returns a bucket whose tokens come from a mock, and whose other responses from a handler.
func serveGCS(t *testing.T, h http.HandlerFunc, parameters string) *gcsBucket {
	startGCS(t, gcsmock.Federation)
	return openGCSAt(t, storetest.URLOfHandler(t, h), parameters)
}

func wantGCSError(t *testing.T, err error, text string, refused bool) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), text) || errors.Is(err, host.ErrBucketRefused) != refused {
		t.Errorf("got %v, want an error with %q (a refusal: %v)", err, text, refused)
	}
}

func TestGCSIdentities(t *testing.T) {
	for identity, want := range map[gcsmock.Identity]int{gcsmock.Metadata: 1, gcsmock.Key: 1, gcsmock.Federation: 1, gcsmock.Impersonation: 2} {
		t.Run(string(identity), func(t *testing.T) {
			s := startGCS(t, identity)
			b := openGCSAt(t, s.URL, "")
			for range 2 { // the second round begins with a revoked token
				must(t, errors.Join(storetest.EachRequest(b)...))
				if got := s.RevokeTokens(); got != want {
					t.Errorf("got %d tokens for four requests, want %d", got, want)
				}
			}
		})
	}
}

func TestGCSCredentialsFileIsReadAgainAndNeverSkipped(t *testing.T) {
	s := startGCS(t, gcsmock.Federation)
	file := os.Getenv("GOOGLE_APPLICATION_CREDENTIALS")
	valid, err := os.ReadFile(file)
	must(t, err)
	down := storetest.URLOfHandler(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "overloaded", http.StatusServiceUnavailable)
	})
	for _, c := range []struct {
		text, want string
		refused    bool
	}{
		{"", "want JSON", true},
		{`{"type": "other"}`, "service_account", true},
		{strings.Repeat(" ", maxGoogleDocument+1), "at most 1 MiB", true},
		{strings.Replace(string(valid), "/pool/", "/other/", 1), "wrong audience", true},
		{strings.Replace(string(valid), s.URL, down, 1), "overloaded", false},
	} {
		must(t, os.WriteFile(file, valid, 0o600))
		b := openGCSAt(t, s.URL, "")
		must(t, b.Delete("x", deadline))
		must(t, os.WriteFile(file, []byte(c.text), 0o600))
		s.RevokeTokens()
		wantGCSError(t, b.Delete("x", deadline), c.want, c.refused)
	}
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", `{"private_key": "hunter2"}`)
	if err := openGCSAt(t, s.URL, "").Delete("x", deadline); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("with a key instead of a file name: got %v, want an error without the key", err)
	}
}

func TestGCSClassesAndKeys(t *testing.T) {
	const key = "projects/p/locations/eu/keyRings/r/cryptoKeys/k"
	s := startGCS(t, gcsmock.Federation)
	s.Configure(func(s *gcsmock.Settings) { s.DefaultClass = "COLDLINE" })
	plain, near := openGCSAt(t, s.URL, ""), openGCSAt(t, s.URL, "storage-class=NEARLINE&kms-key="+key)
	must(t, errors.Join(plain.Put("a", digits, false, deadline), plain.PutTemporary("b", digits, deadline)))
	must(t, errors.Join(near.Put("c", digits, false, deadline), near.PutTemporary("d", digits, deadline)))
	for name, want := range map[string]string{"a": "COLDLINE ", "b": "STANDARD ", "c": "NEARLINE " + key, "d": "STANDARD " + key} {
		if o := s.Objects("logs")["prefix/"+name]; o.Class+" "+o.KMSKey != want {
			t.Errorf("%s: got %s %s, want %s", name, o.Class, o.KMSKey, want)
		}
	}
}

func TestGCSChecksums(t *testing.T) {
	s := startGCS(t, gcsmock.Federation)
	silent := storetest.URLOfHandler(t, func(http.ResponseWriter, *http.Request) {})
	for i, c := range []struct {
		endpoint, parameters string
		want                 bool
	}{{s.URL, "read-back=auto", true}, {s.URL, "", false}, {silent, "read-back=auto", false}} {
		if got, err := openGCSAt(t, c.endpoint, c.parameters).PutVerified(fmt.Sprint(i), digits, deadline); err != nil || got != c.want {
			t.Errorf("case %d: got verified %v, %v, want %v", i, got, err, c.want)
		}
	}
	corrupting := storetest.URLOfHandler(t, func(w http.ResponseWriter, r *http.Request) {
		changed := r.Clone(r.Context())
		changed.Body = io.NopCloser(strings.NewReader("123456780"))
		s.ServeHTTP(w, changed)
	})
	wantGCSError(t, openGCSAt(t, corrupting, "").Put("x", digits, false, deadline), "BadDigest", false)
}

func TestGCSThrottlesWritesToOneName(t *testing.T) {
	s := startGCS(t, gcsmock.Federation)
	s.Configure(func(s *gcsmock.Settings) { s.WriteInterval = time.Hour })
	b := openGCSAt(t, s.URL, "")
	must(t, b.Put("x", digits, false, deadline))
	if err := b.Put("x", digits, false, deadline); !errors.As(err, new(*host.ThrottledError)) {
		t.Errorf("got %v, want a ThrottledError", err)
	}
}

func TestGCSErrors(t *testing.T) {
	for _, c := range []struct {
		status              int
		code, details, want string
		refused             bool
	}{
		{404, "NoSuchBucket", "", "the bucket logs does not exist", true},
		{404, "", "", "HTTP 404", true},
		{403, "AccessDenied", "", "needs storage.objects.", true},
		{403, "AccessDenied", "Provided scope(s) are not authorized", "access scopes", true},
		{403, "RetentionPolicyNotMet", "until\nMonday", "Monday", true},
		{401, "AuthenticationRequired", "", "Bearer [redacted]", true},
		{400, "CloudKmsDisabledKey", "", "CloudKmsDisabledKey", true},
		{400, "UserProjectMissing", "", "Requester Pays", true},
		{412, "PreconditionFailed", "constraints/gcp.restrictNonCmekServices", "a policy forbids", true},
		{302, "", "", "HTTP 302", false},
		{408, "RequestTimeout", "", "HTTP 408", false},
		{502, "", "", "HTTP 502", false},
	} {
		b := serveGCS(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Details>%s</Details>", c.code, c.details)
			if c.status == http.StatusUnauthorized {
				fmt.Fprintf(w, "<Message>%s</Message>", r.Header.Get("Authorization"))
			}
			fmt.Fprint(w, "</Error>")
		}, "")
		for _, err := range append(storetest.EachRequest(b), b.Put("x", digits, true, deadline)) {
			wantGCSError(t, err, c.want, c.refused)
		}
	}
}

func TestGCSListingMustBeComplete(t *testing.T) {
	for _, body := range []string{"", "<html></html>", "<ListBucketResult>", "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"} {
		_, err := serveGCS(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }, "").List("", "", deadline)
		wantGCSError(t, err, "listing", false)
	}
}

func TestInvalidGCSURLs(t *testing.T) {
	for address, want := range map[string]string{
		"":                                   "gs://BUCKET/PREFIX",
		"Logs":                               "lowercase",
		"logs:443":                           "gs://BUCKET/PREFIX",
		"logs/a%0Ab":                         "control characters",
		"logs?region=auto":                   "unknown parameter",
		"logs?storage-class=STANDARD_IA":     "NEARLINE",
		"logs?kms-key=k":                     "keyRings",
		"logs?read-back=auto&read-back=":     "several values",
		"logs?endpoint=":                     "endpoint must be",
		"logs?endpoint=https://a.invalid/v1": "endpoint must be",
	} {
		_, err := objectstore.Open("gs://"+address, storetest.StoppedClock{})
		wantGCSError(t, err, want, false)
	}
}

func TestGCSCredentialsFileIsDecodedAndChecked(t *testing.T) {
	s := startGCS(t, gcsmock.Federation)
	file := os.Getenv("GOOGLE_APPLICATION_CREDENTIALS")
	valid, err := os.ReadFile(file)
	must(t, err)
	for _, raw := range storetest.MarkedForms(string(valid)) {
		must(t, os.WriteFile(file, raw, 0o600))
		b := openGCSAt(t, s.URL, "")
		must(t, b.Delete("x", deadline))
		must(t, b.CheckCredentialsFile())
		must(t, os.Truncate(file, 10))
		wantGCSError(t, b.CheckCredentialsFile(), "want JSON", false)
	}
}

func TestSovereignKeySignsItsOwnToken(t *testing.T) {
	startGCS(t, gcsmock.Key).Close() // no token service is needed
	identity := findGoogleIdentity()
	key, err := os.ReadFile(identity.file)
	must(t, err)
	must(t, os.WriteFile(identity.file, append([]byte(`{"universe_domain": "cloud.example",`), key[1:]...), 0o600))
	if token, _, err := identity.fetch(t.Context()); err != nil || strings.Count(token, ".") != 2 {
		t.Errorf("got %q, %v, want a JWT", token, err)
	}
}

// Google's XML API has its current version without a header. The JSON API has its version in the path.
func TestGCSAPIVersionIsFixed(t *testing.T) {
	var log storetest.RequestLog
	store, err := url.Parse(startGCS(t, gcsmock.Federation).URL)
	must(t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(store) }}
	must(t, errors.Join(storetest.EachRequest(openGCSAt(t, storetest.URLOfHandler(t, log.Before(proxy)), ""))...))
	log.Want(t,
		"PUT Bearer Cache-Control X-Goog-Hash",
		"GET Bearer Range",
		"GET list-type=2 prefix Bearer",
		"DELETE Bearer")

	_, _, err = serveGCS(t, func(w http.ResponseWriter, r *http.Request) {
		if got, want := r.URL.Path, "/storage/v1/b/logs"; got != want {
			t.Errorf("got the path %s, want %s", got, want)
		}
		fmt.Fprint(w, "{}")
	}, "").DeletionPolicy(deadline)
	must(t, err)
}
