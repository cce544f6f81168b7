package web_test

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"

	"millrace/internal/auth/openid/openidtest"
)

// visitor is a browser without scripts. It keeps cookies, and follows no redirects.
type visitor struct {
	t      *testing.T
	client *http.Client
	// route maps the address that the visitor asks for to the one that responds, like a load balancer. It may be nil.
	route func(*http.Request)
	next  http.RoundTripper
}

func newVisitor(t *testing.T, p *openidtest.Provider) *visitor {
	jar, err := cookiejar.New(nil)
	must(t, err)
	v := &visitor{t: t, next: p.Client().Transport}
	v.client = &http.Client{Jar: jar, Transport: v, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return v
}

func (v *visitor) RoundTrip(r *http.Request) (*http.Response, error) {
	if v.route != nil {
		r = r.Clone(r.Context())
		v.route(r)
	}
	return v.next.RoundTrip(r)
}

// visit is a response that has been read.
type visit struct {
	*http.Response
	t    *testing.T
	text string
}

func (v *visitor) read(response *http.Response, err error) visit {
	v.t.Helper()
	must(v.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(v.t, err)
	for _, cookie := range response.Header["Set-Cookie"] {
		if len(cookie) > 4096 {
			v.t.Errorf("got a cookie of %d bytes, want at most the 4096 that browsers keep", len(cookie))
		}
	}
	return visit{response, v.t, html.UnescapeString(string(text))}
}

func (v *visitor) get(address string) visit {
	v.t.Helper()
	return v.read(v.client.Get(address))
}

func (v *visitor) post(address string, form url.Values) visit {
	v.t.Helper()
	return v.read(v.client.PostForm(address, form))
}

func (r visit) want(status int, texts ...string) visit {
	r.t.Helper()
	if r.StatusCode != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.text, text) }) {
		r.t.Fatalf("%s: got %d %.3000s\nwant %d with %q", r.Request.URL.Path, r.StatusCode, r.text, status, texts)
	}
	return r
}

// target returns where a page sends the browser.
func (r visit) target() string {
	return r.Header.Get("Location") + strings.TrimPrefix(r.Header.Get("Refresh"), "0; url=")
}

// authorize begins a login, and returns the address to which the provider redirects.
func (v *visitor) authorize(base, next string) string {
	v.t.Helper()
	provider := v.get(base + "/ui/sso/login?next=" + url.QueryEscape(next)).want(303).target()
	return v.get(provider).want(302).target()
}

func (v *visitor) signOn(base string) visit {
	v.t.Helper()
	return v.get(v.authorize(base, "/ui/"))
}

// cookies returns a copy of the visitor's cookies, as a header.
func (v *visitor) cookies(base string) []string {
	at, err := url.Parse(base + "/ui/")
	must(v.t, err)
	var pairs []string
	for _, c := range v.client.Jar.Cookies(at) {
		pairs = append(pairs, c.String())
	}
	return []string{"Cookie", strings.Join(pairs, "; ")}
}
