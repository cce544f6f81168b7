package web_test

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"millrace"
	"millrace/internal/auth/openid/openidtest"
	"millrace/internal/server/web/webtest"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
)

type (
	claims    = openidtest.Claims
	behaviour = openidtest.Behaviour
)

func signOnProperties(p *openidtest.Provider, more ...string) map[string]string {
	properties := map[string]string{
		"millrace.sso.issuer.url": p.URL, "millrace.sso.client.id": openidtest.ClientID, "millrace.sso.truststore.location": p.CA,
		"sasl.oauthbearer.groups.claim.name": "groups",
	}
	for pair := range slices.Chunk(more, 2) {
		properties[pair[0]] = pair[1]
	}
	return properties
}

// bearerProperties also accept the provider's access tokens.
func bearerProperties(p *openidtest.Provider, more ...string) map[string]string {
	return signOnProperties(p, append(more, "sasl.enabled.mechanisms", "SCRAM-SHA-256,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url", p.URL+"/keys", "sasl.oauthbearer.expected.issuer", p.URL, "sasl.oauthbearer.expected.audience", openidtest.Audience,
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config",
		"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ssl.truststore.location="+config.QuoteJAAS(p.CA)+";")...)
}

func (v *visitor) wantPrincipals(base string, want ...string) {
	v.t.Helper()
	var got []string
	must(v.t, json.Unmarshal([]byte(v.get(base+"/ui/account?json").want(200).text), &got))
	if !slices.Equal(got, want) {
		v.t.Errorf("got the %d principals %.300q, want the %d %.300q", len(got), strings.Join(got, " "), len(want), strings.Join(want, " "))
	}
}

func (v *visitor) wantNoSession(base string) {
	v.t.Helper()
	v.get(base + "/ui/account?json").want(401)
}

func (v *visitor) logIn(base, user string) {
	v.t.Helper()
	v.post(base+"/ui/login", url.Values{"user": {user}, "password": {webtest.Password(user)}}).want(303)
}

func failing(path string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == path {
			w.WriteHeader(http.StatusBadGateway)
		}
		return r.URL.Path == path
	}
}

func TestSignOn(t *testing.T) {
	t.Parallel()
	p, clock := openidtest.Start(t), new(webtest.WallClock)
	c := webtest.Start(t, webtest.Options{Secured: true, Change: clock.Install,
		Properties: bearerProperties(p, "super.users", "User:admin;User:root", "millrace.sso.shared.users", "shared", "millrace.sso.session.ms", "600000")})
	c.User("alice")
	c.User("shared")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *webtest.Cluster, *openidtest.Provider)
	}{{"tokens", refusesTokens}, {"callbacks", refusesCallbacks}, {"targets", keepsToTheConsole}, {"groups", carriesGroups}, {"names", refusesLocalNames}} {
		p.Set(behaviour{})
		t.Run(part.name, func(t *testing.T) { part.run(t, c, p) })
	}
	p.Set(behaviour{})
	p.RotateKey()
	v := newVisitor(t, p)
	v.signOn(c.URL(0)).want(200)
	clock.Shift(5 * time.Minute)
	v.wantPrincipals(c.URL(0), "User:ada", access.UnknownGroups)
	clock.Shift(11 * time.Minute)
	v.wantNoSession(c.URL(0))
}

func refusesTokens(t *testing.T, c *webtest.Cluster, p *openidtest.Provider) {
	overage := claims{"_claim_names": claims{"groups": "s"}, "_claim_sources": claims{"s": claims{"endpoint": p.URL + "/groups"}}}
	for _, wrong := range []struct {
		behaviour
		want string
	}{
		{behaviour{Claims: claims{"nonce": "another"}}, "nonce"},
		{behaviour{Claims: claims{"nonce": nil}}, "nonce"},
		{behaviour{Claims: claims{"aud": "another"}}, "expected audience"},
		{behaviour{Claims: claims{"aud": []string{openidtest.ClientID, "another"}, "azp": "another"}}, "another client"},
		{behaviour{Claims: claims{"iss": p.URL + "/another"}}, "different provider"},
		{behaviour{Claims: claims{"exp": time.Now().Unix() - 60}}, "expired"},
		{behaviour{Claims: claims{"exp": nil}}, "expired"},
		{behaviour{Claims: claims{"sub": nil}}, "no subject"},
		{behaviour{Unsigned: true}, `algorithm "none"`},
		{behaviour{ForeignKey: true}, "verify signature"},
		{behaviour{Secret: "required"}, "invalid_client"},
		{behaviour{Claims: overage, UserInfo: claims{"groups": "some"}}, "too many groups"},
		{behaviour{UserInfo: overage}, "too many groups"},
		{behaviour{UserInfo: claims{"sub": "another", "groups": "admins"}}, "another user"},
	} {
		p.Set(wrong.behaviour)
		v := newVisitor(t, p)
		v.signOn(c.URL(0)).want(403, wrong.want)
		v.wantNoSession(c.URL(0))
	}
	for _, path := range []string{"/token", "/userinfo"} {
		p.Set(behaviour{Intercept: failing(path)})
		v := newVisitor(t, p)
		v.signOn(c.URL(0)).want(503, "not available")
		v.wantNoSession(c.URL(0))
	}
	webtest.Eventually(t, "the audit line of a refused login", func() bool {
		return slices.ContainsFunc(c.Audit(), func(l node.AuditLine) bool {
			return strings.HasPrefix(l.Reason, "single sign-on: the ID token was refused")
		})
	})
}

