package coordinator

import (
	"millrace/net/wire"
	"millrace/node/shard"
)

// proof is an answer that waits until it is certain that no other node had taken over when it was found.
type proof[Q, A any] struct {
	call    arrival[Q, A]
	answer  A
	pending *shard.Pending
}

// prove holds an answer back until a majority has confirmed that this node leads.
func (t *task[Q, A]) prove(call arrival[Q, A], answer A) {
	p := proof[Q, A]{call, answer, t.at.Shard.ReadIndex()}
	p.pending.Watch(t.waiter)
	t.proofs = append(t.proofs, p)
}

// conclude gives the answers that are proven, and takes back those of a coordinator that was deposed.
func (t *task[Q, A]) conclude() {
	for len(t.proofs) > 0 {
		p := t.proofs[0]
		result, ok := p.pending.Try()
		if !ok {
			return
		}
		t.proofs = t.proofs[1:]
		if result.Error != wire.ErrNone || !t.leads() {
			p.answer = t.kind.Refusal(p.call.request, wire.ErrNotCoordinator)
		}
		p.call.answer.Set(p.answer)
	}
}

// disprove takes back every answer that waits for its proof, since the leadership has ended.
func (t *task[Q, A]) disprove() {
	for _, p := range t.proofs {
		p.call.answer.Set(t.kind.Refusal(p.call.request, wire.ErrNotCoordinator))
	}
	t.proofs = nil
}
