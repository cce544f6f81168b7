package web_test

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"millrace/internal/auth/openid/openidtest"
	"millrace/internal/client/clientconfig"
	"millrace/internal/server/web/webtest"
	"millrace/net/ports"
	"millrace/node/config"
)

// recipe returns the broker's and the client's settings under a heading of the manual, with all addresses on the test provider.
func recipe(t *testing.T, p *openidtest.Provider, heading string) (broker, client map[string]string) {
	page, err := os.ReadFile("../../../docs/sso-providers.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	text = strings.NewReplacer("url=https:/", "url="+p.URL, "issuer=https:/", "issuer="+p.URL, "localhost:8400", ports.For(t, 1)[0]).Replace(text)
	text = strings.NewReplacer("=DOMAIN", "=example.com", "=GROUP", "=eng").Replace(text)
	blocks := regexp.MustCompile("(?s)```properties\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) != 2 {
		t.Fatalf("got %d blocks of properties under %q, want 2", len(blocks), heading)
	}
	broker = bearerProperties(p)
	client = map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", config.SSOTrustStore: p.CA}
	for i, into := range []map[string]string{broker, client} {
		properties, err := config.ParseProperties([]byte(blocks[i][1]))
		must(t, err)
		maps.Copy(into, properties)
	}
	return broker, client
}

// commandLineToken logs in as `millrace login` does.
func commandLineToken(t *testing.T, p *openidtest.Provider, properties map[string]string) string {
	c, err := clientconfig.Parse(properties)
	must(t, err)
	refreshable, err := c.Login.LogIn(t.Context(), func(page, code string) {
		if code == "" {
			v := newVisitor(t, p)
			callback := v.get(page).want(302).target()
			v.get(withParameter(callback, "state", "another")).want(400)
			v.get(callback).want(200, "close this page")
		} else if page != p.URL+"/confirm" {
			t.Errorf("got the page %q, want the provider's /confirm", page)
		}
	})
	if err != nil || !refreshable {
		t.Fatalf("got %v and refreshable %t, want a login with a refresh token", err, refreshable)
	}
	header, err := c.Authorization(t.Context())
	must(t, err)
	return strings.TrimPrefix(header, "Bearer ")
}

// reissued returns a token of the provider with some claims changed.
func reissued(t *testing.T, p *openidtest.Provider, token string, changes claims) string {
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	must(t, err)
	var all claims
	must(t, json.Unmarshal(payload, &all))
	maps.Copy(all, changes)
	return p.Token(all)
}

func TestProviderRecipes(t *testing.T) {
	t.Setenv(clientconfig.TokensVariable, t.TempDir())
	withoutAudience := claims{"aud": nil, "client_id": openidtest.Audience}
	for _, r := range []struct {
		heading     string
		hosted      *openidtest.Hosted
		user, group string
		refused     []claims
	}{
		{"Amazon Cognito", openidtest.Cognito, "7d8ca528", "eng",
			[]claims{{"client_id": "another"}, {"client_id": nil}, {"client_id": nil, "aud": openidtest.CLIID}, {"aud": []string{}}}},
		{"Auth0", openidtest.Auth0, "auth0|5f7c", "eng", []claims{withoutAudience}},
		{"Google", openidtest.Google, "ada@example.com", "example.com",
			[]claims{{"azp": "another"}, {"azp": nil, "aud": []string{"another", openidtest.CLIID}}, {"aud": nil}, {"email_verified": false}}},
		{"Okta", openidtest.Okta, "ada@example.com", "eng", []claims{withoutAudience}},
		{"Entra ID with v2.0 tokens", openidtest.EntraV2, "690222be", "eng", nil},
		{"Entra ID with v1.0 tokens", openidtest.EntraV1, "690222be", "eng", nil},
	} {
		t.Run(r.heading, func(t *testing.T) {
			p := openidtest.Start(t)
			p.Set(behaviour{Hosted: r.hosted})
			broker, client := recipe(t, p, r.heading)
			c := webtest.Start(t, webtest.Options{Secured: true, Properties: broker})
			base, v := c.URL(0), newVisitor(t, p)
			v.signOn(base).want(200)
			v.wantPrincipals(base, "User:"+r.user, "Group:"+r.group)
			logout := v.post(base+"/ui/logout", nil)
			if r.hosted != openidtest.Google {
				v.get(logout.target()).want(200)
			}
			v.wantNoSession(base)

			token := commandLineToken(t, p, client)
			for _, valid := range []string{token, reissued(t, p, token, nil)} {
				c.Stranger().Get("/ui/account?json", bearer(valid)...).Want(200, `"User:`+r.user+`"`, `"Group:`+r.group+`"`)
			}
			reserved := claims{"sub": webtest.Admin, "oid": webtest.Admin, "email": webtest.Admin}
			for _, wrong := range append(r.refused, reserved, claims{"aud": openidtest.ConsoleID}, claims{"iss": p.URL}) {
				t.Logf("a token with %v", wrong)
				c.Stranger().Get("/subjects", bearer(reissued(t, p, token, wrong))...).Want(401)
			}
		})
	}
}

func TestListenerSharesANameWithItsIssuerOnly(t *testing.T) {
	t.Parallel()
	p, services := openidtest.Start(t), newIssuer(t)
	c, k := twoListeners(t, services, new(webtest.WallClock), signOnProperties(p,
		"millrace.http.listener.name", "web", "listener.name.web.sasl.oauthbearer.shared.users", "carol"))
	k.Get("/sample/who/x", bearer(services.token("carol", "millrace"))...).Want(200, "User:carol")
	k.Get("/sample/who/x", bearer(services.token(webtest.Admin, "millrace"))...).Want(401)
	p.Set(behaviour{Claims: claims{"sub": "carol"}})
	newVisitor(t, p).signOn(c.URL(0)).want(403, "belongs to a user of this cluster")
}

func TestConsoleAndAnotherIssuerShareNoSettings(t *testing.T) {
	t.Parallel()
	const own = "listener.name.web.sasl.oauthbearer."
	p, services := openidtest.Start(t), newIssuer(t)
	c, k := twoListeners(t, services, new(webtest.WallClock), signOnProperties(p,
		"millrace.http.listener.name", "web", own+"groups.claim.name", "teams", config.SSOSharedUsers, "carol"))
	k.Get("/sample/who/x", bearer(services.token("dave", "millrace"))...).Want(200, "User:dave")
	k.Get("/sample/who/x", bearer(services.token("carol", "millrace"))...).Want(401)
	p.Set(behaviour{Claims: claims{"sub": "carol", "groups": []string{"eng"}, "teams": []string{"ops"}}})
	v := newVisitor(t, p)
	v.signOn(c.URL(0)).want(200)
	v.wantPrincipals(c.URL(0), "User:carol", "Group:eng")
}

func TestGoogleServiceAccounts(t *testing.T) {
	t.Setenv(clientconfig.TokensVariable, t.TempDir())
	const id, address = "123", "service@project.test"
	p := openidtest.Start(t)
	p.Set(behaviour{Hosted: openidtest.Google})
	broker, client := recipe(t, p, "Google")
	broker["sasl.oauthbearer.expected.audience"] += "," + id + "," + address
	broker["sasl.oauthbearer.required.claims"] += " or email=" + address
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: broker})
	token := commandLineToken(t, p, client)
	for party, status := range map[any]int{id: 200, address: 200, nil: 200, "another@project.test": 401} {
		t.Logf("a token with azp %v", party)
		c.Stranger().Get("/ui/account?json", bearer(reissued(t, p, token, claims{"azp": party, "email": address, "hd": nil}))...).Want(status)
	}
}
