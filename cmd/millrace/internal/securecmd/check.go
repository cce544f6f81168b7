package securecmd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
)

func checkCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "check HOST:PORT",
		Short: "Diagnose a client connection: certificate, protocol and authentication",
		Long: "Connect as a client, and report the listener's security protocol and any problem with the certificate's names, validity " +
			"or CA, the protocol, the SASL mechanism or the password. With --client-config it also authenticates.",
		Example:     "  millrace secure check kafka.example:9092 --client-config bob.java.properties",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			if _, _, err := net.SplitHostPort(args[0]); err != nil {
				return cli.Usage(c, err)
			}
			return checkPort(c.Context(), s, args[0])
		},
	}
	s.ClientFlags(c)
	c.Flags().Lookup("brokers").Hidden = true // it is the argument
	return c
}

// checkedPort is the result of `secure check`.
type checkedPort struct {
	Address string `json:"address"`
	// TLS is its version, "" for plaintext.
	TLS         string              `json:"tls,omitempty"`
	Certificate *checkedCertificate `json:"certificate,omitempty"`
	// Login is true if the listener requires SASL, by one of the Mechanisms.
	Login      bool     `json:"login"`
	Mechanisms []string `json:"mechanisms,omitempty"`
	// User is the authenticated user; it is empty without --client-config.
	User string `json:"user,omitempty"`

	leaf *x509.Certificate
}

type checkedCertificate struct {
	Hosts  []string `json:"hosts"`
	Issuer string   `json:"issuer"`
	From   string   `json:"from"`
	Until  string   `json:"until"`
}

func checkPort(ctx context.Context, s *cli.Session, at string) error {
	s.Brokers = []string{at}
	if err := s.Connection.Resolve(); err != nil {
		return err
	}
	p := checkedPort{Address: at}
	if err := s.AwaitBroker(ctx, func(ctx context.Context) error { return p.probe(ctx, &s.Connection) }); err != nil {
		return err
	}
	if !s.JSON {
		p.print(s.Out)
	}
	if p.leaf != nil {
		if f := p.checkCertificate(time.Now()); f != nil {
			return f
		}
	}
	if s.ConfigFile != "" {
		if f := p.mismatch(&s.Connection); f != nil {
			return f
		}
		c, err := s.Connect(ctx)
		if err != nil {
			return err
		}
		c.Close()
		p.User = s.PrincipalName()
	}
	if s.JSON {
		return s.PrintJSON(p)
	}
	if p.User != "" {
		cli.Printf(s.Out, "connected as %s\n", p.User)
	} else if p.Login {
		s.Note("use --client-config FILE to test authentication")
	}
	return nil
}

// probe detects whether the listener uses TLS, reconnecting in plaintext if not, and which SASL mechanisms it supports.
func (p *checkedPort) probe(ctx context.Context, c *cli.Connection) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", p.Address)
	if err != nil {
		return err
	}
	defer func() { conn.Close() }()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline) //nolint:errcheck // a read would tell
	host, _, _ := net.SplitHostPort(p.Address)
	// No credentials are sent, and the certificate is verified afterwards so that its problems can be reported.
	look := &tls.Config{InsecureSkipVerify: true, ServerName: host}
	if c.Config.TLS != nil {
		look.GetClientCertificate = c.Config.TLS.GetClientCertificate
	}
	secure := tls.Client(conn, look)
	if err := secure.HandshakeContext(ctx); err == nil {
		state := secure.ConnectionState()
		p.TLS, p.leaf = strings.TrimPrefix(tls.VersionName(state.Version), "TLS "), state.PeerCertificates[0]
		p.Certificate = &checkedCertificate{cli.CertificateHosts(p.leaf), p.leaf.Issuer.CommonName, p.leaf.NotBefore.UTC().Format(time.RFC3339), p.leaf.NotAfter.UTC().Format(time.RFC3339)}
		return p.mechanisms(secure)
	} else if ctx.Err() != nil {
		return &cli.Failure{Exit: cli.ExitTimeout, Message: p.Address + " accepts connections but does not respond", Hint: "check that it is a broker's client port"}
	}
	conn.Close()
	if conn, err = new(net.Dialer).DialContext(ctx, "tcp", p.Address); err != nil {
		return err
	}
	conn.SetDeadline(deadline) //nolint:errcheck // a read would tell
	return p.mechanisms(conn)
}