func withParameter(address, name, value string) string {
	path, query, _ := strings.Cut(address, "?")
	values, _ := url.ParseQuery(query)
	values.Set(name, value)
	return path + "?" + values.Encode()
}

func parameter(address, name string) string {
	_, query, _ := strings.Cut(address, "?")
	values, _ := url.ParseQuery(query)
	return values.Get(name)
}

func refusesCallbacks(t *testing.T, c *webtest.Cluster, p *openidtest.Provider) {
	base, v, other := c.URL(0), newVisitor(t, p), newVisitor(t, p)
	callback := v.authorize(base, "/ui/")
	for _, state := range []string{"", "x", parameter(callback, "state") + "x"} {
		v.get(withParameter(callback, "state", state)).want(403, "did not begin in this browser")
	}
	other.get(callback).want(403, "did not begin in this browser")
	other.get(withParameter(other.authorize(base, "/ui/"), "code", parameter(callback, "code"))).want(403, "invalid_grant")
	other.get(withParameter(other.authorize(base, "/ui/"), "iss", "https://other.example")).want(403, "another issuer")
	other.get(withParameter(other.authorize(base, "/ui/"), "error", "access_denied")).want(403, "access_denied")
	other.wantNoSession(base)
	v.wantNoSession(base)

	first, second := v.authorize(base, "/ui/topics"), v.authorize(base, "/ui/groups")
	v.get(first).want(200, `href="/ui/topics"`)
	v.get(second).want(200, `href="/ui/groups"`)
	v.get(first).want(403, "did not begin in this browser")
}

func keepsToTheConsole(t *testing.T, c *webtest.Cluster, p *openidtest.Provider) {
	v := newVisitor(t, p)
	for next, want := range map[string]string{
		"/ui/topics?q=a": "/ui/topics?q=a", "https://other.example/ui/": "/ui/", "//other.example": "/ui/", `/ui/\other.example`: "/ui/", "/ui/../metrics": "/ui/",
	} {
		if got := v.get(v.authorize(c.URL(0), next)).want(200).target(); got != want {
			t.Errorf("a login for %s leads to %s, want %s", next, got, want)
		}
	}
	provider := c.Stranger().Get("/ui/sso/login", "X-Forwarded-Host", "other.example").Want(303).Header.Get("Location")
	if got, want := parameter(provider, "redirect_uri"), c.URL(0)+"/ui/sso/callback"; got != want {
		t.Errorf("with an unknown forwarded host, got the redirect URI %s, want %s", got, want)
	}
}

func carriesGroups(t *testing.T, c *webtest.Cluster, p *openidtest.Provider) {
	base, v := c.URL(0), newVisitor(t, p)
	for _, n := range []int{1000, 200, 1} { // each login finds the cookies of a larger session
		var groups, want []string
		for range n {
			groups = append(groups, rand.Text()+rand.Text()[:6])
		}
		for _, g := range slices.Sorted(slices.Values(groups)) {
			want = append(want, "Group:"+g)
		}
		for _, b := range []behaviour{{UserInfo: claims{"groups": groups}}, {Claims: claims{"groups": groups}, Intercept: failing("/userinfo")}} {
			p.Set(b)
			v.signOn(base).want(200)
			v.wantPrincipals(base, append([]string{"User:ada"}, want...)...)
		}
		if n == 200 {
			c.Stranger().Get("/ui/account?json", "Cookie", strings.Replace(v.cookies(base)[1], "millrace_session_1=", "lost=", 1)).Want(401)
		}
	}
	p.Set(behaviour{Claims: claims{"groups": "pasted"}})
	v.post(base+"/ui/login", url.Values{"password": {p.AccessToken()}}).want(303)
	v.wantPrincipals(base, "User:ada", "Group:pasted")
	p.Set(behaviour{})
	v.post(base+"/ui/login", url.Values{"password": {p.AccessToken()}}).want(303)
	v.wantPrincipals(base, "User:ada", access.UnknownGroups)
	p.Set(behaviour{UserInfo: claims{"groups": []string{}}})
	v.signOn(base).want(200)
	v.wantPrincipals(base, "User:ada")
}

