package core

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/address"
	"millrace/net/server"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/login"
)

// Listener is a client listener.
type Listener struct {
	// Name is the listener's name in Kafka's configs, in upper case. Clients are given the other brokers' listeners of the same
	// name.
	Name     string
	Protocol config.Protocol
	// Listen is the "host:port" to listen on. Advertise is as in Config.
	Listen, Advertise string
	// Transport implements the listener's protocol. Nil selects the host's, which is correct without TLS.
	Transport host.Transport
	// Mapping maps the names in client certificates to principals.
	Mapping config.Mapping
	// SASL configures SASL authentication. If it has no mechanisms, it is read from the properties.
	SASL config.SASL
	// Keys are those of the issuer of bearer tokens. A listener with OAUTHBEARER needs them.
	Keys login.Keys
	// Stores, if not nil, loads the certificates of Transport: at the start, and when dynamic configs change them.
	Stores StoreLoader
}

// KeyRefresher is login.Keys that refresh themselves in the background while the broker serves.
type KeyRefresher interface {
	Start()
	Stop()
}

func eachRefresher(listeners []Listener, do func(KeyRefresher)) {
	for _, l := range listeners {
		if r, ok := l.Keys.(KeyRefresher); ok {
			do(r)
		}
	}
}

// defaultListener is the name of the listener that Config.Listen means.
const defaultListener = "PLAINTEXT"

// fillListeners fills Listeners from Listen and Advertise, which win over plaintext ones of the properties.
func (c *Config) fillListeners(properties map[string]string) error {
	configured, err := config.Listeners(properties)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	switch {
	case len(c.Listeners) > 0:
	case c.Listen != "" || len(configured) == 0:
		for _, l := range configured {
			if l.Protocol != config.Plaintext {
				return fmt.Errorf("%w: the listen address %s conflicts with the listener %s of the properties, which uses %v: "+
					"to open a plaintext port as well, add PLAINTEXT://%s to listeners", ErrConfig, c.Listen, l.Name, l.Protocol, c.Listen)
			}
		}
		c.Listeners = []Listener{{Name: defaultListener, Listen: cmp.Or(c.Listen, "127.0.0.1:9092"),
			Advertise: config.Advertised(properties, defaultListener)}}
	default:
		for _, l := range configured {
			c.Listeners = append(c.Listeners, Listener{Name: l.Name, Protocol: l.Protocol, Listen: l.Listen, Advertise: l.Advertise})
		}
	}
	if c.Advertise != "" {
		if len(c.Listeners) > 1 {
			return fmt.Errorf("%w: one advertised address, %s, for %d listeners: set advertised.listeners instead",
				ErrConfig, c.Advertise, len(c.Listeners))
		}
		c.Listeners[0].Advertise = c.Advertise
	}
	for i := range c.Listeners {
		l := &c.Listeners[i]
		if l.Protocol.TLS() && l.Transport == nil {
			return fmt.Errorf("%w: the listener %s uses %v but has no TLS transport", ErrConfig, l.Name, l.Protocol)
		}
		if l.Protocol.Login() && len(l.SASL.Mechanisms) == 0 {
			if l.SASL, err = (config.Listener{Name: l.Name, Protocol: l.Protocol}).SASL(properties); err != nil {
				return fmt.Errorf("%w: %w", ErrConfig, err)
			}
		}
		if l.SASL.OAuth != nil && l.Keys == nil {
			return fmt.Errorf("%w: the listener %s enables OAUTHBEARER but has no keys of the token issuer", ErrConfig, l.Name)
		}
	}
	return nil
}

// formatListeners formats the values of the properties listeners and advertised.listeners.
func formatListeners(list []Listener) (listen, advertised string) {
	var at, told []string
	for _, l := range list {
		at = append(at, l.Name+"://"+l.Listen)
		if l.Advertise != "" {
			told = append(told, l.Name+"://"+l.Advertise)
		}
	}
	return strings.Join(at, ","), strings.Join(told, ",")
}

