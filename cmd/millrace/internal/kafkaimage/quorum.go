package kafkaimage

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/settings"
	"millrace/node/config"
)

const (
	votersConfig    = "controller.quorum.voters"
	protocolsConfig = "listener.security.protocol.map"
)

// initialControllers converts Bitnami's list of ID@HOST:PORT:DIRECTORY, which has the node IDs that bootstrap servers lack.
func (c *completion) initialControllers() error {
	const variable = "KAFKA_INITIAL_CONTROLLERS"
	if c.set.Get(votersConfig) != "" {
		return nil
	}
	var voters []string
	for _, entry := range config.SplitList(c.take(variable)) {
		if strings.Count(entry, ":") < 2 {
			return fmt.Errorf("%s: %q is not ID@HOST:PORT:DIRECTORY", variable, entry)
		}
		voters = append(voters, entry[:strings.LastIndexByte(entry, ':')])
	}
	if len(voters) > 0 {
		c.set.Default(votersConfig, strings.Join(voters, ","), variable)
	}
	return nil
}

// openSecret is the secret of a cluster that authenticates nobody. It is public, and only satisfies the handshake.
const openSecret = "unauthenticated cluster"

// peerSecret chooses the secret of a cluster that has none. The peer port gives access to all data, so it stays open only where
// the client ports are open too.
func (c *completion) peerSecret() error {
	if c.Cluster || c.Given.Secret || c.Certificates || len(config.SplitList(c.owned(votersConfig))) <= 1 {
		return nil
	}
	for _, variable := range []string{"KAFKA_CONTROLLER_PASSWORD", "KAFKA_INTER_BROKER_PASSWORD"} {
		password, err := c.takeSecret(variable)
		if err != nil {
			return err
		}
		if password != "" {
			c.Derived.Secret = settings.Setting{Value: fmt.Sprintf("%x", sha256.Sum256([]byte(password))), Source: variable}
			return nil
		}
	}
	secure := c.clientListeners(func(p config.Protocol) bool { return p != config.Plaintext })
	_, controller := c.controllerProtocol()
	if len(secure) > 0 || controller != config.Plaintext || c.set.Get("authorizer.class.name") != "" || config.Strict(c.set.Values) {
		return errors.New("this cluster uses TLS, SASL or ACLs, so its brokers must authenticate each other, and they do not use Kafka's settings for that: " +
			"set MILLRACE_PEER_SECRET to the same random text on all of them. TLS between brokers needs --peer-certificate; see docs/deploy/containers.md")
	}
	c.Derived.Secret = settings.Setting{Value: openSecret, Source: "public default"}
	c.set.Notice("brokers do not authenticate each other, as with Kafka's PLAINTEXT controller listener: any host that reaches that port " +
		"can join the cluster; set MILLRACE_PEER_SECRET to the same random text on all brokers")
	return nil
}

// controllerProtocol returns the name and the security protocol of the controller listener.
func (c *completion) controllerProtocol() (string, config.Protocol) {
	name := strings.ToUpper(cmp.Or(cmp.Or(config.SplitList(c.set.Get("controller.listener.names"))...), "CONTROLLER"))
	protocol, _ := config.InterBrokerProtocol(map[string]string{"inter.broker.listener.name": name, protocolsConfig: c.set.Get(protocolsConfig)})
	return name, protocol
}

// controllerListener maps a secure controller listener to PLAINTEXT where the peer port has at least the same protection by
// other means. Otherwise the broker refuses it.
func (c *completion) controllerListener() error {
	name, protocol := c.controllerProtocol()
	if protocol == config.Plaintext || !c.Owns(c.set, protocolsConfig) {
		return nil
	}
	var protection string
	switch {
	case c.Certificates:
		protection = "brokers use their peer certificates"
	case !protocol.TLS() && (c.Given.Secret || c.Derived.Secret.Value != ""):
		protection = "brokers authenticate with their shared secret"
	case !c.Cluster && !c.Given.Secret && len(config.SplitList(c.set.Get(votersConfig))) <= 1:
		protection = "a single broker without a secret does not open it to the network"
	default:
		return nil
	}
	entries := slices.DeleteFunc(config.SplitList(c.set.Get(protocolsConfig)), func(entry string) bool {
		return strings.HasPrefix(strings.ToUpper(entry), name+":")
	})
	c.set.Adjust(protocolsConfig, strings.Join(append(entries, name+":PLAINTEXT"), ","))
	c.set.Notice("the controller listener %s does not use %v: %s", name, protocol, protection)
	for _, setting := range slices.Sorted(maps.Keys(c.set.Values)) {
		if strings.HasPrefix(setting, settings.ListenerPrefix(name)) {
			c.set.Drop(setting, protection)
		}
	}
	return nil
}
