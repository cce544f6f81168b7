package store

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/readindex"
	"millrace/wal"
)

// This file has the second step of a migration (decision 125): a node whose meta file is at level.Oldest, and whose
// catalog is below it, runs only the catalog until that has been raised. No other code knows the older levels.

// errMigrating is the error of a peer's call that needs more than the catalog.
var errMigrating = errors.New("this node is still migrating its data directory")

// belowOldest reports whether an image is that of a cluster below level.Oldest. An empty image has no level yet.
func belowOldest(image *catalog.Image) bool {
	return image.ClusterID != "" && image.Level() < level.Oldest
}

// beginsBelowOldest reports whether the recovered catalog passes through an image below level.Oldest, even if its log
// also has the raise. It ignores a command that it cannot read, which the start of the shard reports.
func (m *metadata) beginsBelowOldest(own wal.RecoveredShard) bool {
	if m.image.ClusterID != "" || len(own.Entries) == 0 {
		return belowOldest(m.image)
	}
	log, err := shard.ReadSurvivor(own)
	if err != nil {
		return false
	}
	for _, logged := range log.Commands {
		command, _ := catalog.DecodeCommand(logged.Data, m.knows)
		if format, ok := command.(catalog.Format); ok {
			return format.Level < level.Oldest
		}
	}
	return false
}

// refusesCall reports whether a peer's call must fail because only the catalog runs. The other shards have not started,
// so a response would say that this node lacks their records.
func (s *Set) refusesCall(kind uint8) bool {
	catalogCalls := []uint8{
		peercall.Introduce, peercall.Propose, peercall.ProposeBatch, peercall.Quorum, peercall.Level, peercall.Clock,
	}
	return s.migrating.Peek() > 0 && !slices.Contains(catalogCalls, kind)
}

// awaitOldest waits until the catalog is at level.Oldest.
func (s *Set) awaitOldest() error {
	raised := host.NewFuture[error](s.host.Tasks)
	s.tasks.Start("migration", func(w host.Waiter) { raised.Set(s.raiseToOldest(w)) })
	return s.awaitCatalog(raised)
}

// raiseToOldest returns once the local image is at level.Oldest, and proposes the raise if no other node has. Every node
// may do that, because the command is idempotent.
func (s *Set) raiseToOldest(w host.Waiter) error {
	s.WatchCatalog(w)
	defer s.UnwatchCatalog(w)
	read := readindex.Begin(s.catalog, s.host.Clock, w)
	for !s.tasks.StoppedOrFailed() {
		current := read.Confirmed() // before the image is loaded
		image := s.Catalog()
		switch {
		case image.Level() >= level.Oldest:
			return nil
		case !current:
		case image.ClusterID == "": // the old release never committed its first command; the reconciler proposes another
			return nil
		case image.ClusterID != s.identity.ClusterID:
			return fmt.Errorf("the metadata belongs to cluster %s, but the data directory to cluster %s",
				image.ClusterID, s.identity.ClusterID)
		default:
			result := s.RaiseLevel(level.Oldest, s.peers.Deadline(proposalTimeout))
			if succeeded(result) {
				s.host.Log.Info("migrated the cluster", "from level", int(image.Level()), "level", int(level.Oldest))
				continue
			}
			s.limited.Warn("failed to raise the feature level for the migration; retrying",
				"error", result.Error, "reason", result.Message)
		}
		w.WaitUntil(s.host.Clock.Now().Add(retryEvery))
	}
	return s.tasks.Reason()
}
