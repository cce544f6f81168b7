package clientconfig

import (
	"errors"
	"maps"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"millrace/internal/auth/openid/openidtest"
)

func loginProperties(issuer string) map[string]string {
	return map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
		"millrace.sso.issuer.url": issuer, "millrace.sso.client.id": openidtest.ClientID}
}

var outage = openidtest.Behaviour{Intercept: func(w http.ResponseWriter, _ *http.Request) bool {
	w.WriteHeader(http.StatusBadGateway)
	return true
}}

func TestDeviceLogin(t *testing.T) {
	t.Setenv(TokensVariable, t.TempDir())
	p := openidtest.Start(t)
	properties := loginProperties(p.URL)
	properties["millrace.sso.truststore.location"] = p.CA
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := Parse(properties)
	check(err)
	wantError := func(required bool, text string) {
		t.Helper()
		_, err := c.Authorization(t.Context())
		if e, ok := errors.AsType[*LoginError](err); !ok || e.Required != required || !strings.Contains(e.Reason, text) {
			t.Fatalf("got %v, want %q (a new login is required: %v)", err, text, required)
		}
	}
	expireIn := func(d time.Duration) *oauth2.Token {
		tokens, err := c.Login.store.load()
		check(err)
		tokens.Expiry = time.Now().Add(d)
		check(c.Login.store.save(tokens))
		return tokens
	}
	wantError(true, "not logged in")

	untrusting, err := Parse(loginProperties(p.URL))
	check(err)
	if _, err := untrusting.Login.LogIn(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("without the provider's CA: got %v, want its certificate rejected", err)
	}

	var shown string
	refreshable, err := c.Login.LogIn(t.Context(), func(page, code string) { shown = page + " " + code })
	check(err)
	info, err := os.Stat(c.Login.store.file)
	check(err)
	private := info.Mode().Perm() == 0o600 || runtime.GOOS == "windows"
	if want := p.URL + "/confirm ABCD-EFGH"; shown != want || !refreshable || !private {
		t.Errorf("got %q, refreshable %v and mode %v, want %q, true and 0600", shown, refreshable, info.Mode(), want)
	}

	// Each refresh token works once, so only one of these may use it. The lock is that of a process that was killed.
	old, lock := expireIn(-time.Second), c.Login.store.file+".lock"
	check(errors.Join(os.WriteFile(lock, nil, 0o600), os.Chtimes(lock, time.Time{}, time.Now().Add(-time.Hour))))
	_, err = c.Authorization(t.Context())
	check(err)
	expireIn(-time.Second)
	var commands sync.WaitGroup
	for range 8 {
		commands.Go(func() {
			if got, err := c.Authorization(t.Context()); err != nil || got == "Bearer "+old.AccessToken {
				t.Errorf("got %.20s and %v, want a new token", got, err)
			}
		})
	}
	commands.Wait()

	p.Set(outage)
	expireIn(refreshMargin)
	_, err = c.Authorization(t.Context())
	check(err)
	copied := expireIn(-time.Second)
	wantError(false, "not available")

	p.Set(openidtest.Behaviour{})
	if out, err := c.Login.LogOut(t.Context()); err != nil || !out.LoggedIn || out.NotRevoked != nil {
		t.Errorf("got %+v and %v, want the tokens deleted and revoked", out, err)
	}
	wantError(true, "not logged in")
	check(c.Login.store.save(copied))
	wantError(true, "invalid_grant")
	p.Set(outage)
	if out, err := c.Login.LogOut(t.Context()); err != nil || out.NotRevoked == nil {
		t.Errorf("got %+v and %v, want a failed revocation", out, err)
	}
}

func TestLoginSettingsAreRefused(t *testing.T) {
	for _, wrong := range []struct{ name, value, want string }{
		{"millrace.sso.issuer.url", "http://login.example", "only on loopback"},
		{"millrace.sso.client.id", "", "needs millrace.sso.client.id"},
		{"millrace.sso.session.ms", "1", "unknown client setting"},
		{"millrace.sso.token", "refresh", "access or id"},
		{"millrace.sso.redirect.url", "http://login.example:8400/", "on localhost"},
		{"millrace.sso.redirect.url", "http://localhost/", "with a port"},
		{"sasl.mechanism", "PLAIN", "needs sasl.mechanism=OAUTHBEARER"},
		{"security.protocol", "SSL", "SASL_SSL"},
		{"sasl.oauthbearer.token.endpoint.url", "file:///token", "two sources"},
	} {
		properties := loginProperties("http://127.0.0.1:1")
		properties[wrong.name] = wrong.value
		if _, err := Parse(properties); err == nil || !strings.Contains(err.Error(), wrong.want) {
			t.Errorf("%s=%s: got %v, want %q", wrong.name, wrong.value, err, wrong.want)
		}
	}
}

func TestIDTokenIsRefreshedAndStoredApart(t *testing.T) {
	t.Setenv(TokensVariable, t.TempDir())
	p := openidtest.Start(t)
	p.Set(openidtest.Behaviour{Hosted: openidtest.Google, Claims: openidtest.Claims{"iat": 1000, "exp": 1600}})
	logIn := func(token string) *Login {
		properties := loginProperties(p.URL + "/accounts.google.com")
		maps.Copy(properties, map[string]string{"millrace.sso.truststore.location": p.CA, "millrace.sso.client.id": openidtest.CLIID,
			"millrace.sso.client.secret": "CLI_SECRET", "millrace.sso.scopes": "openid", ssoToken: token})
		l, err := readLogin(properties)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := l.LogIn(t.Context(), func(string, string) {}); err != nil {
			t.Fatal(err)
		}
		return l
	}
	id, access := logIn("id"), logIn("access")
	old, err := id.store.load()
	if err != nil || old.ExpiresIn != 600 {
		t.Fatalf("got %+v and %v, want the ID token's lifetime of 600 s", old, err)
	}
	old.Expiry = time.Now().Add(-time.Second)
	if err := id.store.save(old); err != nil {
		t.Fatal(err)
	}
	got, err := id.accessToken(t.Context())
	if _, isJWT := timesOf(got); !isJWT || got == old.AccessToken {
		t.Errorf("got %q and %v, want a new ID token", got, err)
	}
	if got := access.TokenProblem(); !strings.Contains(got, ssoToken+"=id") {
		t.Errorf("for an opaque token, got %q, want the remedy", got)
	}
}
