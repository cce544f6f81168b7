package group

import "millrace/net/wire"

// fetch handles OffsetFetch for one group.
func (o *offsets) fetch(tag uint64, r *OffsetFetchRequest) {
	if r.RequireStable && o.journal.wait(tag, r) {
		return
	}
	o.reply(tag, o.fetched(r))
}

// answerWaiting answers the requests that wait for no append any more.
func (o *offsets) answerWaiting() {
	for _, w := range o.journal.takeReady() {
		o.reply(w.tag, o.fetched(w.request))
	}
}

func (o *offsets) fetched(r *OffsetFetchRequest) *OffsetFetchResponse {
	if g := o.journal.image.consumers[r.GroupID]; g != nil {
		if code := g.checkFetch(r); code != wire.ErrNone {
			return &OffsetFetchResponse{Error: code}
		}
	}
	if g := o.journal.image.kinds.get(r.GroupID); g != nil && g.committer() != nil {
		if code := g.committer().CheckFetch(r.MemberID, r.MemberEpoch); code != wire.ErrNone {
			return &OffsetFetchResponse{Error: code}
		}
	}
	topics := r.Topics
	if r.All {
		topics = nil
		for _, k := range o.journal.image.offsets.keys(r.GroupID) {
			if v, _ := o.journal.image.offsets.get(k); o.topics.deleted(k.topic, v.topicID) {
				continue
			}
			if n := len(topics); n == 0 || topics[n-1].Topic != k.topic {
				topics = append(topics, FetchTopic{Topic: k.topic})
			}
			last := &topics[len(topics)-1]
			last.Partitions = append(last.Partitions, k.partition)
		}
	}
	out := &OffsetFetchResponse{}
	for _, t := range topics {
		ft := FetchedTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			k := offsetKey{r.GroupID, t.Topic, p}
			if v, _ := o.journal.image.offsets.get(k); o.topics.undecided(k.topic, v.topicID) {
				return &OffsetFetchResponse{Error: wire.ErrCoordinatorLoadInProgress}
			}
			ft.Partitions = append(ft.Partitions, o.fetchedOne(k, r.RequireStable))
		}
		out.Topics = append(out.Topics, ft)
	}
	return out
}

// checkFetch validates the requesting member and its epoch. A request that names no member is allowed.
func (g *consumerGroup) checkFetch(r *OffsetFetchRequest) ErrorCode {
	if r.MemberID == nil && r.MemberEpoch < 0 {
		return wire.ErrNone
	}
	m := g.members[orNothing(r.MemberID)]
	switch {
	case m == nil:
		return wire.ErrUnknownMemberId
	case r.MemberEpoch == m.epoch:
		return wire.ErrNone
	case m.classic != nil:
		return wire.ErrIllegalGeneration
	}
	return wire.ErrStaleMemberEpoch
}

func (o *offsets) fetchedOne(k offsetKey, requireStable bool) FetchedPartition {
	none := FetchedPartition{Partition: k.partition, Offset: -1, LeaderEpoch: -1}
	if requireStable && o.journal.image.unstable(k) {
		none.Error = wire.ErrUnstableOffsetCommit
		return none
	}
	v, ok := o.journal.image.offsets.get(k)
	if !ok || o.topics.deleted(k.topic, v.topicID) {
		return none
	}
	return FetchedPartition{Partition: k.partition, Offset: v.offset, LeaderEpoch: v.leaderEpoch, Metadata: v.metadata}
}
