package config

import (
	"fmt"
	"strings"
)

// Setting returns a listener's setting; listener.name.<name>.<setting> overrides the general one. The value
// of a known config is canonical.
func (l Listener) Setting(properties map[string]string, name string) (value string, own bool) {
	_, own = properties[l.prefix()+name]
	value = l.said(properties, name)
	if k := BrokerKey(name); k != nil {
		if canonical, err := k.Canonical(value); err == nil {
			value = canonical
		}
		if strings.TrimSpace(value) == "" {
			value = k.Default
		}
	}
	return value, own
}

// said is a setting of the listener as the properties have it, "" when they do not.
func (l Listener) said(properties map[string]string, name string) string {
	if value, own := properties[l.prefix()+name]; own {
		return value
	}
	return properties[name]
}

// prefix is what the names of a listener's own settings begin with.
func (l Listener) prefix() string { return listenerPrefix + strings.ToLower(l.Name) + "." }

// Certificates specifies a key store or trust store.
type Certificates struct {
	// Location is a file name. If it is empty, Chain and Key hold inline PEM.
	Location, Chain, Key        string
	Type, Password, KeyPassword string
}

// TLS is a listener's TLS configuration.
type TLS struct {
	Own, Authorities Certificates
	// ClientAuth is none, requested or required.
	ClientAuth        string
	Protocols, Suites []string
	Mapping           Mapping
	// AllowDNChanges and AllowSANChanges let a dynamic change of the key store change these names of the certificate.
	AllowDNChanges, AllowSANChanges bool
}

// stores reads the settings that servers and clients have in common.
func (l Listener) stores(properties map[string]string) (TLS, error) {
	get := func(name string) string {
		v, _ := l.Setting(properties, name)
		return v
	}
	// The kind of a store is seen from its content. Kafka's default, JKS, says nothing of it.
	kind := func(name string) string {
		if strings.TrimSpace(l.said(properties, name)) == "" {
			return ""
		}
		return get(name)
	}
	t := TLS{
		Own: Certificates{get("ssl.keystore.location"), get("ssl.keystore.certificate.chain"), get("ssl.keystore.key"),
			kind("ssl.keystore.type"), get("ssl.keystore.password"), get("ssl.key.password")},
		Authorities: Certificates{Location: get("ssl.truststore.location"), Chain: get("ssl.truststore.certificates"),
			Type: kind("ssl.truststore.type"), Password: get("ssl.truststore.password")},
		Protocols: split(get("ssl.enabled.protocols")), Suites: split(get("ssl.cipher.suites")),
	}
	for _, s := range []struct {
		which, stands string
		c             Certificates
	}{{"keystore", "ssl.keystore.key", t.Own}, {"truststore", "ssl.truststore.certificates", t.Authorities}} {
		if s.c.Location != "" && s.c.Chain+s.c.Key != "" {
			return TLS{}, fmt.Errorf("ssl.%s.location and %s are both set; set only one", s.which, s.stands)
		}
	}
	t.AllowDNChanges, t.AllowSANChanges = get("ssl.allow.dn.changes") == "true", get("ssl.allow.san.changes") == "true"
	return t, nil
}

// TLS reads the ssl settings of a TLS listener.
func (l Listener) TLS(properties map[string]string) (TLS, error) {
	fail := func(format string, args ...any) (TLS, error) {
		return TLS{}, fmt.Errorf("listener %s: %s", l.Name, fmt.Sprintf(format, args...))
	}
	t, err := l.stores(properties)
	if err != nil {
		return fail("%v", err)
	}
	var own bool
	if t.ClientAuth, own = l.Setting(properties, "ssl.client.auth"); l.Protocol == SASLSSL && !own {
		t.ClientAuth = "none" // as in Kafka
	}
	switch {
	case t.Own == Certificates{}, t.Own.Location == "" && (t.Own.Key == "" || t.Own.Chain == ""):
		return fail("%v requires a certificate: set ssl.keystore.location to a file, such as PEM, with the private key and certificate chain", l.Protocol)
	case t.ClientAuth != "none" && t.Authorities.Location == "" && t.Authorities.Chain == "":
		return fail("ssl.client.auth=%s requires the CA certificates that sign client certificates: set ssl.truststore.location", t.ClientAuth)
	}
	rules, _ := l.Setting(properties, "ssl.principal.mapping.rules")
	if t.Mapping, err = ParseMapping(rules); err != nil {
		return fail("ssl.principal.mapping.rules: %v", err)
	}
	return t, nil
}
