package config

import (
	"fmt"
	"slices"
	"strings"
)

// listenerPrefix starts the names of the settings of a single listener.
const listenerPrefix = "listener.name."

// brokerWide are security settings that cannot differ between listeners.
var brokerWide = slices.Concat(deciding, []string{
	"connection.failed.authentication.delay.ms", "delegation.token.expiry.time.ms", "delegation.token.max.lifetime.ms",
	"delegation.token.secret.key", "listener.security.protocol.map",
})

// javaDefaults are, for settings that select an implementation in Java, those that come with the JDK and behave like Go's. Any
// other decides in its own way which keys and certificates are valid.
var javaDefaults = map[string][]string{
	"ssl.keymanager.algorithm":         {"SunX509", "NewSunX509", "PKIX"},
	"ssl.protocol":                     {"TLS", "SSL", "TLSv1.2", "TLSv1.3"}, // a server's versions are ssl.enabled.protocols, in Kafka too
	"ssl.provider":                     {"SunJSSE"},
	"ssl.secure.random.implementation": {"DRBG", "NativePRNG", "NativePRNGBlocking", "NativePRNGNonBlocking", "SHA1PRNG"},
	"ssl.trustmanager.algorithm":       {"PKIX", "SunPKIX", "SunX509", "X509", "X.509"},
}

func checkJavaDefault(name, setting, value string) error {
	known, selects := javaDefaults[setting]
	value = strings.TrimSpace(value)
	if selects && value != "" && !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, value) }) {
		return fmt.Errorf("%s=%s is not supported; supported values are %s", name, value, strings.Join(known, ", "))
	}
	return nil
}

// cutMechanism splits a name that starts with a SASL mechanism's. The mechanism is "" for other names.
func cutMechanism(name string) (mechanism, setting string) {
	for _, m := range mechanisms {
		if rest, ok := strings.CutPrefix(name, strings.ToLower(m)+"."); ok {
			return m, rest
		}
	}
	return "", name
}

// perMechanism reports whether Kafka looks a setting up under a mechanism's name.
func perMechanism(mechanism, setting string) bool {
	if strings.HasPrefix(setting, "sasl.oauthbearer.") {
		return mechanism == OAuth
	}
	return strings.HasPrefix(setting, "sasl.login.") || slices.Contains([]string{
		"connections.max.reauth.ms", "sasl.client.callback.handler.class", "sasl.jaas.config", "sasl.server.callback.handler.class",
	}, setting)
}

// checkListenerSettings checks the settings that CheckProperties does not know: those of one listener or mechanism.
func checkListenerSettings(properties map[string]string, listeners []Listener) error {
	for _, name := range sortedNames(properties) {
		rest, scoped := strings.CutPrefix(name, listenerPrefix)
		var listener string
		if scoped {
			listener, rest, _ = strings.Cut(rest, ".")
		}
		mechanism, setting := cutMechanism(rest)
		if !scoped && !Security(setting) {
			continue
		}
		if err := checkPlugin(name, setting, properties[name]); err != nil {
			return err
		}
		if err := checkJavaDefault(name, setting, properties[name]); err != nil {
			return err
		}
		k := BrokerKey(setting)
		switch {
		case !scoped && mechanism == "":
			continue
		case scoped && !slices.ContainsFunc(listeners, func(l Listener) bool { return strings.EqualFold(l.Name, listener) }):
			return fmt.Errorf("%s: unknown listener %s", name, listener)
		case listener != strings.ToLower(listener):
			return fmt.Errorf("%s: the listener name must be lowercase in this prefix", name)
		case k == nil && !Security(setting) && ForeignKey(setting) == nil:
			return fmt.Errorf("%s: unknown config %s%s", name, setting, didYouMean(setting))
		case slices.Contains(brokerWide, setting):
			return fmt.Errorf("%s would have no effect: %s applies to the whole broker and takes no prefix", name, setting)
		case mechanism != "" && !perMechanism(mechanism, setting):
			return fmt.Errorf("%s would have no effect: %s is not a setting of the SASL mechanism %s", name, setting, mechanism)
		case k != nil:
			if _, err := k.Canonical(properties[name]); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

func didYouMean(name string) string {
	if meant := Nearest(name, append(Names(brokerKeys), guarding...)); meant != "" {
		return "; did you mean " + meant + "?"
	}
	return ""
}

// storeSettings can be changed for one listener of a running broker (KIP-226).
var storeSettings = []string{
	"ssl.key.password", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password",
	"ssl.keystore.type", "ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
}

// StoreNames lists the full names of the listener's key store and trust store settings.
func (l Listener) StoreNames() []string {
	names := make([]string, len(storeSettings))
	for i, setting := range storeSettings {
		names[i] = l.prefix() + setting
	}
	return names
}

// StoreKey returns the key for a name from Listener.StoreNames, or nil for any other name.
func StoreKey(name string) *Key {
	rest, scoped := strings.CutPrefix(name, listenerPrefix)
	_, setting, _ := strings.Cut(rest, ".")
	if !scoped || !slices.Contains(storeSettings, setting) {
		return nil
	}
	k := BrokerKey(setting)
	return &Key{Name: name, Kind: k.Kind, Null: true, Doc: k.Doc}
}

// StaticSecurity reports whether a name is a listener or security setting that is read only at startup.
func StaticSecurity(name string) bool {
	_, setting := cutMechanism(name)
	return StoreKey(name) == nil && (Security(setting) || strings.HasPrefix(setting, "ssl.") || strings.HasPrefix(setting, "sasl."))
}
