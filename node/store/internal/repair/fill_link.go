package repair

import (
	"errors"
	"time"

	"millrace/node/shard"
	"millrace/partition"
)

const (
	// linkWait limits the wait for the local replica of the source shard to reach the end of a hole and roll. linkPoll
	// is the polling interval.
	linkWait = 3 * time.Second
	linkPoll = 20 * time.Millisecond
)

// These errors postpone an attempt until its files can be linked.
var (
	errNotRolled       = errors.New("the local source replica has not rolled its segment")
	errNotCheckpointed = errors.New("no checkpoint has the rolled segment")
)

// canLink reports whether from is this node's own replica of a move's source shard, whose files can be hard-linked.
func (f *Filler) canLink(from fillSource) bool { return from.number != 0 && from.node == f.o.Self }

// awaitLinkable returns an error while it is worth waiting for the local source's large segments to be rolled and
// checkpointed, as hard-linking requires. Segments that are not ready in time are copied.
func (f *Filler) awaitLinkable(j *fillJob, from fillSource, hole partition.OffsetRange) error {
	if !f.canLink(from) || f.o.Node.Catalog().Fence(from.shard) != nil { // a fenced shard never applies the roll
		return nil
	}
	place, ok := f.o.Moves.HeldIn(from.shard, j.id)
	if !ok || place.Stage == shard.Sealed {
		return nil
	}
	now, v := f.o.Host.Clock.Now(), place.Log.View()
	if j.linkDeadline == 0 {
		j.linkDeadline = now.Add(linkWait)
	}
	rollsNext := v.End == hole.End && !v.Linkable(hole.End, f.o.LinkBytes)
	lags := place.Number < from.number || v.End < hole.End || (rollsNext && v.RolledEnd() < hole.End)
	switch {
	case lags && now < j.linkDeadline:
		return errNotRolled
	case !v.Linkable(min(hole.End, v.RolledEnd()), f.o.LinkBytes) && now < j.linkDeadline.Add(maxFillBackoff):
		return errNotCheckpointed // this waits longer, since a copy would need a checkpoint too
	}
	return nil
}

// link hard-links a segment of the local source replica. It returns false if the file has to be copied instead.
func (f *Filler) link(j *fillJob, fill *partition.Fill, from fillSource, file *partition.SegmentInfo) (bool, error) {
	place, ok := f.o.Moves.HeldIn(from.shard, j.id)
	if !ok {
		return false, nil
	}
	linked, err := fill.Link(place.Log, *file)
	if !linked || err != nil {
		return false, err
	}
	taken, err := f.submit(j, fill)
	if err == nil && !taken {
		err = errRefused
	}
	f.o.Metrics.Linked.Add(file.Bytes)
	return true, err
}
