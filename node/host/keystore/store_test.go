package keystore

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestStores reads what openssl 3 and Java 17's keytool wrote: one server with its authority, in all forms.
func TestStores(t *testing.T) {
	for _, c := range []struct {
		file, kind, password, keyPassword string
		chain, trusted                    int
		fault                             string
	}{
		{"server.pem", "", "", "", 2, 0, ""},
		{"server.pem", "PEM", "", "", 2, 0, ""},
		{"server.pem", "JKS", "", "", 0, 0, "is PEM, but its configured type is JKS"},
		{"sec1.key", "", "", "", 1, 0, ""},
		{"authority.pem", "", "", "", 0, 1, ""},
		{"encrypted.pem", "", "", "secret1", 2, 0, ""},
		{"encrypted-des3.pem", "", "", "secret1", 1, 0, ""},
		{"encrypted.pem", "", "", "secret2", 0, 0, "wrong password"},
		{"encrypted.pem", "", "", "", 0, 0, "ssl.key.password"},
		{"openssl.p12", "PKCS12", "secret1", "", 2, 0, ""},
		{"openssl.p12", "", "secret2", "", 0, 0, "wrong password"},
		{"legacy.p12", "", "secret1", "", 2, 0, ""},
		{"keytool.p12", "", "secret1", "secret1", 2, 0, ""},
		{"trust.p12", "", "secret1", "", 0, 1, ""},
		{"server.jks", "JKS", "secret1", "secret2", 2, 0, ""},
		{"server.jks", "", "secret1", "", 0, 0, "wrong password"},
		{"server.jks", "", "secret2", "secret2", 0, 0, "wrong password"},
		{"trust.jks", "jks", "secret1", "", 0, 1, ""},
		{"keytool.p12", "JKS", "secret1", "", 2, 0, ""},
		{"keytool.p12", "PEM", "secret1", "", 0, 0, "its configured type is PEM"},
		{"keytool.p12", "", "", "", 0, 0, "wrong password"},
		{"server.jks", "PKCS12", "secret1", "secret2", 2, 0, ""},
		{"trust.jks", "JKS", "", "", 0, 1, ""},
		{"trust.jks", "JKS", "secret2", "", 0, 0, "wrong password"},
		{"latin1.jks", "JKS", "geheimä", "", 0, 1, ""},
		{"both.p12", "", "secret1", "", 2, 1, ""},
		{"both-legacy.p12", "", "secret1", "", 2, 0, ""},
		{"two-keys.p12", "", "secret1", "", 2, 0, ""},
		{"two-keys-legacy.p12", "", "secret1", "", 0, 0, "several keys"},
		{"two-keys.jks", "", "secret1", "secret2", 2, 0, ""},
		{"encrypted-pbe-sha1.pem", "", "", "secret1", 1, 0, ""},
		{"encrypted-pbe-sha1.pem", "", "", "secret2", 0, 0, "wrong password"},
		{"encrypted-pbe-md5.pem", "", "", "secret1", 1, 0, ""},
		{"negative-serial.pem", "", "", "", 0, 1, ""},
		{"names.txt", "", "", "", 0, 0, "expected PEM, PKCS12 or JKS"},
	} {
		s := Source{Location: "testdata/" + c.file, Type: c.kind, Password: c.password, KeyPassword: c.keyPassword}
		content, err := s.Bytes(os.ReadFile)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.Read(content)
		if c.fault != "" {
			if err == nil || !strings.Contains(err.Error(), c.fault) || !strings.Contains(err.Error(), c.file) {
				t.Errorf("%v: %v", c, err)
			}
			continue
		}
		chain := 0
		if got.Certificate != nil {
			chain = len(got.Certificate.Certificate)
			if name := Name(got.Certificate.Leaf.RawSubject); name != "CN=server,O=Example" {
				t.Errorf("%v: the certificate is that of %s", c, name)
			}
		}
		if err != nil || chain != c.chain || len(got.Trusted) != c.trusted {
			t.Errorf("%v: %d certificates, %d trusted, %v", c, chain, len(got.Trusted), err)
		}
	}
}

// TestTrustStores expects the certificates that Java 17's TrustManagerFactory accepts from each store.
func TestTrustStores(t *testing.T) {
	for file, want := range map[string]string{
		"both.p12": "other server", "both-leaf.p12": "authority other server", "both-legacy.p12": "authority server",
		"two-keys.p12": "second server", "openssl.p12": "server", "legacy.p12": "server", "server.jks": "server",
		"trust.p12": "authority", "encrypted.pem": "authority server",
	} {
		s := Source{Location: "testdata/" + file, Password: "secret1", Trust: true}
		content, err := s.Bytes(os.ReadFile)
		if err != nil {
			t.Fatal(err)
		}
		store, err := s.Read(content)
		var names []string
		for _, c := range store.Trusted {
			names = append(names, c.Subject.CommonName)
		}
		slices.Sort(names)
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("%s trusts %q (%v), want %q", file, got, err, want)
		}
	}
}

// TestInlinePEM has the line breaks replaced as properties files and environment variables do it.
func TestInlinePEM(t *testing.T) {
	text, err := os.ReadFile("testdata/encrypted.pem")
	if err != nil {
		t.Fatal(err)
	}
	for _, separator := range []string{"", " ", "\r\n", "\n   ", "\t"} {
		s := Source{Key: strings.ReplaceAll(string(text), "\n", separator), Type: "PEM", KeyPassword: "secret1"}
		content, _ := s.Bytes(nil)
		if got, err := s.Read(content); err != nil || got.Certificate == nil || len(got.Certificate.Certificate) != 2 {
			t.Errorf("lines joined by %q: %v, want a key with two certificates", separator, err)
		}
	}
}

// TestDamagedStores cuts stores short, and changes single bytes.
func TestDamagedStores(t *testing.T) {
	for _, file := range []string{"server.pem", "encrypted.pem", "encrypted-pbe-sha1.pem", "openssl.p12", "both-legacy.p12", "trust.p12", "server.jks", "trust.jks"} {
		content, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		s := Source{Location: file, Password: "secret1", KeyPassword: "secret2"}
		for i := 0; i < len(content); i += 97 {
			s.Read(content[:i])
			damaged := append([]byte(nil), content...)
			damaged[i] ^= 0x40
			s.Read(damaged)
		}
	}
}