// mechanisms requests an invalid SASL mechanism; the response lists the supported ones.
func (p *checkedPort) mechanisms(conn net.Conn) error {
	q := kmsg.NewPtrSASLHandshakeRequest()
	q.Version, q.Mechanism = 1, "NONE"
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("millrace")).AppendRequest(nil, q, 1)); err != nil {
		return err
	}
	var head [8]byte // size and correlation ID
	_, err := io.ReadFull(conn, head[:])
	if errors.Is(err, os.ErrDeadlineExceeded) || (err != nil && errors.Is(err, io.EOF)) {
		return &cli.Failure{Exit: cli.ExitNoBroker, Message: p.Address + " does not speak the Kafka protocol, or requires a client certificate",
			Hint: "set ssl.keystore.location in --client-config"}
	}
	if err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size < 4 || size > 1<<16 {
		return &cli.Failure{Exit: cli.ExitNoBroker, Message: p.Address + " does not speak the Kafka protocol"}
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	a := q.ResponseKind().(*kmsg.SASLHandshakeResponse)
	if err := a.ReadFrom(body); err != nil {
		return fmt.Errorf("%s does not speak the Kafka protocol: %w", p.Address, err)
	}
	p.Login = errors.Is(kerr.ErrorForCode(a.ErrorCode), kerr.UnsupportedSaslMechanism)
	p.Mechanisms = a.SupportedMechanisms
	slices.Sort(p.Mechanisms)
	return nil
}

// protocol is the value of security.protocol that fits the port.
func (p *checkedPort) protocol() string {
	name := "PLAINTEXT"
	if p.TLS != "" {
		name = "SSL"
	}
	if p.Login {
		name = "SASL_" + name
	}
	return name
}

func (p *checkedPort) print(w io.Writer) {
	cli.Printf(w, "%s uses %s", p.Address, p.protocol())
	if p.TLS != "" {
		cli.Printf(w, " (TLS %s)\n  certificate for %s, signed by %s, until %s", p.TLS, strings.Join(p.Certificate.Hosts, ", "), human.Printable(p.Certificate.Issuer), human.Date(p.leaf.NotAfter))
	}
	if p.Login {
		cli.Printf(w, "\n  SASL mechanisms: %s", strings.Join(p.Mechanisms, ", "))
	}
	fmt.Fprintln(w)
}

// checkCertificate reports problems that every client would reject, whatever CAs it trusts.
func (p *checkedPort) checkCertificate(now time.Time) *cli.Failure {
	host, _, _ := net.SplitHostPort(p.Address)
	if err := p.leaf.VerifyHostname(host); err != nil {
		return cli.ExplainCertificate(p.Address, err)
	}
	if now.Before(p.leaf.NotBefore) || now.After(p.leaf.NotAfter) {
		return cli.ExplainCertificate(p.Address, x509.CertificateInvalidError{Cert: p.leaf, Reason: x509.Expired})
	}
	return nil
}

// mismatch reports a client configuration whose protocol or mechanism does not match the listener.
func (p *checkedPort) mismatch(c *cli.Connection) *cli.Failure {
	switch {
	case c.Config.Protocol != p.protocol():
		return &cli.Failure{Exit: cli.ExitRefused, Message: fmt.Sprintf("%s has security.protocol=%s, but the listener uses %s", c.ConfigFile, c.Config.Protocol, p.protocol())}
	case p.Login && !slices.Contains(p.Mechanisms, c.Config.Name):
		return &cli.Failure{Exit: cli.ExitRefused, Message: fmt.Sprintf("%s has sasl.mechanism=%s, but the listener supports %s", c.ConfigFile, c.Config.Name, strings.Join(p.Mechanisms, ", "))}
	}
	return nil
}
