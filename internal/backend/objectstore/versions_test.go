package objectstore

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"millrace/internal/backend/objectstore/gcsmock"
)

// requestLog has the form of each request: what selects the API's version and features.
type requestLog struct {
	mu    sync.Mutex
	forms []string
}

// before records the requests to a handler, with the names of their parameters and of their headers beyond HTTP's own.
// Those that name a version keep their values.
func (l *requestLog) before(next http.Handler) http.HandlerFunc {
	ordinary := []string{"Accept", "Accept-Encoding", "Content-Length", "Content-Type", "Date", "User-Agent"}
	return func(w http.ResponseWriter, r *http.Request) {
		words := []string{r.Method}
		for _, fields := range []map[string][]string{r.URL.Query(), r.Header} {
			for _, name := range slices.Sorted(maps.Keys(fields)) {
				switch {
				case name == "Authorization":
					words = append(words, strings.Fields(fields[name][0])[0])
				case name == "list-type" || strings.Contains(strings.ToLower(name), "version"):
					words = append(words, name+"="+strings.Join(fields[name], ","))
				case !slices.Contains(ordinary, name):
					words = append(words, name)
				}
			}
		}
		l.mu.Lock()
		l.forms = append(l.forms, strings.Join(words, " "))
		l.mu.Unlock()
		next.ServeHTTP(w, r)
	}
}

func (l *requestLog) want(t *testing.T, forms ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got, want := strings.Join(l.forms, "\n"), strings.Join(forms, "\n"); got != want {
		t.Errorf("got the requests\n%s\nwant\n%s\nStores that are older than the library may reject the change.", got, want)
	}
}

// S3 has one version, and grows by headers and parameters, which compatible stores learn years later.
func TestS3APIVersionIsFixed(t *testing.T) {
	var log requestLog
	must(t, errors.Join(eachRequest(serve(t, log.before(newMemoryS3())))...))
	const signed = "X-Amz-Content-Sha256 X-Amz-Date"
	log.want(t,
		"PUT AWS4-HMAC-SHA256 "+signed,
		"GET AWS4-HMAC-SHA256 Range "+signed,
		"GET list-type=2 prefix AWS4-HMAC-SHA256 "+signed,
		"GET continuation-token list-type=2 prefix AWS4-HMAC-SHA256 "+signed,
		"DELETE AWS4-HMAC-SHA256 "+signed)
}

func TestAzureAPIVersionIsFixed(t *testing.T) {
	var log requestLog
	must(t, errors.Join(eachRequest(serveAzure(t, log.before(newMemoryAzure()), ""))...))
	const version = "X-Ms-Version=2023-11-03"
	log.want(t,
		"PUT sig sp sv X-Ms-Blob-Type "+version,
		"GET sig sp sv X-Ms-Range "+version,
		"GET comp maxresults prefix restype sig sp sv "+version,
		"DELETE sig sp sv "+version)
}

// Google's XML API has its current version without a header. The JSON API has its version in the path.
func TestGCSAPIVersionIsFixed(t *testing.T) {
	var log requestLog
	store, err := url.Parse(startGCS(t, gcsmock.Federation).URL)
	must(t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(store) }}
	must(t, errors.Join(eachRequest(openGCSAt(t, urlOfHandler(t, log.before(proxy)), ""))...))
	log.want(t,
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
