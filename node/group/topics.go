package group

import "millrace/net/wire"

// topicCheck tells offsets of deleted topics from those that count. Offsets are keyed by topic name, and a name can be reused,
// so it compares the topic id that is stored with each offset.
//
// An id that the metadata lacks does not prove a deletion by itself: the previous coordinator may have had newer metadata
// than this one. Offsets that the log held at the election are therefore unconfirmed until the metadata is known to be current.
type topicCheck struct {
	// cluster is nil until SetCluster; no id counts as deleted before.
	cluster Cluster
	// unconfirmed are the ids that the log had and the metadata lacked at the election.
	unconfirmed map[wire.UUID]bool
}

// missing reports whether the metadata lacks a topic of this name and id. The zero id stands for an offset that was stored
// without one.
func (t *topicCheck) missing(name string, id wire.UUID) bool {
	if t.cluster == nil || id == (wire.UUID{}) {
		return false
	}
	topic, ok := t.cluster.TopicByID(id)
	return !ok || topic.Name != name // it was restored under another name
}

// deleted reports whether the topic with this id is known to be deleted.
func (t *topicCheck) deleted(name string, id wire.UUID) bool {
	return t.missing(name, id) && !t.unconfirmed[id]
}

// undecided reports whether the topic with this id is either deleted or newer than the metadata.
func (t *topicCheck) undecided(name string, id wire.UUID) bool {
	return t.unconfirmed[id] && t.missing(name, id)
}

// purged reports whether a topic is known to be deleted, and cannot be restored under any name.
func (t *topicCheck) purged(topic Topic) bool {
	if !t.deleted(topic.Name, topic.ID) {
		return false
	}
	_, renamed := t.cluster.TopicByID(topic.ID)
	return !renamed && !t.cluster.Restorable(topic.Name, topic.ID)
}

// nameMissing reports whether the metadata has no topic of this name.
func (t *topicCheck) nameMissing(name string) bool {
	if t.cluster == nil {
		return false
	}
	_, ok := t.cluster.Topic(name)
	return !ok
}

// CheckTopics follows Elect. It reports whether the log has offsets or share group state of topics that the metadata lacks. If so, the caller reads
// the current metadata, passes it to SetCluster, and sends a [TopicsDeletedRequest] with Current set. Until then a fetch of
// such an offset fails with COORDINATOR_LOAD_IN_PROGRESS.
func (c *Coordinator) CheckTopics() bool {
	t, found := c.topics, false
	t.unconfirmed = map[wire.UUID]bool{}
	c.journal.eachOffset(func(k offsetKey, v committed) {
		if t.missing(k.topic, v.topicID) {
			t.unconfirmed[v.topicID], found = true, true
		} else if v.topicID == (wire.UUID{}) && t.nameMissing(k.topic) {
			found = true
		}
	})
	for _, g := range c.groups.kinds.all() {
		for _, topic := range g.topics() {
			if t.missing(topic.Name, topic.ID) {
				t.unconfirmed[topic.ID], found = true, true
			}
		}
	}
	return found
}

// deleteTopics removes the offsets of deleted topics. Those of a topic that can be restored stay, hidden, until it is purged.
func (d *deletions) deleteTopics(tag uint64, r *TopicsDeletedRequest) {
	if r.Current {
		d.topics.unconfirmed = nil
	}
	named := map[string]bool{}
	for _, t := range r.Topics {
		named[t] = true
	}
	// A tombstone removes the committed, pending and in-flight offsets of its key together, so one that counts keeps them all.
	var keys []offsetKey
	keep := map[offsetKey]bool{}
	d.journal.eachOffset(func(k offsetKey, v committed) {
		if !r.Current && !named[k.topic] {
			return
		}
		gone := d.topics.deleted(k.topic, v.topicID) && !d.topics.cluster.Restorable(k.topic, v.topicID)
		if v.topicID == (wire.UUID{}) || d.topics.cluster == nil {
			gone = named[k.topic] || d.topics.nameMissing(k.topic)
		}
		if gone {
			keys = append(keys, k)
		} else {
			keep[k] = true
		}
	})
	out := &TopicsDeletedResponse{}
	wait := &gathering{open: 1, answer: func() { d.reply(tag, out) }}
	b := tombstones{journal: d.journal, groups: d.groups, wait: wait, failed: func(code ErrorCode) { out.Error = code }}
	for _, k := range sortKeys(keys) {
		if !keep[k] {
			b.add(k.group, offsetTombstone(k))
		}
	}
	b.flush()
	wait.done()
}

// eachOffset visits every offset that is committed, pending in a transaction, or in an open append, in no particular order.
func (j *journal) eachOffset(visit func(offsetKey, committed)) {
	j.image.offsets.each(visit)
	for _, pending := range j.image.pending { //host:ordered callers collect sets
		pending.each(visit)
	}
	for _, a := range j.flights {
		for _, r := range a.records {
			key, err := decodeKey(r.Key)
			if err != nil || key.kind != keyOffset || r.Value == nil {
				continue
			}
			if v, err := decodeCommitted(r.Value); err == nil {
				visit(key.offset, v)
			}
		}
	}
}

func (t offsetTable) each(visit func(offsetKey, committed)) {
	for groupID, topics := range t { //host:ordered callers collect sets
		for topic, partitions := range topics { //host:ordered callers collect sets
			for partition, v := range partitions { //host:ordered callers collect sets
				visit(offsetKey{groupID, topic, partition}, v)
			}
		}
	}
}
