package records

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition"
)

// Fetching from followers.
//
// The leader serves every fetch, and from version 11 on the other replicas serve consumers too (KIP-392). Replicas expose
// committed records only, so nothing that is read can be lost. If a client names its rack, the leader sends it to an in-sync
// replica there, unless replica.selector.class disables that.
//
// A replica may lag, so a position beyond its applied end needs a confirmation (fetch_position.go).
//
// A follower outside the ISR may have stopped replicating, and an empty response would tell its consumers that they are at the end. It
// responds with NOT_LEADER_OR_FOLLOWER, which returns them to the leader: at once if they came for their rack, and otherwise when it
// has no more records for them.

// find looks the partition up and checks the epochs that the client knows.
func (f *fetchRun) find(item *fetchItem) {
	want, b := item.want, f.broker
	if item.topic, item.code = f.topicOf(want); item.code != wire.ErrNone {
		return
	}
	if f.unauthorized(item, f.image) {
		return
	}
	// The lookups use the newest image, which may have more partitions than the request's.
	if want.index < 0 || int(want.index) >= len(item.topic.Partitions) {
		item.code = wire.ErrUnknownTopicOrPartition
		return
	}
	at, code := b.Cluster.LookupCached(&want.lookup, item.topic, want.index)
	item.leads = code == wire.ErrNone
	// A leader under repair serves the records that it has until it has handed over to a complete replica.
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
	if code == wire.ErrUnknownTopicOrPartition { // the local shard is ahead of the metadata, or lags
		code = wire.ErrNotLeaderOrFollower
	}
	if code == wire.ErrUnknownTopicId && f.req.Version < 13 { // deleted a moment ago
		code = wire.ErrUnknownTopicOrPartition
	}
	item.code = code
	if code != wire.ErrNone {
		return
	}
	if item.code = core.CheckEpoch(want.leaderEpoch, at.LeaderEpoch); item.code != wire.ErrNone && !leaderless {
		if item.code == wire.ErrUnknownLeaderEpoch {
			item.code = f.unknownEpochError(item, at)
		}
		return
	}
	item.code, item.standIn = wire.ErrNone, leaderless
	if f.follower {
		item.code = wire.ErrNotLeaderOrFollower // brokers do not replicate through this API
		return
	}
	item.at = at
	if !item.leads {
		at.Shard.NoteFollowerFetch()
	}
	if f.rack != "" && f.outsideISR(item) {
		item.code = wire.ErrNotLeaderOrFollower
		return
	}
	// Clients reset their offset only if the leader says that it is out of range, so such a fetch is not redirected.
	if f.rack != "" && item.leads && inRange(at.Log.View(), want.offset) {
		item.preferred = b.Cluster.ReadReplica(f.image, item.topic, want.index, f.rack)
	}
	if item.preferred >= 0 {
		item.view = at.Log.View()
		return
	}
	item.log = at.Log
}

func inRange(v *partition.View, offset int64) bool { return v.LogStart <= offset && offset <= v.End }

// returnToLeader adds to a follower's error what some clients need before they leave their preferred replica. franz-go stays after
// NOT_LEADER_OR_FOLLOWER while the leader is the same, and after OFFSET_OUT_OF_RANGE unless it is below the log start (KIP-392).
func (f *fetchRun) returnToLeader(item *fetchItem, d *wire.FetchResponsePartitionData) {
	if item.leads || item.topic == nil || f.rack == "" {
		return
	}
	switch item.code {
	case wire.ErrOffsetOutOfRange:
		d.HighWatermark, d.LogStartOffset = item.view.End, item.view.LogStart
	case wire.ErrNotLeaderOrFollower:
		leader, _, _, known := f.broker.Cluster.PartitionLeader(item.topic, int(item.want.index))
		if known && leader != f.broker.Config.NodeID {
			d.PreferredReadReplica = leader
		}
	}
}

