package wiring_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"millrace"
	"millrace/internal/server/wiring"
	"millrace/internal/system/osfile"
	"millrace/node/config"
)

// The limits that a broker must keep towards an issuer.
const (
	missingBurst = 3 // fetches at once for tokens with unknown keys
	missingEvery = 10 * time.Second
	maxDocument  = 1 << 20
)

// newKey makes a key with its JWKS document.
func newKey(t *testing.T, id string) (*ecdsa.PrivateKey, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	document, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: id, Algorithm: "ES256", Use: "sig"}}})
	if err != nil {
		t.Fatal(err)
	}
	return key, document
}

func signToken(t *testing.T, key *ecdsa.PrivateKey, id, user string) string {
	t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, (&jose.SignerOptions{}).WithHeader("kid", id))
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(map[string]any{
		"iss": "tests", "aud": "millrace", "sub": user, "iat": time.Now().Unix(), "exp": time.Now().Unix() + 600,
	}).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// issuer is an HTTPS server of a JWKS, whose certificate only the JAAS options trust.
type issuer struct {
	*httptest.Server
	fetches atomic.Int64
	handler atomic.Pointer[http.HandlerFunc]
	log     syncBuffer
}

type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func newIssuer(t *testing.T, document []byte) *issuer {
	i := &issuer{}
	i.publish(document)
	i.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i.fetches.Add(1)
		(*i.handler.Load())(w, r)
	}))
	t.Cleanup(i.Close)
	return i
}

func (i *issuer) respond(f http.HandlerFunc) { i.handler.Store(&f) }

func (i *issuer) publish(document []byte) {
	i.respond(func(w http.ResponseWriter, _ *http.Request) { w.Write(document) })
}

// awaitRefresh returns when a fetch that began after the call has ended, without any client having asked for it.
func (i *issuer) awaitRefresh(t *testing.T) {
	t.Helper()
	end := time.Now().Add(time.Minute)
	for want := i.fetches.Load() + 2; i.fetches.Load() < want; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the JWKS is not fetched, want a refresh by the timer")
		}
	}
}

func (i *issuer) broker(t *testing.T, refreshMs string) *millrace.Broker {
	t.Helper()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	const own = "listener.name.sasl_plaintext.oauthbearer.sasl."
	b, err := millrace.Start(t.Context(), millrace.Options{Dir: t.TempDir(), Log: slog.New(slog.NewTextHandler(&i.log, nil)), Properties: map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "OAUTHBEARER",
		"sasl.oauthbearer.expected.issuer": "tests", "sasl.oauthbearer.expected.audience": "another",
		own + "oauthbearer.expected.audience": "millrace", own + "oauthbearer.jwks.endpoint.url": i.URL, own + "oauthbearer.jwks.endpoint.refresh.ms": refreshMs,
		own + "jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ssl.truststore.location=" + config.QuoteJAAS(ca) + ";",
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

// accepts makes exactly one attempt to authenticate with a token.
func accepts(t *testing.T, b *millrace.Broker, token string) bool {
	t.Helper()
	c, err := net.Dial("tcp", b.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ask := func(request kmsg.Request) []byte {
		request.SetVersion(1)
		c.Write(new(kmsg.RequestFormatter).AppendRequest(nil, request, 1))
		var size uint32
		binary.Read(c, binary.BigEndian, &size)
		frame := make([]byte, max(size, 4))
		if _, err := io.ReadFull(c, frame); err != nil {
			t.Fatal(err)
		}
		return frame[4:]
	}
	ask(&kmsg.SASLHandshakeRequest{Mechanism: "OAUTHBEARER"})
	response := kmsg.SASLAuthenticateResponse{Version: 1}
	if err := response.ReadFrom(ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,\x01auth=Bearer " + token + "\x01\x01")})); err != nil {
		t.Fatal(err)
	}
	return response.ErrorCode == 0 && len(response.SASLAuthBytes) == 0
}

func TestJWKSIsRefreshedByATimer(t *testing.T) {
	key, document := newKey(t, "k1")
	_, other := newKey(t, "k2")
	i := newIssuer(t, document)
	b, token := i.broker(t, "1"), signToken(t, key, "k1", "bob")
	i.awaitRefresh(t)
	expect := func(when string, want bool) {
		t.Helper()
		i.awaitRefresh(t)
		if got := accepts(t, b, token); got != want {
			t.Errorf("%s the token is accepted: %v, want %v", when, got, want)
		}
	}
	for when, failure := range map[string]http.HandlerFunc{
		"after an error":      func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
		"after an empty body": func(http.ResponseWriter, *http.Request) {},
		"after too large a body": func(w http.ResponseWriter, _ *http.Request) {
			w.Write(append(other, bytes.Repeat([]byte(" "), maxDocument)...))
		},
		"after an object without keys": func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("{}")) },
		"after a redirect": func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/other" {
				t.Error("a redirect was followed")
			}
			http.Redirect(w, r, "/other", http.StatusFound)
		},
	} {
		i.respond(failure)
		expect(when, true)
	}
	for _, withdrawn := range []string{string(other), `{"keys":[]}`, `{"keys":[{"kid":"k1","kty":"oct"}]}`} {
		i.publish([]byte(withdrawn))
		expect("with "+withdrawn, false)
		i.publish(document)
		expect("with its key published again", true)
	}
	if got := strings.Count(i.log.String(), "kid=k1"); got != 1 {
		t.Errorf("the dropped key is logged %d times, want once:\n%s", got, i.log.String())
	}
}

