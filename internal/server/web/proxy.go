package web

import (
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"millrace/internal/server/web/endpoint"
)

// parsePublicURL accepts a scheme, a host and a path. The result has no trailing slash and no default port.
func parsePublicURL(text string) (*url.URL, bool) {
	u, err := url.Parse(strings.TrimRight(text, "/"))
	if err != nil || *u != (url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}) {
		return nil, false
	}
	defaultPort, known := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	u.Host = strings.TrimSuffix(strings.ToLower(u.Host), defaultPort)
	return u, known && u.Hostname() != "" && plain(u.Host, ":[]") && validPrefix(u.Path)
}

// plain reports whether a text has only the unreserved characters of a URL, and those of more.
func plain(text, more string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool {
		return c > unicode.MaxASCII || (!unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("-._~"+more, c))
	})
}

// validPrefix refuses what would need escaping in HTML, or could lead to another host.
func validPrefix(prefix string) bool {
	return prefix == "" || (prefix[0] == '/' && plain(prefix, "/") && !strings.Contains(prefix, "//") && !strings.Contains(prefix, "/."))
}

// withPublicURL puts the configured address into the forwarding headers, or else checks the proxy's prefix. A proxy may remove
// the prefix from the path or keep it, unless the prefix begins like a path of the APIs.
func (f *front) withPublicURL(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if u := f.s.config.public; u != nil {
			r.Header.Set(endpoint.ForwardedProto, u.Scheme)
			r.Header.Set(endpoint.ForwardedHost, u.Host)
			r.Header.Set(endpoint.ForwardedPrefix, u.Path)
		}
		if given := endpoint.PathPrefix(r); given != "" {
			prefix := strings.TrimRight(given, "/")
			if !validPrefix(prefix) {
				http.Error(w, endpoint.ForwardedPrefix+" must be a path of letters, digits and -._~", http.StatusBadRequest)
				return
			}
			r.Header.Set(endpoint.ForwardedPrefix, prefix)
			first, _, _ := strings.Cut(given[1:], "/")
			if strings.HasPrefix(r.URL.Path, prefix+"/") && f.routes().owners[first] == nil {
				r.URL.Path, r.URL.RawPath = r.URL.Path[len(prefix):], strings.TrimPrefix(r.URL.RawPath, prefix)
			}
		}
		next.ServeHTTP(w, r)
	})
}

// acceptForwardedHost drops a forwarded host that would not be accepted as the Host header. For a request from a page of that host,
// it restores the Host header, with which the checks of the origin compare.
func (f *front) acceptForwardedHost(r *http.Request) {
	host, _, _ := strings.Cut(r.Header.Get(endpoint.ForwardedHost), ",")
	if host == "" || !plain(host, ":[]") || !f.knownHost(r, host) {
		r.Header.Del(endpoint.ForwardedHost)
		return
	}
	r.Header.Set(endpoint.ForwardedHost, host)
	if strings.HasSuffix(r.Header.Get("Origin"), "://"+host) {
		r.Host = host
	}
}
