package main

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
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/clientconfig"
)

// contact is whom a command asks, and how.
type contact struct {
	brokers []string
	// clientConfig is a file that says how clients reach brokers and log in, and login is what it says.
	clientConfig string
	login        *clientconfig.Config
}

// choose reads --client-config and finds out which brokers to ask: those of the command line or of the environment, those
// of that file, or the one that `millrace start` starts.
func (c *contact) choose() error {
	if c.login == nil {
		c.login = &clientconfig.Config{}
		if c.clientConfig != "" {
			read, err := clientconfig.Load(c.clientConfig)
			if err != nil {
				return &failure{exit: exitUsage, message: "--client-config: " + err.Error(),
					hint: "it must be a Kafka client properties file; `millrace secure client NAME` writes one"}
			}
			c.login = read
		}
	}
	c.brokers = slices.DeleteFunc(c.brokers, func(b string) bool { return strings.TrimSpace(b) == "" })
	for i := range c.brokers {
		c.brokers[i] = strings.TrimSpace(c.brokers[i])
	}
	if len(c.brokers) == 0 {
		c.brokers = c.login.Brokers
	}
	if len(c.brokers) == 0 {
		c.brokers = []string{defaultBroker}
	}
	return nil
}

// explainLogin words why a client was not let in, or did not want to; nil when the error is about something else.
func (c *contact) explainLogin(err error) *failure {
	at := strings.Join(c.brokers, ",")
	if f := explainCertificate(at, err); f != nil {
		return f
	}
	f := &failure{exit: exitRefused}
	var alert *net.OpError
	var first *kgo.ErrFirstReadEOF
	var code *kerr.Error
	switch {
	case errors.As(err, &alert) && alert.Op == "remote error": // as crypto/tls names what the other side complains about
		f.message = fmt.Sprintf("the broker at %s rejected the TLS handshake: %s", at, strings.TrimPrefix(alert.Err.Error(), "tls: "))
		f.hint = "it may require a client certificate (mTLS): set ssl.keystore.location in --client-config"
	case errors.As(err, &first) || c.login != nil && c.login.TLS != nil && closedEarly(err):
		f.exit, f.message = exitNoBroker, "the broker at "+at+" closed the connection without a response"
		f.hint = c.otherProtocol()
	case strings.Contains(err.Error(), "unexpected data in oauth response"): // as the client calls a refusal
		f.message = "the broker rejected the client's OAuth token"
		f.hint = "it may have expired, or have the wrong issuer or audience; see the broker's log"
	case strings.Contains(err.Error(), "invalid large response size"): // four letters of something else, taken for a length
		f.exit, f.message = exitNoBroker, "the server at "+at+" does not speak the Kafka protocol in plaintext"
		f.hint = c.otherProtocol()
	case !errors.As(err, &code):
		return nil
	case deniedResource(code.Code) != "":
		return c.explainRight(err, code)
	case errors.Is(code, kerr.SaslAuthenticationFailed):
		f.kafka = code.Message
		f.message = "authentication failed for " + c.loginName() + ": " + strings.TrimPrefix(beyondCode(err, code), "Authentication failed: ")
		f.hint = "check the user name, password and sasl.mechanism in --client-config; `millrace user list` shows the users"
	case errors.Is(code, kerr.UnsupportedSaslMechanism):
		f.kafka, f.message = code.Message, "the broker does not support the SASL mechanism "+c.login.Name
		f.hint = "`millrace secure check HOST:PORT` lists the supported mechanisms"
	case errors.Is(code, kerr.IllegalSaslState):
		f.kafka, f.message = code.Message, "the listener at "+at+" does not use SASL authentication"
		f.hint = c.otherProtocol()
	default:
		return nil
	}
	return f
}

// refusedRight says on what a right is missing, by the error code.
var refusedRight = map[int16]string{
	kerr.TopicAuthorizationFailed.Code: "topic", kerr.GroupAuthorizationFailed.Code: "group", kerr.ClusterAuthorizationFailed.Code: "cluster",
	kerr.TransactionalIDAuthorizationFailed.Code: "transactional id", kerr.DelegationTokenAuthorizationFailed.Code: "delegation token",
}

// deniedResource names the resource type of an authorization error code, and is empty for other codes.
func deniedResource(code int16) string { return refusedRight[code] }

// explainRight words that somebody may not do something.
func (c *contact) explainRight(err error, code *kerr.Error) *failure {
	on := deniedResource(code.Code)
	var topic onTopic
	var group onGroup
	var transaction onTransaction
	switch {
	case errors.Is(code, kerr.TopicAuthorizationFailed) && errors.As(err, &topic):
		on += " " + topic.topic
	case errors.Is(code, kerr.GroupAuthorizationFailed) && errors.As(err, &group):
		on += " " + printable(group.group)
	case errors.Is(code, kerr.TransactionalIDAuthorizationFailed) && errors.As(err, &transaction):
		on += " " + printable(transaction.id)
	default:
		on = "the " + on
	}
	who := "NAME"
	if c.login != nil && c.login.User != "" {
		who = argument(c.login.User, who)
	}
	return &failure{exit: exitRefused, kafka: code.Message, message: c.loginName() + " is not authorized for this operation on " + on,
		hint: "`millrace acl list " + who + "` shows the ACLs; an administrator can add some with `millrace acl allow`"}
}

// beyondCode is what a broker said beside the error code.
func beyondCode(err error, code *kerr.Error) string {
	if _, said, ok := strings.Cut(err.Error(), code.Error()+": "); ok {
		return said
	}
	return strings.TrimSuffix(code.Description, ".")
}

// loginName is who logs in, as people are told.
func (c *contact) loginName() string {
	if c.login == nil || c.login.User == "" {
		return "this client"
	}
	return "user " + printable(c.login.User)
}

// otherProtocol is the advice of somebody whose protocol may not be the port'c.
func (c *contact) otherProtocol() string {
	if c.login == nil || c.clientConfig == "" {
		return "it may require TLS or SASL: configure them with --client-config FILE"
	}
	return "it may not use " + c.login.Protocol + ", the security.protocol in " + c.clientConfig
}

// explainCertificate words why a client does not believe a broker; nil when that is not it.
func explainCertificate(at string, err error) *failure {
	f := &failure{exit: exitRefused}
	var unknown x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var header tls.RecordHeaderError
	switch {
	case errors.As(err, &unknown):
		f.message = "the certificate of the broker at " + at + " is not signed by a trusted CA"
		f.hint = "set ssl.truststore.location in --client-config to the CA certificate"
	case errors.As(err, &name):
		f.message = fmt.Sprintf("the certificate of the broker at %s is for %s, not for %s", at, cmp.Or(strings.Join(hostsOf(name.Certificate), ", "), "no host"), name.Host)
		f.hint = "connect by one of those names, or reissue the certificate with this one"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		f.message = fmt.Sprintf("the certificate of the broker at %s is valid only from %s to %s", at, dayOf(invalid.Cert.NotBefore), dayOf(invalid.Cert.NotAfter))
		f.hint = "renew it with `millrace secure renew`, or check this machine's clock"
	case errors.As(err, &invalid):
		f.message = "the certificate of the broker at " + at + " is not valid: " + invalid.Error()
	case errors.As(err, &header):
		f.exit, f.message = exitNoBroker, "the server at "+at+" does not use TLS"
		f.hint = "security.protocol in --client-config may not match the listener"
	default:
		return nil
	}
	return f
}

// hostsOf lists whom a certificate names.
func hostsOf(c *x509.Certificate) []string {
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

func dayOf(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") + " UTC" }
