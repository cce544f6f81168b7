package resolve

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

func TestOrderOfAddresses(t *testing.T) {
	a, ab := []string{"a"}, []string{"a", "b"}
	for _, c := range []struct {
		name     string
		resolved []string
		good     goodAddress
		failed   string
		want     []string
	}{
		{"the first dial", ab, goodAddress{}, "", ab},
		{"one of several has failed", ab, goodAddress{}, "a", []string{"b", "a"}},
		{"the last has failed", ab, goodAddress{}, "b", ab},
		{"one of several is good", ab, goodAddress{"b", ab}, "", []string{"b", "a"}},
		{"the name has moved", a, goodAddress{"g", []string{"g"}}, "", []string{"a", "g"}},
		{"the name has moved after a failure", a, goodAddress{"g", []string{"g"}}, "g", []string{"a", "g"}},
		{"the new address has failed", a, goodAddress{"g", []string{"g"}}, "a", []string{"g", "a"}},
		{"the name is known to be wrong", a, goodAddress{"g", a}, "", []string{"g", "a"}},
	} {
		if got := inOrder(c.resolved, c.good, c.failed); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// dialer dials a simulated server by name.
type dialer struct {
	host.Host
	endpoint *Endpoint
}

const dialTimeout = 500 * time.Millisecond

func (d dialer) dial() error {
	c, attempt, err := d.endpoint.Dial(d.Clock.Now().Add(dialTimeout), d.Transport.Dial)
	if err != nil {
		return err
	}
	attempt.Verified()
	return c.Close()
}

// connectsWithin redials until it succeeds, and fails if that has taken longer than limit.
func (d dialer) connectsWithin(what string, limit time.Duration) error {
	began := d.Clock.Now()
	err := d.dial()
	for err != nil && d.Clock.Now().Sub(began) <= limit {
		d.Clock.Sleep(10 * time.Millisecond)
		err = d.dial()
	}
	if took := d.Clock.Now().Sub(began); took > limit {
		return fmt.Errorf("%s: took %v (last error: %v), want at most %v", what, took, err, limit)
	}
	return nil
}

func TestDialsOutlastTheNameServer(t *testing.T) {
	w := sim.New(1, sim.Options{})
	defer w.Close()
	server, client := w.AddNode("server"), w.AddNode("client")
	server.Boot(func(h host.Host) {
		if _, err := h.Transport.Listen(":9"); err != nil {
			w.Fail(err)
		}
	})
	client.Boot(func(h host.Host) {
		defer w.Stop()
		d := dialer{h, New(h, h.Transport, "server:9")}
		client.SetNameFaults(sim.NameFaults{Fail: true})
		if err := d.dial(); !errors.Is(err, ErrUnresolved) {
			t.Errorf("without any address: got %v, want ErrUnresolved", err)
		}
		for _, step := range []struct {
			name   string
			faults sim.NameFaults
			moves  bool
			limit  time.Duration
		}{
			{"a slow first look-up", sim.NameFaults{Delay: 5 * time.Second}, false, 5*time.Second + dialTimeout},
			{"a slow look-up of a known name", sim.NameFaults{Delay: 5 * time.Second}, false, time.Millisecond},
			{"a failing look-up", sim.NameFaults{Fail: true}, false, time.Millisecond},
			{"after a failed look-up", sim.NameFaults{Fail: true}, false, time.Millisecond},
			{"a new address", sim.NameFaults{}, true, time.Millisecond},
			{"a new address and a slow look-up", sim.NameFaults{Delay: time.Second}, true, time.Second + 2*dialTimeout},
		} {
			h.Clock.Sleep(10 * time.Second)
			client.SetNameFaults(step.faults)
			if step.moves {
				w.MoveAddress(server)
			}
			if err := d.connectsWithin(step.name, step.limit); err != nil {
				t.Error(err)
			}
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
