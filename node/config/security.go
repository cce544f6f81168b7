package config

import (
	"fmt"
	"slices"
	"strings"
)

// Kafka's security settings, each in one of five lists. A test fails if one is in none.
var (
	// honoured settings do here what they do in Kafka.
	honoured = []string{
		"connection.failed.authentication.delay.ms", "connections.max.reauth.ms",
		"delegation.token.expiry.time.ms", "delegation.token.max.lifetime.ms", "delegation.token.secret.key", "listener.security.protocol.map",
		"sasl.enabled.mechanisms", "sasl.jaas.config", audienceClaim, GroupsExempt, TokenSharedUsers, tokenRequiredClaims,
		"sasl.oauthbearer.clock.skew.seconds", "sasl.oauthbearer.expected.audience", "sasl.oauthbearer.expected.issuer",
		"sasl.oauthbearer.groups.claim.delimiter", "sasl.oauthbearer.groups.claim.name", "sasl.oauthbearer.groups.claim.required",
		"sasl.oauthbearer.jwks.endpoint.refresh.ms", "sasl.oauthbearer.jwks.endpoint.url", "sasl.oauthbearer.sub.claim.name",
		"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "ssl.allow.dn.changes", "ssl.allow.san.changes",
		"sasl.server.max.receive.size", "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols", "ssl.key.password",
		"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type",
		"ssl.principal.mapping.rules", "ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password",
		"ssl.truststore.type",
	}

	// plugins name classes of Java that decide who comes in, or what clients may ask for. They stop the start beside a secure listener.
	plugins = []string{
		"alter.config.policy.class.name", "client.quota.callback.class", "create.topic.policy.class.name", "principal.builder.class",
		"sasl.oauthbearer.jwt.validator.class", "sasl.server.callback.handler.class", "security.providers", "ssl.engine.factory.class",
	}

	// deciding settings say who may do what. They hold.
	deciding = []string{"allow.everyone.if.no.acl.found", "authorizer.class.name", "super.users"}

	// guarding settings say how a secure listener, or an authorizer, lets clients in. They count only beside one, and without
	// one they guard nothing in Kafka either.
	guarding = []string{
		"sasl.kerberos.principal.to.local.rules", "sasl.kerberos.service.name",
	}

	// harmless settings are of a client's side, of connections between brokers, or of Java's libraries.
	harmless = []string{
		"delegation.token.expiry.check.interval.ms", // expired tokens are rejected without a periodic check
		"sasl.client.callback.handler.class", "sasl.kerberos.kinit.cmd", "sasl.kerberos.min.time.before.relogin",
		"sasl.kerberos.ticket.renew.jitter", "sasl.kerberos.ticket.renew.window.factor", "sasl.login.callback.handler.class",
		"sasl.login.class", "sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms", "sasl.login.refresh.buffer.seconds",
		"sasl.login.refresh.min.period.seconds", "sasl.login.refresh.window.factor", "sasl.login.refresh.window.jitter",
		"sasl.login.retry.backoff.max.ms", "sasl.login.retry.backoff.ms", "sasl.mechanism.controller.protocol",
		"sasl.mechanism.inter.broker.protocol", "sasl.oauthbearer.assertion.algorithm", "sasl.oauthbearer.assertion.claim.aud",
		"sasl.oauthbearer.assertion.claim.exp.seconds", "sasl.oauthbearer.assertion.claim.iss",
		"sasl.oauthbearer.assertion.claim.jti.include", "sasl.oauthbearer.assertion.claim.nbf.seconds",
		"sasl.oauthbearer.assertion.claim.sub", "sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file",
		"sasl.oauthbearer.assertion.private.key.passphrase", "sasl.oauthbearer.assertion.template.file",
		"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret",
		"sasl.oauthbearer.allow.unverified.audience", "sasl.oauthbearer.allow.unverified.issuer", // both are checked in any case
		"sasl.oauthbearer.scope.claim.name",
		"sasl.oauthbearer.jwt.retriever.class", "sasl.oauthbearer.scope", "sasl.oauthbearer.token.endpoint.url",
		"security.inter.broker.protocol", "ssl.endpoint.identification.algorithm",
		"ssl.keymanager.algorithm", "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation", "ssl.trustmanager.algorithm",
	}
)

// decides says that there is an authorizer.
func decides(properties map[string]string) bool {
	return strings.TrimSpace(properties["authorizer.class.name"]) != ""
}

// Security reports whether a Kafka setting concerns authentication or authorization.
func Security(name string) bool {
	return strings.HasPrefix(name, "listener.name.") || slices.ContainsFunc([][]string{honoured, plugins, deciding, guarding, harmless},
		func(list []string) bool { return slices.Contains(list, name) })
}

// bounding settings bound the connections of all listeners, or of one.
var bounding = []string{"connections.max.idle.ms", "max.connection.creation.rate", "max.connections"}

// heeds says that a setting has an effect on a listener, whose name it is without.
func (l Listener) heeds(setting string) bool {
	if slices.Contains(bounding, setting) {
		return true
	}
	setting = withoutMechanism(setting)
	switch {
	case !slices.Contains(honoured, setting):
		return false
	case strings.HasPrefix(setting, "ssl."):
		return l.Protocol.TLS()
	}
	return l.Protocol.Login()
}

