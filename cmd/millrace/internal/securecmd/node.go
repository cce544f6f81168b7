package securecmd

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"millrace/internal/auth/authority"
	"millrace/node/catalog"
	"millrace/node/login"
)

// The files of a node, in a directory of its own.
const (
	PropertiesFile = "server.properties"
	ServerFile     = "server.pem"       // the listener's key and certificate, signed by the client CA
	PeerFile       = "peer.pem"         // the peer key and certificate, signed by the broker CA
	PeerCAFile     = "brokers.pem"      // the certificate of the broker CA
	UsersFile      = "first-users.text" // the initial users of a new cluster
)

// initialUser is a user that must exist before the first listener opens.
type initialUser struct {
	name, password string
	// verifiers are SCRAM credentials, which check the password but cannot be used to authenticate.
	verifiers []catalog.Credential
}

// newInitialUser generates a password and its verifiers.
func newInitialUser(name string) (initialUser, error) { return initialUserWith(name, rand.Text()) }

// initialUserWith generates the verifiers of a password.
func initialUserWith(name, password string) (initialUser, error) {
	l := initialUser{name: name, password: password}
	for _, m := range []catalog.Mechanism{catalog.SCRAMSHA256, catalog.SCRAMSHA512} {
		salt := make([]byte, 24)
		rand.Read(salt) //nolint:errcheck // it cannot fail
		c, err := login.NewCredential(m, l.password, salt, login.LeastIterations)
		if err != nil {
			return l, err
		}
		l.verifiers = append(l.verifiers, c)
	}
	return l, nil
}

// text writes the user in the form of RFC 5803, one line for each mechanism: NAME MECHANISM$ITERATIONS:SALT$STORED:SERVER.
func (l initialUser) text() []byte {
	var b strings.Builder
	b.WriteString("# The initial users of a new cluster: SCRAM verifiers, not passwords. An existing cluster ignores this file.\n")
	encode := base64.StdEncoding.EncodeToString
	for _, c := range l.verifiers {
		fmt.Fprintf(&b, "%s %s$%d:%s$%s:%s\n", strconv.Quote(l.name), login.MechanismName(c.Mechanism), c.Iterations, encode(c.Salt), encode(c.StoredKey), encode(c.ServerKey))
	}
	return []byte(b.String())
}

// ParseUsers parses the content of UsersFile.
func ParseUsers(text []byte) ([]catalog.User, error) {
	var all []catalog.User
	for number, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		wrong := fmt.Errorf("line %d is not NAME MECHANISM$ITERATIONS:SALT$STORED:SERVER", number+1)
		quoted, err := strconv.QuotedPrefix(line)
		if err != nil {
			return nil, wrong
		}
		name, _ := strconv.Unquote(quoted)
		parts := strings.FieldsFunc(strings.TrimSpace(line[len(quoted):]), func(r rune) bool { return r == '$' || r == ':' })
		if len(parts) != 5 || name == "" {
			return nil, wrong
		}
		c := catalog.Credential{}
		for _, m := range []catalog.Mechanism{catalog.SCRAMSHA256, catalog.SCRAMSHA512} {
			if login.MechanismName(m) == parts[0] {
				c.Mechanism = m
			}
		}
		iterations, err := strconv.ParseInt(parts[1], 10, 32)
		if err != nil || c.Mechanism == 0 || iterations < login.LeastIterations {
			return nil, wrong
		}
		c.Iterations = int32(iterations)
		for i, field := range []*[]byte{&c.Salt, &c.StoredKey, &c.ServerKey} {
			if *field, err = base64.StdEncoding.DecodeString(parts[2+i]); err != nil || len(*field) == 0 {
				return nil, wrong
			}
		}
		if n := len(all); n > 0 && all[n-1].Name == name {
			all[n-1].Credentials = append(all[n-1].Credentials, c)
		} else {
			all = append(all, catalog.User{Name: name, Credentials: []catalog.Credential{c}})
		}
	}
	return all, nil
}

// writeNode writes a node's directory. A joining node needs no initial users. Signers are the broker CA and the client CA.
func writeNode(dir string, n secureNode, all []secureNode, signers [2]*authority.Authority, hosts []string, superUser initialUser) error {
	now := time.Now()
	request := authority.Request{Name: n.name(), Hosts: n.hosts(hosts), From: now.Add(-time.Hour), To: now.AddDate(0, 0, certificateDays)}
	server, err := signers[1].Issue(request)
	if err != nil {
		return err
	}
	files := map[string][][]byte{
		PropertiesFile: {propertiesOf(n, all, superUser.name)},
		ServerFile:     {server.Key, server.Certificate},
	}
	if len(superUser.verifiers) > 0 {
		files[UsersFile] = [][]byte{superUser.text()}
	}
	for name, parts := range files {
		if err := writePrivate(filepath.Join(dir, name), parts...); err != nil {
			return err
		}
	}
	return writePeer(dir, n.name(), signers[0], now)
}

// propertiesOf returns the broker's properties. --secure resolves the file names in them relative to the node's directory.
func propertiesOf(n secureNode, all []secureNode, superUser string) []byte {
	listen, advertised := "0.0.0.0", "advertised.listeners=CLIENTS://"+n.clients()+"\n"
	if n.local() {
		listen = "127.0.0.1"
	}
	voters := ""
	if len(all) > 1 {
		var list []string
		for _, o := range all {
			list = append(list, strconv.Itoa(o.id)+"@"+o.peers())
		}
		voters = "controller.quorum.voters=" + strings.Join(list, ",") + "\n"
	}
	return []byte("# A broker with TLS and SASL authentication, for `millrace start --secure`. Other broker configs may be added.\n" +
		"node.id=" + strconv.Itoa(n.id) + "\n" + voters +
		"listeners=CLIENTS://" + listen + ":" + strconv.Itoa(n.port) + "\n" + advertised +
		"listener.security.protocol.map=CLIENTS:SASL_SSL\n" +
		"ssl.keystore.type=PEM\nssl.keystore.location=" + ServerFile + "\n" +
		"sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256\n" +
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n" +
		"super.users=User:" + escapeProperty(superUser) + "\n" +
		"millrace.security=strict\n")
}

// escapeProperty escapes a value for a properties file.
func escapeProperty(value string) string { return strings.ReplaceAll(value, `\`, `\\`) }
