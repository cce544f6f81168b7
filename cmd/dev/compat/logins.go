//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/internal/auth/authority"
	"millrace/internal/client/clientconfig"
	"millrace/net/ports"
)

// logins lets three clients come in by every mechanism, and keeps them out in the ways that users meet. The broker and the clients
// have the files that `millrace secure` writes.
type logins struct {
	binary, dir string
	// ports are those for a login and for certificates.
	ports [2]string
	// java, older (Java 2.8) and python run a client with a file, and return what it says.
	java, older, python func(ctx context.Context, file string) (string, error)
	signer              *authority.Authority
	issuer              *issuer
	broker              *broker.Broker
}

const loginTopic = "orders"

func installLogins(ctx context.Context) (runner, error) {
	classes, err := installSuite(ctx) // Java needs more than its client for tokens
	if err != nil {
		return nil, err
	}
	older, err := javaClient(ctx, "java-2.8.2", "2.8.2", java28...)
	if err != nil {
		return nil, err
	}
	python, err := pythonClient(ctx, "login.py")
	if err != nil {
		return nil, err
	}
	said := func(cmd *exec.Cmd) (string, error) {
		out, err := cmd.Output()
		return strings.TrimSpace(string(out)), err
	}
	return func(ctx context.Context, p *place, r *report) {
		l := &logins{binary: p.binary,
			java: func(ctx context.Context, file string) (string, error) {
				return said(java(ctx, classes, "Login", file, loginTopic))
			},
			older: func(ctx context.Context, file string) (string, error) {
				return said(java(ctx, older, "Login", file, loginTopic))
			},
			python: func(ctx context.Context, file string) (string, error) { return said(python(ctx, file, loginTopic)) },
		}
		r.is("Java 4.4.0 and 2.8.2, librdkafka, franz-go")
		var err error
		if l.dir, err = os.MkdirTemp("", "compat-logins-"); err == nil {
			defer os.RemoveAll(l.dir)
			err = l.start(ctx)
		}
		if l.broker != nil {
			defer l.broker.Kill() //nolint:errcheck // it may have ended
		}
		if err != nil {
			r.add(p, "authentication", "start", failed, err.Error())
			return
		}
		for _, c := range loginCases {
			r.check(ctx, p, "authentication", c.name, func(ctx context.Context) (string, error) { return l.check(ctx, &c) })
		}
	}, nil
}

