package recovery

import (
	"encoding/binary"
	"math"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
)

// skippedIDs is how many shard ids, replica numbers and producer id blocks a recovery skips, because the lost
// controllers may have assigned them.
const skippedIDs = 1 << 20

// IDFeature holds the id of the catalog's last recovery. All feature levels can store a feature, and older releases
// replicate it without using it.
const IDFeature = "millrace.recovery.id"

// NextGeneration returns the catalog that a recovery makes of one replica's latest image, at a new Raft index. It marks
// everything that the lost changes may have outdated. random tells it from a recovery on another broker.
func NextGeneration(latest *catalog.Image, index uint64, random catalog.ID) *catalog.Image {
	image := *catalog.Doubt(latest)
	image.Index = index
	image.Generation++
	id := 1 + binary.LittleEndian.Uint16(random[:])%math.MaxInt16
	image.Features = image.Features.Set(IDFeature, int16(id))
	catalog.RecordLostMoves(&image, latest.Index)
	catalog.DoubtGrants(&image)
	forgetBrokerEpochs(&image)
	forgetUndecidedMoves(&image)
	markOldFences(&image)
	catalog.RequireReview(&image)
	catalog.RestartUses(&image)
	image.NextProducerID += skippedIDs * catalog.ProducerIDBlock
	image.NextShard += skippedIDs
	image.NextReplica += skippedIDs
	return &image
}

// EpochBeforeRecovery is the epoch of a broker that has not registered since the recovery. No registration has this index.
const EpochBeforeRecovery = 0

// AbsentSinceRecovery reports whether a broker has not registered since the catalog was recovered.
func AbsentSinceRecovery(image *catalog.Image, node int32) bool {
	b, registered := image.Broker(node)
	return image.WasRecovered() && registered && b.Epoch == EpochBeforeRecovery
}

func forgetBrokerEpochs(image *catalog.Image) {
	for node, registered := range image.Brokers.All {
		b := *registered
		b.Epoch = EpochBeforeRecovery
		image.Brokers = image.Brokers.Set(node, &b)
	}
}

// forgetUndecidedMoves makes KnownMove false for the moves whose decision a recovery may have lost. If such a move is then
// cancelled or redirected, its source waits for a stray instead of reopening the partition.
func forgetUndecidedMoves(image *catalog.Image) {
	for _, m := range image.Moves.All {
		if !m.Decided {
			image.Reasons = image.Reasons.Delete(ordered.Int(m.Number))
		}
	}
}

// markOldFences sets BeforeRecovery in the fences of a catalog that is being recovered, unless they accept a loss.
func markOldFences(image *catalog.Image) {
	for id, listed := range image.Shards.All {
		if listed.Fence != nil && listed.Fence.Allows == catalog.LoseNothing {
			marked, fence := *listed, *listed.Fence
			fence.Reason, fence.BeforeRecovery = legacytext.LostFenceReason, true
			marked.Fence = &fence
			image.Shards = image.Shards.Set(id, &marked)
		}
	}
}