// transport is the listener's own, or that of the host.
func (l *Listener) transport(h host.Host) host.Transport {
	if l.Transport == nil {
		return h.Transport
	}
	return l.Transport
}

// tryListeners returns the error that openListeners would return now.
func tryListeners(h host.Host, list []Listener) error {
	for i := range list {
		l := &list[i]
		if err := host.TryListen(l.transport(h), l.Listen); err != nil {
			return &address.ListenError{Address: l.Listen, Err: err}
		}
		for _, earlier := range list[:i] {
			if overlap(earlier.Listen, l.Listen) {
				err := fmt.Errorf("%w by the listener %s", address.ErrOverlap, earlier.Name)
				return &address.ListenError{Address: l.Listen, Err: err}
			}
		}
	}
	return nil
}

// overlap reports whether two listen addresses conflict.
func overlap(a, b string) bool {
	nameA, portA, errA := address.Split(a)
	nameB, portB, errB := address.Split(b)
	if errA != nil || errB != nil || portA != portB || portA == 0 {
		return false
	}
	return nameA == nameB || isWildcard(a) || isWildcard(b)
}

// openListeners listens everywhere, or nowhere if one fails.
func openListeners(h host.Host, list []Listener) ([]host.Listener, error) {
	var all []host.Listener
	for i := range list {
		opened, err := list[i].transport(h).Listen(list[i].Listen)
		if err != nil {
			closeListeners(all)
			return nil, &address.ListenError{Address: list[i].Listen, Err: err}
		}
		all = append(all, opened)
	}
	return all, nil
}

func closeListeners(all []host.Listener) {
	for _, l := range all {
		l.Close()
	}
}

// Listeners returns the client listeners, with the ports that were bound.
func (b *Broker) Listeners() []Listener {
	list := slices.Clone(b.Config.Listeners)
	for i := range list {
		list[i].Listen = b.Server.AddrOf(i)
	}
	return list
}

// ListenerOf returns the listener that accepted a connection.
func (b *Broker) ListenerOf(c *server.Connection) *Listener {
	if c.Listener == server.Adopted {
		return &b.gateway.listener
	}
	return &b.Config.Listeners[c.Listener]
}

// registered returns the listeners to register in the catalog. Plaintext ones come first, since older releases advertise the
// first one to all clients.
func registered(listeners []Listener, opened []host.Listener) ([]catalog.Listener, error) {
	var list []catalog.Listener
	for i, l := range listeners {
		name, port, err := address.Split(cmp.Or(l.Advertise, opened[i].Addr()))
		if err != nil {
			return nil, err
		}
		list = append(list, catalog.Listener{Name: l.Name, Protocol: int16(l.Protocol), Host: name, Port: uint16(port)})
	}
	slices.SortStableFunc(list, func(a, b catalog.Listener) int {
		return cmp.Compare(min(a.Protocol, 1), min(b.Protocol, 1))
	})
	return list, nil
}

// serverListeners returns the authentication mode and the limits of each listener for the server.
func serverListeners(listeners []Listener, properties map[string]string, opened []host.Listener) []server.Listener {
	var list []server.Listener
	for i, l := range listeners {
		guard := server.Open
		switch {
		case l.Protocol.Login():
			guard = server.Login
		case l.Protocol.TLS():
			guard = server.Handshake
		}
		own := func(name string, least int64) int64 {
			text, found := config.Listener{Name: l.Name}.Setting(properties, name)
			if n, err := strconv.ParseInt(text, 10, 64); err == nil && found {
				return max(n, least)
			}
			return 0
		}
		list = append(list, server.Listener{Listener: opened[i], Guard: guard, LoginBytes: l.SASL.ReceiveBytes, MaxConnections: int(own("max.connections", 1)),
			AcceptRate: own("max.connection.creation.rate", 1), IdleTimeout: idleTime(own("connections.max.idle.ms", -1))})
	}
	return list
}

// idleTime converts connections.max.idle.ms. As in Kafka, a negative value disables the timeout.
func idleTime(ms int64) time.Duration {
	if ms < 0 {
		return config.Forever
	}
	return config.Duration(ms, time.Millisecond)
}
