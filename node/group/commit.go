package group

import (
	"millrace/net/wire"
)

// offsets commits offsets and answers which are committed.
type offsets struct {
	*call
	config   *Config
	journal  *journal
	groups   *groups
	classics *classicProtocol
	topics   *topicCheck
}

// commit handles OffsetCommit. The offsets are visible, and the request is answered, when they are applied.
func (o *offsets) commit(tag uint64, r *OffsetCommitRequest) {
	g := o.groups.classic[r.GroupID]
	allowed, code := o.mayCommit(g, r)
	if code != wire.ErrNone {
		o.reply(tag, commitError(r, code))
		return
	}
	if r.Transaction == nil && g != nil && (g.state == stable || g.state == preparingRebalance) {
		// As in Kafka, a commit within a transaction is no sign of life: older clients send none of the member's names.
		o.classics.session(g, g.byID[r.MemberID])
	}
	expire := int64(-1)
	if r.Retention >= 0 {
		expire = o.now.WallMillis + r.Retention.Milliseconds()
	}
	out := &OffsetCommitResponse{}
	var records []Record
	for _, t := range r.Topics {
		errors := TopicErrors{Topic: t.Topic, TopicID: t.TopicID}
		// The topic may have been deleted since the broker looked it up; its offsets must not replace those of a successor.
		deleted := o.topics.missing(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			if deleted {
				errors.Partitions = append(errors.Partitions, PartitionError{p.Partition, wire.ErrUnknownTopicOrPartition})
				continue
			}
			code := wire.ErrNone
			if allowed != nil && utf16Length(p.Metadata) <= o.config.OffsetMetadataMaxBytes {
				if code := allowed(t, p.Partition); code != wire.ErrNone {
					o.reply(tag, commitError(r, code)) // all or nothing
					return
				}
			}
			if utf16Length(p.Metadata) > o.config.OffsetMetadataMaxBytes {
				code = wire.ErrOffsetMetadataTooLarge
			} else {
				record, err := offsetRecord(offsetKey{r.GroupID, t.Topic, p.Partition}, committed{
					offset:       p.Offset,
					leaderEpoch:  p.LeaderEpoch,
					metadata:     p.Metadata,
					commitMillis: o.now.WallMillis,
					expireMillis: expire,
					topicID:      t.TopicID,
					origin:       o.originOfCommit(r, t, p.Partition),
				})
				if err != nil { // a name that no record can hold
					o.reply(tag, commitError(r, wire.ErrUnknownServerError))
					return
				}
				records = append(records, record)
			}
			errors.Partitions = append(errors.Partitions, PartitionError{p.Partition, code})
		}
		out.Topics = append(out.Topics, errors)
	}
	if len(records) == 0 {
		o.reply(tag, out)
		return
	}
	o.journal.hand(flight{groups: []string{r.GroupID}, records: records, transaction: r.Transaction,
		committed: func() { o.reply(tag, out) },
		failed:    func(code ErrorCode) { o.reply(tag, commitError(r, code)) }})
}

// endTransaction handles EndTransactionRequest. The groups of the pending offsets are those that it concerns.
func (o *offsets) endTransaction(tag uint64, r *EndTransactionRequest) {
	o.journal.hand(flight{groups: sortedKeys(o.journal.image.pending[r.ProducerID]), ends: r,
		committed: func() { o.reply(tag, &EndTransactionResponse{}) },
		failed:    func(code ErrorCode) { o.reply(tag, &EndTransactionResponse{Error: code}) }})
}

// mayCommit decides for OffsetCommit and TxnOffsetCommit whether the offsets may be committed now, and of which partitions.
func (o *offsets) mayCommit(g *classic, r *OffsetCommitRequest) (allowed func(CommitTopic, int32) ErrorCode, code ErrorCode) {
	if r.Transaction != nil && r.outsider() {
		// Old clients name no member; one transactional id for each partition fences them.
		if other := o.groups.kinds.get(r.GroupID); other == nil || other.committer() != nil {
			return nil, wire.ErrNone
		}
	}
	if other := o.groups.kinds.get(r.GroupID); other != nil {
		return other.checkCommit(r)
	}
	if consumers := o.groups.consumer[r.GroupID]; consumers != nil {
		return consumers.checkCommit(r)
	}
	return nil, checkCommit(g, r)
}

// outsider reports whether the request names no member.
func (r *OffsetCommitRequest) outsider() bool {
	return r.Generation < 0 && r.MemberID == "" && r.InstanceID == ""
}

// checkCommit of a consumer group lets a member commit that knows an older epoch than the group only for partitions that
// it had at that epoch and still has: it may have missed the answer that told it of the new epoch, or not be there yet (KIP-1251).
func (g *consumerGroup) checkCommit(r *OffsetCommitRequest) (func(CommitTopic, int32) ErrorCode, ErrorCode) {
	if r.Generation < 0 && g.empty() {
		return nil, wire.ErrNone
	}
	m := g.members[r.MemberID]
	stale := wire.ErrStaleMemberEpoch
	switch {
	case m == nil:
		return nil, wire.ErrUnknownMemberId
	case m.classic != nil, !r.GroupIDNotFound && r.Transaction != nil:
		stale = wire.ErrIllegalGeneration
	case !r.GroupIDNotFound:
		return nil, wire.ErrUnsupportedVersion
	}
	switch {
	case r.Generation == m.epoch:
		return nil, wire.ErrNone
	case r.Generation > m.epoch:
		return nil, stale
	}
	return func(t CommitTopic, partition int32) ErrorCode {
		p := partitionID{t.TopicID, partition}
		held, ok := m.assigned.find(p)
		if !ok {
			held, ok = m.revoking.find(p)
		}
		if !ok || r.Generation < held.epoch {
			return stale
		}
		return wire.ErrNone
	}, wire.ErrNone
}

// checkCommit validates an offset commit from a member or from a client outside the group.
func checkCommit(g *classic, r *OffsetCommitRequest) ErrorCode {
	switch {
	case g == nil && r.Generation < 0:
		return wire.ErrNone // a group that only commits offsets comes into being
	case g == nil && r.GroupIDNotFound:
		return wire.ErrGroupIdNotFound
	case g == nil:
		return wire.ErrIllegalGeneration
	case g.state == empty && r.Generation < 0:
		return wire.ErrNone
	case r.outsider():
		return wire.ErrUnknownMemberId // its commits would fight with the members'
	}
	if code := g.verify(r.MemberID, r.InstanceID); code != wire.ErrNone {
		return code
	}
	switch {
	case !g.inGeneration(r.MemberID, r.Generation):
		return wire.ErrIllegalGeneration
	case g.state == completingRebalance && r.Transaction == nil:
		return wire.ErrRebalanceInProgress
	}
	return wire.ErrNone
}

// commitError is the response that gives every partition the same error.
func commitError(r *OffsetCommitRequest, code ErrorCode) *OffsetCommitResponse {
	out := &OffsetCommitResponse{}
	for _, t := range r.Topics {
		errors := TopicErrors{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			errors.Partitions = append(errors.Partitions, PartitionError{p.Partition, code})
		}
		out.Topics = append(out.Topics, errors)
	}
	return out
}

// utf16Length is the length that a string has in Java, which Kafka's limit counts.
func utf16Length(s string) int {
	n := 0
	for _, r := range s {
		n++
		if r >= 0x10000 {
			n++
		}
	}
	return n
}