// outsideISR reports whether a partition has a reachable leader that does not count the local replica as in sync.
func (f *fetchRun) outsideISR(item *fetchItem) bool {
	if item.leads || item.standIn {
		return false
	}
	self := f.broker.Config.NodeID
	leader, _, isr, known := f.broker.Cluster.PartitionLeader(item.topic, int(item.want.index))
	return known && leader != self && !slices.Contains(isr, self)
}

// leaderUnknown reports whether a follower may be cut off from its leader.
func (f *fetchRun) leaderUnknown(item *fetchItem) bool {
	if item.at.Shard.Status().Leader == 0 {
		return true
	}
	_, _, _, known := f.broker.Cluster.PartitionLeader(item.topic, int(item.want.index))
	return !known && !item.standIn // leaveStandIn decides for a stand-in
}

// topicOf returns the topic that a partition names, by its id from version 13 on.
func (f *fetchRun) topicOf(want *fetchPartition) (*catalog.Topic, wire.ErrorCode) {
	if f.req.Version >= 13 {
		if t, ok := f.topicByID(want.id); ok {
			return t, wire.ErrNone
		}
		return nil, wire.ErrUnknownTopicId
	}
	if t, ok := f.image.Topic(want.topic); ok {
		return t, wire.ErrNone
	}
	if !f.req.Authorized(core.OnTopic(access.Read, want.topic)) {
		return nil, wire.ErrTopicAuthorizationFailed
	}
	return nil, wire.ErrUnknownTopicOrPartition
}

// topicByID saves the search for consecutive partitions of one topic.
func (f *fetchRun) topicByID(id wire.UUID) (t *catalog.Topic, ok bool) {
	if f.lastTopic != nil && f.lastTopic.ID == catalog.ID(id) {
		return f.lastTopic, true
	}
	f.lastTopic, ok = f.image.TopicByID(id)
	return f.lastTopic, ok
}

// unauthorized rejects the partition if the client may not read its topic. A follower needs CLUSTER_ACTION instead.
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

// reauthorize drops the records that the client may no longer read. A fetch can wait for minutes, and ACLs can change meanwhile.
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

// until returns the deadline of the wait: the client's, unless a position is undecided or a download is needed.
func (f *fetchRun) until() host.Instant {
	loading := false
	for i := range f.items {
		if f.items[i].undecided() {
			return f.confirmBy
		}
		loading = loading || f.items[i].loading != nil
	}
	if loading && f.bytes == 0 {
		return f.remoteDeadline()
	}
	return f.deadline
}

// giveUp sets the errors of partitions for which an empty response could be wrong. It runs for every fetch, because a
// consumer with a backlog in another partition never waits.
func (f *fetchRun) giveUp() {
	for i := range f.items {
		item := &f.items[i]
		switch {
		case item.log == nil || item.bytes > 0:
		case item.beyond && f.req.Version < 11:
			item.code = wire.ErrNotLeaderOrFollower
		case item.beyond:
			item.code = wire.ErrOffsetNotAvailable
		case item.leads || item.full:
		case item.standIn && !f.waiting:
			// leaveStandIn limits this case. An error now would interrupt reads of a backlog without a quorum.
		case f.atStaleEnd(item) || f.leaderUnknown(item):
			item.code = wire.ErrNotLeaderOrFollower
			if f.bytes > 0 {
				f.leaderBy = f.req.Now() // the records of other partitions do not wait for an election
			}
		}
	}
}

// atStaleEnd reports whether the client has read all records of a follower outside the ISR.
func (f *fetchRun) atStaleEnd(item *fetchItem) bool {
	return item.bytes == 0 && item.want.offset >= item.log.View().End && f.outsideISR(item)
}

// setCurrentLeader adds the current leader to a leadership error (KIP-951).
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

// leaveStandIn rejects the partitions that have stalled at their end on this stand-in, since a leader elsewhere may have more.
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
