package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
)

// TestAStartOutlastsItsMajority cuts a broker off from the others when it is about to register, for minutes. It must come up afterwards.
func TestAStartOutlastsItsMajority(t *testing.T) {
	x := newSimBrokers(1, 10*time.Minute, 3, node.Config{})
	if err := x.drive(time.Second, x.outlast); err != nil {
		t.Fatal(err)
	}
}

// cutting cuts a node off when it opens its listener for clients the second time. The first time it only tries the address.
type cutting struct {
	host.Transport
	addr string
	cut  func()
	n    *int
}

func (c cutting) Listen(addr string) (host.Listener, error) {
	if addr == c.addr {
		if *c.n++; *c.n == 2 {
			c.cut()
		}
	}
	return c.Transport.Listen(addr)
}

// linked joins the first broker to the others, or cuts it off.
func (x *simBrokers) linked(joined bool) {
	do := x.world.Cut
	if joined {
		do = x.world.Heal
	}
	for _, n := range x.brokers[1:] {
		do(n, x.brokers[0])
		do(x.brokers[0], n)
	}
}

func (x *simBrokers) outlast() error {
	if err := x.createTopic("t", 1); err != nil {
		return err
	}
	x.brokers[0].Crash(sim.Kill)
	opened, up := 0, false
	c := x.configOf(0)
	x.brokers[0].Boot(func(h host.Host) {
		h.Transport = cutting{h.Transport, x.listens[0], func() { x.linked(false) }, &opened}
		if _, err := node.Start(h, c); err != nil {
			x.world.Fail(fmt.Errorf("start: %w", err))
		}
		up = true
	})
	x.h.Clock.Sleep(3 * time.Minute)
	if opened < 2 || up {
		return errors.New("the broker was not cut off before it registered")
	}
	x.linked(true)
	for end := x.h.Clock.Now().Add(20 * time.Second); !up; x.h.Clock.Sleep(100 * time.Millisecond) {
		if x.h.Clock.Now() > end {
			return errors.New("the broker does not come up")
		}
	}
	return nil
}
