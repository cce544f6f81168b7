package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
)

// Source says where certificates come from, as ssl.keystore.* or ssl.truststore.* say it.
type Source struct {
	// Location is a file. Without one, Certificates and Key hold PEM themselves.
	Location          string
	Certificates, Key string
	// Type is the kind that the settings name, "" when they name none. It must not contradict the content, except that JKS and
	// PKCS12 stand for each other, as in Java.
	Type string
	// Password opens the store, KeyPassword the key in it; "" is the same as Password.
	Password, KeyPassword string
	// Trust reads the source as a trust store: keys are not opened. As in Java, a PKCS12 or JKS store then trusts the certificate
	// of each key beside its trusted entries, but not the rest of the key's chain.
	Trust bool
}

// Empty says that nothing is named.
func (s Source) Empty() bool { return s.Location == "" && s.Certificates == "" && s.Key == "" }

// Store is what a source holds.
type Store struct {
	// Certificate is the first key with its chain, nil when there is no key.
	Certificate *tls.Certificate
	// Keys are all keys with their chains.
	Keys []tls.Certificate
	// Trusted are the certificates beside it.
	Trusted []*x509.Certificate
}

// Kinds of stores, as ssl.keystore.type names them.
const (
	kindPEM    = "PEM"
	kindPKCS12 = "PKCS12"
	kindJKS    = "JKS"
)

// Bytes are the content of the source, by which a change is seen.
func (s Source) Bytes(read func(name string) ([]byte, error)) ([]byte, error) {
	if s.Location != "" {
		return read(s.Location)
	}
	return []byte(s.Key + "\n" + s.Certificates), nil
}

// Read takes the content of the source apart.
func (s Source) Read(content []byte) (Store, error) {
	kind := kindOf(content)
	if s.Type != "" && !strings.EqualFold(s.Type, kind) && !(isJavas(s.Type) && isJavas(kind)) {
		return Store{}, fmt.Errorf("%s is %s, and the settings say that its type is %s", s.name(), kind, s.Type)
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
		err = errors.New("it is neither PEM nor PKCS12 nor JKS")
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
	return "the certificates in the settings"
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
	return "of no known kind"
}
