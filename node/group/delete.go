package group

import (
	"slices"

	"millrace/net/wire"
)

// tombstonesPerAppend bounds a batch of tombstones that need not be atomic, so that it fits in max.message.bytes.
const tombstonesPerAppend = 1000

// deletions removes groups and offsets: those that a request names, those of deleted topics, and those whose time is over.
type deletions struct {
	*call
	config     *Config
	journal    *journal
	history    *history
	groups     *groups
	operations *operations
	classics   *classicProtocol
	topics     *topicCheck
	future     futureTimes
	// restoredMillis is the result of [Restores] for the running search for expired offsets.
	restoredMillis int64
	confirmation   confirmation
}

// deleteOffsets handles OffsetDelete.
func (d *deletions) deleteOffsets(tag uint64, r *OffsetDeleteRequest) {
	g, consumers := d.groups.classic[r.GroupID], d.groups.reader(r.GroupID)
	switch {
	case r.GroupID == "":
		d.reply(tag, &OffsetDeleteResponse{Error: wire.ErrInvalidGroupId})
		return
	case g == nil && consumers == nil:
		d.reply(tag, &OffsetDeleteResponse{Error: wire.ErrGroupIdNotFound})
		return
	case g != nil && g.state != empty && g.protocolType != typeConsumer:
		d.reply(tag, &OffsetDeleteResponse{Error: wire.ErrNonEmptyGroup}) // nobody can tell what its members read
		return
	}
	id := r.GroupID
	stored := d.journal.offsetsOf(id)
	out := &OffsetDeleteResponse{}
	var records []Record
	for _, t := range r.Topics {
		code := wire.ErrNone
		if (g != nil && g.subscribed(t.Topic)) || (consumers != nil && consumers.subscribed(t.Topic)) {
			code = wire.ErrGroupSubscribedToTopic
		}
		errors := TopicErrors{Topic: t.Topic}
		for _, p := range t.Partitions {
			errors.Partitions = append(errors.Partitions, PartitionError{p, code})
			key := offsetKey{id, t.Topic, p}
			if _, found := slices.BinarySearchFunc(stored, key, compareKeys); found && code == wire.ErrNone {
				records = append(records, offsetTombstone(key))
			}
		}
		out.Topics = append(out.Topics, errors)
	}
	if len(records) == 0 {
		d.reply(tag, out)
		return
	}
	if g != nil {
		g.emptied = true
	}
	d.journal.append([]string{id}, records,
		func() { d.reply(tag, out) },
		func(code ErrorCode) { d.reply(tag, &OffsetDeleteResponse{Error: code}) })
}

// gathering answers a request when several appends have their fate.
type gathering struct {
	open   int
	answer func()
}

func (w *gathering) done() {
	if w.open--; w.open == 0 {
		w.answer()
	}
}

// deleteGroups handles DeleteGroups: each group with its offsets in a batch of its own.
func (d *deletions) deleteGroups(tag uint64, r *DeleteRequest) {
	out := &DeleteResponse{}
	wait := &gathering{open: 1, answer: func() { d.reply(tag, out) }}
	for i, id := range r.GroupIDs {
		out.Groups = append(out.Groups, DeletedGroup{GroupID: id})
		g := d.groups.classic[id]
		switch {
		case slices.Contains(r.GroupIDs[:i], id):
			out.Groups[i].Error = wire.ErrGroupIdNotFound // by then
			continue
		case d.groups.consumer[id] != nil || d.groups.kinds.get(id) != nil || d.operations.busy(id):
			wait.open++
			if other := d.groups.kinds.get(id); other != nil {
				out.Groups[i].Kind = other.kind.Name
			}
			d.operations.enter(id, operation{request: &removeGroup{groupID: id, done: func(code ErrorCode) {
				out.Groups[i].Error = code
				wait.done()
			}}})
			continue
		case g == nil:
			out.Groups[i].Error = wire.ErrGroupIdNotFound
			continue
		case g.state != empty:
			out.Groups[i].Error = wire.ErrNonEmptyGroup
			continue
		}
		for _, member := range sortedKeys(g.pending) { // ids that were given out end with the group
			d.classics.removePending(g, member)
		}
		records := make([]Record, 0, 1)
		for _, key := range d.journal.offsetsOf(id) {
			records = append(records, offsetTombstone(key))
		}
		records = append(records, groupTombstone(id))
		wait.open++
		d.journal.append([]string{id}, records,
			func() {
				d.groups.deleted(id)
				wait.done()
			},
			func(code ErrorCode) {
				out.Groups[i].Error = code
				wait.done()
			})
	}
	wait.done()
}

// tombstones packs tombstones of many groups into appends.
type tombstones struct {
	journal *journal
	groups  *groups
	of      []string // the groups that the batch concerns
	records []Record
	deleted []string // groups whose own tombstone is in the batch
	wait    *gathering
	failed  func(ErrorCode)
}

// add puts in a tombstone; the groups come one after the other.
func (b *tombstones) add(groupID string, record Record) {
	if len(b.records) == tombstonesPerAppend {
		b.flush()
	}
	if n := len(b.of); n == 0 || b.of[n-1] != groupID {
		b.of = append(b.of, groupID)
	}
	b.records = append(b.records, record)
}

func (b *tombstones) addGroup(groupID string) {
	b.add(groupID, groupTombstone(groupID))
	b.deleted = append(b.deleted, groupID)
}

func (b *tombstones) flush() {
	if len(b.records) == 0 {
		return
	}
	groups, wait, failed, deleted := b.groups, b.wait, b.failed, b.deleted
	wait.open++
	b.journal.append(b.of, b.records, func() {
		for _, id := range deleted {
			groups.deleted(id)
		}
		wait.done()
	}, func(code ErrorCode) {
		failed(code)
		wait.done()
	})
	b.of, b.records, b.deleted = nil, nil, nil
}
