package keystore

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// pemBlock matches a label, headers and base64. Like Kafka's, it needs no line breaks: a properties file joins continued lines.
var pemBlock = regexp.MustCompile(`-BEGIN\s*([A-Z0-9 ]+?)\s*-+\s*((?:[\w-]+:[^\r\n]*[\r\n]\s*)*)([A-Za-z0-9+/=\s]*)-+END`)

// readPEM reads a key with its chain, or certificates alone, in any order.
func (s Source) readPEM(content []byte) (Store, error) {
	var key any
	var chain []*x509.Certificate
	for _, m := range pemBlock.FindAllStringSubmatch(string(content), -1) {
		label, headers := m[1], m[2]
		isCertificate := label == "CERTIFICATE" || label == "X509 CERTIFICATE"
		if !isCertificate && (s.Trust || !strings.HasSuffix(label, "PRIVATE KEY")) {
			continue
		}
		der, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(m[3]), ""), "="))
		if err != nil {
			return Store{}, fmt.Errorf("%s: %w", label, err)
		}
		if isCertificate {
			c, err := x509.ParseCertificate(der)
			if err != nil {
				return Store{}, fmt.Errorf("certificate %d: %w", len(chain)+1, err)
			}
			chain = append(chain, c)
			continue
		}
		private, err := readKey(label, headers, der, s.KeyPassword)
		if err != nil {
			return Store{}, err
		}
		if private != nil && key != nil {
			return Store{}, errors.New("more than one private key found")
		}
		if private != nil {
			key = private
		}
	}
	if key == nil {
		if len(chain) == 0 {
			return Store{}, errors.New("no certificate found")
		}
		return Store{Trusted: chain}, nil
	}
	var out Store
	err := out.addKey(key, chain)
	return out, err
}

// readKey reads a private key, nil when the block holds something else.
func readKey(label, headers string, der []byte, password string) (any, error) {
	switch label {
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(der)
	case "ENCRYPTED PRIVATE KEY":
		if password == "" {
			return nil, errors.New("the private key is encrypted, but ssl.key.password is not set")
		}
		key, err := decryptKey(der, password)
		if err != nil {
			return nil, fmt.Errorf("encrypted private key: %w", err)
		}
		return key, nil
	case "RSA PRIVATE KEY", "EC PRIVATE KEY":
		if strings.Contains(headers, "DEK-Info") {
			return nil, errors.New("the private key uses legacy PEM encryption; convert it with `openssl pkcs8 -topk8`")
		}
		if label == "RSA PRIVATE KEY" {
			return x509.ParsePKCS1PrivateKey(der)
		}
		return x509.ParseECPrivateKey(der)
	}
	return nil, nil
}

var errWrongPassword = errors.New("wrong password or corrupt content")

// addKey puts a key and its chain together: the certificate of the key first, then those that signed it, in order.
func (s *Store) addKey(key any, chain []*x509.Certificate) error {
	var text []byte
	certificate := func(c *x509.Certificate) {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	for _, c := range inOrder(key, chain) {
		certificate(c)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return fmt.Errorf("private key: %w", err)
	}
	pair, err := tls.X509KeyPair(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	if err != nil {
		return fmt.Errorf("private key and certificate: %w", err)
	}
	if s.Certificate == nil {
		s.Certificate = &pair
	}
	s.Keys = append(s.Keys, pair)
	return nil
}

// inOrder sorts a chain from the key's certificate to the CA. Unrelated certificates go last.
func inOrder(key any, chain []*x509.Certificate) []*x509.Certificate {
	rest := append([]*x509.Certificate(nil), chain...)
	var sorted []*x509.Certificate
	take := func(fits func(*x509.Certificate) bool) bool {
		for i, c := range rest {
			if fits(c) {
				sorted, rest = append(sorted, c), append(rest[:i], rest[i+1:]...)
				return true
			}
		}
		return false
	}
	if !take(func(c *x509.Certificate) bool { return fits(key, c) }) {
		return chain // the error says so
	}
	for take(func(c *x509.Certificate) bool {
		last := sorted[len(sorted)-1]
		return string(c.RawSubject) == string(last.RawIssuer) && !slices.ContainsFunc(sorted, c.Equal)
	}) {
	}
	return sorted
}

// fits says that a certificate is that of a key.
func fits(key any, c *x509.Certificate) bool {
	private, ok := key.(interface{ Public() crypto.PublicKey })
	if !ok {
		return false
	}
	public, ok := private.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(c.PublicKey)
}
