package main

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"millrace/internal/human"
)

// reach finds out which brokers answer: the cluster takes one for alive until its session has timed out, and for as long as
// there is no majority that could say otherwise.
func (d *describedCluster) reach(ctx context.Context) {
	var wait sync.WaitGroup
	for i := range d.Brokers {
		b := &d.Brokers[i]
		wait.Go(func() {
			dialer := net.Dialer{Timeout: probeTime}
			c, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
			if err != nil {
				b.Error = human.RootCause(err).Error()
				return
			}
			c.Close()
		})
	}
	wait.Wait()
	if d.Quorum == nil {
		return
	}
	for _, v := range d.Quorum.Voters {
		if i := slices.IndexFunc(d.Brokers, func(b describedBroker) bool { return b.ID == v.Node }); i >= 0 {
			d.Brokers[i].LastHeard = max(v.LastHeard, 0)
		}
	}
}

// probeTime is how long a broker gets to accept a connection or respond to a probe.
const probeTime = time.Second

// state is how a broker is, in words.
func (b *describedBroker) state() string {
	state := "unreachable"
	switch {
	case b.Fenced:
		state = "fenced"
	case b.Error == "":
		return "alive"
	}
	if b.LastHeard > 0 {
		state += ", last seen " + ago(b.LastHeard)
	}
	if b.Error != "" {
		state += " (" + b.Error + ")"
	}
	return state
}
