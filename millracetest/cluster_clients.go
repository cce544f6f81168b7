package millracetest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/testkit/testcluster"
)

// handshakeTimeout is franz-go's default for a dial, which it does not apply to a custom dialer.
const handshakeTimeout = 10 * time.Second

// ClientOptions returns the options that connect a franz-go client, with TLS and SASL if the cluster has them, followed by more.
// In memory they also remove the random jitter from the client's retries, so that runs repeat.
func (c *Cluster) ClientOptions(more ...kgo.Opt) []kgo.Opt {
	dial := c.Dial
	if c.config.TLS {
		dial = c.dialTLS
	}
	options := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(dial)}
	user, password := c.Credentials()
	switch c.config.SASL {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}
	if c.config.InMemory {
		options = append(options, kgo.RetryBackoffFn(backoff))
	}
	return append(options, more...)
}

// backoff doubles from 250 ms to 5 s.
func backoff(failures int) time.Duration {
	return min(250*time.Millisecond<<min(max(failures-1, 0), 5), 5*time.Second)
}

// Credentials returns the super user of a cluster with SASL, and otherwise empty strings. The Schema Registry takes them by basic
// authentication.
func (c *Cluster) Credentials() (username, password string) {
	if c.config.SASL == "" {
		return "", ""
	}
	return testcluster.Username, testcluster.Password
}

// CA returns the certificate that clients must trust, as PEM, or nil without TLS.
func (c *Cluster) CA() []byte { return c.cluster.CA() }

// TLSConfig returns a new client configuration that trusts CA, or nil without TLS.
func (c *Cluster) TLSConfig() *tls.Config {
	if !c.config.TLS {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(c.CA())
	return &tls.Config{RootCAs: roots}
}

func (c *Cluster) dialTLS(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := c.Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	config := c.TLSConfig()
	config.ServerName, _, _ = net.SplitHostPort(addr)
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return conn, nil
}
