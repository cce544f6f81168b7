package store

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
)

// Register registers this incarnation of the node in the catalog. It needs the controller quorum, and may block for
// long. It fails if the catalog rejects the node, the node fails, or [Options.Cancel] is set.
func (s *Set) Register(c catalog.RegisterBroker) error {
	response := host.NewFuture[error](s.host.Tasks)
	s.host.Tasks.Go("broker-registration", func() {
		r := s.Change(c, host.Never)
		switch {
		case r.Error == wire.ErrNone:
			response.Set(nil)
		case s.tasks.StoppedOrFailed():
			response.Set(s.tasks.Reason())
		default:
			if r.Error == wire.ErrDuplicateBrokerRegistration && registersCopy(s.Catalog(), c) {
				datadir.MarkRefusedCopy(s.host)
			}
			response.Set(fmt.Errorf("%v: %s", r.Error, r.Message))
		}
	})
	return s.awaitCatalog(response)
}

// registersCopy reports whether the catalog has seen another process on a registration's data directory, with the same or
// a higher boot count.
func registersCopy(image *catalog.Image, c catalog.RegisterBroker) bool {
	b, ok := image.Broker(c.Node)
	return ok && b.Directory == c.Directory && b.Boots >= c.Boots && b.Incarnation != c.Incarnation
}

// lostMetadata is the reason given to Options.Blocked when the local catalog replica is retired.
const lostMetadata = "the data directory lacks cluster metadata that this node has acknowledged: " +
	"it is an old copy, or the disk lost writes; use the current directory, or see `millrace broker replace`"

// divergedMetadata replaces lostMetadata if the replica is from another history.
const divergedMetadata = "the cluster metadata in the data directory is from another history than that of the other brokers, " +
	"as after a return to snapshots of different moments; see `millrace cluster health` on another broker"

// reportBlocked gives Options.Blocked the reason why the catalog replica with this status is retired.
func (s *Set) reportBlocked(status *shard.Status) {
	switch {
	case s.o.Blocked == nil:
	case status.Cause == shard.Diverged:
		s.o.Blocked(divergedMetadata)
	default:
		s.o.Blocked(lostMetadata)
	}
}

// awaitCatalog waits for the result of a startup step that needs the catalog, and logs periodically why it is blocked.
// It returns early only if the node fails or the startup is cancelled. A node serves no client before it has
// registered, so one that has to wait leaves its partitions to their other replicas.
func (s *Set) awaitCatalog(response *host.Future[error]) error {
	w := s.host.Tasks.NewWaiter()
	response.Watch(w)
	s.tasks.Failed().Watch(w)
	defer s.tasks.Failed().Unwatch(w) // the future outlives this call, and would leak the waiter
	if s.o.Cancel != nil {
		s.o.Cancel.Watch(w)
		defer s.o.Cancel.Unwatch(w)
	}
	began, announced := s.host.Clock.Now(), false
	remind, followWait := began.Add(remindEvery), ""
	defer func() {
		if announced {
			s.cluster.inbox.Post(unregisteredEvent(false))
		}
		if followWait != "" {
			s.o.Blocked("")
		}
	}()
	for {
		if err, ok := response.Try(); ok {
			return err
		}
		if _, failed := s.tasks.Failed().Try(); failed || s.cancelled() {
			return s.tasks.Reason()
		}
		now, status := s.host.Clock.Now(), s.catalog.Status()
		if s.cluster != nil && now.Sub(began) >= startupPoll {
			announced = true
			s.cluster.inbox.Post(unregisteredEvent(true))
			s.leadership.resign()
		}
		if status.Retired() {
			s.reportBlocked(status)
		} else if wait := s.FollowWait(); wait != followWait && s.o.Blocked != nil {
			followWait = wait
			s.o.Blocked(wait)
		}
		if now >= remind {
			switch {
			case status.Cause == shard.Diverged:
				s.host.Log.Error("this node's cluster metadata is from another history, so it cannot serve clients: " +
					"see `millrace cluster health` on another broker")
			case status.Retired():
				s.host.Log.Error("this node lost part of the cluster metadata log and cannot serve clients; "+
					"its partition replicas keep running: see `millrace broker replace`", "reason", status.Reason)
			case s.FollowWait() != "":
				s.host.Log.Warn("still waiting to follow recovered metadata", "state", s.FollowWait())
			case s.reportQuorumWait():
			case s.majorityConnected():
				s.host.Log.Warn("still waiting for the cluster metadata, although a majority of the voters is running; "+
					"they may be unable to reach this node", "controller", s.Controller(), "address", s.PeerAddress())
			default:
				s.host.Log.Warn("still waiting for the controller quorum; a majority of the voters must be running",
					"controller", s.Controller())
			}
			remind = now.Add(remindEvery)
		}
		w.WaitUntil(min(remind, now.Add(startupPoll)))
	}
}