func refusesLocalNames(t *testing.T, c *webtest.Cluster, p *openidtest.Provider) {
	base := c.URL(0)
	for _, name := range []string{"alice", "admin", "root", "ANONYMOUS"} {
		p.Set(behaviour{Claims: claims{"sub": name}})
		newVisitor(t, p).signOn(base).want(403, "belongs to a user of this cluster")
		c.Stranger().Get("/subjects", bearer(p.AccessToken())...).Want(401)
	}
	v := newVisitor(t, p)
	for _, name := range []string{"shared", "later"} {
		p.Set(behaviour{Claims: claims{"sub": name}})
		v.signOn(base).want(200)
		v.wantPrincipals(base, "User:"+name, access.UnknownGroups)
		c.Stranger().Get("/subjects", bearer(p.AccessToken())...).Want(200)
	}
	c.User("later")
	v.wantNoSession(base)
}

func TestSignOnByEmail(t *testing.T) {
	t.Parallel()
	p := openidtest.Start(t)
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: signOnProperties(p, "millrace.sso.user.claim.name", "email",
		"millrace.sso.client.secret", "hidden", "millrace.sso.scopes", "openid,email", "sasl.oauthbearer.groups.claim.name", "realm_access.roles, groups")})
	base, v := c.URL(0), newVisitor(t, p)
	if got := parameter(v.get(base+"/ui/sso/login").target(), "scope"); got != "openid email" {
		t.Errorf("got the scope %q, want the configured one", got)
	}
	for _, b := range []behaviour{
		{Claims: claims{"email": "a@example.com"}},
		{Claims: claims{"email": "a@example.com", "email_verified": false}},
		{Claims: claims{"email": "a@example.com"}, UserInfo: claims{"email_verified": true}},
	} {
		b.Secret = "hidden"
		p.Set(b)
		v.signOn(base).want(403, "has not verified")
	}
	p.Set(behaviour{Secret: "hidden"})
	v.signOn(base).want(403, "did not send the claim email")
	p.Set(behaviour{Secret: "hidden", Claims: claims{"realm_access": claims{"roles": []string{"a"}}},
		UserInfo: claims{"email": "a@example.com", "email_verified": true, "groups": []string{"b"}}})
	v.signOn(base).want(200)
	v.wantPrincipals(base, "User:a@example.com", "Group:a", "Group:b")
}

// TestSignOnAndLogoutInACluster has a proxy that sends each request to the next broker.
func TestSignOnAndLogoutInACluster(t *testing.T) {
	t.Parallel()
	const base = "http://console.example/kafka"
	p := openidtest.Start(t)
	c := webtest.Start(t, webtest.Options{Brokers: 3, Secured: true, Properties: signOnProperties(p), Change: func(o *millrace.Options) { o.APIs.PublicURL = base }})
	brokers, turn := 3, 0
	balanced := func() *visitor {
		v := newVisitor(t, p)
		v.route = func(r *http.Request) {
			if r.URL.Host == "console.example" {
				turn++
				r.URL.Host = strings.TrimPrefix(c.URL(turn%brokers), "http://")
			}
		}
		return v
	}
	wantStatus := func(status int, cookies ...[]string) {
		t.Helper()
		for i := range brokers {
			for _, h := range cookies {
				webtest.Eventually(t, fmt.Sprint("a response of broker ", i+1), func() bool { return c.Stranger().On(i).Get("/ui/account?json", h...).Status != 503 })
				c.Stranger().On(i).Get("/ui/account?json", h...).Want(status)
			}
		}
	}
	v, admin, second := balanced(), balanced(), balanced()
	if got := v.signOn(base).want(200).target(); got != "/kafka/ui/" {
		t.Errorf("the login leads to %s, want /kafka/ui/", got)
	}
	second.signOn(base).want(200)
	admin.logIn(base, webtest.Admin)
	copies := [][]string{v.cookies(base), admin.cookies(base)}
	wantStatus(200, copies...)

	to := v.post(base+"/ui/logout", nil).want(200).target()
	if !strings.HasPrefix(to, p.URL+"/logout?") || parameter(to, "post_logout_redirect_uri") != base+"/ui/login" || strings.Count(parameter(to, "id_token_hint"), ".") != 2 {
		t.Errorf("the logout leads to %s, want the provider's endpoint with the ID token and the login page", to)
	}
	admin.post(base+"/ui/logout", nil).want(303)
	for i := range brokers { // a broker may apply the logout after the response, if it is slow
		webtest.Eventually(t, "the logout on all brokers", func() bool { return c.Stranger().On(i).Get("/ui/account?json", copies[1]...).Status == 401 })
	}
	c.Restart(1)
	wantStatus(401, copies...)
	wantStatus(200, second.cookies(base))

	c.Stop(1)
	c.Stop(2)
	brokers = 1
	second.post(base+"/ui/logout", nil).want(503, "could not be recorded", "may stay valid until")
}

