package web_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web"
	"millrace/internal/server/web/webtest"
	"millrace/internal/system/osfile"
)

// issuer signs bearer tokens, and publishes its key in a file.
type issuer struct {
	t      *testing.T
	signer jose.Signer
	jwks   string
}

func newIssuer(t *testing.T) issuer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	i := issuer{t: t, jwks: filepath.Join(t.TempDir(), "keys.json")}
	document, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "one", Algorithm: "ES256", Use: "sig"}}})
	must(t, errors.Join(err, os.WriteFile(i.jwks, document, 0o600)))
	i.signer, err = jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, (&jose.SignerOptions{}).WithHeader("kid", "one"))
	must(t, err)
	return i
}

// token is valid for an hour.
func (i issuer) token(user, audience string) string {
	now := time.Now().Unix()
	token, err := jwt.Signed(i.signer).Claims(map[string]any{"iss": "tests", "aud": audience, "sub": user, "iat": now, "exp": now + 3600}).Serialize()
	must(i.t, err)
	return token
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// twoListeners starts a broker with a SCRAM listener, and a second listener WEB with the static user carol and the issuer's tokens.
func twoListeners(t *testing.T, i issuer, clock *webtest.WallClock, properties map[string]string) (*webtest.Cluster, webtest.Client) {
	t.Helper()
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: properties, Change: func(o *millrace.Options) {
		clock.Install(o)
		o.Properties["listeners"] += ",WEB://127.0.0.1:0"
		maps.Copy(o.Properties, map[string]string{
			"listener.security.protocol.map":            "SASL_PLAINTEXT:SASL_PLAINTEXT,WEB:SASL_PLAINTEXT",
			"listener.name.web.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
			"listener.name.web.plain.sasl.jaas.config":  `org.apache.kafka.common.security.plain.PlainLoginModule required user_carol="static: pass";`,
			"sasl.oauthbearer.jwks.endpoint.url":        osfile.URL(i.jwks),
			"sasl.oauthbearer.expected.issuer":          "tests",
			"sasl.oauthbearer.expected.audience":        "millrace",
		})
	}})
	return c, c.Stranger().At(serveSample(t, c, 0, web.Config{}).URL())
}

func basic(name, password string) []string {
	return []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))}
}

func bearer(token string) []string { return []string{"Authorization", "Bearer " + token} }

// session logs in, and returns the header with the cookie.
func session(k webtest.Client, name, secret string) []string {
	response := k.Do("POST", "/sample/login?"+url.Values{"name": {name}, "secret": {secret}}.Encode(), "").Want(200)
	cookie, _, _ := strings.Cut(response.Header.Get("Set-Cookie"), ";")
	return []string{"Cookie", cookie}
}

// wantRevoked checks that each header is accepted as the user's until revoke is called, which also ends the streams.
func wantRevoked(t *testing.T, k webtest.Client, user string, revoke func(), headers ...[]string) {
	t.Helper()
	var streams []*http.Response
	for _, h := range headers {
		k.Get("/sample/who/x", h...).Want(200, "User:"+user+" from")
		body, more := io.Pipe()
		defer more.Close()
		streams = append(streams, k.Open("GET", "/sample/stream", nil, h...), k.Open("POST", "/sample/upload", body, h...))
	}
	revoke()
	for _, stream := range streams {
		if got, err := io.ReadAll(stream.Body); !strings.Contains(string(got), "expired or were revoked") {
			t.Errorf("%s of %s ended with %q (%v), want the revocation", stream.Request.URL.Path, user, got, err)
		}
	}
	for _, h := range headers {
		k.Get("/sample/who/x", h...).Want(401)
	}
}

