package group

// Restores is an optional interface of a Cluster.
type Restores interface {
	// RestoredMillis returns when the cluster was restored from a backup, in Unix milliseconds, or 0.
	RestoredMillis() int64
}

// Replays is an optional interface of a Cluster.
type Replays interface {
	// IsReplayPosition reports whether a group's offsets in a topic say which dead letters of a queue were replayed.
	IsReplayPosition(groupID, topic string) bool
}

// expire removes offsets that nobody has committed or used for the retention time, and groups that have nothing left.
// Groups with an open append are left for the next time: what it stores is younger than what would be removed.
func (d *deletions) expire() {
	d.future.beginSearch()
	if cluster, ok := d.topics.cluster.(Restores); ok {
		d.restoredMillis = cluster.RestoredMillis()
	}
	nothing := func() {}
	b := tombstones{journal: d.journal, groups: d.groups, wait: &gathering{open: 1, answer: nothing}, failed: func(ErrorCode) {}}
	d.expireConsumers(&b)
	for _, id := range sortedKeys(d.groups.classic) {
		g := d.groups.classic[id]
		if d.journal.touches(g.id) || d.operations.busy(g.id) {
			continue
		}
		rest := false
		for _, key := range d.journal.image.offsets.keys(g.id) {
			v, _ := d.journal.image.offsets.get(key)
			if d.expired(g, key, v) {
				b.add(g.id, offsetTombstone(key))
			} else {
				rest = true
			}
		}
		if !rest && g.state == empty && len(g.pending) == 0 && len(d.journal.image.pendingKeys(g.id)) == 0 {
			if d.journal.image.knows(g.id) {
				b.addGroup(g.id)
			} else {
				delete(d.groups.classic, g.id)
				d.journal.charges.set(g.id, charge{})
			}
		}
	}
	b.flush()
	d.history.keep(d.groups.has)
}

// expireConsumers does so for consumer groups and streams groups. One that is empty goes when it has no offsets any more.
func (d *deletions) expireConsumers(b *tombstones) {
	ids := sortedKeys(d.groups.consumer)
	for _, g := range d.groups.kinds.existing() {
		ids = append(ids, g.id)
	}
	for _, id := range ids {
		g := d.groups.reader(id)
		if g == nil || d.journal.touches(id) || d.operations.busy(id) {
			continue
		}
		for _, key := range d.journal.image.offsets.keys(id) {
			if v, _ := d.journal.image.offsets.get(key); d.expiredConsumer(g, key, v) {
				b.add(id, offsetTombstone(key))
			}
		}
		if g.empty() && len(d.journal.offsetsOf(id)) == 0 {
			d.operations.enter(id, operation{request: &removeGroup{groupID: id, unused: true, done: func(ErrorCode) {}}})
		}
	}
}

// expiredConsumer says whether an offset's time is over. It runs from its commit or from when the group became empty, whichever
// was later, for topics that no member subscribes to.
func (d *deletions) expiredConsumer(g reader, key offsetKey, v committed) bool {
	switch {
	case g.subscribed(key.topic) || d.journal.image.unstable(key):
		return false
	case v.expireMillis >= 0:
		return d.ownRetentionOver(key, v)
	}
	since := max(v.commitMillis, g.emptySince())
	return d.retentionOver(key, v, since)
}

// expired says whether an offset's time is over. It runs
//
//	in a group that only commits offsets    from the commit
//	in an empty group                       from when it became empty
//	in a stable group of consumers          from the commit, for topics that no member subscribes to
//	in all others                           not at all
//
// A commit of an old client may name its end itself.
func (d *deletions) expired(g *classic, key offsetKey, v committed) bool {
	since := v.commitMillis
	switch {
	case g.protocolType == "":
	case g.state == empty:
		if g.stateMillis >= 0 {
			since = g.stateMillis
		}
	case g.state == stable && g.protocolType == typeConsumer && g.topics != nil:
	default:
		return false
	}
	if g.subscribed(key.topic) || d.journal.image.unstable(key) {
		return false
	}
	if v.expireMillis >= 0 {
		return d.ownRetentionOver(key, v)
	}
	return d.retentionOver(key, v, since)
}

// retentionOver reports whether the retention time has passed since a time. An offset in a mirrored topic is kept, because its
// group may be running at the source. Its time begins at the failover. The position of a queue's replays is kept too,
// because without it the next replay would run finished jobs again.
func (d *deletions) retentionOver(key offsetKey, v committed, since int64) bool {
	if cluster, ok := d.topics.cluster.(Replays); ok && cluster.IsReplayPosition(key.group, key.topic) {
		return false
	}
	number, ownedSince := d.topics.mirrored(v.topicID)
	return number == 0 && d.confirmedDue(d.ageMillis(key, max(since, ownedSince)))
}

// ownRetentionOver reports whether the retention time that a commit has named has passed.
func (d *deletions) ownRetentionOver(key offsetKey, v committed) bool {
	return d.ageMillis(key, v.commitMillis) >= v.expireMillis-v.commitMillis
}

// ageMillis returns how much of an offset's retention period has passed. A restore restarts the period, because the
// group may have been active after the backup.
func (d *deletions) ageMillis(key offsetKey, since int64) int64 {
	return d.future.ageMillis(key, max(since, d.restoredMillis), d.now)
}

func (d *deletions) retentionMillis() int64 {
	return d.config.OffsetsRetention.Milliseconds()
}
