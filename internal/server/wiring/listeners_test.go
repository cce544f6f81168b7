package wiring_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
)

// identity is a self-signed certificate with its key, as PEM and in a file. It serves as a key store and as a trust store.
type identity struct {
	tls.Certificate
	chain, key, file string
}

func newIdentity(t *testing.T, name string, hosts ...string) identity {
	t.Helper()
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: hosts,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, _ := x509.MarshalPKCS8PrivateKey(key)
	id := identity{file: filepath.Join(t.TempDir(), name+".pem"),
		chain: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), key: string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))}
	if err == nil {
		id.Certificate, err = tls.X509KeyPair([]byte(id.chain), []byte(id.key))
	}
	if err != nil {
		t.Fatal(err)
	}
	id.writeTo(t, id.file)
	return id
}

func (id identity) writeTo(t *testing.T, file string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(id.key+id.chain), 0o600); err != nil {
		t.Fatal(err)
	}
}

// rotating is a broker with a plaintext listener for the administrator, and a listener OUT that requires client certificates.
type rotating struct {
	t     *testing.T
	b     *millrace.Broker
	admin *kadm.Client
}

const outPrefix = "listener.name.out."

func rotatingOptions(t *testing.T, server, client identity) millrace.Options {
	return millrace.Options{Dir: t.TempDir(), Properties: map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0,OUT://127.0.0.1:0", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OUT:SSL",
		"ssl.keystore.location": server.file, "ssl.truststore.location": client.file, "ssl.client.auth": "required",
	}}
}

func startRotating(t *testing.T, o millrace.Options) *rotating {
	t.Helper()
	b, err := millrace.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return &rotating{t, b, kadm.NewClient(cl)}
}

// alter sets each NAME=VALUE and deletes each NAME, and returns the error message.
func (r *rotating) alter(brokers []int32, changes ...string) string {
	r.t.Helper()
	var configs []kadm.AlterConfig
	for _, change := range changes {
		name, value, set := strings.Cut(change, "=")
		c := kadm.AlterConfig{Name: name, Value: &value}
		if !set {
			c.Op = kadm.DeleteConfig
		}
		configs = append(configs, c)
	}
	responses, err := r.admin.AlterBrokerConfigs(r.t.Context(), configs, brokers...)
	if err != nil {
		r.t.Fatal(err)
	}
	if responses[0].Err != nil {
		return responses[0].Err.Error() + responses[0].ErrMessage
	}
	return ""
}

func (r *rotating) mustAlter(changes ...string) {
	r.t.Helper()
	if message := r.alter([]int32{1}, changes...); message != "" {
		r.t.Fatalf("%.80q: %s", changes, message)
	}
}

// expect checks that the listener presents the server's certificate, and accepts only the first of the clients.
func (r *rotating) expect(when string, server identity, clients ...identity) {
	r.t.Helper()
	for i, client := range clients {
		c, err := tls.Dial("tcp", r.b.Node().Listeners()[1].Listen, &tls.Config{InsecureSkipVerify: true,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &client.Certificate, nil }})
		if err != nil {
			r.t.Fatalf("%s: %v", when, err)
		}
		if !c.ConnectionState().PeerCertificates[0].Equal(server.Leaf) {
			r.t.Errorf("%s: the listener presents another certificate than that of %s", when, server.file)
		}
		c.Write([]byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0}) // ApiVersions
		if _, err = io.ReadFull(c, make([]byte, 4)); (err == nil) != (i == 0) {
			r.t.Errorf("%s: the client %s got %v, want it accepted: %v", when, client.Leaf.Subject, err, i == 0)
		}
		c.Close()
	}
}

