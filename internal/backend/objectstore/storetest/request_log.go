package storetest

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
)

// RequestLog has the form of each request: what selects the API's version and features.
type RequestLog struct {
	mu    sync.Mutex
	forms []string
}

// Before records the requests to a handler, with the names of their parameters and of their headers beyond HTTP's own.
// Those that name a version keep their values.
func (l *RequestLog) Before(next http.Handler) http.HandlerFunc {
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

// Want fails the test unless the requests had these forms.
func (l *RequestLog) Want(t *testing.T, forms ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got, want := strings.Join(l.forms, "\n"), strings.Join(forms, "\n"); got != want {
		t.Errorf("got the requests\n%s\nwant\n%s\nStores that are older than the library may reject the change.", got, want)
	}
}
