package store

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/node/host"
)

// askLevelAgainAfter is the pause before a linked peer that has not told its level is asked again.
const askLevelAgainAfter = time.Second

// oldPeers rejects the handshakes of brokers that do not support level.Oldest. Release 0.7.0 supports it, but states no
// level in its handshake, like 0.5.0 and 0.6.0. So such a peer is admitted and asked, and then loses its link if it is too old.
type oldPeers struct {
	set *Set
	// unstated receives the handshakes without a level, when their link comes up.
	unstated *host.Queue[peer.Hello]
	// answers has the latest process of each node that was asked, with its answer in Knows. Only run stores it.
	answers *host.Snapshot[[]peer.Hello]
}

func newOldPeers(s *Set, w host.Waiter) *oldPeers {
	return &oldPeers{s, host.NewQueue[peer.Hello](s.host.Tasks, 1, w), host.NewSnapshot(s.host.Tasks, new([]peer.Hello))}
}

// statedLevel returns Hello.Knows for a node's handshakes. A node that models release 0.7.0 states none.
func (o *Options) statedLevel() uint8 {
	if o.Knows < level.Thirteen {
		return 0
	}
	return uint8(o.Knows)
}

// knows returns the highest level that a peer's process supports, or 0 if that is unknown.
func (p *oldPeers) knows(hello peer.Hello) level.Level {
	for _, answer := range *p.answers.Peek() {
		if answer.Node == hello.Node && answer.Incarnation == hello.Incarnation {
			return level.Level(answer.Knows)
		}
	}
	return level.Level(hello.Knows)
}

// admit returns the reason to reject a peer for its release, or nil. Any task may call it.
func (p *oldPeers) admit(hello peer.Hello) error {
	if knows := p.knows(hello); knows != 0 && knows < level.Oldest {
		return errOldRelease(hello.Node, knows)
	}
	return nil
}

func errOldRelease(node int32, knows level.Level) error {
	return fmt.Errorf("node %d runs a release that supports feature levels up to %d only, but this cluster needs at "+
		"least %d: start it with a newer release (see docs/upgrading.md)", node, knows, level.Oldest)
}

// linked notes that the link with a peer has come up. Any task may call it.
func (p *oldPeers) linked(hello peer.Hello) {
	if p.knows(hello) == 0 {
		p.unstated.Post(hello)
	}
}

// run is the task that asks the peers without a stated level.
func (p *oldPeers) run(w host.Waiter) {
	var open []peer.Hello
	for !p.set.tasks.Stopped() {
		open, _ = p.unstated.Drain(open)
		open = slices.DeleteFunc(open, p.ask)
		if len(open) == 0 {
			w.Wait()
		} else {
			w.WaitUntil(p.set.host.Clock.Now().Add(askLevelAgainAfter))
		}
	}
}

// ask asks a peer for its level, and reports whether that needs no repetition.
func (p *oldPeers) ask(hello peer.Hello) bool {
	s := p.set
	if p.knows(hello) != 0 || s.tasks.Stopped() {
		return true
	}
	knows := s.SupportedLevel(hello.Node, host.Never)
	if knows == 0 {
		return !s.links.Connected(hello.Node) // the next link posts its handshake again
	}
	hello.Knows = uint8(knows)
	answers := slices.DeleteFunc(slices.Clone(*p.answers.Peek()), func(a peer.Hello) bool { return a.Node == hello.Node })
	answers = append(answers, hello)
	p.answers.Store(&answers)
	if knows < level.Oldest {
		s.links.Revoke(func(linked peer.Hello) bool { return p.admit(linked) != nil })
	}
	return true
}
