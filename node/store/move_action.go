package store

import (
	"millrace/node/catalog"
	"millrace/node/level"
	"millrace/node/shard"
)

// moveAction is what the leader of a shard must do next for a moving partition.
type moveAction uint8

const (
	// actionNone means that there is nothing to do until the catalog or another shard acts.
	actionNone moveAction = iota
	// actionCopy copies the partition into this shard, until the catalog decides the move.
	actionCopy
	// actionOpen opens a partition that the catalog has given to this shard.
	actionOpen
	// actionReclaim asks the catalog to reassign a stray (stray.go).
	actionReclaim
	// actionRedecide repeats the decision of a move, which was lost in a catalog recovery.
	actionRedecide
	// actionFinish ends the move in the catalog, once the added replicas are complete.
	actionFinish
	// actionRelease reopens a partition in its source shard after the move was cancelled.
	actionRelease
	// actionRestart asks the catalog to start a move again, because it would keep the partition sealed.
	actionRestart
	// actionLeave deletes this shard's copy of a partition that another shard owns.
	actionLeave
	// actionDrop removes a partition that is no longer in the catalog, or has continued without this copy.
	actionDrop
)

// nextAction returns what the leader of shard own must do next for a partition. place is nil if the shard does not have
// it. No other function decides this.
//
// The image must be newer than the start of the leadership. An older one may show a finished move, whose partition has
// since moved on to a third shard.
func nextAction(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) moveAction {
	_, p, exists := image.Partition(id)
	m, moving := image.Moves.Get(id)
	if !exists {
		if place == nil || place.Number > image.Index {
			return actionNone
		}
		return actionDrop
	}
	if place == nil {
		if moving && m.To == own && !m.Decided {
			return actionCopy
		}
		return actionNone
	}
	if place.Stage != shard.Open && place.Number > image.Index {
		return actionNone // the image predates this move, so its absence does not mean that it has ended
	}
	sameMove := moving && m.Number == place.Number
	if sameMove && m.From == own && place.Stage == shard.Sealed && cannotBeDecided(image, m) {
		return actionRestart
	}
	switch place.Stage {
	case shard.Incoming, shard.Arrived:
		switch {
		case sameMove && m.To == own && !m.Decided:
			return actionCopy
		case p.Shard == own && p.Moved == place.Number:
			if place.Stage == shard.Incoming {
				// A move is decided only after the partition has arrived; never open it without the final manifest.
				return actionNone
			}
			return actionOpen
		}
		return actionLeave
	case shard.Expected, shard.Sealed:
		switch {
		case sameMove && m.From == own:
			return actionNone
		case sameMove && m.To != own && image.Generation > 1:
			// The partition is a stray that is being copied out of this shard, although the move names another source.
			return actionNone
		case p.Shard == own && moving && m.Reclaims && !m.Decided:
			// The partition is being reclaimed from another shard, which has newer records.
			return actionNone
		case p.Shard == own:
			return actionRelease
		case !stray(image, id, own, place):
		case knownMove(image, place.Number): // the move that was to reclaim this stray was cancelled
			return actionRelease
		default:
			return actionNone
		}
		return actionLeave
	}
	reclaimedHere := moving && m.Reclaims && m.To == own
	switch {
	case reclaimedHere && stray(image, id, own, place):
		// The catalog still listed the stray's shard, and chose it as the destination. A partition opens only after it has
		// arrived on a majority, so there is nothing to copy.
		return actionRedecide
	case stray(image, id, own, place) && !(moving && m.Number == place.Number):
		return actionReclaim
	case image.Generation > 1 && p.Shard != own && place.Number <= p.Moved && !p.Unborn:
		// The partition has continued from another copy since a recovery, so no move will take this one away.
		return actionDrop
	case !moving || m.To != own:
	case m.Decided:
		return actionFinish
	case m.Number == place.Number:
		return actionRedecide
	}
	return actionNone
}

// cannotBeDecided reports whether a move must wait for brokers of its destination. After a recovery, one whose decision
// may have been lost does not count.
func cannotBeDecided(image *catalog.Image, m *catalog.Move) bool {
	if m.Decided || image.Level() < level.Ten || (image.Generation > 1 && !knownMove(image, m.Number)) {
		return false
	}
	to, listed := image.Shard(m.To)
	return listed && len(image.Present(to)) <= len(to.Members)/2
}
