package cli

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/foreigntext"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/clientconfig"
	"millrace/internal/system/oserror"
)

// Connection holds the bootstrap brokers and the client's security settings.
type Connection struct {
	Brokers []string
	// ConfigFile is the path of --client-config, and Config is its content after Resolve.
	ConfigFile string
	Config     *clientconfig.Config
	// Registry is the Schema Registry's URL from --registry or the environment.
	Registry string
	// profile is the name of the profile in use, if any, and profileRegistry its registry. implied means that no flag named it.
	profile, profileRegistry string
	implied                  bool
}

// Resolve loads --client-config and selects the bootstrap brokers: from the flag or environment, else from that file, else the
// default address. The current profile applies only if neither is given, so that its credentials go to no other cluster.
func (c *Connection) Resolve() error {
	if c.Config == nil {
		if len(c.Brokers) == 0 && c.ConfigFile == "" {
			if err := c.useProfile(os.Getenv(ProfileVariable)); err != nil {
				return err
			}
			c.implied = c.profile != ""
		}
		c.Config = &clientconfig.Config{}
		if c.ConfigFile != "" {
			read, err := clientconfig.Load(c.ConfigFile)
			if err != nil {
				source := "--client-config: "
				if c.profile != "" {
					source = "the client config for profile " + c.profile + ": "
				}
				return &Failure{Exit: ExitUsage, Message: source + err.Error(),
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

// explainAuth explains TLS, authentication and authorization errors, and returns nil for others.
func (c *Connection) explainAuth(err error) *Failure {
	if e, ok := errors.AsType[*clientconfig.LoginError](err); ok {
		if e.Required {
			return &Failure{Exit: ExitRefused, Message: e.Reason, Hint: "run `millrace login` with the same profile or --client-config"}
		}
		return &Failure{Exit: ExitFailed, Message: e.Reason}
	}
	at := strings.Join(c.Brokers, ",")
	if f := ExplainCertificate(at, err); f != nil {
		return f
	}
	f := &Failure{Exit: ExitRefused}
	var alert *net.OpError
	var first *kgo.ErrFirstReadEOF
	var code *kerr.Error
	switch {
	case errors.As(err, &alert) && alert.Op == "remote error": // crypto/tls's name for an alert from the peer
		f.Message = fmt.Sprintf("the broker at %s rejected the TLS handshake: %s", at, strings.TrimPrefix(alert.Err.Error(), "tls: "))
		f.Hint = "it may require a client certificate (mTLS): set ssl.keystore.location in --client-config"
	case errors.As(err, &first) || (c.Config != nil && c.Config.TLS != nil && closedEarly(err)):
		f.Exit, f.Message = ExitNoBroker, "the broker at "+at+" closed the connection without a response"
		f.Hint = c.protocolHint()
	case foreigntext.IsOtherProtocol(err):
		f.Exit, f.Message = ExitNoBroker, "the server at "+at+" does not speak the Kafka protocol in plaintext"
		f.Hint = c.protocolHint()
	case !errors.As(err, &code):
		return nil
	case admin.DeniedResource(code.Code) != "":
		return c.explainDenial(err, code)
	case errors.Is(code, kerr.SaslAuthenticationFailed) && c.Config != nil && c.Config.Name == "OAUTHBEARER":
		f.Message = "the broker rejected the client's OAuth token"
		f.Hint = "it may have expired, or have the wrong issuer or audience; see the broker's log"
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

// explainDenial explains an authorization error.
func (c *Connection) explainDenial(err error, code *kerr.Error) *Failure {
	on := admin.DeniedResource(code.Code)
	var topic admin.TopicError
	var group admin.GroupError
	var transaction admin.TransactionError
	switch {
	case errors.Is(code, kerr.TopicAuthorizationFailed) && errors.As(err, &topic):
		on += " " + topic.Topic
	case errors.Is(code, kerr.TopicAuthorizationFailed) && errors.As(err, &group): // the broker withholds its name
		on = "one of the topics of group " + human.Printable(group.Group)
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

// ExplainProduceDenial explains a producer's authorization error, and returns nil for others. An idempotent producer that may
// write to no topic is refused its producer ID with CLUSTER_AUTHORIZATION_FAILED, although it needs no ACL on the cluster.
func (c *Connection) ExplainProduceDenial(topic string, err error) *Failure {
	code, _ := errors.AsType[*kerr.Error](err)
	if code != kerr.ClusterAuthorizationFailed && code != kerr.TopicAuthorizationFailed {
		return nil
	}
	who := "NAME"
	if c.Config != nil && c.Config.User != "" {
		who = human.ShellArgument(c.Config.User, who)
	}
	return &Failure{Exit: ExitRefused, Code: code.Message,
		Message: c.PrincipalName() + " is not authorized for this operation on topic " + topic + ": producing needs WRITE",
		Hint:    "`millrace acl list " + who + "` shows the ACLs; an administrator can add it with `millrace acl allow " + who + " produce " + human.ShellArgument(topic, "TOPIC") + "`"}
}

// brokerMessage returns the broker's error message, or else the description of the code.
func brokerMessage(err error, code *kerr.Error) string {
	if _, reported, ok := strings.Cut(err.Error(), code.Error()+": "); ok {
		return reported
	}
	return strings.TrimSuffix(code.Description, ".")
}

// PrincipalName names the authenticated user in messages.
func (c *Connection) PrincipalName() string {
	if c.Config == nil || c.Config.User == "" {
		return "this client"
	}
	return "user " + human.Printable(c.Config.User)
}

// protocolHint is the hint for a security protocol that may not match the listener.
func (c *Connection) protocolHint() string {
	if c.Config == nil || c.ConfigFile == "" {
		return "it may require TLS or SASL: configure them with --client-config FILE"
	}
	return "it may not use " + c.Config.Protocol + ", the security.protocol in " + c.ConfigFile
}

// ExplainCertificate explains why the client rejected a broker's certificate, and returns nil for other errors.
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

// CertificateHosts returns a certificate's DNS names and IP addresses.
func CertificateHosts(c *x509.Certificate) []string {
	hosts := append([]string(nil), c.DNSNames...)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// closedEarly reports whether the peer closed the connection during a handshake.
func closedEarly(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || oserror.Is(err, syscall.ECONNRESET)
}
