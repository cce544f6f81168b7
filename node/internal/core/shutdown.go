package core

import (
	"time"

	"millrace/net/wire"
)

// stepDownTime limits how long a stopping broker waits for its leaderships to transfer.
const stepDownTime = 5 * time.Second

// drainTime limits how long a stopping broker first waits for its clients to finish what they hold.
const drainTime = 5 * time.Second

// After stepping down, a broker keeps redirecting clients, which is faster than letting them discover that it is gone. It stops
// after redirectPause without a redirect, and after redirectTime at the latest.
const (
	redirectPause = 200 * time.Millisecond
	redirectTime  = time.Second
)

func (b *Broker) redirect() {
	told := func() int64 { return b.counters.errors[int(wire.ErrNotLeaderOrFollower)+1].Load() }
	deadline := b.Host.Clock.Now().Add(redirectTime)
	for last := int64(-1); last != told() && b.Host.Clock.Now() < deadline; {
		last = told()
		b.Host.Clock.Sleep(redirectPause)
	}
}

// Stop drains the features, transfers leadership, redirects clients, and then calls Close.
func (b *Broker) Stop() error {
	if _, failed := b.Store.Failed().Try(); !failed {
		b.registry.drain(b.Host.Clock.Now().Add(drainTime))
		if !b.Standalone() {
			b.Store.StepDown(b.Host.Clock.Now().Add(stepDownTime))
			b.redirect()
		}
	}
	return b.Close()
}

// Close completes the requests in flight, stops the features, takes a final checkpoint and closes the data directory.
func (b *Broker) Close() error {
	eachRefresher(b.Config.Listeners, KeyRefresher.Stop) // first, since connections may wait for keys
	b.registry.drain(0)
	b.stopOnDemand(false)
	b.Server.Stop(b.Host.Clock.Now().Add(10 * time.Second))
	b.KeyStores.stop()
	b.stopPasswordEncryption()
	b.registry.stop()
	b.Quotas.stop()
	b.auditor.stop()
	err := b.Store.Close()
	b.stopOnDemand(true)
	return err
}
