//go:build unix

package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/auth/authority"
	"millrace/internal/client/clientconfig"
)

const rotationPage = "docs/rotation.md"

// clusterWithSecret starts three brokers that share /etc/millrace/secret, with the topic orders.
func clusterWithSecret(t *testing.T) *procedure {
	p := newProcedure(t)
	p.sh("echo the first secret >first; for id in 1 2 3; do scp first broker$id:/etc/millrace/secret; done")
	p.cluster(3, "--secret-file /etc/millrace/secret")
	p.sh("millrace topic create orders --partitions 3")
	return p
}

func (p *procedure) put(name string, text []byte) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, name), text, 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// lastStart returns what a broker has logged since its last start.
func (p *procedure) lastStart(host string) string {
	p.t.Helper()
	text, err := os.ReadFile(p.path(host, "journal"))
	if err != nil {
		p.t.Fatal(err)
	}
	starts := strings.Split(string(text), "exit code ")
	return starts[len(starts)-1]
}

// wantLogged waits for a text in the log of a broker's last start.
func (p *procedure) wantLogged(host, text string) {
	p.t.Helper()
	eventually(p.t, host+" logs "+text, func() bool { return strings.Contains(p.lastStart(host), text) })
}

func httpText(t *testing.T, url string) string {
	t.Helper()
	r, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestProcedurePeerSecretAndTLS(t *testing.T) {
	t.Parallel()
	p := clusterWithSecret(t)
	w := p.produce("orders")

	steps := p.blocks(rotationPage, "Rotating the peer secret", 2)
	p.run(steps[0])
	p.wantLogged("broker1", "remove --previous-secret-file")
	p.run(steps[1])
	p.wantLogged("broker3", "listening on")
	p.sh("scp first broker3:/etc/millrace/secret; ssh broker3 systemctl restart millrace")
	p.wantLogged("broker1", "the cluster secrets of the two nodes differ")
	p.sh("scp secret broker3:/etc/millrace/secret; ssh broker3 systemctl restart millrace; millrace cluster health --wait --timeout 2m")

	now := time.Now()
	ca, _, err := authority.New("brokers", now, now.AddDate(1, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	p.put("authority.pem", ca.PEM)
	for _, name := range []string{"node-1", "node-2", "node-3"} {
		pair, err := ca.Issue(authority.Request{Name: name, Hosts: []string{name}, From: now.Add(-time.Hour), To: now.Add(24 * time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		p.put(name+".pem", pair.Certificate)
		p.put(name+".key", pair.Key)
	}
	p.follow(rotationPage, "Introducing inter-broker TLS")
	w.verify()

	p.wantLogged("broker3", "metrics at ")
	p.wantLogged("broker3", "peer certificate expires soon")
	web := regexp.MustCompile(`metrics at http://(\S+)/metrics`).FindStringSubmatch(p.lastStart("broker3"))[1]
	if got, want := readyz(t, web), "the peer certificate is valid until "+now.Add(24*time.Hour).UTC().Format(time.DateTime); !strings.Contains(got, want) {
		t.Errorf("/readyz has\n%swant %q", got, want)
	}
	if got, want := httpText(t, "http://"+web+"/metrics"), `millrace_certificate_end_seconds{listener="peer"}`; !strings.Contains(got, want) {
		t.Errorf("the metrics lack %s", want)
	}
	p.sh("ssh broker3 'sed -i /^MILLRACE_PEER_/d /etc/millrace/environment; systemctl restart millrace'")
	p.wantLogged("broker1", "first record does not look like a TLS handshake")
}

// TestIntroducingPeerSecret forms a cluster from a broker that has no secret and two that are in the middle of getting one.
func TestIntroducingPeerSecret(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.sh(`for id in 1 2; do
		ssh broker$id 'cd /etc/millrace; echo a new secret >secret
			echo MILLRACE_SECRET_FILE=/etc/millrace/secret >environment; echo MILLRACE_PREVIOUS_SECRET_FILE=none >>environment'
	done`)
	p.cluster(3, "")
	for flags, want := range map[string]string{
		"--previous-secret-file none":                                         "requires --secret-file",
		"--secret-file s --previous-secret-file empty":                        "--previous-secret-file: secret file empty: 0 bytes is too short",
		"--secret-file s --previous-secret-file s":                            "hold the same secret",
		"--peer-allow-plaintext":                                              "requires peer certificates",
		"--secret-file s --previous-secret-file none --peer-listen 0.0.0.0:0": "would admit any host",
		"--previous-secret-file s --peer-listen 0.0.0.0:0 --peers 1@127.0.0.1:9,2@127.0.0.1:10,3@127.0.0.1:11": "neither a secret nor a certificate",
	} {
		if out, err := p.try("echo a new secret >s; : >empty; millrace start --listen 127.0.0.1:0 " + flags); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v and %q, want a refusal with %q", flags, err, out, want)
		}
	}
}

// as returns the options of a client with a user's current file.
func (p *procedure) as(user string) []kgo.Opt {
	p.t.Helper()
	c, err := clientconfig.Load(filepath.Join(p.dir, "secure", "clients", user+".java.properties"))
	if err != nil {
		p.t.Fatal(err)
	}
	return append(c.Options(time.Minute), kgo.SeedBrokers(c.Brokers...))
}

// TestProcedureSecureCluster secures an open cluster, rotates all that it then has, and recovers its admin password.
func TestProcedureSecureCluster(t *testing.T) {
	t.Parallel()
	p := clusterWithSecret(t)
	for _, port := range []int{9092, 9093} { // the loops compute addresses, so the shell must look them up
		var table []string
		for id := 1; id <= 3; id++ {
			table = append(table, p.address(fmt.Sprintf("broker%d:%d", id, port)))
		}
		p.replace(fmt.Sprint("broker$id:", port), "$(echo "+strings.Join(table, ",")+" | cut -d, -f$id)")
	}
	open := p.produce("orders")
	steps := p.blocks(rotationPage, "Securing a running cluster", 5)
	for _, step := range steps[:4] {
		p.run(step)
	}
	shop := p.produce("orders", p.as("shop")...)
	open.verify()
	p.run(steps[4])
	if c, err := net.Dial("tcp", p.address("broker1:9092")); err == nil {
		c.Close()
		t.Error("the plaintext port is open, want it closed")
	}
	if out, err := p.try("millrace topic create other --client-config secure/clients/shop.java.properties"); err == nil {
		t.Errorf("shop got %q without an ACL, want a refusal", out)
	}

	p.follow(rotationPage, "Renewing certificates")
	p.sh("cp secure/clients/admin.java.properties old.properties; cp secure/node-3/peer.pem old-peer.pem")
	steps = p.blocks(rotationPage, "Rotating the CAs", 3)
	p.run(steps[0])
	updated := p.produce("orders", p.as("shop")...)
	shop.advance(3)
	shop.stop()
	p.run(steps[1])
	p.run(steps[2])
	p.checkRotated()

	p.sh("rm secure/clients/admin.*")
	p.address("127.0.0.1:9095")
	out := p.follow("docs/authentication.md", "The admin password is lost")
	password := regexp.MustCompile(`\b[A-Z2-7]{26}\b`).FindString(out)
	p.sh(`sed -E 's/username="shop" password="[^"]*"/username="admin" password="` + password + `"/' secure/clients/shop.java.properties >"$MILLRACE_CLIENT_CONFIG"
		millrace cluster health --wait --timeout 2m; millrace acl allow shop consume orders --group checks`)
	if c, err := net.Dial("tcp", p.address("127.0.0.1:9095")); err == nil {
		c.Close()
		t.Error("the temporary listener is open, want it closed")
	}
	updated.verify()
	for _, earlier := range []*producer{open, shop} {
		lost := earlier.missing(p.as("admin")...)
		if _, err := earlier.acknowledged(); err != nil || len(lost) > 0 {
			t.Errorf("an earlier producer has lost %d records and failed with %v, want neither", len(lost), err)
		}
	}
}

// checkRotated checks that the added host name has survived the rotation, and that nothing from the old CAs is accepted.
func (p *procedure) checkRotated() {
	p.t.Helper()
	c, err := clientconfig.Load(filepath.Join(p.dir, "secure", "clients", "admin.java.properties"))
	if err != nil {
		p.t.Fatal(err)
	}
	conn, err := tls.Dial("tcp", c.Brokers[0], &tls.Config{RootCAs: c.TLS.RootCAs, ServerName: "kafka.example"})
	if err != nil {
		p.t.Fatalf("TLS under the added name: got %v, want a connection", err)
	}
	conn.Close()
	if out, err := p.try("millrace topic list --client-config old.properties"); err == nil || !strings.Contains(out, "not signed by a trusted CA") {
		p.t.Errorf("with the old CA: got %v and %q, want an untrusted certificate", err, out)
	}
	p.sh("scp old-peer.pem broker3:/etc/millrace/secure/peer.pem; ssh broker3 systemctl restart millrace")
	eventually(p.t, "broker 3 is refused", func() bool {
		out, _ := p.try("ssh broker3 tail -5 journal")
		return strings.Contains(out, "tls: unknown certificate authority") || strings.Contains(out, "tls: certificate required")
	})
	// The broker picks up the right certificate without a restart.
	p.sh("scp secure/node-3/peer.pem broker3:/etc/millrace/secure/peer.pem; millrace cluster health --wait --timeout 2m")
}
