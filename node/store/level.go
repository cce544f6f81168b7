package store

import (
	"encoding/binary"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
)

// Level returns the feature level that this node may use. It rises once the catalog has raised it and the meta file has
// recorded that durably, before anything is written in the new formats.
func (s *Set) Level() level.Level { return *s.level.Load() }

// followLevel is the task that records the catalog's feature level and membership in the meta file.
func (s *Set) followLevel(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w) // a Raft configuration change publishes no new image
	identity := s.identity
	for !s.tasks.Stopped() {
		image := s.Catalog()
		raised := image.Level() > identity.Level
		if raised {
			identity.Level, identity.Generation = image.Level(), image.Generation
		}
		if s.membership.updateIdentity(&identity) || raised {
			if err := datadir.WriteMeta(s.host.Disk, identity); err != nil {
				s.tasks.Fail(err)
				return
			}
		}
		if raised {
			// Enable the new formats only now that the meta file is durable. After a crash, an older release must
			// refuse the directory instead of misreading them.
			s.useLevel(identity.Level)
			s.host.Log.Info("feature level raised; older releases can no longer open this data directory",
				"level", int(identity.Level))
		}
		w.Wait()
	}
}

// useLevel enables the formats of a feature level, which the meta file must have recorded durably.
func (s *Set) useLevel(at level.Level) {
	s.level.Store(&at)
}

// refuseLevel returns UNSUPPORTED_VERSION for a command that needs a higher feature level than the cluster has, and
// otherwise nil.
func (s *Set) refuseLevel(c catalog.Command) *catalog.Result {
	if needs, at := catalog.LevelOf(c), s.Catalog().Level(); needs > at {
		return &catalog.Result{Error: wire.ErrUnsupportedVersion, Message: level.Refusal(needs, at)}
	}
	return nil
}

// RaiseLevel raises the cluster's feature level. The caller must have checked with Knows that all brokers support it.
func (s *Set) RaiseLevel(to level.Level, deadline host.Instant) catalog.Result {
	c, err := catalog.NewRaise(s.host.Secure, to)
	if err != nil {
		return catalog.Result{Error: wire.ErrUnknownServerError, Message: err.Error()}
	}
	return s.Change(c, deadline)
}

// askLevelTimeout limits the call that asks a broker for its highest supported feature level.
const askLevelTimeout = 2 * time.Second

// SupportedLevel returns the highest feature level that a broker supports, or 0 if it does not respond.
func (s *Set) SupportedLevel(node int32, deadline host.Instant) level.Level {
	if node == s.o.Node {
		return s.o.Knows
	}
	response, err := s.peers.Call(node, peercall.Level, nil, min(deadline, s.peers.Deadline(askLevelTimeout)))
	if err != nil {
		return 0
	}
	defer response.Release()
	f := peercall.FieldsOf(response.Bytes())
	if f.Byte() != peercall.Version {
		return 0
	}
	knows := level.Level(f.Unsigned())
	if f.Done() != nil {
		return 0
	}
	return knows
}

func (h handler) serveLevel() []byte {
	return binary.AppendUvarint([]byte{peercall.Version}, uint64(h.set.o.Knows))
}
