package core

import (
	"time"

	"millrace/net/wire"
)

// stepDownTime bounds how long a node that stops waits for others to take over what it leads.
const stepDownTime = 5 * time.Second

// Who still comes to a node that leads no more is told where to go, which is quicker than finding out that it is gone:
// redirectPause has to pass without anybody, and the node stops after redirectTime in any case.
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

// Stop ends the node in order, and returns when everything is closed.
//
//  1. Leadership goes to other nodes. Requests are still answered, so that clients hear from this node where to go.
//  2. New connections and requests are refused, and those in flight are answered.
//  3. A last checkpoint is taken.
func (b *Broker) Stop() error {
	if _, failed := b.Store.Failed().Try(); !failed && !b.Standalone() {
		b.Store.StepDown(b.Host.Clock.Now().Add(stepDownTime))
		b.redirect()
	}
	return b.Close()
}

// Close is Stop without step 1, for when the whole cluster ends.
func (b *Broker) Close() error {
	eachRefresher(b.Config.Listeners, KeyRefresher.Stop) // first, since connections may wait for keys
	b.Server.Stop(b.Host.Clock.Now().Add(10 * time.Second))
	b.KeyStores.stop()
	b.registry.stop()
	b.Quotas.stop()
	b.ProducerIDs.stop()
	b.auditor.stop()
	return b.Store.Close()
}
