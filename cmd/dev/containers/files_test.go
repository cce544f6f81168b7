//go:build linux

package containers

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"software.sslmate.com/src/go-pkcs12"
)

func (p *project) wantData(volume, dir string) {
	p.t.Helper()
	if meta := filepath.Join(p.volume(volume), dir, "meta"); !exists(meta) {
		p.t.Errorf("got no %s, want the data on that volume", meta)
	}
}

func byPlain(user, password string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())
}

func byScram(user, password string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
}

// testCertificate returns a certificate for 127.0.0.1, its key, and the option that makes a client trust it.
func testCertificate() (*x509.Certificate, any, kgo.Opt) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	return server.Certificate(), server.TLS.Certificates[0].PrivateKey, kgo.DialTLSConfig(&tls.Config{RootCAs: roots})
}

func TestPlain(t *testing.T) {
	p := load(t, "plain.yaml")
	p.up()
	client := connect(t, "localhost:9092")
	client.wantBrokers("1@localhost:9092")
	p.wantDurable(client)
	client.wantTopic(topic, 3, 1)
	p.wantData("kafka", "logs")
}

func TestTwoListeners(t *testing.T) {
	p := load(t, "two-listeners.yaml")
	p.up()
	client := connect(t, "localhost:9092")
	client.wantBrokers("1@localhost:9092")
	p.wantDurable(client)
	p.wantData("kafka", "")
	wantText(t, p.client("cluster describe -b kafka:29092"), "kafka:29092", "c2hvcC1kZXZlbG9wbWVudC")
	wantText(t, p.client("consume orders --from-beginning --count 1 --json -b kafka:29092"), "00000000")
	wantText(t, p.running["kafka"].log(), "KAFKA_JMX_PORT", "KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE")
	report, _ := p.running["kafka"].exec("millrace", "start", "--container", "--print-config")
	wantText(t, report, "the volume at /var/lib/kafka/data", "KAFKA_ADVERTISED_LISTENERS", "not used: KAFKA_JMX_PORT")
}

func TestSASLFromAJAASFile(t *testing.T) {
	p := load(t, "sasl.yaml")
	p.up()
	p.wantDurable(connect(t, "localhost:9094", byPlain("shop", "shop//secret}")))
	connect(t, "localhost:9094").wantRefused()
	connect(t, "localhost:9094", byPlain("shop", "wrong")).wantRefused()
	connect(t, "localhost:9094", byPlain("former", "former-secret")).wantRefused()
}

func TestBitnamiWithSASL(t *testing.T) {
	p := load(t, "bitnami-sasl.yaml")
	p.up()
	p.wantDurable(connect(t, "localhost:9094", byScram("shop", "shop-secret")))
	p.wantData("kafka", "kafka/data")
	connect(t, "localhost:9094", byPlain("billing", "billing-secret")).wantBrokers("0@localhost:9094")
	connect(t, "localhost:9094", byPlain("user", "bitnami")).wantRefused()
	wantText(t, p.client("cluster describe -b kafka:9092"), "queue-host:9092")

	p.down()
	p.Services["kafka"].Environment["KAFKA_CLIENT_PASSWORDS"] = "changed-secret,billing-secret"
	p.up()
	connect(t, "localhost:9094", byPlain("shop", "changed-secret")).wantBrokers("0@localhost:9094")
	connect(t, "localhost:9094", byPlain("shop", "shop-secret")).wantRefused()
	connect(t, "localhost:9094", byScram("shop", "shop-secret")).wantRefused()
}

func TestTLS(t *testing.T) {
	p := load(t, "tls.yaml")
	certificate, key, overTLS := testCertificate()
	store, err := pkcs12.Modern.Encode(key, certificate, nil, "store-secret")
	noError(t, err)
	noError(t, os.WriteFile(filepath.Join(p.files, "secrets", "broker.p12"), store, 0o644))
	noError(t, os.WriteFile(filepath.Join(p.files, "secrets", "password"), []byte("store-secret\n"), 0o644))
	p.up()
	p.wantDurable(connect(t, "127.0.0.1:9093", overTLS))
	connect(t, "127.0.0.1:9093").wantRefused()
}

