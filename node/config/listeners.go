package config

import (
	"fmt"
	"slices"
	"strings"
)

// Protocol is a listener's security protocol, numbered like Kafka's SecurityProtocol.
type Protocol int8

// The protocols of listeners.
const (
	Plaintext     Protocol = 0
	SSL           Protocol = 1
	SASLPlaintext Protocol = 2
	SASLSSL       Protocol = 3
)

var protocols = [...]string{Plaintext: "PLAINTEXT", SSL: "SSL", SASLPlaintext: "SASL_PLAINTEXT", SASLSSL: "SASL_SSL"}

// String returns Kafka's name for the protocol.
func (p Protocol) String() string { return protocols[p] }

// TLS reports whether connections are encrypted.
func (p Protocol) TLS() bool { return p == SSL || p == SASLSSL }

// Login reports whether clients must authenticate with SASL.
func (p Protocol) Login() bool { return p == SASLPlaintext || p == SASLSSL }

// Listener is a client listener, as defined by `listeners` and `advertised.listeners`.
type Listener struct {
	// Name is in uppercase.
	Name     string
	Protocol Protocol
	// Listen is the "host:port" to listen on. Advertise is the address advertised to clients, or "" if unset.
	Listen, Advertise string
}

// Listeners returns the client listeners in a broker's properties: those not in controller.listener.names. An
// empty result means that the properties define none.
func Listeners(properties map[string]string) ([]Listener, error) {
	advertised, err := addresses("advertised.listeners", properties)
	if err != nil {
		return nil, err
	}
	all, err := addresses("listeners", properties)
	if err != nil {
		return nil, err
	}
	var list []Listener
	for _, l := range all {
		if betweenBrokers(l.Name, properties) {
			continue
		}
		if l.Protocol, err = protocolOf(l.Name, properties["listener.security.protocol.map"]); err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(advertised, func(a Listener) bool { return a.Name == l.Name }); i >= 0 {
			l.Advertise = advertised[i].Listen
		}
		list = append(list, l)
	}
	for _, a := range advertised {
		if len(all) > 0 && !betweenBrokers(a.Name, properties) && !slices.ContainsFunc(list, func(l Listener) bool { return l.Name == a.Name }) {
			return nil, fmt.Errorf("advertised.listeners names %s, which is not a client listener", a.Name)
		}
	}
	return list, nil
}

// Advertised returns a listener's address in advertised.listeners, or "" if it has none.
func Advertised(properties map[string]string, name string) string {
	list, _ := addresses("advertised.listeners", properties)
	for _, l := range list {
		if l.Name == name {
			return l.Listen
		}
	}
	return ""
}

// betweenBrokers says that a listener is the one for the other nodes of the cluster.
func betweenBrokers(name string, properties map[string]string) bool {
	names := split(strings.ToUpper(properties["controller.listener.names"]))
	if len(names) == 0 {
		names = []string{"CONTROLLER"} // as Kafka's examples call it
	}
	return slices.Contains(names, name)
}

// addresses reads a list of NAME://HOST:PORT.
func addresses(property string, properties map[string]string) ([]Listener, error) {
	var list []Listener
	for _, text := range split(properties[property]) {
		name, addr, ok := strings.Cut(text, "://")
		name = strings.ToUpper(strings.TrimSpace(name))
		if !ok || name == "" || strings.LastIndexByte(addr, ':') < 0 {
			return nil, fmt.Errorf("%s=%s: %q is not NAME://HOST:PORT", property, properties[property], text)
		}
		if slices.ContainsFunc(list, func(l Listener) bool { return l.Name == name }) {
			return nil, fmt.Errorf("%s=%s: each listener must have a different name, but %s appears twice", property, properties[property], name)
		}
		list = append(list, Listener{Name: name, Listen: strings.TrimSpace(addr)})
	}
	return list, nil
}

// protocolOf is the protocol of a listener. As in Kafka, the map says which protocol a name stands for; a name that it lacks
// may be a protocol itself.
func protocolOf(name, mapping string) (Protocol, error) {
	protocol := name
	for _, entry := range split(mapping) {
		if of, mapped, _ := strings.Cut(entry, ":"); strings.EqualFold(strings.TrimSpace(of), name) {
			protocol = strings.ToUpper(strings.TrimSpace(mapped))
		}
	}
	if i := slices.Index(protocols[:], protocol); i >= 0 {
		return Protocol(i), nil
	}
	if protocol != name {
		return 0, fmt.Errorf("listener.security.protocol.map: unknown security protocol %s; supported protocols are %s", protocol, strings.Join(protocols[:], ", "))
	}
	return 0, fmt.Errorf("no security protocol is defined for listener %s: add %s:PROTOCOL to listener.security.protocol.map", name, name)
}
