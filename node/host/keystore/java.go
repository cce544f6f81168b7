package keystore

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/x509"
	"fmt"
	"slices"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

func (s Source) readJKS(content []byte) (Store, error) {
	store := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	if s.Password == "" {
		content = withEmptyPasswordDigest(content)
	}
	if err := store.Load(bytes.NewReader(content), jksPassword(s.Password)); err != nil {
		return Store{}, errWrongPassword
	}
	var out Store
	for _, alias := range store.Aliases() {
		if err := s.readJKSEntry(store, alias, &out); err != nil {
			return Store{}, fmt.Errorf("entry %q: %w", alias, err)
		}
	}
	return out, nil
}

// withEmptyPasswordDigest replaces the digest at the end of a store with that of the empty password. The password
// protects only that digest, which Java does not check without one, whereas the library always does.
func withEmptyPasswordDigest(content []byte) []byte {
	const salt = "Mighty Aphrodite" // a constant of the format
	entries := content[:max(len(content)-sha1.Size, 0)]
	digest := sha1.Sum(slices.Concat([]byte(salt), entries))
	return slices.Concat(entries, digest[:])
}

func (s Source) readJKSEntry(store jks.KeyStore, alias string, out *Store) error {
	if !store.IsPrivateKeyEntry(alias) {
		entry, err := store.GetTrustedCertificateEntry(alias)
		if err != nil {
			return err
		}
		c, err := x509.ParseCertificate(entry.Certificate.Content)
		out.Trusted = append(out.Trusted, c)
		return err
	}
	links, err := store.GetPrivateKeyEntryCertificateChain(alias)
	if err != nil {
		return err
	}
	chain := make([]*x509.Certificate, len(links))
	for i, link := range links {
		if chain[i], err = x509.ParseCertificate(link.Content); err != nil {
			return err
		}
	}
	if s.Trust {
		out.Trusted = append(out.Trusted, chain[:min(len(chain), 1)]...)
		return nil
	}
	entry, err := store.GetPrivateKeyEntry(alias, jksPassword(cmp.Or(s.KeyPassword, s.Password)))
	if err != nil {
		return errWrongPassword
	}
	key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	if err != nil {
		return err
	}
	return out.addKey(key, chain)
}

// jksPassword encodes a password as Latin-1, since the library widens each byte to one of Java's characters.
func jksPassword(password string) []byte {
	var b []byte
	for _, r := range password {
		if r > 0xff {
			return []byte(password)
		}
		b = append(b, byte(r))
	}
	return b
}
