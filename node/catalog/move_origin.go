package catalog

import (
	"millrace/internal/base/legacytext"
	"millrace/internal/base/level"
)

// MoveOrigin says who began a reassignment. Below level 10, only the text of its reason expresses that.
type MoveOrigin uint8

const (
	// OriginRequest is a client or a recovery. The balancer leaves such a partition alone for a while.
	OriginRequest MoveOrigin = 0
	// OriginAutomatic is the balancer, or the rebuilding of a replaced disk.
	OriginAutomatic MoveOrigin = 1
	// OriginLanes is SpreadPartitions, which changes no replicas.
	OriginLanes MoveOrigin = 2
	// OriginRescue takes a partition out of a fenced shard. Below level 10 it is stored as OriginRequest.
	OriginRescue MoveOrigin = 3
)

func (o MoveOrigin) put(w *writer) {
	if w.at >= level.Ten {
		w.uint(uint64(o))
	}
}

// getMoveOrigin reads the origin if the format has it, and otherwise derives it from the reason.
func getMoveOrigin(r *reader, coded bool, reason string) MoveOrigin {
	switch {
	case coded:
		return MoveOrigin(r.Unsigned())
	case legacytext.IsLaneChange(reason):
		return OriginLanes
	case legacytext.IsAutomaticMove(reason):
		return OriginAutomatic
	}
	return OriginRequest
}
