package cli

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/admin"
	"millrace/internal/clientconfig"
	"millrace/internal/human"
)

// Connection is whom a command asks, and how.
type Connection struct {
	Brokers []string
	// ConfigFile is a file that says how clients reach brokers and log in, and login is what it says.
	ConfigFile string
	Config     *clientconfig.Config
}

// Resolve reads --client-config and finds out which brokers to ask: those of the command line or of the environment, those
// of that file, or the one that `millrace start` starts.
func (c *Connection) Resolve() error {
	if c.Config == nil {
		c.Config = &clientconfig.Config{}
		if c.ConfigFile != "" {
			read, err := clientconfig.Load(c.ConfigFile)
			if err != nil {
				return &Failure{Exit: ExitUsage, Message: "--client-config: " + err.Error(),
					Hint: "it must be a Kafka client properties file; `millrace secure client NAME` writes one"}
			}
			c.Config = read
		}
	}
	c.Brokers = slices.DeleteFunc(c.Brokers, func(b string) bool { return strings.TrimSpace(b) == "" })
	for i := range c.Brokers {
		c.Brokers[i] = strings.TrimSpace(c.Brokers[i])
	}
	if len(c.Brokers) == 0 {
		c.Brokers = c.Config.Brokers
	}
	if len(c.Brokers) == 0 {
		c.Brokers = []string{defaultBroker}
	}
	return nil
}

// explainAuth words why a client was not let in, or did not want to; nil when the error is about something else.
func (c *Connection) explainAuth(err error) *Failure {
	at := strings.Join(c.Brokers, ",")
	if f := ExplainCertificate(at, err); f != nil {
		return f
	}
	f := &Failure{Exit: ExitRefused}
	var alert *net.OpError
	var first *kgo.ErrFirstReadEOF
	var code *kerr.Error
	switch {
	case errors.As(err, &alert) && alert.Op == "remote error": // as crypto/tls names what the other side complains about
		f.Message = fmt.Sprintf("the broker at %s rejected the TLS handshake: %s", at, strings.TrimPrefix(alert.Err.Error(), "tls: "))
		f.Hint = "it may require a client certificate (mTLS): set ssl.keystore.location in --client-config"
	case errors.As(err, &first) || c.Config != nil && c.Config.TLS != nil && closedEarly(err):
		f.Exit, f.Message = ExitNoBroker, "the broker at "+at+" closed the connection without a response"
		f.Hint = c.protocolHint()
	case strings.Contains(err.Error(), "unexpected data in oauth response"): // as the client calls a refusal
		f.Message = "the broker rejected the client's OAuth token"
		f.Hint = "it may have expired, or have the wrong issuer or audience; see the broker's log"
	case strings.Contains(err.Error(), "invalid large response size"): // four letters of something else, taken for a length
		f.Exit, f.Message = ExitNoBroker, "the server at "+at+" does not speak the Kafka protocol in plaintext"
		f.Hint = c.protocolHint()
	case !errors.As(err, &code):
		return nil
	case admin.DeniedResource(code.Code) != "":
		return c.explainDenial(err, code)
	case errors.Is(code, kerr.SaslAuthenticationFailed):
		f.Code = code.Message
		f.Message = "authentication failed for " + c.PrincipalName() + ": " + strings.TrimPrefix(brokerMessage(err, code), "Authentication failed: ")
		f.Hint = "check the user name, password and sasl.mechanism in --client-config; `millrace user list` shows the users"
	case errors.Is(code, kerr.UnsupportedSaslMechanism):
		f.Code, f.Message = code.Message, "the broker does not support the SASL mechanism "+c.Config.Name
		f.Hint = "`millrace secure check HOST:PORT` lists the supported mechanisms"
	case errors.Is(code, kerr.IllegalSaslState):
		f.Code, f.Message = code.Message, "the listener at "+at+" does not use SASL authentication"
		f.Hint = c.protocolHint()
	default:
		return nil
	}
	return f
}

// explainDenial words that somebody may not do something.
func (c *Connection) explainDenial(err error, code *kerr.Error) *Failure {
	on := admin.DeniedResource(code.Code)
	var topic admin.TopicError
	var group admin.GroupError
	var transaction admin.TransactionError
	switch {
	case errors.Is(code, kerr.TopicAuthorizationFailed) && errors.As(err, &topic):
		on += " " + topic.Topic
	case errors.Is(code, kerr.GroupAuthorizationFailed) && errors.As(err, &group):
		on += " " + human.Printable(group.Group)
	case errors.Is(code, kerr.TransactionalIDAuthorizationFailed) && errors.As(err, &transaction):
		on += " " + human.Printable(transaction.ID)
	default:
		on = "the " + on
	}
	who := "NAME"
	if c.Config != nil && c.Config.User != "" {
		who = human.ShellArgument(c.Config.User, who)
	}
	return &Failure{Exit: ExitRefused, Code: code.Message, Message: c.PrincipalName() + " is not authorized for this operation on " + on,
		Hint: "`millrace acl list " + who + "` shows the ACLs; an administrator can add some with `millrace acl allow`"}
}

// brokerMessage is what a broker said beside the error code.
func brokerMessage(err error, code *kerr.Error) string {
	if _, said, ok := strings.Cut(err.Error(), code.Error()+": "); ok {
		return said
	}
	return strings.TrimSuffix(code.Description, ".")
}

// PrincipalName is who logs in, as people are told.
func (c *Connection) PrincipalName() string {
	if c.Config == nil || c.Config.User == "" {
		return "this client"
	}
	return "user " + human.Printable(c.Config.User)
}

// protocolHint is the advice of somebody whose protocol may not be the port'c.
func (c *Connection) protocolHint() string {
	if c.Config == nil || c.ConfigFile == "" {
		return "it may require TLS or SASL: configure them with --client-config FILE"
	}
	return "it may not use " + c.Config.Protocol + ", the security.protocol in " + c.ConfigFile
}

// ExplainCertificate words why a client does not believe a broker; nil when that is not it.
func ExplainCertificate(at string, err error) *Failure {
	f := &Failure{Exit: ExitRefused}
	var unknown x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var header tls.RecordHeaderError
	switch {
	case errors.As(err, &unknown):
		f.Message = "the certificate of the broker at " + at + " is not signed by a trusted CA"
		f.Hint = "set ssl.truststore.location in --client-config to the CA certificate"
	case errors.As(err, &name):
		f.Message = fmt.Sprintf("the certificate of the broker at %s is for %s, not for %s", at, cmp.Or(strings.Join(CertificateHosts(name.Certificate), ", "), "no host"), name.Host)
		f.Hint = "connect by one of those names, or reissue the certificate with this one"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		f.Message = fmt.Sprintf("the certificate of the broker at %s is valid only from %s to %s", at, human.Date(invalid.Cert.NotBefore), human.Date(invalid.Cert.NotAfter))
		f.Hint = "renew it with `millrace secure renew`, or check this machine's clock"
	case errors.As(err, &invalid):
		f.Message = "the certificate of the broker at " + at + " is not valid: " + invalid.Error()
	case errors.As(err, &header):
		f.Exit, f.Message = ExitNoBroker, "the server at "+at+" does not use TLS"
		f.Hint = "security.protocol in --client-config may not match the listener"
	default:
		return nil
	}
	return f
}

// CertificateHosts lists whom a certificate names.
func CertificateHosts(c *x509.Certificate) []string {
	hosts := append([]string(nil), c.DNSNames...)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// closedEarly says that the other side ended the connection in the middle of a handshake.
func closedEarly(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}
