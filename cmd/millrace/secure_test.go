package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/securecmd"
	"millrace/internal/auth/authority"
	"millrace/internal/client/clientconfig"
	"millrace/internal/system/textfile"
	"millrace/net/ports"
	"millrace/node/config"
	"millrace/node/login"
)

// madeSecure makes the files of a cluster.
func madeSecure(t *testing.T, args ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "secure")
	if r := millrace("", append([]string{"secure", "init", "--dir", dir}, args...)...); r.code != cli.ExitOK {
		t.Fatalf("%+v", r)
	}
	return dir
}

// hasFileModes is false on Windows, whose ACLs the tests of internal/system/osfile check.
const hasFileModes = runtime.GOOS != "windows"

// TestSecureInit makes files that fit together, and that nobody else can read.
func TestSecureInit(t *testing.T) {
	dir := madeSecure(t, "--nodes", "1@a.example,2@b.example:9000,3@10.0.0.3", "--hosts", "kafka.example", "--admin", `ro"ot`)
	files := 0
	err := filepath.Walk(dir, func(name string, info os.FileInfo, err error) error {
		if err == nil && hasFileModes && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		if err == nil && !info.IsDir() {
			files++
		}
		return err
	})
	if err != nil || files != 1+2+3*5+4 {
		t.Errorf("%d files, %v", files, err)
	}
	node := filepath.Join(dir, "node-2")
	text, err := textfile.Load(filepath.Join(node, securecmd.PropertiesFile))
	if err != nil {
		t.Fatal(err)
	}
	p, err := config.ParseProperties(text)
	if err != nil || p["node.id"] != "2" || p["advertised.listeners"] != "CLIENTS://b.example:9000" || p["super.users"] != `User:ro"ot` ||
		p["controller.quorum.voters"] != "1@a.example:9192,2@b.example:9100,3@10.0.0.3:9192" {
		t.Errorf("properties %v, %v", p, err)
	}
	var signers [2]*x509.CertPool
	for i, name := range []string{"brokers", "clients"} {
		pem, err := os.ReadFile(filepath.Join(dir, "authorities", name+".pem"))
		if err != nil {
			t.Fatal(err)
		}
		signers[i] = x509.NewCertPool()
		signers[i].AppendCertsFromPEM(pem)
	}
	for file, hosts := range map[string]string{securecmd.ServerFile: "kafka.example b.example", securecmd.PeerFile: "node-2"} {
		pair, err := tls.LoadX509KeyPair(filepath.Join(node, file), filepath.Join(node, file))
		if err != nil {
			t.Fatal(err)
		}
		own, other := signers[1], signers[0]
		if file == securecmd.PeerFile {
			own, other = other, own
		}
		for host := range strings.FieldsSeq(hosts) {
			if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: own, DNSName: host}); err != nil {
				t.Errorf("%s for %s: %v", file, host, err)
			}
		}
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: other}); err == nil {
			t.Errorf("%s is believed by the other authority", file)
		}
	}
	checkFirstUser(t, dir, `ro"ot`, filepath.Join(node, securecmd.UsersFile))
	millrace("", "secure", "init", "--dir", dir).wantError(t, cli.ExitExists, "secure renew")
	for _, nodes := range []string{"1", "x@a", "1@a,1@b,2@c", "1@a,2@b", "1@a:99999", "1@"} {
		millrace("", "secure", "init", "--dir", dir+"-2", "--nodes", nodes).wantError(t, cli.ExitUsage, "--nodes")
	}
}