func TestJWKSIsRefreshedForAnUnknownKey(t *testing.T) {
	_, old := newKey(t, "k1")
	key, document := newKey(t, "k2")
	i := newIssuer(t, old)
	b, began := i.broker(t, "3600000"), time.Now()
	if accepts(t, b, signToken(t, key, "k2", "bob")) {
		t.Fatal("a token was accepted before its key was published")
	}
	i.publish(document)
	if !accepts(t, b, signToken(t, key, "k2", "bob")) {
		t.Error("the first token with a new key was refused, want it accepted")
	}
	for range 50 {
		if accepts(t, b, signToken(t, key, "unknown", "bob")) {
			t.Fatal("a token with an unknown key was accepted")
		}
	}
	if got, limit := i.fetches.Load(), 1+missingBurst+int64(time.Since(began)/missingEvery); got > limit {
		t.Errorf("%d fetches, want at most %d", got, limit)
	}
}

// TestJWKSServerIsVerified has no JAAS options, so the system's CAs decide.
func TestJWKSServerIsVerified(t *testing.T) {
	_, document := newKey(t, "k1")
	settings, err := config.Listener{Name: "A"}.SASL(map[string]string{
		"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": newIssuer(t, document).URL,
		"sasl.oauthbearer.expected.issuer": "tests", "sasl.oauthbearer.expected.audience": "millrace",
	})
	if err != nil {
		t.Fatal(err)
	}
	k, err := wiring.OpenKeys(settings.OAuth, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Stop()
	if err := k.Fetch(); !errors.As(err, new(*tls.CertificateVerificationError)) || k.Load() != nil {
		t.Errorf("got %v, want the server's certificate rejected", err)
	}
}

func TestJWKSIsRetriedAfterAFailure(t *testing.T) {
	i := newIssuer(t, nil)
	i.broker(t, "3600000")
	i.awaitRefresh(t)
}

// TestHangingJWKSServerDelaysNoStart fails if the first fetch has timed out before the start returns.
func TestHangingJWKSServerDelaysNoStart(t *testing.T) {
	key, document := newKey(t, "k1")
	i, started := newIssuer(t, nil), make(chan struct{})
	i.respond(func(w http.ResponseWriter, _ *http.Request) {
		<-started
		w.Write(document)
	})
	b := i.broker(t, "3600000")
	log := i.log.String()
	close(started)
	if strings.Contains(log, "JWKS refresh failed") {
		t.Errorf("the start waited for the server:\n%s", log)
	}
	if !accepts(t, b, signToken(t, key, "k1", "bob")) {
		t.Error("the first token was refused, want it to wait for the keys")
	}
}

// TestClientsLogInByToken has a broker with the keys in a file.
func TestClientsLogInByToken(t *testing.T) {
	key, document := newKey(t, "k1")
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, document, 0o600); err != nil {
		t.Fatal(err)
	}
	properties := map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": osfile.URL(file),
		"sasl.oauthbearer.expected.issuer": "tests", "sasl.oauthbearer.expected.audience": "millrace",
	}
	b, err := millrace.Start(context.Background(), millrace.Options{Dir: t.TempDir(), Properties: properties})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	otherKey, _ := newKey(t, "k1")
	for name, c := range map[string]struct{ token, wantError string }{
		"good":                  {signToken(t, key, "k1", "bob"), ""},
		"signed by another key": {signToken(t, otherKey, "k1", "bob"), "invalid_token"},
	} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.RequestRetries(0), kgo.RetryTimeout(time.Second), kgo.SASL(oauth.Auth{Token: c.token}.AsMechanism()))
		if err != nil {
			t.Fatal(err)
		}
		_, err = kadm.NewClient(cl).BrokerMetadata(t.Context())
		if c.wantError == "" && err != nil {
			t.Errorf("%s: got %v, want no error", name, err)
		}
		if c.wantError != "" && (err == nil || !strings.Contains(err.Error(), c.wantError)) {
			t.Errorf("%s: got %v, want an error that contains %q", name, err, c.wantError)
		}
		cl.Close()
	}
}
