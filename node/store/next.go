package store

import (
	"millrace/node/catalog"
	"millrace/node/shard"
)

// duty is what the leader of a shard has to do next for a partition that moves.
type duty uint8

const (
	// noDuty: nothing, or nothing until the catalog or another shard has done something.
	noDuty duty = iota
	// carry: bring the partition here, step by step, until the catalog decides.
	carry
	// settle: open a partition that the catalog has given to this shard.
	settle
	// reclaim: have the catalog move what has come by a move that it has forgotten.
	reclaim
	// affirm: have the catalog decide once more what it has forgotten.
	affirm
	// finish: tell the catalog when the new replicas are whole.
	finish
	// release: go on with a partition that stays.
	release
	// letGo: let go of what lives elsewhere.
	letGo
	// drop: let go of what the catalog does not have any more.
	drop
)

// next decides what the leader of a shard does for a partition of which it has a place, or none. It is the only place
// that does. The image must be newer than the sight of the leadership: an older one may show a move that is over, whose partition
// has long gone on to a third shard.
func next(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) duty {
	_, p, exists := image.Partition(id)
	m, moving := image.Moves.Get(id)
	if !exists {
		if place == nil || place.Number > image.Index {
			return noDuty
		}
		return drop
	}
	if place == nil {
		if moving && m.To == own && !m.Decided {
			return carry
		}
		return noDuty
	}
	if place.Stage != shard.Open && place.Number > image.Index {
		return noDuty // the catalog has not shown it here yet, which does not mean that it is over
	}
	this := moving && m.Number == place.Number
	switch place.Stage {
	case shard.Incoming, shard.Arrived:
		switch {
		case this && m.To == own && !m.Decided:
			return carry
		case p.Shard == own && p.Moved == place.Number:
			if place.Stage == shard.Incoming { // nobody decides before the partition has arrived
				return noDuty
			}
			return settle
		}
		return letGo
	case shard.Expected, shard.Sealed:
		switch {
		case this && m.From == own:
			return noDuty
		case this && m.To != own && image.Generation > 1: // it leaves as a stray
			return noDuty
		case p.Shard == own && moving && m.Reason == reclaimed: // from another shard, which has more
			return noDuty
		case p.Shard == own:
			return release
		case !stray(image, id, own, place):
		case remembered(image, place.Number): // and cancelled
			return release
		default:
			return noDuty
		}
		return letGo
	}
	switch {
	case stray(image, id, own, place) && !(moving && m.Number == place.Number):
		return reclaim
	case !moving || m.To != own:
	case m.Decided:
		return finish
	case m.Number == place.Number:
		return affirm
	}
	return noDuty
}
