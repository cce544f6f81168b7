package core

import (
	"time"

	"millrace/node/host"
	"millrace/node/store"
)

// ApplyTimeout is how long the answer to a change of access entries waits for brokers that do not say that they have it.
const ApplyTimeout = time.Second

// callApplied asks whether a node's image of the catalog has an index; the answer is a bool.
const callApplied = store.FirstCall + 3

// AwaitApplied waits until every broker that can be heard has the catalog up to an index. So what is revoked is over when the
// answer says so. A broker that hears no catalog goes on with what it knows.
func (b *Broker) AwaitApplied(index uint64, deadline host.Instant) {
	if b.Standalone() {
		return
	}
	var asked []*host.Future[struct{}]
	for _, p := range b.Store.Catalog().Brokers.All {
		if p.Node == b.Config.NodeID || !b.Cluster.Alive(p.Node) {
			continue
		}
		done := host.NewFuture[struct{}](b.Host.Tasks)
		asked = append(asked, done)
		b.Host.Tasks.Go("node.settle", func() {
			defer done.Set(struct{}{})
			for b.Host.Clock.Now() < deadline {
				if has, ok := CallPeer[bool](b, p.Node, callApplied, index, deadline); ok && has || !ok && !b.Cluster.Alive(p.Node) {
					return
				} else if !ok {
					b.Host.Clock.Sleep(10 * time.Millisecond)
				}
			}
		})
	}
	for _, done := range asked {
		done.GetUntil(deadline)
	}
}

// hasApplied answers callApplied when the image here has the index, or after ApplyTimeout.
func (b *Broker) hasApplied(index uint64) bool {
	w := b.Host.Tasks.NewWaiter()
	b.Store.WatchCatalog(w)
	defer b.Store.UnwatchCatalog(w)
	return waitUntil(w, b.Host.Clock.Now().Add(ApplyTimeout), never, func() bool { return b.Store.Catalog().Index >= index })
}

func (b *Broker) appliedCall() PeerCall {
	return JSONCall(callApplied, func(_ host.Instant, index *uint64) bool { return b.hasApplied(*index) })
}
