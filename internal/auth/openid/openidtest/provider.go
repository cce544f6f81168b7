// Package openidtest is an OpenID Connect provider for tests, on loopback with a CA of its own. It asks no questions: the test
// chooses the next user's claims, and can make the provider misbehave.
package openidtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// ClientID is the provider's only client, and Audience that of its access tokens.
const (
	ClientID = "console"
	Audience = "millrace"
)

// Claims are those of a token.
type Claims = map[string]any

// Behaviour decides the provider's responses.
type Behaviour struct {
	// Claims replace those of the tokens. A nil value removes one.
	Claims Claims
	// UserInfo replaces the claims of the userinfo response, which by default has only the subject.
	UserInfo Claims
	// Discovery replaces fields of the discovery document.
	Discovery Claims
	// Secret is the client secret, or "" for a public client.
	Secret string
	// Unsigned issues ID tokens with alg none, and ForeignKey ones that an unpublished key has signed.
	Unsigned, ForeignKey bool
	// ExpiresIn is the expires_in of access tokens; 0 is an hour.
	ExpiresIn int
	// Hosted, if not nil, is the provider to imitate. Of the other fields, Claims and Intercept still apply.
	Hosted *Hosted
	// Intercept, if not nil, sees each request first, and returns true if it has responded.
	Intercept func(http.ResponseWriter, *http.Request) bool
}

// Provider is a running provider, which stops when the test ends.
type Provider struct {
	*httptest.Server
	// CA is the PEM file of its certificate.
	CA string

	t         testing.TB
	mu        sync.Mutex
	behaviour Behaviour
	key       jose.JSONWebKey
	// grants has the request of each unused authorization code, device code and refresh token.
	grants map[string]url.Values
}

// Start starts a provider.
func Start(t testing.TB) *Provider {
	p := &Provider{t: t, CA: filepath.Join(t.TempDir(), "ca.pem"), grants: map[string]url.Values{}}
	p.RotateKey()
	p.Server = httptest.NewTLSServer(http.HandlerFunc(p.serve))
	t.Cleanup(p.Close)
	p.check(os.WriteFile(p.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}), 0o600))
	return p
}

func (p *Provider) check(err error) {
	if err != nil {
		p.t.Errorf("test provider: %v", err)
	}
}

// Set replaces the behaviour.
func (p *Provider) Set(b Behaviour) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.behaviour = b
}

func (p *Provider) newKey() jose.JSONWebKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p.check(err)
	return jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"}
}

// RotateKey replaces the signing key.
func (p *Provider) RotateKey() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.key = p.newKey()
}

// AccessToken returns a bearer token with the behaviour's claims.
func (p *Provider) AccessToken() string { return p.Token(Claims{"aud": Audience}) }

// Token returns a signed token with some claims and the behaviour's.
func (p *Provider) Token(claims Claims) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sign(p.key, p.claims(claims))
}

func replaced(defaults, with Claims) Claims {
	maps.Copy(defaults, with)
	maps.DeleteFunc(defaults, func(_ string, value any) bool { return value == nil })
	return defaults
}

func (p *Provider) claims(own Claims) []byte {
	now := time.Now().Unix()
	all := replaced(Claims{"iss": p.URL, "sub": "ada", "iat": now, "exp": now + 3600}, own)
	text, err := json.Marshal(replaced(all, p.behaviour.Claims))
	p.check(err)
	return text
}

func (p *Provider) sign(key jose.JSONWebKey, payload []byte) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	p.check(err)
	signed, err := signer.Sign(payload)
	p.check(err)
	token, err := signed.CompactSerialize()
	p.check(err)
	return token
}