// checkFirstUser sees that the password in the client's files passes the check in the broker's, which does not hold it.
func checkFirstUser(t *testing.T, dir, name, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	all, err := securecmd.ParseUsers(text)
	if err != nil || len(all) != 1 || all[0].Name != name || len(all[0].Credentials) != 2 {
		t.Fatalf("%+v, %v", all, err)
	}
	raw, err := os.ReadFile(filepath.Join(dir, "clients", name+".librdkafka.properties"))
	if err != nil {
		t.Fatal(err)
	}
	_, password, _ := strings.Cut(string(raw), "sasl.password=")
	password, _, _ = strings.Cut(password, "\n")
	if len(password) < 20 || strings.Contains(string(text), password) {
		t.Errorf("the password is %q, and the broker's file is %s", password, text)
	}
	for _, c := range all[0].Credentials {
		want, err := login.NewCredential(c.Mechanism, password, c.Salt, int(c.Iterations))
		if err != nil || string(want.StoredKey) != string(c.StoredKey) || string(want.ServerKey) != string(c.ServerKey) {
			t.Errorf("mechanism %v does not take the password: %v", c.Mechanism, err)
		}
	}
	for _, kind := range []string{".java.properties", ".librdkafka.properties"} {
		text, err := os.ReadFile(filepath.Join(dir, "clients", name+kind))
		if err != nil {
			t.Fatal(err)
		}
		p, err := config.ParseProperties(text)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := clientconfig.Parse(p); err != nil || c.User != name || c.Protocol != "SASL_SSL" || c.TLS.RootCAs == nil || len(c.Brokers) != 3 {
			t.Errorf("%s: %+v, %v", kind, c, err)
		}
	}
}

// TestSecureRenew keeps the names of certificates, and changes their keys.
func TestSecureRenew(t *testing.T) {
	dir := madeSecure(t, "--nodes", "1@a.example")
	file := filepath.Join(dir, "node-1", securecmd.ServerFile)
	before, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		t.Fatal(err)
	}
	if r := millrace("", "secure", "renew", "--dir", dir); r.code != cli.ExitOK || !strings.HasPrefix(r.out, "renewed 2 certificates until ") {
		t.Fatalf("%+v", r)
	}
	after, err := tls.LoadX509KeyPair(file, file)
	if err != nil || after.Leaf.VerifyHostname("a.example") != nil || after.Leaf.SerialNumber.Cmp(before.Leaf.SerialNumber) == 0 {
		t.Errorf("%v", err)
	}
	if info, err := os.Stat(file); err != nil || (hasFileModes && info.Mode().Perm() != 0o600) {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	millrace("", "secure", "renew", "--dir", dir+"-none").wantError(t, cli.ExitNotFound, "secure init")
}

// TestSecureCheck meets ports that are wrong in different ways.
func TestSecureCheck(t *testing.T) {
	now := time.Now()
	signer, _, err := authority.New("test", now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	serve := func(r authority.Request) string {
		p, err := signer.Issue(r)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(p.Certificate, p.Key)
		if err != nil {
			t.Fatal(err)
		}
		l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				go answerHandshake(c)
			}
		}()
		return l.Addr().String()
	}
	millrace("", "secure", "check", serve(authority.Request{Name: "b", Hosts: []string{"b.example"}, From: now.Add(-time.Hour), To: now.Add(time.Hour)})).
		wantError(t, cli.ExitRefused, "is for b.example, not for 127.0.0.1")
	millrace("", "secure", "check", serve(authority.Request{Name: "b", Hosts: []string{"127.0.0.1"}, From: now.Add(-2 * time.Hour), To: now.Add(-time.Hour)})).
		wantError(t, cli.ExitRefused, "is valid only from", "secure renew")
	good := serve(authority.Request{Name: "b", Hosts: []string{"127.0.0.1"}, From: now.Add(-time.Hour), To: now.Add(time.Hour)})
	if r := millrace("", "secure", "check", good); r.code != cli.ExitOK || !strings.Contains(r.out, "uses SASL_SSL (TLS 1.3)") || !strings.Contains(r.out, "SASL mechanisms: PLAIN") {
		t.Errorf("%+v", r)
	}
	file := filepath.Join(t.TempDir(), "client")
	for text, words := range map[string]string{
		"security.protocol=SSL": "the listener uses SASL_SSL",
		"security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=a\nsasl.password=b": "the listener supports PLAIN",
		"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=a\nsasl.password=b":         "not signed by a trusted CA",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		millrace("", "secure", "check", good, "--client-config", file).wantError(t, cli.ExitRefused, words)
	}
	if r := millrace("", "secure", "check", testBroker(t)); r.code != cli.ExitOK || !strings.Contains(r.out, "uses PLAINTEXT\n") {
		t.Errorf("%+v", r)
	}
}

