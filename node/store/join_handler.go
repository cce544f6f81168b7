package store

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/peer"
	"millrace/node/host"
)

// joinHandler is the peer.Handler of a guest.
type joinHandler struct {
	// wanted is the cluster to join, or "" for any.
	wanted   string
	refusals *host.Queue[peer.Refusal]
	// admitted is JoinOptions.admitted.
	admitted func(peer.Hello)
	// rejections belongs to the task that sends the request.
	rejections rejections
}

func newJoinHandler(t host.Tasks, wanted string) *joinHandler {
	return &joinHandler{wanted: wanted, refusals: host.NewQueue[peer.Refusal](t, 1, nil), rejections: rejections{}}
}

// verdict returns the reason why a contact currently rejects the guest, or "". That is final if most contacts do, or if
// one has for rejectionGrace and none is connected. Any single one may be a stranger at a stale address.
func (v *joinHandler) verdict(contacts []peer.Address, connected bool, now host.Instant) (reason string, final bool) {
	refusals, _ := v.refusals.Drain(nil)
	for _, r := range refusals {
		v.rejections.record(r, now)
	}
	rejecting, lasting := 0, false
	for _, p := range contacts {
		if r, ok := v.rejections.current(p.Node, now); ok {
			rejecting++
			reason, lasting = r.Reason, lasting || now.Sub(r.since) >= rejectionGrace
		}
	}
	return reason, rejecting > len(contacts)/2 || (lasting && !connected)
}

// Admit implements peer.Handler. It keeps the request from reaching another cluster. The rejection is temporary, so
// that it stops no broker there.
func (v *joinHandler) Admit(hello peer.Hello) error {
	if !otherCluster(hello, v.wanted) {
		if v.admitted != nil {
			v.admitted(hello)
		}
		return nil
	}
	reason := fmt.Sprintf("broker %d belongs to cluster %s, but this broker is pinned to cluster %s", hello.Node, hello.Cluster, v.wanted)
	v.refusals.Post(peer.Refusal{By: hello, Reason: reason})
	return peer.NotYet(fmt.Sprintf("node %d of cluster %s", hello.Node, hello.Cluster))
}

// Refused implements peer.Handler.
func (v *joinHandler) Refused(r peer.Refusal) { v.refusals.Post(r) }

// Receive implements peer.Handler.
func (*joinHandler) Receive(int32, peer.Message) {}

// Serve implements peer.Handler.
func (*joinHandler) Serve(int32, uint8, []byte) ([]host.Part, func(), error) {
	return nil, nil, ErrUnknownCall
}

// Told implements peer.Handler.
func (*joinHandler) Told(int32, uint8, []byte) {}

// Dropped implements peer.Handler.
func (*joinHandler) Dropped(int32, uint64, *raftpb.Message) {}

// Up implements peer.Handler.
func (*joinHandler) Up(int32, peer.Hello) {}

// Down implements peer.Handler.
func (*joinHandler) Down(int32) {}
