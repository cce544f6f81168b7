package login

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"testing"
)

func TestParseKeys(t *testing.T) {
	for _, document := range []string{"", "{}", `{"keys":null}`, `[1]`, "<html>"} {
		if _, err := ParseKeys([]byte(document)); err == nil {
			t.Errorf("%q was accepted, want an error", document)
		}
	}
	for document, dropped := range map[string]int{
		`{"keys":[]}`: 0,
		`{"keys":[{"kty":"oct","k":"c2VjcmV0"},{"kty":"RSA"},{"kty":"RSA","n":"*","e":"AQAB"},7]}`:                             4,
		`{"keys":[{"kty":"RSA","use":"enc","n":"AQAB","e":"AQAB"},{"kty":"RSA","key_ops":["wrapKey"],"n":"AQAB","e":"AQAB"}]}`: 2,
	} {
		if s, err := ParseKeys([]byte(document)); err != nil || s.Len() != 0 || len(s.Dropped()) != dropped {
			t.Errorf("%s: got %+v, %v, want no keys and %d dropped", document, s, err, dropped)
		}
	}
}

// TestKeyEncodings has the deviations from RFC 7518 that Kafka accepts.
func TestKeyEncodings(t *testing.T) {
	url, std := base64.RawURLEncoding.EncodeToString, base64.StdEncoding.EncodeToString
	rsaKey := &newIssuer(t).key.PublicKey
	n := rsaKey.N.Bytes()
	rsa := func(n, more string) string { return fmt.Sprintf(`"kty":"RSA","e":"AQAB","n":%q%s`, n, more) }
	var ecKey *ecdsa.PrivateKey
	var point []byte
	for point == nil || point[1] != 0 { // x begins with a zero byte
		ecKey, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		point, _ = ecKey.PublicKey.Bytes()
	}
	edKey, _, _ := ed25519.GenerateKey(rand.Reader)
	for name, c := range map[string]struct {
		fields string
		want   interface{ Equal(crypto.PublicKey) bool }
	}{
		"padding":                    {rsa(base64.URLEncoding.EncodeToString(n), ""), rsaKey},
		"standard base64, sign byte": {rsa(std(append([]byte{0}, n...)), ""), rsaKey},
		"line breaks":                {rsa(std(n)[:64]+"\r\n"+std(n)[64:], ""), rsaKey},
		"malformed certificate":      {rsa(url(n), `,"x5c":["AAAA"],"x5t":"ab==","x5t#S256":"0a1b"`), rsaKey},
		"short x, signed y":          {fmt.Sprintf(`"kty":"EC","crv":"P-256","x":%q,"y":%q`, url(point[2:33]), std(append([]byte{0}, point[33:]...))), &ecKey.PublicKey},
		"Ed25519":                    {fmt.Sprintf(`"kty":"OKP","crv":"Ed25519","x":%q`, std(edKey)), edKey},
	} {
		s, err := ParseKeys([]byte(`{"keys":[{"kid":"k",` + c.fields + `}]}`))
		if keys := s.find("k"); err != nil || len(keys) != 1 || !c.want.Equal(keys[0].Key) {
			t.Errorf("%s: got %+v, %v, want the key", name, s, err)
		}
	}
}
