package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/shard"
	"millrace/wal"
)

// OfflineCatalog describes the cluster metadata in a data directory.
type OfflineCatalog struct {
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
}

// skippedIDs is how many shard ids, replica numbers and producer id blocks a recovery skips, because the lost
// controllers may have assigned them.
const skippedIDs = 1 << 20

// RecoverCatalog describes the cluster metadata in the data directory of a stopped node. With alone it also makes that
// replica the only voter, so that the node can start without the others.
func RecoverCatalog(h host.Host, o wal.Options, alone bool) (left OfflineCatalog, err error) {
	d, err := openOffline(h, o)
	if err != nil {
		return left, err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	identity := &d.identity
	if identity.Level < level.Four {
		return left, fmt.Errorf("the cluster is at feature level %d, but changing the controller quorum requires level %d: "+
			"restore a majority of the voters", identity.Level, level.Four)
	}
	s, err := shard.ReadSurvivor(d.catalog)
	if err != nil {
		return left, err
	}
	left = OfflineCatalog{ClusterID: identity.ClusterID, Node: identity.Node, Term: s.Term, Entry: s.Index, Retired: s.Retired}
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
func rewriteAsSoleVoter(h host.Host, d *offlineDirectory, s *shard.Survivor) error {
	m, err := d.metadataWith(h, s.Commands)
	if err != nil {
		return err
	}
	image := *catalog.Doubt(m.image)
	image.Index = s.Index + shard.SurvivorGap
	image.Generation++
	if err := identifyRecovery(h, &image); err != nil {
		return err
	}
	catalog.RecordLostMoves(&image, m.image.Index)
	catalog.DoubtGrants(&image)
	forgetBrokerEpochs(&image)
	forgetUndecidedMoves(&image)
	markOldFences(&image)
	catalog.RequireReview(&image)
	image.NextProducerID += skippedIDs * catalog.ProducerIDBlock
	image.NextShard += skippedIDs
	image.NextReplica += skippedIDs
	m.image = &image
	if err := d.write(h, s.ForceSoleVoter(m.Capture())); err != nil {
		return err
	}
	// The meta file comes second, so that a crash cannot leave it with a generation that the WAL lacks.
	d.identity.Generation = image.Generation
	if err := writeMeta(h.Disk, d.identity); err != nil {
		return err
	}
	// The operator has made this directory the authority, even if the old cluster refused it.
	return errors.Join(unmarkRefusedCopy(h.Disk), removeMarker(h.Disk, refusedRecoveryName))
}

// recoveryFeature holds the id of the catalog's last recovery. All feature levels can store a feature, and older releases
// replicate it without using it.
const recoveryFeature = "millrace.recovery.id"

// identifyRecovery gives a recovered catalog a random id, which tells it from one that was recovered on another broker.
func identifyRecovery(h host.Host, image *catalog.Image) error {
	random, err := newID(h)
	if err != nil {
		return err
	}
	id := 1 + binary.LittleEndian.Uint16(random[:])%math.MaxInt16
	image.Features = image.Features.Set(recoveryFeature, int16(id))
	return nil
}
