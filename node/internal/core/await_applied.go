package core

import (
	"time"

	"millrace/node/host"
	"millrace/node/store"
)

// ApplyTimeout limits how long the response to an ACL change waits for other brokers to apply it.
const ApplyTimeout = time.Second

// callApplied is the peer call that asks whether a broker has applied a catalog index. It returns a bool.
const callApplied = store.FirstCall + 3

// AwaitApplied waits until every reachable broker has applied the catalog up to an index, so that a revocation is in effect when
// it is acknowledged. An unreachable broker keeps its old metadata.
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
		b.Host.Tasks.Go("node.await-metadata", func() {
			defer done.Set(struct{}{})
			for b.Host.Clock.Now() < deadline {
				if has, ok := CallPeer[bool](b, p.Node, callApplied, index, deadline); (ok && has) || (!ok && !b.Cluster.Alive(p.Node)) {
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

// hasApplied waits up to ApplyTimeout for the local image to reach an index.
func (b *Broker) hasApplied(index uint64) bool {
	w := b.Host.Tasks.NewWaiter()
	b.Store.WatchCatalog(w)
	defer b.Store.UnwatchCatalog(w)
	return waitUntil(w, b.Host.Clock.Now().Add(ApplyTimeout), never, func() bool { return b.Store.Catalog().Index >= index })
}

func (b *Broker) appliedCall() PeerCall {
	return JSONCall(callApplied, func(_ host.Instant, index *uint64) bool { return b.hasApplied(*index) })
}