func TestSignOnWithAHangingProvider(t *testing.T) {
	t.Parallel()
	p, arrived, release := openidtest.Start(t), make(chan struct{}, 100), make(chan struct{})
	p.Set(behaviour{Intercept: func(w http.ResponseWriter, _ *http.Request) bool {
		arrived <- struct{}{}
		<-release
		w.WriteHeader(http.StatusBadGateway)
		return true
	}})
	respond := sync.OnceFunc(func() { close(release) })
	defer respond()
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: signOnProperties(p)})
	if len(arrived) > 0 {
		t.Error("the provider was contacted at the start, want it left alone until a login")
	}
	base, v := c.URL(0), newVisitor(t, p)
	var waiting sync.WaitGroup
	for range 16 {
		waiting.Go(func() {
			if response, err := http.Get(base + "/ui/sso/login"); err == nil {
				response.Body.Close()
			}
		})
		<-arrived
	}
	v.get(base+"/ui/sso/login").want(503, "not available", `action="/ui/login`)
	v.logIn(base, webtest.Admin)
	c.Topic("orders", 1)
	c.Admin().Do("POST", "/topics/orders", `{"records":[{"value":"eA=="}]}`, "Content-Type", "application/vnd.kafka.binary.v2+json").Want(200, `"offset":0`)
	respond()
	waiting.Wait()

	for _, wrong := range []claims{{"issuer": "https://other.example"}, {"authorization_endpoint": "http://other.example/authorize"}} {
		p.Set(behaviour{Discovery: wrong})
		v.get(base+"/ui/sso/login").want(503, "not available")
	}
	p.Set(behaviour{Discovery: claims{"end_session_endpoint": nil}})
	v.signOn(base).want(200)
	v.post(base+"/ui/logout", nil).want(200, "still logged in at the identity provider", "no logout endpoint")
}

func TestSignOnSettingsAreRefused(t *testing.T) {
	t.Parallel()
	const issuer = "millrace.sso.issuer.url"
	for _, wrong := range []struct{ name, value, want string }{
		{"authorizer.class.name", "", "needs authorizer.class.name"},
		{issuer, "", "millrace.sso.client.id needs " + issuer},
		{issuer, "http://login.example", "only on loopback"},
		{issuer, "login.example", "is not a URL"},
		{issuer, "https://login.example/.well-known/openid-configuration", "remove /.well-known/"},
		{"millrace.sso.client.id", "", "needs millrace.sso.client.id"},
		{"millrace.sso.scopes", "email", "must include openid"},
		{"millrace.sso.session.ms", "5", "millrace.sso.session.ms"},
		{"millrace.sso.truststore.location", t.TempDir() + "/missing", "millrace.sso.truststore.location"},
	} {
		properties := map[string]string{
			issuer: "http://127.0.0.1:1", "millrace.sso.client.id": "console", "millrace.sso.client.secret": "hidden",
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		}
		properties[wrong.name] = wrong.value
		maps.DeleteFunc(properties, func(_, value string) bool { return value == "" })
		b, err := millrace.Start(t.Context(), millrace.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Properties: properties})
		if err == nil {
			b.Close()
		}
		if !errors.Is(err, millrace.ErrConfig) || !strings.Contains(err.Error(), wrong.want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s=%s: got %v, want an invalid configuration: %s", wrong.name, wrong.value, err, wrong.want)
		}
	}
}
