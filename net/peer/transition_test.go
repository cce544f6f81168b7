package peer

import (
	"strings"
	"testing"

	"millrace/node/host"
)

// seemingLocal gives simulated nodes loopback addresses, at which they need no secret.
type seemingLocal struct{ host.Transport }

func (l seemingLocal) Dial(addr string, deadline host.Instant) (host.Conn, error) {
	return l.Transport.Dial(strings.Replace(addr, "127.0.0.", "n", 1), deadline)
}

// TestSecretTransition pairs the states of a rolling restart. Nodes connect, without a reported refusal, exactly if they
// accept a common secret.
func TestSecretTransition(t *testing.T) {
	type state struct {
		secret string
		Transition
	}
	rotating, introducing := state{"new", Transition{PreviousSecret: []byte("old")}}, state{"new", Transition{NoSecret: true}}
	for name, c := range map[string]struct {
		first, second state
		connect       bool
	}{
		"first pass":                {rotating, state{secret: "old"}, true},
		"between the passes":        {rotating, rotating, true},
		"second pass":               {rotating, state{secret: "new"}, true},
		"a third secret":            {rotating, state{secret: "other"}, false},
		"no secret, not asked for":  {rotating, state{}, false},
		"first pass skipped":        {state{secret: "new"}, state{secret: "old"}, false},
		"introducing, first pass":   {introducing, state{}, true},
		"introducing, second pass":  {introducing, state{secret: "new"}, true},
		"introducing, a third":      {introducing, state{secret: "old"}, false},
		"removing, first pass":      {state{"", rotating.Transition}, state{secret: "old"}, true},
		"plaintext is not a secret": {state{"new", Transition{Plaintext: true}}, state{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			as := func(s state) func(*Options, *witness) {
				return func(o *Options, w *witness) {
					o.Secret, o.Transition = []byte(s.secret), s.Transition
					o.Listen, o.Transport = "127.0.0.1:9", seemingLocal{w.h.Transport}
					o.Peers = []Address{{1, "127.0.0.1:9"}, {2, "127.0.0.2:9"}}
				}
			}
			meet(t, as(c.first), as(c.second), func(a, b *witness) {
				for _, got := range []counts{a.get(2), b.get(1)} {
					if (got.received > 0) != c.connect || (got.ups == 1) != c.connect || strings.Contains(got.refused, "secret") == c.connect {
						t.Errorf("got %+v, want a connection: %v", got, c.connect)
					}
				}
			})
		})
	}
}

// TestTransitionIsNotExposed checks that a transition cannot open the peer port to other machines.
func TestTransitionIsNotExposed(t *testing.T) {
	for name, o := range map[string]Options{
		"no secret":       {Secret: []byte("new"), Transition: Transition{NoSecret: true}},
		"plaintext":       {Certified: true, Transition: Transition{Plaintext: true}},
		"previous secret": {Transition: Transition{PreviousSecret: []byte("old")}},
		"both":            {Secret: []byte("new"), Certified: true, Transition: Transition{NoSecret: true, Plaintext: true}},
	} {
		o.Listen = "0.0.0.0:0"
		if _, err := Start(newHost(t), o, nil); err == nil || !strings.Contains(err.Error(), "cluster secret") {
			t.Errorf("%s: got %v, want a refusal to listen on all addresses", name, err)
		}
	}
}
