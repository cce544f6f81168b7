package mirror

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/mirror/source"
)

// settlement is one call of `mirror settle`.
type settlement struct {
	*offsetCopy
	// group has the offsets that the source has now.
	group  source.Group
	result adminapi.MirrorPreview
}

func (s *Service) runSettle(_ *catalog.Image, q *adminapi.MirrorSettleRequest, r *Report) error {
	s.planning.Acquire()
	defer s.planning.Release()
	l, err := linkOf(s.broker.Store.Catalog(), q.Name)
	switch {
	case err != nil:
		return err
	case l.Ended:
		return fmt.Errorf("mirror %s has failed over: use `millrace group reset-offsets`; repeating "+
			"`millrace mirror failover %[1]s --planned` shows the positions that it knew", l.Name)
	case !l.rolls():
		return fmt.Errorf("mirror %s has no --rolling, so the cluster that has committed last owns an offset", l.Name)
	case l.Attempt != nil:
		return fmt.Errorf("mirror %s is cutting over: try again in a few seconds", l.Name)
	case q.Group == "" || !l.groupFilter()(q.Group):
		return adminapi.Errorf(wire.ErrResourceNotFound, "mirror %s does not copy group %.200q", l.Name, q.Group)
	}
	x := &settlement{offsetCopy: &offsetCopy{syncer: s.newSyncer(l)}, group: source.Group{ID: q.Group}}
	defer x.client.Close()
	x.dryRun = q.DryRun
	r.Preview = &x.result
	switch q.Use {
	case adminapi.UseEarliest, adminapi.UseLatest:
		return x.decideStarts(q.Use == adminapi.UseLatest)
	case adminapi.UseHere:
		return x.chooseSide(group.SettleHere)
	case adminapi.UseSource:
		return x.chooseSide(group.SettleSource)
	case adminapi.UseCopiedBack:
		return x.chooseSide(group.SettleEqual)
	}
	return adminapi.Errorf(wire.ErrInvalidRequest, "cannot use %.40q: want earliest, latest, here or source", q.Use)
}

// read reads both sides. It first ends the rounds in progress, whose older readings would undo the settlement.
func (x *settlement) read() (err error) {
	if !x.dryRun {
		if err := x.renewLink(); err != nil {
			return err
		}
	}
	if x.at, err = x.client.Metadata(nil); err != nil {
		return err
	}
	if x.group.Offsets, err = x.client.OffsetsOf(x.at, x.group.ID); err != nil {
		return err
	}
	x.here = x.gatherConfirmed()
	x.image = x.broker.Store.Catalog()
	return nil
}

func (x *settlement) report(topic string, index int32, from, to int64) {
	change := adminapi.MirrorOffsetChange{Group: x.group.ID, Topic: topic, Partition: index, From: from, To: to}
	x.result.Offsets = append(x.result.Offsets, change)
}

// decideStarts decides the group's open starts. For latest it takes the end at which a partition was first seen
// assigned, because the present end would skip the records that have arrived since.
func (x *settlement) decideStarts(latest bool) error {
	if err := x.read(); err != nil {
		return err
	}
	d, committed := startsOf(x.image, x.link.Name, x.group.ID), committedIn(x.group)
	if len(d.Starts)+len(committed) == 0 {
		return adminapi.Errorf(wire.ErrResourceNotFound,
			"mirror %s has seen neither offsets nor assigned partitions of group %.200q", x.link.Name, x.group.ID)
	}
	if x.image.HasDocument(releaseKey(x.link.Name, x.group.ID)) {
		return nil // its offsets are its own by now
	}
	for i := range d.Starts {
		open := &d.Starts[i]
		t, exists := x.image.TopicByID(open.Topic)
		if open.Empty || !exists || committed[position{x.group.ID, t.Name, open.Partition}] {
			continue
		}
		p := x.here.partitions[open.id()]
		if p == nil || !p.Matched {
			return fmt.Errorf("%s:%d does not follow the source: see `millrace mirror status`", t.Name, open.Partition)
		}
		before := int64(-1)
		if open.Decided {
			before = open.Offset
		}
		open.Offset, open.Decided = p.Start, true
		if latest {
			open.Offset = max(open.FirstEnd, p.Start)
		}
		x.report(t.Name, open.Partition, before, open.Offset)
	}
	return x.change(d.command())
}

// chooseSide settles the offsets that this cluster owns. A group that returns to the source is held again.
func (x *settlement) chooseSide(side group.Settlement) error {
	if err := x.read(); err != nil {
		return err
	}
	id, returns := x.group.ID, side != group.SettleHere
	local, err := x.askCoordinators(followRequest{DryRun: true})
	switch {
	case err != nil:
		return err
	case !slices.Contains(local.MirroredGroups, id):
		return adminapi.Errorf(wire.ErrResourceNotFound, "group %.200q has no offsets in the mirrored topics here", id)
	case returns && slices.Contains(local.Occupied, id):
		return fmt.Errorf("group %q has members here: stop them first", id)
	}
	offsets, err := x.settledOffsets(local.Offsets, side)
	if err != nil || x.dryRun {
		return err
	}
	if returns {
		hold := dropReleases(x.image, x.link.Name, func(r release) bool { return r.Group == id })
		if err := x.change(hold...); err != nil {
			return err
		}
	}
	if d := startsOf(x.image, x.link.Name, id); len(d.Unmirrored) > 0 {
		d.Unmirrored = nil
		if err := x.change(d.command()); err != nil {
			return err
		}
	}
	after, err := x.askCoordinators(followRequest{Groups: []sourceOffsets{{Group: id, Offsets: offsets}}})
	if returns && slices.Contains(after.Occupied, id) {
		return cmp.Or(err, fmt.Errorf("group %q has started here meanwhile: stop it, and repeat the command", id))
	}
	return err
}

// settledOffsets returns the source's counterparts of the group's own offsets, and reports where it continues.
func (x *settlement) settledOffsets(local []ownedOffset, side group.Settlement) (all []group.SourceOffset, _ error) {
	there := map[position]source.Offset{}
	for _, o := range x.group.Offsets {
		there[position{x.group.ID, o.Topic, o.Partition}] = o
	}
	for _, o := range local {
		if o.Group != x.group.ID || o.Owner <= group.OwnerSource || x.at.Topic(o.Topic).Err != nil {
			continue
		}
		theirs, listed := there[position{o.Group, o.Topic, o.Partition}]
		if !listed {
			theirs = source.Offset{Topic: o.Topic, Partition: o.Partition, Offset: -1}
		}
		translated, follows := x.translate(theirs)
		if !follows {
			return nil, fmt.Errorf("%s:%d does not follow the source: see `millrace mirror status`",
				o.Topic, o.Partition)
		}
		translated.Settle = side
		all = append(all, translated)
		continues := o.Offset
		if side == group.SettleSource && listed {
			continues = theirs.Offset
		}
		x.report(o.Topic, o.Partition, o.Offset, continues)
	}
	return all, nil
}