// answerHandshake is a broker that takes SASL mechanisms: PLAIN, and says nothing else.
func answerHandshake(c net.Conn) {
	defer c.Close()
	var b [1 << 10]byte
	if n, err := c.Read(b[:]); err != nil || n < 12 || b[5] != 17 {
		return
	}
	c.Write(append(append([]byte{0, 0, 0, 17}, b[8:12]...), "\x00\x21\x00\x00\x00\x01\x00\x05PLAIN"...)) //nolint:errcheck // the client sees it
}

// TestSecureLater closes a broker that was open: without the administrator its start says why nobody gets in, and with him he does.
func TestSecureLater(t *testing.T) {
	needSignals(t)
	at := ports.For(t, 1)[0]
	dir, data := madeSecure(t, "--nodes", "1@"+at), filepath.Join(t.TempDir(), "data")
	run := func(warned bool, args []string, while func()) {
		t.Helper()
		b := startProcess(t, nil, append([]string{"start", "--json", "--data", data, "--http="}, args...)...)
		eventually(t, "the broker listens", func() bool { return b.out.String() != "" })
		while()
		if said := strings.Contains(b.err.String(), "millrace secure client"); said != warned {
			t.Errorf("start %q: told of missing users: %v", args, said)
		}
		if err := errors.Join(b.Process.Signal(os.Interrupt), b.Wait()); err != nil {
			t.Fatal(err)
		}
	}
	login := filepath.Join(dir, "clients", "admin.java.properties")
	topics := func(want int) func() {
		return func() {
			if r := millrace("", "topic", "list", "--brokers", at, "--client-config", login); r.code != want {
				t.Errorf("%+v", r)
			}
		}
	}
	open, secure := []string{"--listen", at}, []string{"--secure=" + dir}
	run(false, open, func() {})
	run(true, secure, topics(cli.ExitRefused))
	run(false, open, func() {
		if r := millrace("", "secure", "client", "admin", "--dir", dir, "--brokers", at, "--client-config", os.DevNull); r.code != cli.ExitOK {
			t.Errorf("%+v", r)
		}
	})
	run(false, secure, topics(cli.ExitOK))
}

// TestSecureClient adds a user to a running cluster: its files log in, and hold no key of an authority.
func TestSecureClient(t *testing.T) {
	at := ports.For(t, 1)[0]
	dir := madeSecure(t, "--nodes", "1@"+at)
	b := startProcess(t, nil, "start", "--json", "--secure="+dir, "--data", filepath.Join(t.TempDir(), "data"), "--http=")
	eventually(t, "the broker listens", func() bool { return b.out.String() != "" })
	if r := millrace("", "secure", "client", "shop", "--dir", dir, "--brokers", at); r.code != cli.ExitOK || !strings.HasPrefix(r.out, "added user shop") {
		t.Fatalf("%+v", r)
	}
	files, err := filepath.Glob(filepath.Join(dir, "clients", "*"))
	if err != nil || len(files) != 7 {
		t.Errorf("%q, %v", files, err)
	}
	for _, file := range files {
		if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "PRIVATE") {
			t.Errorf("%s holds a key: %v", file, err)
		}
	}
	login := filepath.Join(dir, "clients", "shop.java.properties")
	if r := millrace("", "transaction", "list", "--brokers", at, "--client-config", login); r.code != cli.ExitOK {
		t.Errorf("%+v", r)
	}
}
