//go:build linux

package main

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/clientconfig"
)

// issuer signs bearer tokens; the broker reads its key from a file.
type issuer struct {
	dir string
	key *rsa.PrivateKey
}

func newIssuer(dir string) (*issuer, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	keys, err := json.Marshal(map[string]any{"keys": []map[string]string{{
		"kty": "RSA", "use": "sig", "alg": "RS256", "kid": "one", "n": base64.RawURLEncoding.EncodeToString(key.N.Bytes()), "e": "AQAB",
	}}})
	if err != nil {
		return nil, err
	}
	return &issuer{dir, key}, os.WriteFile(filepath.Join(dir, "keys.json"), keys, 0o600)
}

// properties make a broker believe the issuer.
func (i *issuer) properties() string {
	return "sasl.oauthbearer.jwks.endpoint.url=file://" + filepath.Join(i.dir, "keys.json") + "\nsasl.oauthbearer.expected.issuer=compat\n" +
		"sasl.oauthbearer.expected.audience=millrace\n"
}

// token says until when its bearer is bob.
func (i *issuer) token(until time.Time) (string, error) {
	text := ""
	for _, part := range []map[string]any{
		{"alg": "RS256", "kid": "one", "typ": "JWT"},
		{"sub": "bob", "iss": "compat", "aud": "millrace", "scope": "all", "iat": until.Add(-time.Hour).Unix(), "exp": until.Unix()},
	} {
		plain, err := json.Marshal(part)
		if err != nil {
			return "", err
		}
		text += base64.RawURLEncoding.EncodeToString(plain) + "."
	}
	text = text[:len(text)-1]
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(rand.Reader, i.key, crypto.SHA256, sum[:])
	return text + "." + base64.RawURLEncoding.EncodeToString(signature), err
}

// bearer lets bob come by a token instead of a password.
func (l *logins) bearer(f *loginFiles, until time.Time) error {
	token, err := l.issuer.token(until)
	if err != nil {
		return err
	}
	file := filepath.Join(l.dir, "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		return err
	}
	const classes = "org.apache.kafka.common.security.oauthbearer."
	f.java += "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=" + classes + "OAuthBearerLoginModule required;\n" +
		"sasl.login.callback.handler.class=" + classes + "OAuthBearerLoginCallbackHandler\nsasl.oauthbearer.jwt.retriever.class=" + classes +
		"FileJwtRetriever\nsasl.oauthbearer.token.endpoint.url=file://" + file + "\n"
	f.librdkafka += "sasl.mechanism=OAUTHBEARER\ntoken.file=" + file + "\n"
	return nil
}

// delegated lets bob come by a delegation token that he asked for with his password.
func (l *logins) delegated(f *loginFiles, lifetime time.Duration) error {
	config, err := clientconfig.Load(filepath.Join(l.dir, "secure", "clients", "bob.java.properties"))
	if err != nil {
		return err
	}
	c, err := kgo.NewClient(append(config.Options(10*time.Second), kgo.SeedBrokers(config.Brokers...))...)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), waitTime)
	defer cancel()
	t, err := kadm.NewClient(c).CreateDelegationToken(ctx, kadm.CreateDelegationToken{MaxLifetime: lifetime})
	if err != nil {
		return fmt.Errorf("asking for a delegation token: %w", err)
	}
	f.java += fmt.Sprintf("sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth=\"true\";\n",
		t.TokenID, base64.StdEncoding.EncodeToString(t.HMAC))
	return nil
}
