package records

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// Which replica answers a fetch, and what it may say.
//
// The leader answers, and to consumers of version 11 and later every other replica as well (KIP-392): all of them hold
// committed records only, so there is nothing to read that could be lost. When a client tells its rack, and no
// replica.selector.class says otherwise, the leader sends it to a replica in sync there.
//
// A replica may be behind. A fetch at its applied end waits, and so does one above it: only once this replica is known to
// hold everything that was committed when it was asked is the offset one that does not exist, which makes consumers reset.

// find looks the partition up and checks the epochs that the client knows.
func (f *fetchRun) find(item *fetchItem) {
	want, b := item.want, f.broker
	var ok bool
	if f.req.Version < 13 {
		if item.topic, ok = f.image.Topic(want.topic); !ok && !f.req.Authorized(core.OnTopic(access.Read, want.topic)) {
			item.code = wire.ErrTopicAuthorizationFailed
			return
		} else if !ok {
			item.code = wire.ErrUnknownTopicOrPartition
			return
		}
	} else if item.topic, ok = f.image.TopicByID(want.id); !ok {
		item.code = wire.ErrUnknownTopicId
		return
	}
	if f.unauthorized(item, f.image) {
		return
	}
	at, code := b.Cluster.Lookup(item.topic.ID, want.index)
	item.leads = code == wire.ErrNone
	// A leader that lacks records gives those that it has, until it has yielded to a replica that lacks none.
	repaired := code == wire.ErrLeaderNotAvailable
	leaderless := false
	if code == wire.ErrNotLeaderOrFollower && !f.follower {
		if at, leaderless = b.Cluster.LeaderlessReplica(item.topic.ID, want.index); leaderless {
			code = wire.ErrNone
		}
	}
	if (code == wire.ErrNotLeaderOrFollower || repaired) && f.req.Version >= 11 && !f.follower {
		at, code = b.Cluster.Follow(item.topic.ID, want.index)
	} else if repaired {
		code = wire.ErrNotLeaderOrFollower // Java consumers do not survive the other code
	}
	if code == wire.ErrUnknownTopicId && f.req.Version < 13 { // deleted a moment ago
		code = wire.ErrUnknownTopicOrPartition
	}
	if item.code = code; code != wire.ErrNone {
		return
	}
	if item.code = core.CheckEpoch(want.leaderEpoch, at.LeaderEpoch); item.code != wire.ErrNone && !leaderless {
		return
	}
	item.code, item.standIn = wire.ErrNone, leaderless
	if f.follower {
		item.code = wire.ErrNotLeaderOrFollower // replicas of this cluster do not fetch by this API
		return
	}
	item.at = at
	if f.rack != "" && item.leads && want.offset <= at.Log.View().End {
		item.preferred = b.Cluster.ReadReplica(f.image, item.topic, want.index, f.rack)
	}
	if item.preferred >= 0 {
		item.view = at.Log.View()
		return
	}
	item.log = at.Log
}

// unauthorized refuses the partition to who may not read its topic. Followers have to be nodes of the cluster instead.
func (f *fetchRun) unauthorized(item *fetchItem, image *catalog.Image) bool {
	if f.req.Unrestricted() {
		return false
	}
	if reads := &item.want.reads; !reads.valid(image, f.req.Principal) {
		right := core.OnTopic(access.Read, item.topic.Name)
		if f.follower {
			right = core.OnCluster(access.ClusterAction)
		}
		*reads = cachedDecision{f.req.Principal, image.Access, f.req.AllowedIn(image, []core.Permission{right})}
	}
	if item.want.reads.allowed {
		return false
	}
	f.req.AuditDenial(core.OnTopic(access.Read, item.topic.Name))
	item.code, item.log = wire.ErrTopicAuthorizationFailed, nil
	return true
}

// reauthorize takes back what was found for who may no longer read it: a fetch can wait for minutes, and sessions go on.
func (f *fetchRun) reauthorize() {
	image := f.broker.Store.Catalog()
	if f.req.Unrestricted() || image.Access == f.image.Access {
		return
	}
	for i := range f.items {
		if item := &f.items[i]; item.topic != nil && item.code != wire.ErrTopicAuthorizationFailed && f.unauthorized(item, image) {
			item.release(f)
			item.preferred, item.diverges = -1, false
		}
	}
}