func TestStoresRotate(t *testing.T) {
	first, second, third := newIdentity(t, "broker", "a"), newIdentity(t, "broker", "a", "b"), newIdentity(t, "broker", "b", "a")
	alice, bob := newIdentity(t, "alice"), newIdentity(t, "bob")
	o := rotatingOptions(t, first, alice)
	o.Properties[outPrefix+"ssl.allow.san.changes"] = "true"
	r := startRotating(t, o)
	r.expect("at the start", first, alice, bob)
	r.mustAlter(outPrefix + "ssl.truststore.location=" + bob.file)
	r.expect("with a new trust store", first, bob, alice)
	r.mustAlter(outPrefix + "ssl.keystore.location=" + second.file)
	r.expect("with a new key store", second, bob, alice)
	third.writeTo(t, second.file)
	r.mustAlter(outPrefix + "ssl.keystore.location=" + second.file)
	r.expect("with the same location set again", third, bob, alice)
	r.mustAlter(outPrefix+"ssl.keystore.location", outPrefix+"ssl.truststore.location")
	r.expect("with the dynamic configs deleted", first, alice, bob)
	r.mustAlter(outPrefix+"ssl.keystore.location=", outPrefix+"ssl.keystore.key="+second.key, outPrefix+"ssl.keystore.certificate.chain="+second.chain,
		outPrefix+"ssl.truststore.location="+bob.file)
	r.expect("with inline PEM", second, bob, alice)

	described, err := r.admin.DescribeBrokerConfigs(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	for _, c := range described[0].Configs {
		values[c.Key] = c.MaybeValue()
	}
	if key, location := values[outPrefix+"ssl.keystore.key"], values[outPrefix+"ssl.truststore.location"]; key != "" || location != bob.file {
		t.Errorf("described: key %q and location %q, want no key and %s", key, location, bob.file)
	}

	r.b.Close()
	os.Remove(first.file)
	r = startRotating(t, o)
	r.expect("after a restart without the static key store", second, bob, alice)
	r.b.Close()
	os.Remove(bob.file)
	if _, err := millrace.Start(t.Context(), o); !errors.Is(err, millrace.ErrConfig) {
		t.Fatalf("a start with no usable stores: got %v, want %v", err, millrace.ErrConfig)
	}
	first.writeTo(t, first.file)
	startRotating(t, o).expect("after a restart without the dynamic trust store", first, alice, bob)
}

func TestDynamicSecurityConfigsAreRefused(t *testing.T) {
	server, alice := newIdentity(t, "broker", "a"), newIdentity(t, "alice")
	r := startRotating(t, rotatingOptions(t, server, alice))
	for change, want := range map[string]string{
		outPrefix + "ssl.truststore.location=" + alice.file + ".missing":          "no such file",
		outPrefix + "ssl.truststore.location=" + t.TempDir():                      "not a regular file",
		outPrefix + "ssl.truststore.type=JKS":                                     "is PEM",
		outPrefix + "ssl.keystore.location=" + newIdentity(t, "other", "a").file:  "ssl.allow.dn.changes",
		outPrefix + "ssl.keystore.location=" + newIdentity(t, "broker", "b").file: "ssl.allow.san.changes",
		"listener.name.plaintext.ssl.truststore.location=" + alice.file:           "no TLS listener",
		"listener.name.OUT.ssl.truststore.location=" + alice.file:                 "no TLS listener",
		"ssl.truststore.location=" + alice.file:                                   "dynamically",
		outPrefix + "ssl.client.auth=none":                                        "dynamically",
		outPrefix + "sasl.enabled.mechanisms=PLAIN":                               "dynamically",
		outPrefix + "plain.sasl.jaas.config=x":                                    "dynamically",
		outPrefix + "max.connections=1":                                           "dynamically",
		"plain.sasl.jaas.config=x":                                                "dynamically",
		"principal.builder.class=a.B":                                             "dynamically",
		"super.users=User:alice":                                                  "dynamically",
		"allow.everyone.if.no.acl.found=true":                                     "dynamically",
		"authorizer.class.name=":                                                  "dynamically",
		"ssl.protocol=TLSv1.3":                                                    "dynamically",
	} {
		name, _, _ := strings.Cut(change, "=")
		if got := r.alter([]int32{1}, change); !strings.Contains(got, want) || !strings.Contains(got, name) {
			t.Errorf("%s: got %q, want an error with its name and %q", change, got, want)
		}
	}
	if got := r.alter(nil, outPrefix+"ssl.truststore.location="+alice.file); !strings.Contains(got, "all brokers") {
		t.Errorf("as a cluster default: got %q, want it refused", got)
	}
	r.expect("after refused changes", server, alice)
}

// TestEmptySubjectIsNotAnonymous has a trusted certificate without a subject, which no mapping rule matches.
func TestEmptySubjectIsNotAnonymous(t *testing.T) {
	server, alice, nameless := newIdentity(t, "broker"), newIdentity(t, "alice"), newIdentity(t, "", "a")
	o := rotatingOptions(t, server, alice)
	o.Properties["ssl.truststore.location"], o.Properties["ssl.truststore.certificates"] = "", alice.chain+nameless.chain
	o.Properties["ssl.principal.mapping.rules"] = "RULE:^CN=(?<user>.*)$/${user}/"
	r := startRotating(t, o)
	r.expect("with a rule for common names", server, alice, nameless)
	r.b.Close()
	delete(o.Properties, "ssl.principal.mapping.rules")
	startRotating(t, o).expect("with the default rule", server, nameless)
}

func TestReloadedTrustStoreMustNotHaveThePeerCA(t *testing.T) {
	if testing.Short() {
		t.Skip("waits twice for the listener to read its files again")
	}
	t.Parallel()
	const reloadInterval = 10 * time.Second
	server, alice, peer := newIdentity(t, "broker"), newIdentity(t, "alice"), newIdentity(t, "node-1")
	o := rotatingOptions(t, server, alice)
	o.Certificates = millrace.Certificates{Certificate: peer.file, Key: peer.file, Authority: peer.file}
	r := startRotating(t, o)
	peer.writeTo(t, alice.file)
	time.Sleep(reloadInterval)
	r.expect("with the peer CA written to the trust store", server, alice, peer)
	newIdentity(t, "node-1").writeTo(t, peer.file)
	time.Sleep(reloadInterval)
	r.expect("after the peers have changed to another CA", server, peer, alice)
}
