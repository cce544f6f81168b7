package catalog

import "millrace/internal/base/ordered"

// Limits on the retained reassignment reasons, in commands and in partitions.
const (
	maxReasons = 1000
	maxMoved   = 20_000
)

// Reason records why partitions were reassigned, for operators and to limit how often a partition moves.
type Reason struct {
	// Number is the index of the command, Begun the proposer's wall clock in ms since 1970.
	Number uint64
	Begun  int64
	Text   string
	Origin MoveOrigin
	Moved  []Moved
}

// Moved is a partition for which a reassignment or leader change was requested.
type Moved struct {
	ID            PartitionID
	Was, Replicas []int32
}

// Current reports whether all members of a shard are on their nodes' current data directories.
func Current(i *Image, shard uint64) bool { return i.current(shard) }

// remember keeps the reason of a command, and forgets the oldest ones when there are too many.
func (c *MovePartitions) remember(i *Image, moved []Moved) {
	if len(moved) == 0 {
		return
	}
	reason := &Reason{Number: i.Index, Begun: c.Begun, Text: c.Reason, Origin: c.Origin, Moved: moved}
	i.Reasons = i.Reasons.Set(ordered.Int(i.Index), reason)
	all := 0
	for _, r := range i.Reasons.All {
		all += len(r.Moved)
	}
	for number, r := range i.Reasons.All {
		withinLimits := i.Reasons.Len() <= maxReasons && all <= maxMoved
		if withinLimits || number == ordered.Int(i.Index) {
			break
		}
		all -= len(r.Moved)
		i.Reasons = i.Reasons.Delete(number)
	}
}

func (r *Reason) put(w *writer) {
	w.uint(r.Number)
	w.int(r.Begun)
	w.string(r.Text)
	putList(w, r.Moved, func(w *writer, m Moved) {
		m.ID.put(w)
		w.nodes(m.Was)
		w.nodes(m.Replicas)
	})
	r.Origin.put(w)
}

func getReason(r *reader, version byte) *Reason {
	reason := &Reason{
		Number: r.Unsigned(), Begun: r.Signed(), Text: r.string(),
		Moved: getList(r, func(r *reader) Moved { return Moved{getPartitionID(r), r.nodes(), r.nodes()} }),
	}
	reason.Origin = getMoveOrigin(r, version >= 1, reason.Text)
	return reason
}
