package store

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// Register registers this incarnation of the node in the catalog. It needs the controller quorum, and may block for long. It
// fails if the catalog rejects the node, the node fails, or [Options.Cancel] is set.
func (s *Set) Register(c catalog.RegisterBroker) error {
	answer := host.NewFuture[error](s.host.Tasks)
	s.host.Tasks.Go("register", func() {
		r := s.Change(c, host.Never)
		switch {
		case r.Error == wire.ErrNone:
			answer.Set(nil)
		case s.over():
			answer.Set(s.reason())
		default:
			answer.Set(fmt.Errorf("%v: %s", r.Error, r.Message))
		}
	})
	return s.awaitCatalog(answer)
}

// lostMetadata is why a node cannot start whose replica of the catalog is retired.
const lostMetadata = "the data directory lacks cluster metadata that this node has acknowledged: it is an old copy, or the disk lost writes; " +
	"use the current directory, or see `millrace broker replace`"

// awaitCatalog waits for something that a start needs of the catalog, and says so now and then. It gives up only when the node has failed
// or was told to stop.
func (s *Set) awaitCatalog(answer *host.Future[error]) error {
	w := s.host.Tasks.NewWaiter()
	answer.Watch(w)
	s.failed.Watch(w)
	defer s.failed.Unwatch(w) // it lives as long as the node
	if s.o.Cancel != nil {
		s.o.Cancel.Watch(w)
		defer s.o.Cancel.Unwatch(w)
	}
	remind := s.host.Clock.Now().Add(remindEvery)
	for {
		if err, ok := answer.Try(); ok {
			return err
		}
		if _, failed := s.failed.Try(); failed || s.cancelled() {
			return s.reason()
		}
		now, retired := s.host.Clock.Now(), s.catalog.Status().Retired
		if retired != "" {
			s.leadership.giveWay()
			if s.o.Blocked != nil {
				s.o.Blocked(lostMetadata)
			}
		}
		if now >= remind {
			switch {
			case retired != "":
				s.host.Log.Error("this node lost part of the cluster metadata log and cannot serve clients; its partition replicas keep running: see `millrace broker replace`", "reason", retired)
			case s.majorityRuns():
				s.host.Log.Warn("still waiting for the cluster metadata, although a majority of the voters is running; they may be unable to reach this node",
					"controller", s.Controller(), "address", s.PeerAddress())
			default:
				s.host.Log.Warn("still waiting for the controller quorum; a majority of the voters must be running", "controller", s.Controller())
			}
			remind = now.Add(remindEvery)
		}
		w.WaitUntil(min(remind, now.Add(giveWayEvery)))
	}
}
