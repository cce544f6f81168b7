package shard

import (
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/shard/internal/hosted"
)

// TestInvariantsDetectCorruptState corrupts one field of an idle leader, and expects that turn to end the simulation.
func TestInvariantsDetectCorruptState(t *testing.T) {
	for want, corrupt := range map[string]func(*replica){
		"applied <= last":         func(r *replica) { r.applied++ },
		"commit <= last":          func(r *replica) { r.window.hard.Commit++ },
		"applied <= commit":       func(r *replica) { r.window.hard.Commit-- },
		"compacted <= checkpoint": func(r *replica) { r.compacted = r.record.index + 1 },
		"durable <= last":         func(r *replica) { r.pipeline.durable++ },
		"the applied term":        func(r *replica) { r.appliedTerm-- },
		"1 waiters":               func(r *replica) { r.window.slot(r.applied).waits = []hosted.Waiter{{}} },
		"in-flight bytes":         func(r *replica) { r.pipeline.inflight.Add(1) },
		"outlive the turn":        func(r *replica) { r.pipeline.proposed = []*hosted.Proposal{{}} },
		"unfinished writes":       func(r *replica) { r.pipeline.storing = []*pendingAppend{{}} },
		"serving in term":         func(r *replica) { r.leading = false },
		"match <= last":           func(r *replica) { r.tracker.peers[0].match = r.window.last() + 1 },
		"send window bytes":       func(r *replica) { r.tracker.peers[0].flow.bytes++ },
		"appended state of term":  func(r *replica) { r.serving = false },
	} {
		options := func(o *groupOptions) {
			noCheckpoints(o)
			o.skipInvariants = false
		}
		err := inGroups(options, func(s *scripted) error {
			s.h.Clock.Sleep(time.Second) // until the partitions exist
			if err := s.want("a produce", s.append(s.leader(), -1, time.Second), wire.ErrNone); err != nil {
				return err
			}
			s.h.Clock.Sleep(time.Second) // until the shard is quiesced
			s.leader().withShard("corrupt", func(leader *Shard) { leader.inbox.Post(funcEvent(corrupt)) })
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), "invariant violated") || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an invariant violation with %q", err, want)
		}
	}
}

// funcEvent runs a function in the shard's task.
type funcEvent func(*replica)

func (f funcEvent) handle(r *replica) { f(r) }