func TestBitnamiWithPEMFiles(t *testing.T) {
	p := newProject(t, composeFile{Services: map[string]*service{"kafka": {
		Image: "millrace", Ports: []string{"9093:9093"}, Volumes: []string{"./secrets:/opt/bitnami/kafka/config/certs:ro"},
		Environment: variables{
			"KAFKA_CFG_LISTENERS": "SASL_SSL://:9093", "KAFKA_CFG_ADVERTISED_LISTENERS": "SASL_SSL://127.0.0.1:9093", "KAFKA_TLS_TYPE": "PEM",
			"KAFKA_CLIENT_USERS": "shop", "KAFKA_CLIENT_PASSWORDS": "shop-secret",
		},
	}}})
	certificate, key, overTLS := testCertificate()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	noError(t, err)
	for name, block := range map[string]*pem.Block{"kafka.keystore.key": {Type: "PRIVATE KEY", Bytes: der}, "kafka.keystore.pem": {Type: "CERTIFICATE", Bytes: certificate.Raw}} {
		noError(t, os.WriteFile(filepath.Join(p.files, "secrets", name), pem.EncodeToMemory(block), 0o644))
	}
	p.up()
	p.wantDurable(connect(t, "127.0.0.1:9093", overTLS, byScram("shop", "shop-secret")))
	connect(t, "127.0.0.1:9093", overTLS).wantRefused()
}

func TestZooKeeperAndOneBroker(t *testing.T) {
	p := load(t, "zookeeper.yaml")
	p.up()
	client := connect(t, "localhost:29092")
	client.wantTopic(topic, 4, 1)
	wantText(t, p.client("topic describe prices -b kafka:9092"), "cleanup.policy=compact")
	p.wantDurable(client)
	wantText(t, p.running["kafka"].log(), "overridden by MILLRACE_ZOOKEEPER_CONNECT")
}

func TestMountedProperties(t *testing.T) {
	p := load(t, "mounted-properties.yaml")
	p.up()
	client := connect(t, "localhost:9092")
	client.wantBrokers("7@localhost:9092")
	p.wantDurable(client)
	client.wantTopic(topic, 5, 1)
	p.wantData("kafka", "data")
}

func TestThreeBrokers(t *testing.T) {
	p := load(t, "three-brokers.yaml")
	p.up()
	client := connect(t, "localhost:19092")
	client.wantBrokers("1@localhost:19092", "2@localhost:29092", "3@localhost:39092")
	client.wantTopic(topic, 6, 3)
	p.wantDurable(client)
	wantText(t, p.client("cluster health --wait --timeout 5m -b kafka-2:9092"), "3 brokers up")
	wantText(t, p.running["kafka-1"].log(), "brokers do not authenticate each other")

	noError(t, command("runc", "kill", p.running["kafka-3"].id, "KILL"))
	p.running["kafka-3"].wait()
	client.write(100, 100)
	p.running["kafka-3"] = p.start("kafka-3", p.Services["kafka-3"])
	p.running["kafka-3"].awaitHealthy()
	client.wantAll()
}

func TestThreeBrokersOfBitnamiWithSASL(t *testing.T) {
	p := load(t, "bitnami-three-brokers.yaml")
	p.up()
	client := connect(t, "localhost:19094", byScram("shop", "shop-secret"))
	client.wantBrokers("0@localhost:19094", "1@localhost:29094", "2@localhost:39094")
	p.wantDurable(client)
	wantText(t, p.client("cluster health --wait --timeout 5m -b kafka-0:9092"), "3 brokers up")
	wantText(t, p.client("cluster describe -b kafka-0:9092"), "kafka-1:9092", "kafka-2:9092")
	if log := p.running["kafka-0"].log(); strings.Contains(log, "do not authenticate each other") {
		t.Errorf("got:\n%s\nwant a secret from the controller's password", log)
	}
}

func TestDedicatedControllerStopsWithARemedy(t *testing.T) {
	p := load(t, "dedicated-controller.yaml")
	for _, name := range p.brokers() {
		p.wantFailure(name, "process.roles=broker,controller", "KAFKA_CONTROLLER_QUORUM_VOTERS")
	}
}

func (p *project) wantFailure(name string, parts ...string) {
	p.t.Helper()
	c := p.start(name, p.Services[name])
	if c.wait() == 0 {
		p.t.Errorf("%s: got exit code 0, want a failure", name)
	}
	wantText(p.t, c.log(), parts...)
}

func TestExampleOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/deploy/containers.md")
	noError(t, err)
	_, example, _ := strings.Cut(string(page), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	name := filepath.Join(t.TempDir(), "compose.yaml")
	noError(t, os.WriteFile(name, []byte(example), 0o644))
	p := newProject(t, readCompose(t, name))
	p.up()
	client := connect(t, "localhost:9092")
	client.wantTopic(topic, 3, 1)
	p.wantDurable(client)
	p.wantData("kafka", "")
}

func TestComposeFileOfTheManual(t *testing.T) {
	p := newProject(t, readCompose(t, "../../../docs/deploy/compose.yaml"))
	noError(t, os.WriteFile(filepath.Join(p.files, "secret"), []byte("a secret of this test\n"), 0o644))
	p.up()
	client := connect(t, "localhost:19092")
	client.wantBrokers("1@localhost:19092", "2@localhost:19093", "3@localhost:19094")
	p.wantDurable(client)
}
