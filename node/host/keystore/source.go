package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
)

// Source specifies a key store or trust store, like ssl.keystore.* or ssl.truststore.*.
type Source struct {
	// Location is a file name. If it is empty, Certificates and Key hold inline PEM.
	Location          string
	Certificates, Key string
	// Type is the configured format, or "". It must match the content, except that JKS and PKCS12 are
	// interchangeable, as in Java.
	Type string
	// Password is the store's password. KeyPassword is the key's password, and defaults to Password.
	Password, KeyPassword string
	// Trust reads the source as a trust store, without decrypting keys. As in Java, a PKCS12 or JKS store
	// then trusts each key's certificate in addition to its trusted entries, but not the rest of the key's
	// chain.
	Trust bool
}

// Empty reports whether no store is configured.
func (s Source) Empty() bool { return s.Location == "" && s.Certificates == "" && s.Key == "" }

// Store is the content of a source.
type Store struct {
	// Certificate is the first key with its chain, nil when there is no key.
	Certificate *tls.Certificate
	// Keys are all keys with their chains.
	Keys []tls.Certificate
	// Trusted are the store's other certificates.
	Trusted []*x509.Certificate
}

// The store formats, named as in ssl.keystore.type.
const (
	kindPEM    = "PEM"
	kindPKCS12 = "PKCS12"
	kindJKS    = "JKS"
)

// Bytes returns the raw content of the source, by which changes are detected.
func (s Source) Bytes(read func(name string) ([]byte, error)) ([]byte, error) {
	if s.Location != "" {
		return read(s.Location)
	}
	return []byte(s.Key + "\n" + s.Certificates), nil
}

// Read parses the content of the source.
func (s Source) Read(content []byte) (Store, error) {
	kind := kindOf(content)
	if s.Type != "" && !strings.EqualFold(s.Type, kind) && !(isJavas(s.Type) && isJavas(kind)) {
		return Store{}, fmt.Errorf("%s is %s, but its configured type is %s", s.name(), kind, s.Type)
	}
	var store Store
	var err error
	switch kind {
	case kindPEM:
		store, err = s.readPEM(content)
	case kindPKCS12:
		store, err = s.readPKCS12(content)
	case kindJKS:
		store, err = s.readJKS(content)
	default:
		err = errors.New("unknown format: expected PEM, PKCS12 or JKS")
	}
	if err != nil {
		return Store{}, fmt.Errorf("%s: %w", s.name(), err)
	}
	return store, nil
}

func isJavas(kind string) bool {
	return strings.EqualFold(kind, kindJKS) || strings.EqualFold(kind, kindPKCS12)
}

func (s Source) name() string {
	if s.Location != "" {
		return s.Location
	}
	return "the inline PEM value"
}

// kindOf tells the kinds apart by how they begin.
func kindOf(content []byte) string {
	switch {
	case bytes.Contains(content, []byte("--BEGIN")):
		return kindPEM
	case bytes.HasPrefix(content, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return kindJKS
	case bytes.HasPrefix(content, []byte{0x30}):
		return kindPKCS12
	}
	return "in an unknown format"
}