// millrace runs a command as the administrator.
func (l *logins) millrace(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, l.binary, args...)
	cmd.Env = append(os.Environ(), "MILLRACE_CLIENT_CONFIG="+filepath.Join(l.dir, "secure", "clients", "admin.java.properties"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("millrace %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// start makes a secure broker that also takes certificates and PLAIN, and the user bob, who may write.
func (l *logins) start(ctx context.Context) error {
	free, err := ports.Addresses(2)
	if err != nil {
		return err
	}
	for i, a := range free {
		_, port, _ := net.SplitHostPort(a)
		l.ports[i] = "localhost:" + port
	}
	secure := filepath.Join(l.dir, "secure")
	if err := l.millrace(ctx, "secure", "init", "--dir", secure, "--nodes", "1@"+l.ports[0]); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(secure, "authorities", "clients.pem"))
	if err != nil {
		return err
	}
	if l.signer, err = authority.Read(authority.Pair{Certificate: text, Key: text}); err != nil {
		return err
	}
	if l.issuer, err = newIssuer(l.dir); err != nil {
		return err
	}
	file := filepath.Join(secure, "node-1", "server.properties")
	properties, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	more := strings.NewReplacer("\nadvertised.listeners=", ",CERTIFICATES://"+free[1]+"\nadvertised.listeners=CERTIFICATES://"+l.ports[1]+",",
		"CLIENTS:SASL_SSL", "CLIENTS:SASL_SSL,CERTIFICATES:SSL", "SCRAM-SHA-256", "SCRAM-SHA-256,PLAIN,OAUTHBEARER").Replace(string(properties)) +
		"listener.name.certificates.ssl.client.auth=required\nssl.truststore.type=PEM\nssl.truststore.location=" + filepath.Join(secure, "clients", "authority.pem") + "\n" +
		l.issuer.properties() + "delegation.token.secret.key=compat\n"
	if err := os.WriteFile(file, []byte(more), 0o600); err != nil {
		return err
	}
	l.broker = broker.Command("millrace", l.binary+" start --secure="+secure+" --data {data} --http=", l.dir, free[0])
	if err := l.broker.Start(ctx); err != nil {
		return err
	}
	ready, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	return errors.Join(l.broker.WaitReady(ready), l.millrace(ctx, "topic", "create", loginTopic), l.millrace(ctx, "secure", "client", "bob", "--dir", secure),
		l.millrace(ctx, "acl", "allow", "bob", "produce", loginTopic), l.millrace(ctx, "acl", "allow", "CN=bob", "produce", loginTopic))
}

// check writes the files of a case, and runs the clients with them.
func (l *logins) check(ctx context.Context, c *loginCase) (string, error) {
	clients := filepath.Join(l.dir, "secure", "clients")
	var texts [2]string
	for i, kind := range []string{"java", "librdkafka"} {
		text, err := os.ReadFile(filepath.Join(clients, "bob."+kind+".properties"))
		if err != nil {
			return "", err
		}
		texts[i] = string(text)
	}
	f := &loginFiles{texts[0], texts[1]}
	if err := c.change(l, f); err != nil {
		return "", err
	}
	if c.before != nil {
		if err := l.millrace(ctx, c.before...); err != nil {
			return "", err
		}
	}
	java, librdkafka := filepath.Join(l.dir, "java.properties"), filepath.Join(l.dir, "librdkafka.properties")
	if err := errors.Join(os.WriteFile(java, []byte(f.java), 0o600), os.WriteFile(librdkafka, []byte(f.librdkafka), 0o600)); err != nil {
		return "", err
	}
	var wrong error
	for _, client := range []struct {
		name, file, want string
		run              func(context.Context, string) (string, error)
	}{{"java", java, c.java, l.java}, {"librdkafka", librdkafka, c.librdkafka, l.python}, {"franz-go", java, c.franz, franzLogin}} {
		if c.older && client.name == "librdkafka" {
			client.name, client.file, client.want, client.run = "java 2.8", java, c.java, l.older
		}
		said, err := client.run(ctx, client.file)
		if err != nil || (client.want == "" && said != "ok") || !strings.Contains(said, client.want) {
			wrong = errors.Join(wrong, fmt.Errorf("%s says %q, %v; want %q", client.name, said, err, client.want))
		}
	}
	if c.after != nil {
		wrong = errors.Join(wrong, l.millrace(ctx, c.after...))
	}
	if c.java == "" {
		return "three clients authenticate with the files from `secure client`", wrong
	}
	return "three clients report the error", wrong
}

// certificate lets bob come by a certificate instead of a password.
func (l *logins) certificate(f *loginFiles, until time.Time) error {
	p, err := l.signer.Issue(authority.Request{Name: "bob", From: until.Add(-2 * time.Hour), To: until})
	if err != nil {
		return err
	}
	own := filepath.Join(l.dir, "bob.pem")
	if err := os.WriteFile(own, append(p.Key, p.Certificate...), 0o600); err != nil {
		return err
	}
	f.replace(l.ports[0], l.ports[1], "SASL_SSL", "SSL")
	f.java += "ssl.keystore.type=PEM\nssl.keystore.location=" + own + "\n"
	f.librdkafka += "ssl.certificate.location=" + own + "\nssl.key.location=" + own + "\n"
	return nil
}

// expired sends the clients to a port whose certificate has ended. A Millrace does not start with such a one.
func (l *logins) expired(f *loginFiles) error {
	p, err := l.signer.Issue(authority.Request{Name: "broker", Hosts: []string{"localhost"}, From: time.Now().Add(-2 * time.Hour), To: time.Now().Add(-time.Hour)})
	if err != nil {
		return err
	}
	own, err := tls.X509KeyPair(p.Certificate, p.Key)
	if err != nil {
		return err
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{own}})
	if err != nil {
		return err
	}
	time.AfterFunc(2*time.Minute, func() { listener.Close() })
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				c.(*tls.Conn).Handshake() //nolint:errcheck // the client tells
				c.Close()
			}()
		}
	}()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	f.replace(l.ports[0], "localhost:"+port)
	return nil
}

// franzLogin is franz-go with the file for Java.
func franzLogin(ctx context.Context, file string) (string, error) {
	config, err := clientconfig.Load(file)
	if err != nil {
		return "", err
	}
	c, err := kgo.NewClient(append(config.Options(10*time.Second), kgo.SeedBrokers(config.Brokers...), kgo.RecordDeliveryTimeout(20*time.Second), kgo.RetryTimeout(10*time.Second))...)
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := c.Ping(ctx); err != nil {
		return err.Error(), nil
	}
	if err := c.ProduceSync(ctx, &kgo.Record{Topic: loginTopic, Value: []byte("franz-go")}).FirstErr(); err != nil {
		return err.Error(), nil
	}
	return "ok", nil
}