// Unheard lists the settings without effect: the names unknown to CheckProperties, except those that a
// listener uses, and listener settings that no listener uses.
func Unheard(properties map[string]string, unknown []string) []string {
	listeners, _ := Listeners(properties)
	var names []string
	for _, name := range sortedNames(properties) {
		known := !slices.Contains(unknown, name)
		if !known && decides(properties) && slices.Contains(deciding, name) {
			continue
		}
		if ssoReads(properties, name) {
			continue
		}
		if known && (!slices.Contains(honoured, name) || name == "listener.security.protocol.map") {
			continue
		}
		if !slices.ContainsFunc(listeners, func(l Listener) bool { return l.heeds(strings.TrimPrefix(name, l.prefix())) }) {
			names = append(names, name)
		}
	}
	return names
}

// AsksClients reports whether any listener requires authentication.
func AsksClients(properties map[string]string) bool {
	listeners, _ := Listeners(properties)
	return slices.ContainsFunc(listeners, func(l Listener) bool {
		asked, _ := l.Setting(properties, "ssl.client.auth")
		return l.Protocol.Login() || (l.Protocol == SSL && asked == "required")
	})
}

// Strict reports whether millrace.security turns security warnings into errors.
func Strict(properties map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(properties["millrace.security"]), "strict")
}

// builtIn are the classes of Kafka's own whose rules are the ones here.
var builtIn = []string{
	"org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
	"org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
	"org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
	"org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
	"org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
}

// checkPlugin refuses a class that would have to run here.
func checkPlugin(name, setting, value string) error {
	if value = strings.TrimSpace(value); slices.Contains(plugins, setting) && value != "" && !slices.Contains(builtIn, value) {
		return fmt.Errorf("%s=%s: Java classes are not supported, and clients would be admitted without this one", name, value)
	}
	return nil
}

// checkProviders refuses properties that have not been through ResolveProviders. The reference would be a password that anybody can guess.
func checkProviders(properties map[string]string) error {
	if strings.TrimSpace(properties["config.providers"]) == "" {
		return nil
	}
	for _, name := range sortedNames(properties) {
		if Security(name) && strings.Contains(properties[name], "${") {
			return fmt.Errorf("%s: unresolved reference to config.providers=%s", name, properties["config.providers"])
		}
	}
	return nil
}

// CheckSecurity rejects properties that need an unsupported security feature. Ignoring them would leave open
// the port that they are meant to protect.
func CheckSecurity(properties map[string]string) error {
	if users := strings.Trim(properties["super.users"], "; \t"); users != "" && !decides(properties) {
		return fmt.Errorf("super.users=%s: without an authorizer all operations are allowed; set authorizer.class.name=%s, or remove super.users",
			users, StandardAuthorizer)
	}
	for user := range strings.SplitSeq(properties["super.users"], ";") {
		if user = strings.TrimSpace(user); user != "" && !strings.Contains(user, ":") {
			return fmt.Errorf("super.users: %s is not a principal; did you mean User:%s?", user, user)
		}
	}
	if secret := trim(properties[EncoderSecret]); secret != "" && reference.FindString(secret) == secret {
		return fmt.Errorf("%s is a reference that no config provider has resolved: list its provider in config.providers", EncoderSecret)
	}
	listeners, err := Listeners(properties)
	if err != nil {
		return err
	}
	secure := slices.ContainsFunc(listeners, func(l Listener) bool { return l.Protocol != Plaintext })
	if err := checkBounds(properties, listeners); err != nil {
		return err
	}
	if err := checkBetweenBrokers(properties); err != nil || !secure {
		return err
	}
	for _, name := range plugins {
		if err := checkPlugin(name, name, properties[name]); err != nil {
			return err
		}
	}
	if err := checkProviders(properties); err != nil {
		return err
	}
	if err := checkListenerSettings(properties, listeners); err != nil {
		return err
	}
	for _, l := range listeners {
		if !l.Protocol.Login() {
			continue
		}
		if _, err := l.SASL(properties); err != nil {
			return err
		}
	}
	return checkTLS(properties, listeners)
}

// checkBounds looks at the bounds of single listeners, which plaintext ones have, too. One that cannot be read would be none.
func checkBounds(properties map[string]string, listeners []Listener) error {
	for _, l := range listeners {
		for _, name := range bounding {
			if v, own := properties[l.prefix()+name]; own {
				if _, err := BrokerKey(name).Canonical(v); err != nil {
					return fmt.Errorf("%s: %w", l.prefix()+name, err)
				}
			}
		}
	}
	return nil
}

// checkBetweenBrokers refuses a secure listener for the other brokers, whose connections have certificates of their own.
func checkBetweenBrokers(properties map[string]string) error {
	all, _ := addresses("listeners", properties)
	for _, l := range all {
		if !betweenBrokers(l.Name, properties) {
			continue
		}
		if p, err := protocolOf(l.Name, properties["listener.security.protocol.map"]); err == nil && p != Plaintext {
			return fmt.Errorf("inter-broker listener %s has protocol %v: TLS between brokers is configured with --peer-certificate, not with ssl "+
				"settings; map the listener to PLAINTEXT", l.Name, p)
		}
	}
	return nil
}

// checkTLS reads the ssl settings of all listeners that speak TLS.
func checkTLS(properties map[string]string, listeners []Listener) error {
	asked, heard := strings.TrimSpace(properties["ssl.client.auth"]), false
	unheard := ""
	for _, l := range listeners {
		if !l.Protocol.TLS() {
			continue
		}
		if _, err := l.TLS(properties); err != nil {
			return err
		}
		if _, own := l.Setting(properties, "ssl.client.auth"); l.Protocol == SASLSSL && !own {
			unheard = l.Name
		} else {
			heard = true
		}
	}
	if asked != "" && asked != "none" && !heard && unheard != "" {
		return fmt.Errorf("ssl.client.auth=%s has no effect on SASL_SSL listeners, as in Kafka: set listener.name.%s.ssl.client.auth",
			asked, strings.ToLower(unheard))
	}
	return nil
}
