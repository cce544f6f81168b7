package compat

import (
	"crypto/tls"
	"crypto/x509"
	"os"
)

// Login is how a client gets in over TLS, by SCRAM-SHA-512.
type Login struct {
	User, Password string
	TLS            *tls.Config
}

// GivenLogin is what the environment says; nil is a connection in plaintext. See cmd/dev/compat/secure.go.
func GivenLogin() *Login {
	if os.Getenv("COMPAT_MECHANISM") == "" {
		return nil
	}
	text, err := os.ReadFile(os.Getenv("COMPAT_AUTHORITY"))
	if err != nil {
		panic(err) // nothing can be checked without it
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(text)
	return &Login{os.Getenv("COMPAT_USER"), os.Getenv("COMPAT_PASSWORD"), &tls.Config{RootCAs: trusted}}
}
