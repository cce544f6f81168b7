package recovery

import (
	"millrace/node/catalog"
	"millrace/node/shard"
)

// MoveAction is what the leader of a shard must do next for a moving partition.
type MoveAction uint8

const (
	// ActionNone means that there is nothing to do until the catalog or another shard acts.
	ActionNone MoveAction = iota
	// ActionCopy copies the partition into this shard, until the catalog decides the move.
	ActionCopy
	// ActionOpen opens a partition that the catalog has given to this shard.
	ActionOpen
	// ActionReclaim asks the catalog to reassign a stray (strays.go).
	ActionReclaim
	// ActionRedecide repeats the decision of a move, which was lost in a catalog recovery.
	ActionRedecide
	// ActionFinish ends the move in the catalog, once the added replicas are complete.
	ActionFinish
	// ActionRelease reopens a partition in its source shard after the move was cancelled.
	ActionRelease
	// ActionRestart asks the catalog to start a move again, because it would keep the partition sealed.
	ActionRestart
	// ActionLeave deletes this shard's copy of a partition that another shard owns.
	ActionLeave
	// ActionDrop removes a partition that is no longer in the catalog, or has continued without this copy.
	ActionDrop
)

// NextAction returns what the leader of shard own must do next for a partition. place is nil if the shard does not have
// it. No other function decides this.
//
// The image must be newer than the start of the leadership. An older one may show a finished move, whose partition has
// since moved on to a third shard.
func NextAction(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) MoveAction {
	_, p, exists := image.Partition(id)
	m, moving := image.Moves.Get(id)
	if !exists {
		if place == nil || place.Number > image.Index {
			return ActionNone
		}
		return ActionDrop
	}
	if place == nil {
		if moving && m.To == own && !m.Decided {
			return ActionCopy
		}
		return ActionNone
	}
	if place.Stage != shard.Open && place.Number > image.Index {
		return ActionNone // the image predates this move, so its absence does not mean that it has ended
	}
	sameMove := moving && m.Number == place.Number
	if sameMove && m.From == own && place.Stage == shard.Sealed && CannotBeDecided(image, m) {
		return ActionRestart
	}
	switch place.Stage {
	case shard.Incoming, shard.Arrived:
		switch {
		case sameMove && m.To == own && !m.Decided:
			return ActionCopy
		case p.Shard == own && p.Moved == place.Number:
			if place.Stage == shard.Incoming {
				// A move is decided only after the partition has arrived; never open it without the final manifest.
				return ActionNone
			}
			return ActionOpen
		}
		return ActionLeave
	case shard.Expected, shard.Sealed:
		switch {
		case sameMove && m.From == own:
			return ActionNone
		case sameMove && m.To != own && image.WasRecovered():
			// The partition is a stray that is being copied out of this shard, although the move names another source.
			if !m.Reclaims && !m.Decided {
				return ActionReclaim // the next leader of that move's destination may not have this shard
			}
			return ActionNone
		case p.Shard == own && moving && m.Reclaims && !m.Decided:
			// The partition is being reclaimed from another shard, which has newer records.
			return ActionNone
		case p.Shard == own:
			return ActionRelease
		case !IsStray(image, id, own, place):
		case KnownMove(image, place.Number): // the move that was to reclaim this stray was cancelled
			return ActionRelease
		default:
			return ActionNone
		}
		return ActionLeave
	}
	return openAction(image, id, own, place)
}

// openAction is NextAction for a partition that is in the catalog, and open in this shard.
func openAction(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) MoveAction {
	_, p, _ := image.Partition(id)
	m, moving := image.Moves.Get(id)
	reclaimedHere := moving && m.Reclaims && m.To == own
	switch {
	case reclaimedHere && IsStray(image, id, own, place):
		// The catalog still listed the stray's shard, and chose it as the destination. A partition opens only after it has
		// arrived on a majority, so there is nothing to copy.
		return ActionRedecide
	case IsStray(image, id, own, place) && !(moving && m.Number == place.Number):
		return ActionReclaim
	case image.WasRecovered() && p.Shard != own && place.Number <= p.Moved && !p.Unborn:
		// The partition has continued from another copy since a recovery, so no move will take this one away.
		return ActionDrop
	case !moving || m.To != own:
	case m.Decided:
		return ActionFinish
	case m.Number == place.Number:
		return ActionRedecide
	}
	return ActionNone
}

// CannotBeDecided reports whether a move must wait for brokers of its destination. After a recovery, one whose decision
// may have been lost does not count.
func CannotBeDecided(image *catalog.Image, m *catalog.Move) bool {
	if m.Decided || (image.WasRecovered() && !KnownMove(image, m.Number)) {
		return false
	}
	to, listed := image.Shard(m.To)
	return listed && !to.IsMajority(image.Present(to))
}
