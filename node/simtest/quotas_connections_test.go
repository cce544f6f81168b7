package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
)

// TestConnectionQuota dials 20 times at once under a quota of one connection a second: those of ten windows are let in, the
// others are held for up to a window and closed. Later one more is let in, and after the end of the quota all are.
func TestConnectionQuota(t *testing.T) {
	x := newSimBrokers(1, 10*time.Minute, 1, node.Config{Lanes: 1})
	err := x.drive(time.Minute, func() error {
		if err := x.eventually("reach the broker", func() error { return x.c.Refresh() }); err != nil {
			return err
		}
		if err := x.setAddressQuota(1); err != nil {
			return err
		}
		for _, step := range []struct {
			after           time.Duration
			dialled, closed int
		}{{0, 20, 10}, {12 * time.Second, 3, 0}} {
			x.h.Clock.Sleep(step.after)
			closed, err := x.dialMany(step.dialled)
			if err != nil || closed != step.closed {
				return fmt.Errorf("after %v: %d of %d connections were closed, and not %d: %v", step.after, closed, step.dialled, step.closed, err)
			}
		}
		if err := x.setAddressQuota(0); err != nil {
			return err
		}
		if closed, err := x.dialMany(40); err != nil || closed != 0 {
			return fmt.Errorf("without a quota %d connections were closed: %v", closed, err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// dialMany counts the connections that are closed within two seconds. None may be closed at once.
func (x *simBrokers) dialMany(n int) (closed int, err error) {
	conns := make([]host.Conn, n)
	for i := range conns {
		if conns[i], err = x.h.Transport.Dial(x.listens[0], x.h.Clock.Now().Add(time.Second)); err != nil {
			return 0, err
		}
		defer conns[i].Close()
	}
	for _, wait := range []time.Duration{200 * time.Millisecond, 2 * time.Second} {
		closed = 0
		until := x.h.Clock.Now().Add(wait)
		for _, c := range conns {
			c.SetReadDeadline(until)
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, host.ErrTimeout) {
				closed++
			}
		}
		if closed > 0 && wait < time.Second {
			return closed, errors.New("closed at once")
		}
	}
	return closed, nil
}

// setAddressQuota bounds the connections a second from each address; 0 removes the bound.
func (x *simBrokers) setAddressQuota(rate float64) error {
	q := wire.NewAlterClientQuotasRequest()
	q.Entries = []wire.AlterClientQuotasRequestEntryData{{
		Entity: []wire.AlterClientQuotasRequestEntityData{{EntityType: "ip"}},
		Ops:    []wire.AlterClientQuotasRequestOpData{{Key: "connection_creation_rate", Value: rate, Remove: rate == 0}},
	}}
	a, err := x.c.Do(x.listens[0], q)
	if err != nil {
		return err
	}
	return a.(*wire.AlterClientQuotasResponse).Entries[0].ErrorCode.Err()
}