func (p *Provider) grant(request url.Values) string {
	code := rand.Text()
	p.grants[code] = request
	return code
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	p.check(r.ParseForm())
	p.mu.Lock()
	b := p.behaviour
	p.mu.Unlock()
	if b.Intercept != nil && b.Intercept(w, r) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var status int
	var body any
	if b.Hosted != nil {
		status, body = p.respondAs(b.Hosted, w, r)
	} else {
		status, body = p.respond(w, r)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}

func (p *Provider) respond(w http.ResponseWriter, r *http.Request) (int, any) {
	b := p.behaviour
	status, body := http.StatusOK, any(nil)
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		body = replaced(p.discovery(), b.Discovery)
	case "/keys":
		body = p.publicKeys()
	case "/authorize":
		w.Header().Set("Location", r.Form.Get("redirect_uri")+"?"+url.Values{"code": {p.grant(r.Form)}, "state": r.Form["state"], "iss": {p.URL}}.Encode())
		status = http.StatusFound
	case "/device":
		body = Claims{"device_code": p.grant(r.Form), "user_code": "ABCD-EFGH", "verification_uri": p.URL + "/confirm", "interval": 1, "expires_in": 600}
	case "/token":
		status, body = p.token(r)
	case "/userinfo":
		body = replaced(replaced(Claims{"sub": "ada"}, subjectOf(b.Claims)), b.UserInfo)
	case "/revoke":
		delete(p.grants, r.Form.Get("token"))
	default:
		status = http.StatusNotFound
	}
	return status, body
}

func (p *Provider) discovery() Claims {
	return Claims{
		"issuer": p.URL, "authorization_endpoint": p.URL + "/authorize", "token_endpoint": p.URL + "/token", "jwks_uri": p.URL + "/keys",
		"userinfo_endpoint": p.URL + "/userinfo", "end_session_endpoint": p.URL + "/logout", "revocation_endpoint": p.URL + "/revoke",
		"device_authorization_endpoint": p.URL + "/device", "id_token_signing_alg_values_supported": []string{"ES256", "none"},
	}
}

func (p *Provider) publicKeys() jose.JSONWebKeySet {
	return jose.JSONWebKeySet{Keys: []jose.JSONWebKey{p.key.Public()}}
}

func subjectOf(claims Claims) Claims {
	if claims["sub"] == nil {
		return nil
	}
	return Claims{"sub": claims["sub"]}
}

func clientOf(r *http.Request) (id, secret string) {
	if id, secret, basic := r.BasicAuth(); basic {
		return id, secret
	}
	return r.Form.Get("client_id"), r.Form.Get("client_secret")
}

// redeem returns the request that a grant was made for. Each code and each refresh token works once, and PKCE is mandatory.
func (p *Provider) redeem(r *http.Request) (url.Values, bool) {
	code := r.Form.Get("code") + r.Form.Get("device_code") + r.Form.Get("refresh_token")
	request, granted := p.grants[code]
	delete(p.grants, code)
	challenge := sha256.Sum256([]byte(r.Form.Get("code_verifier")))
	proven := r.Form.Has("refresh_token") || request.Get("code_challenge") == base64.RawURLEncoding.EncodeToString(challenge[:])
	return request, granted && proven && request.Get("redirect_uri") == r.Form.Get("redirect_uri")
}

// token serves all grants.
func (p *Provider) token(r *http.Request) (int, Claims) {
	b := p.behaviour
	if id, secret := clientOf(r); id != ClientID || secret != b.Secret {
		return http.StatusUnauthorized, Claims{"error": "invalid_client"}
	}
	request, ok := p.redeem(r)
	if !ok {
		return http.StatusBadRequest, Claims{"error": "invalid_grant"}
	}
	payload := p.claims(Claims{"aud": ClientID, "nonce": request.Get("nonce")})
	idToken := p.sign(p.key, payload)
	switch {
	case b.Unsigned:
		idToken = base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(payload) + "."
	case b.ForeignKey:
		foreign := p.newKey()
		foreign.KeyID = p.key.KeyID
		idToken = p.sign(foreign, payload)
	}
	if b.ExpiresIn == 0 {
		b.ExpiresIn = 3600
	}
	return http.StatusOK, Claims{"token_type": "Bearer", "id_token": idToken, "access_token": p.sign(p.key, p.claims(Claims{"aud": Audience})),
		"refresh_token": p.grant(nil), "expires_in": b.ExpiresIn}
}
