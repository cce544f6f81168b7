package store

import (
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
)

// knowsLostChanges reports whether this node knows of changes that a recovered catalog lacks, and has yet to repeat them.
// It must not register until then, because the controller takes a registration to mean that there are none.
func (s *Set) knowsLostChanges(image *catalog.Image) bool {
	return len(s.rescue.LostFences(image)) > 0 || len(s.Moves.UnreportedStrays(image)) > 0
}

// registration repeats the registration of a process that has kept running through a recovery of the catalog. The recovered
// catalog counts no broker as returned, and may lack this incarnation. It belongs to the reconciler.
type registration struct {
	// last is the latest registration of this process, or nil before the first.
	last *catalog.Broker
	// attempt is set when the latest attempt has ended. It is nil before the first.
	attempt *host.Future[struct{}]
}

// renew starts an attempt if the image needs one, and wakes w when that has ended. The image's shards must have been started.
func (r *registration) renew(s *Set, image *catalog.Image, w host.Waiter) {
	own, listed := image.Broker(s.o.Node)
	if !listed {
		return
	}
	if own.Epoch != recovery.EpochBeforeRecovery {
		if own.Incarnation == s.identity.Incarnation {
			r.last = own
		}
		return
	}
	if r.last == nil || r.inFlight() || s.leaving.Load() > 0 || s.knowsLostChanges(image) {
		return
	}
	command, attempt := registrationOf(r.last, s.PeerAddress()), host.NewFuture[struct{}](s.host.Tasks)
	r.attempt = attempt
	attempt.Watch(w)
	s.host.Tasks.Go("broker-registration", func() {
		result := s.Change(command, s.peers.Deadline(proposalTimeout))
		if !succeeded(result) && !s.tasks.Stopped() {
			s.limited.Warn("failed to register with the recovered controller; retrying",
				"error", result.Error, "reason", result.Message)
			s.tasks.Stopping().GetUntil(s.host.Clock.Now().Add(fenceRetry))
		}
		attempt.Set(struct{}{})
	})
}

func (r *registration) inFlight() bool {
	if r.attempt == nil {
		return false
	}
	_, ended := r.attempt.Try()
	return !ended
}

// registrationOf returns the command that repeats a registration, with the given peer address.
func registrationOf(b *catalog.Broker, peerAddress string) catalog.RegisterBroker {
	return catalog.RegisterBroker{
		Node: b.Node, Incarnation: b.Incarnation, Directory: b.Directory, Rack: b.Rack, Listeners: b.Listeners,
		Lanes: b.Lanes, Boots: b.Boots, Machine: b.Machine, Peer: peerAddress,
	}
}