func TestNamedListenerGivesTokensAndStaticUsers(t *testing.T) {
	t.Parallel()
	i, clock := newIssuer(t), new(webtest.WallClock)
	c, k := twoListeners(t, i, clock, map[string]string{"millrace.http.listener.name": "web"})
	token, carol := i.token("bob", "millrace"), session(k, "carol", "static: pass")
	k.Get("/sample/who/x", basic("carol", "static: pass")...).Want(200, "User:carol")
	for _, wrong := range [][]string{
		basic("carol", "static"), basic("carol", ""), basic("", token), basic("bob", token), {"Authorization", "Digest x"}, {"Cookie", carol[1] + "AAAA"},
		bearer(""), bearer("a.b.c"), bearer(i.token("bob", "other")), bearer(newIssuer(t).token("bob", "millrace")),
	} {
		k.Get("/sample/who/x", wrong...).Want(401)
	}

	c.Topic("orders", 1)
	k.Do("POST", "/sample/produce/orders/0", "x", bearer(token)...).Want(422, "AUTHORIZATION_FAILED")
	c.Allow("bob", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	k.Do("POST", "/sample/produce/orders/0", "x", bearer(token)...).Want(200, "offset 0")

	wantRevoked(t, k, "bob", func() { clock.Shift(2 * time.Hour) }, bearer(token), session(k, "", token))
	k.Get("/sample/who/x", carol...).Want(200, "User:carol")
	clock.Shift(9 * time.Hour)
	k.Get("/sample/who/x", carol...).Want(401, "the session has ended")
}

// TestWithdrawnKeyEndsLogins replaces the key by another with the same ID.
func TestWithdrawnKeyEndsLogins(t *testing.T) {
	t.Parallel()
	old, next := newIssuer(t), newIssuer(t)
	_, k := twoListeners(t, old, new(webtest.WallClock), map[string]string{"millrace.http.listener.name": "web"})
	token := old.token("bob", "millrace")
	wantRevoked(t, k, "bob", func() { must(t, osfile.Rename(next.jwks, old.jwks)) }, bearer(token), session(k, "", token))
	k.Get("/sample/who/x", session(k, "", next.token("bob", "millrace"))...).Want(200, "User:bob")
}

func TestFirstListenerGivesUsersAndDelegationTokens(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	c, k := twoListeners(t, i, new(webtest.WallClock), map[string]string{"delegation.token.secret.key": "key of the test's tokens"})
	k.Get("/sample/who/x", basic("carol", "static: pass")...).Want(401)
	k.Get("/sample/who/x", bearer(i.token("bob", "millrace"))...).Want(401)

	token, err := c.Kadm().CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	must(t, err)
	hmac := base64.StdEncoding.EncodeToString(token.HMAC)
	k.Get("/sample/who/x", basic(token.TokenID, "wrong")...).Want(401)
	wantRevoked(t, k, webtest.Admin, func() {
		q := kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1}
		response, err := q.RequestWith(t.Context(), c.Kafka())
		must(t, err)
		must(t, kerr.ErrorForCode(response.ErrorCode))
	}, basic(token.TokenID, hmac), session(k, token.TokenID, hmac))
}

func TestDeletedUserLosesStreamsAndSessions(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	k := c.Stranger().At(serveSample(t, c, 0, web.Config{}).URL())
	c.User("alice")
	old, left := session(k, "alice", webtest.Password("alice")), session(k, "alice", webtest.Password("alice"))
	wantRevoked(t, k, "alice", func() { k.Do("POST", "/ui/logout", "", left...).Want(303) }, left)
	wantRevoked(t, k, "alice", func() { c.DeleteUser("alice") }, basic("alice", webtest.Password("alice")), old)

	c.User("alice")
	k.Get("/sample/who/x", basic("alice", webtest.Password("alice"))...).Want(200)
	k.Get("/sample/who/x", old...).Want(401, "the session has ended")
}

// TestClientCertificatesCloseTheAPIs has neither SASL nor an authorizer.
func TestClientCertificatesCloseTheAPIs(t *testing.T) {
	const keys = "../../../node/host/keystore/testdata/"
	c := webtest.Start(t, webtest.Options{Secured: true, Change: func(o *millrace.Options) {
		o.Properties = map[string]string{
			"listeners": "SSL://127.0.0.1:0", "ssl.client.auth": "required", "ssl.keystore.type": "PEM", "ssl.keystore.location": keys + "server.pem",
			"ssl.truststore.type": "PEM", "ssl.truststore.location": keys + "authority.pem",
		}
	}})
	c.Topic("orders", 1)
	const records = `{"records":[{"value":"eA=="}]}`
	for _, k := range []webtest.Client{c.Stranger(), c.As(webtest.Admin, "wrong")} {
		k.Get("/subjects").Want(401)
		k.Do("POST", "/topics/orders", records).Want(401)
	}
	c.Admin().Do("POST", "/topics/orders", records, "Content-Type", "application/vnd.kafka.binary.v2+json").Want(200, `"offset":0`)
}
