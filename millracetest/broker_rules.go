package millracetest

import (
	"cmp"

	"millrace/node/host"
)

// Inject applies a rule from now on, also to open connections and after a restart. Of several rules the first that hits a request
// counts.
func (b *Broker) Inject(r Rule) *Injection {
	b.t.Helper()
	return inject(b.t, b.rules, r, b.id(), b.id())
}

// ClearRules removes all rules.
func (b *Broker) ClearRules() { b.rules.Clear() }

func (b *Broker) id() int32 { return cmp.Or(b.options.NodeID, 1) }

// ruleTransport applies a Broker's rules to its client connections.
type ruleTransport struct {
	host.Transport
	broker *Broker
}

func (t ruleTransport) Listen(addr string) (host.Listener, error) {
	l, err := t.Transport.Listen(addr)
	if err != nil || addr != t.broker.Addr() { // other brokers speak another protocol
		return l, err
	}
	return ruleListener{l, t.broker}, nil
}

type ruleListener struct {
	host.Listener
	broker *Broker
}

func (l ruleListener) Accept() (host.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.broker.rules.Wrap(l.broker.id(), c), nil
}
