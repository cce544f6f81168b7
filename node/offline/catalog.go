package offline

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/wal"
)

// Catalog describes the cluster metadata in a data directory.
type Catalog struct {
	ClusterID string `json:"cluster"`
	Node      int32  `json:"broker"`
	// Term and Entry identify the replica's last Raft entry. The directory with the highest pair has the newest
	// metadata.
	Term  uint64 `json:"term"`
	Entry uint64 `json:"entry"`
	// Voters are the brokers of the controller quorum.
	Voters []int32 `json:"voters"`
	// Retired is the reason, if any, why the replica is known to have lost changes that it had acknowledged.
	Retired string `json:"retired,omitempty"`
	// DroppedWrite is set if the directory has dropped a torn or corrupt write that may have had metadata, and has not
	// caught up since. Of two directories with the same Term and Entry, one without it is the better choice.
	DroppedWrite bool `json:"droppedWrite,omitempty"`
}

// RecoverCatalog describes the cluster metadata in the data directory of a stopped node. With alone it also makes that
// replica the only voter, so that the node can start without the others.
func RecoverCatalog(h host.Host, o wal.Options, alone bool) (left Catalog, err error) {
	d, err := datadir.OpenStopped(h, o)
	if err != nil {
		return left, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	identity := &d.Identity
	s, err := shard.ReadSurvivor(d.Catalog)
	if err != nil {
		return left, err
	}
	left = Catalog{ClusterID: identity.ClusterID, Node: identity.Node, Term: s.Term, Entry: s.Index, Retired: s.Retired}
	left.DroppedWrite = slices.ContainsFunc(d.Catalog.State, func(s wal.State) bool { return s.Key == wal.DroppedTailKey })
	for _, m := range s.Members {
		if !m.Learner {
			left.Voters = append(left.Voters, m.Node)
		}
	}
	if !alone {
		return left, nil
	}
	if len(left.Voters) == 1 && left.Voters[0] == left.Node {
		return left, fmt.Errorf("broker %d is already the only voter: start it", left.Node)
	}
	return left, rewriteAsSoleVoter(h, d, s)
}

// rewriteAsSoleVoter applies all logged commands, committed or not, and writes the result to the WAL as the next
// generation of the catalog, with this replica as its only voter.
func rewriteAsSoleVoter(h host.Host, d *datadir.Stopped, s *shard.Survivor) error {
	stored, latest, err := d.Metadata(s.Commands)
	if err != nil {
		return err
	}
	// The meta file of an interrupted migration keeps the releases out that could open its catalog, so finish it here.
	if latest.Level() < level.Oldest {
		raise, err := catalog.NewRaise(h.Secure, level.Oldest)
		if err != nil {
			return err
		}
		latest, _ = catalog.Apply(latest, s.Index+1, raise)
	}
	random, err := datadir.NewID(h)
	if err != nil {
		return err
	}
	image := recovery.NextGeneration(latest, s.Index+shard.SurvivorGap, random)
	if err := d.Write(h, s.ForceSoleVoter(datadir.CatalogStates(catalog.Records(stored, image)))); err != nil {
		return err
	}
	// The meta file comes second, so that a crash cannot leave it with a generation that the WAL lacks.
	d.Identity.Generation = image.Generation
	if err := datadir.WriteMeta(h.Disk, d.Identity); err != nil {
		return err
	}
	// The operator has made this directory the authority, even if the old cluster refused it.
	return errors.Join(datadir.UnmarkRefusedCopy(h.Disk), datadir.RemoveMarker(h.Disk, datadir.RefusedRecoveryName))
}