// locate says whether the client's position in the log, its offset and the epoch of its last record, is one of this log, as far
// as this replica has applied it: it sets beyond while that cannot be told.
func (f *fetchRun) locate(item *fetchItem) {
	want := item.want
	item.beyond = want.offset > item.view.End || want.lastEpoch > item.at.LeaderEpoch
	if item.beyond {
		item.beyond = !f.barrier.Passed(item.at.Shard) || !acceptsRecords(item.at)
	}
	if item.beyond || want.lastEpoch < 0 {
		return
	}
	epoch, end := epochEnd(item.at, want.lastEpoch)
	switch {
	case end < 0:
		item.code, item.log = wire.ErrOffsetOutOfRange, nil
	case epoch < want.lastEpoch || end < want.offset:
		item.diverges, item.divergesEpoch, item.divergesEnd, item.log = true, epoch, end, nil
	}
}

// acceptsRecords says that a partition still takes records in its shard, as far as this replica has applied it. Behind a seal it goes on in another
// shard, and the catalog here may not know of that yet: then the end of the log is not that of the partition. The shard is asked first:
// what it had then lies before a seal that is not here by now.
func acceptsRecords(p store.Partition) bool {
	place, here := p.Shard.Held(p.ID)
	return here && place.Lives()
}

// confirm asks the shards whose partitions are not as long here as the client's position how far they are.
func (f *fetchRun) confirm() {
	for i := range f.items {
		if item := &f.items[i]; item.beyond {
			f.barrier.Add(item.at.Shard).Watch(f.req.Waiter)
		}
	}
}

// until is how long the fetch waits: as the client says, and a little longer for what cannot be told yet.
func (f *fetchRun) until() host.Instant {
	for i := range f.items {
		if f.items[i].beyond {
			return max(f.deadline, f.req.Arrived.Add(core.ReadIndexTimeout))
		}
	}
	return f.deadline
}

// declareLost decides what to say of partitions in which nothing was found.
func (f *fetchRun) giveUp() {
	for i := range f.items {
		item := &f.items[i]
		switch {
		case item.log == nil || item.bytes > 0:
		case item.beyond && f.req.Version < 11:
			item.code = wire.ErrNotLeaderOrFollower
		case item.beyond:
			item.code = wire.ErrOffsetNotAvailable
		case !item.leads && item.at.Shard.Status().Leader == 0:
			// It may have been left behind: the client should look elsewhere.
			item.code = wire.ErrNotLeaderOrFollower
		}
	}
}

// setCurrentLeader names the partition's leader to a client that asked another node or knows an old epoch (KIP-951).
func (f *fetchRun) setCurrentLeader(item *fetchItem, d *wire.FetchResponsePartitionData) {
	if f.req.Version < 16 || item.topic == nil {
		return
	}
	if f.leaderBy == 0 {
		f.leaderBy = f.req.Now().Add(core.LeaderWait)
	}
	l := f.req.AwaitLeader(item.topic, int(item.want.index), f.leaderBy)
	if f.leaders.Add(f.req, f.image, l.Leader) {
		d.CurrentLeader = wire.FetchResponseLeaderIdAndEpoch{LeaderId: l.Leader, LeaderEpoch: l.Epoch}
	}
}

// leaveStandIn refuses the partitions of a fetch that have stayed at their ends on this stand-in: a leader elsewhere may have more.
func (f *fetchRun) leaveStandIn() {
	s := &f.req.Client.Redirection
	waits := false
	for i := range f.items {
		if item := &f.items[i]; item.standIn && item.bytes > 0 {
			s.Progressed()
			return
		} else if item.standIn && item.code == wire.ErrNone {
			waits = true
		}
	}
	if !waits || !s.Stalled(f.req.Now()) {
		return
	}
	s.Begin(f.req.Now())
	for i := range f.items {
		if item := &f.items[i]; item.standIn && item.code == wire.ErrNone {
			item.code = wire.ErrNotLeaderOrFollower
		}
	}
}
