package clientconfig

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"millrace/internal/auth/authority"
)

const scramJAAS = `org.apache.kafka.common.security.scram.ScramLoginModule required username="bob" password="b\"ob";`

// TestFiles reads the same properties as different editors save them, and as librdkafka names them.
func TestFiles(t *testing.T) {
	text := "bootstrap.servers=a:1, b:2\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=" + strings.ReplaceAll(scramJAAS, `\`, `\\`) + "\nacks=all\n"
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	for name, raw := range map[string][]byte{
		"plain":      []byte(text),
		"marked":     []byte("\xef\xbb\xbf" + text),
		"windows":    []byte(strings.ReplaceAll(text, "\n", "\r\n")),
		"utf-16":     wide,
		"librdkafka": []byte("metadata.broker.list=a:1,b:2\nsecurity.protocol=sasl_plaintext\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=bob\nsasl.password=b\"ob\n"),
	} {
		file := filepath.Join(t.TempDir(), "client.properties")
		if err := os.WriteFile(file, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(file)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if !slices.Equal(c.Brokers, []string{"a:1", "b:2"}) || c.Protocol != "SASL_PLAINTEXT" || c.Name != "SCRAM-SHA-512" || c.User != "bob" || c.TLS != nil || c.Mechanism.Name() != c.Name {
			t.Errorf("%s: %+v", name, c)
		}
		if _, first, err := c.Mechanism.Authenticate(t.Context(), ""); err != nil || !strings.HasPrefix(string(first), "n,,n=bob,r=") {
			t.Errorf("%s: first message %q, %v", name, first, err)
		}
	}
}

func TestWrongSettings(t *testing.T) {
	for text, words := range map[string]string{
		"security.protocol=TLS":                                     "PLAINTEXT, SSL",
		"security.protocl=SSL":                                      "did you mean security.protocol?",
		"sasl.mechanism=PLAIN":                                      "no security.protocol",
		"security.protocol=SASL_SSL":                                "sasl.mechanism is missing",
		"security.protocol=SASL_SSL sasl.mechanism=GSSAPI":          "SCRAM-SHA-512",
		"security.protocol=SASL_SSL sasl.mechanism=PLAIN":           "its username is missing",
		"security.protocol=SSL ssl.truststore.certificates=nothing": "expected PEM, PKCS12",
		"security.protocol=SSL ssl.enabled.protocols=TLSv1.1":       "TLSv1.3",
		"security.protocol=SSL ssl.keystore.key=x":                  "expected PEM",
		"security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN sasl.jaas.config=a.ScramLoginModule|required;": "PlainLoginModule",
		"security.protocol=SASL_PLAINTEXT sasl.mechanism=OAUTHBEARER":                                         "token.endpoint.url",
		"security.protocol=SSL enable.ssl.certificate.verification=false":                                     "impersonate",
	} {
		p := map[string]string{}
		for f := range strings.FieldsSeq(text) {
			name, value, _ := strings.Cut(f, "=")
			p[name] = strings.ReplaceAll(value, "|", " ")
		}
		if c, err := Parse(p); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %+v, %v; want %q", text, c, err, words)
		}
	}
}

// TestTLS connects to a server with a certificate, and shows one. The authority stands in one line, as in Kafka's own examples.
func TestTLS(t *testing.T) {
	now := time.Now()
	signer, ca, err := authority.New("test", now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	issue := func(r authority.Request) authority.Pair {
		r.From, r.To = now.Add(-time.Minute), now.Add(time.Hour)
		p, err := signer.Issue(r)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	server, bob := issue(authority.Request{Name: "broker", Hosts: []string{"broker.example"}}), issue(authority.Request{Name: "bob"})
	own, err := tls.X509KeyPair(server.Certificate, server.Key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAnyClientCert})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	names := make(chan string, 9)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if s := c.(*tls.Conn); s.Handshake() == nil {
				names <- s.ConnectionState().PeerCertificates[0].Subject.CommonName
			}
			c.Close()
		}
	}()
	p := map[string]string{
		"security.protocol": "SSL", "ssl.truststore.certificates": strings.ReplaceAll(string(ca.Certificate), "\n", " "),
		"ssl.keystore.key": string(bob.Key), "ssl.keystore.certificate.chain": string(bob.Certificate),
	}
	dial := func() error {
		c, err := Parse(p)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := c.dialer(5*time.Second)(t.Context(), "tcp", l.Addr().String())
		if err == nil {
			conn.Close()
		}
		return err
	}
	if err := dial(); err == nil || !strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("a certificate for another host: %v", err)
	}
	p["ssl.endpoint.identification.algorithm"] = ""
	if err := dial(); err != nil {
		t.Errorf("any host: %v", err)
	} else if name := <-names; name != "bob" {
		t.Errorf("the server sees %s", name)
	}
	_, other, err := authority.New("test", now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	p["ssl.truststore.certificates"] = string(other.Certificate)
	if err := dial(); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("another authority: %v", err)
	}
}

// TestJavaStores reads what keytool writes, which users of Kafka have.
func TestJavaStores(t *testing.T) {
	const stores = "../../../node/host/keystore/testdata/"
	for _, file := range []string{"trust.jks", "trust.p12"} {
		p := map[string]string{"security.protocol": "SSL", "ssl.truststore.location": stores + file, "ssl.truststore.password": "secret1"}
		if c, err := Parse(p); err != nil || c.TLS.RootCAs == nil {
			t.Errorf("%s: %v", file, err)
		}
		p["ssl.truststore.password"] = "wrong"
		if _, err := Parse(p); err == nil || !strings.Contains(err.Error(), "password") {
			t.Errorf("%s with a wrong password: %v", file, err)
		}
	}
}

// TestTokens come from a server that wants the client's credentials, and from a file.
func TestTokens(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if id != "me" || secret != "it%27s" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "logs" {
			w.WriteHeader(http.StatusUnauthorized)
			w.Write([]byte(`{"error":"invalid_client"}`)) //nolint:errcheck // the client sees it
			return
		}
		w.Write([]byte(`{"access_token":"from-server"}`)) //nolint:errcheck // the client sees it
	}))
	defer s.Close()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("from-file\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := map[string]string{
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.scope": "logs",
		"sasl.oauthbearer.client.credentials.client.id": "me", "sasl.oauthbearer.client.credentials.client.secret": "it's",
	}
	first := func(url string) (string, error) {
		p["sasl.oauthbearer.token.endpoint.url"] = url
		c, err := Parse(p)
		if err != nil {
			t.Fatal(err)
		}
		_, text, err := c.Mechanism.Authenticate(context.Background(), "")
		return string(text), err
	}
	for url, want := range map[string]string{s.URL: "from-server", "file://" + file: "from-file"} {
		if got, err := first(url); err != nil || !strings.Contains(got, "auth=Bearer "+want+"\x01") {
			t.Errorf("%s: %q, %v", url, got, err)
		}
	}
	p["sasl.oauthbearer.client.credentials.client.secret"] = "wrong"
	if _, err := first(s.URL); err == nil || !strings.Contains(err.Error(), "invalid_client") || strings.Contains(err.Error(), "wrong") {
		t.Errorf("a wrong secret: %v", err)
	}
}
