package web_test

import (
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"millrace"
	"millrace/internal/auth/openid/openidtest"
	"millrace/internal/client/clientconfig"
	"millrace/internal/server/web/webtest"
)

// admittedAt reports whether a bearer token is admitted over Kafka, over HTTP, and when pasted into the console.
func admittedAt(t *testing.T, c *webtest.Cluster, p *openidtest.Provider, token string) [3]bool {
	k, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))
	must(t, err)
	defer k.Close()
	pasted := newVisitor(t, p).post(c.URL(0)+"/ui/login", url.Values{"password": {token}})
	return [3]bool{
		k.Ping(t.Context()) == nil, c.Stranger().Get("/topics", bearer(token)...).Status == 200,
		pasted.StatusCode == 303,
	}
}

func TestRecipesAdmitOnlyTheCompany(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a broker for each recipe")
	}
	t.Setenv(clientconfig.TokensVariable, t.TempDir())
	const roles = "https://example.com/roles"
	role := []string{"use"}
	guests := []claims{{"acct": 1}, {"idp": "live.com"}, {"acct": 1, "roles": role}}
	for _, r := range []struct {
		heading string
		hosted  *openidtest.Hosted
		// These change a person's token: into a permitted service's, an outsider's, and one for another purpose.
		service           claims
		outsiders, others []claims
	}{
		{"Amazon Cognito", openidtest.Cognito, claims{"client_id": "SERVICE_ID", "cognito:groups": nil},
			[]claims{{"cognito:groups": nil}, {"cognito:groups": []string{"pool_Google"}}},
			[]claims{{"token_use": "id"}}},
		{"Auth0", openidtest.Auth0, claims{"azp": "SERVICE_ID", roles: nil},
			[]claims{{roles: []string{}}}, []claims{{"azp": "other"}}},
		{"Google", openidtest.Google, nil, []claims{{"hd": nil}, {"hd": "example.org"}}, nil},
		{"Okta", openidtest.Okta, claims{"cid": "SERVICE_ID", "groups": nil},
			[]claims{{"groups": []string{}}}, []claims{{"cid": "other"}}},
		{"Entra ID with v2.0 tokens", openidtest.EntraV2, claims{"azp": "SERVICE_ID", "scp": nil, "roles": role},
			guests, []claims{{"azp": "app", "scp": nil}, {"azp": "app", "roles": role}, {"azp": nil, "roles": role}}},
		{"Entra ID with v1.0 tokens", openidtest.EntraV1, claims{"appid": "SERVICE_ID", "scp": nil, "roles": role},
			guests, []claims{{"appid": "app", "scp": nil}, {"appid": "app", "roles": role}}},
	} {
		t.Run(r.heading, func(t *testing.T) {
			p := openidtest.Start(t)
			p.Set(behaviour{Hosted: r.hosted})
			broker, client := recipe(t, p, r.heading)
			c := webtest.Start(t, webtest.Options{Secured: true, Properties: broker})
			token := commandLineToken(t, p, client)
			for want, list := range map[bool][]claims{true: {nil, r.service}, false: append(r.others, r.outsiders...)} {
				for _, changes := range list {
					if got := admittedAt(t, c, p, reissued(t, p, token, changes)); got != [3]bool{want, want, want} {
						t.Errorf("a token with %v: got %v for Kafka, HTTP and the console, want %t", changes, got, want)
					}
				}
			}
			for _, changes := range r.outsiders {
				p.Set(behaviour{Hosted: r.hosted, Claims: changes})
				newVisitor(t, p).signOn(c.URL(0)).want(403, "required claims")
			}
		})
	}
}

func TestANewRuleEndsOnlyItsSessions(t *testing.T) {
	t.Parallel()
	p := openidtest.Start(t)
	var properties map[string]string
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: bearerProperties(p),
		Change: func(o *millrace.Options) { properties = o.Properties }})
	signedOn, pasted := newVisitor(t, p), newVisitor(t, p)
	signedOn.signOn(c.URL(0)).want(200)
	token := p.Token(claims{"sub": "ann", "aud": openidtest.Audience})
	pasted.post(c.URL(0)+"/ui/login", url.Values{"password": {token}}).want(303)

	properties["sasl.oauthbearer.required.claims"] = "sub=bob"
	c.Restart(0)
	pasted.wantNoSession(c.URL(0))
	signedOn.get(c.URL(0) + "/ui/account?json").want(200)
	pasted.post(c.URL(0)+"/ui/login", url.Values{"password": {reissued(t, p, token, claims{"sub": "bob"})}}).want(303)

	properties["millrace.sso.required.claims"] = "sub=bob"
	c.Restart(0)
	signedOn.wantNoSession(c.URL(0))
	webtest.Eventually(t, "the issuer's keys", func() bool {
		return pasted.get(c.URL(0)+"/ui/account?json").StatusCode == 200
	})
}

func TestGoogleRecipeNeedsAVerifiedAddressWithoutSignOn(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a broker")
	}
	t.Setenv(clientconfig.TokensVariable, t.TempDir())
	p := openidtest.Start(t)
	p.Set(behaviour{Hosted: openidtest.Google})
	broker, client := recipe(t, p, "Google")
	for _, name := range []string{"issuer.url", "client.id", "client.secret", "required.claims", "truststore.location"} {
		delete(broker, "millrace.sso."+name)
	}
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: broker})
	token := commandLineToken(t, p, client)
	for _, want := range []bool{true, false} {
		got := admittedAt(t, c, p, reissued(t, p, token, claims{"email_verified": want}))
		if got != [3]bool{want, want, want} {
			t.Errorf("email_verified=%t: got %v for Kafka, HTTP and the console, want %[1]t", want, got)
		}
	}
}
