package group

import (
	"encoding/binary"

	"millrace/net/wire"
)

// Mirrors is an optional interface of a Cluster.
type Mirrors interface {
	// Mirrored returns the number of a topic's import while it is a mirror whose offsets record their owners, and otherwise 0.
	// since is when the topic last changed its owner, in Unix milliseconds, or 0.
	Mirrored(topic [16]byte) (number uint64, since int64)
}

func (t *topicCheck) mirrored(topic [16]byte) (number uint64, since int64) {
	if m, ok := t.cluster.(Mirrors); ok {
		return m.Mirrored(topic)
	}
	return 0, 0
}

// Owner says which cluster has committed last for a group in a mirrored partition.
type Owner uint8

// The owners. The zero value means that none is recorded.
const (
	// OwnerSource offsets are copies.
	OwnerSource Owner = iota + 1
	// OwnerMoving offsets were committed here, and the source has not been read since. Its last commit may still be unseen.
	OwnerMoving
	// OwnerHere offsets were committed here, after the source's last commit.
	OwnerHere
	// OwnerBoth is reported but not stored: the source has committed again, while the group has consumers here
	// or after it has moved through a rolling mirror.
	OwnerBoth
)

// The values of origin.source that are not offsets.
const (
	sourceNone    = -1
	sourceUnknown = -2
	// sourceVanished is stored from level 11 on.
	sourceVanished = -3
)

// origin is stored with an offset of a mirrored topic.
type origin struct {
	owner Owner
	// number is that of the topic's import, and since the time at which the owning cluster last changed.
	number uint64
	since  int64
	// source is the source's offset as it was last copied or accepted.
	source int64
}

func (o origin) encode() []byte {
	if o.owner == 0 {
		return nil
	}
	b := binary.BigEndian.AppendUint64([]byte{byte(o.owner)}, o.number)
	b = binary.BigEndian.AppendUint64(b, uint64(o.since))
	return binary.BigEndian.AppendUint64(b, uint64(o.source))
}

func decodeOrigin(b []byte) origin {
	if len(b) < 25 {
		return origin{}
	}
	read := binary.BigEndian.Uint64
	return origin{Owner(b[0]), read(b[1:]), int64(read(b[9:])), int64(read(b[17:]))}
}

// originOfCommit returns what a consumer's commit records.
func (o *offsets) originOfCommit(r *OffsetCommitRequest, t CommitTopic, partition int32) origin {
	number, _ := o.topics.mirrored(t.TopicID)
	if number == 0 {
		return origin{}
	}
	was, exists := o.journal.image.offsets.get(offsetKey{r.GroupID, t.Topic, partition})
	next := origin{OwnerMoving, number, o.now.WallMillis, was.origin.source}
	switch {
	case r.KeepOwner:
		return was.origin
	case !exists || was.topicID != t.TopicID:
		next.source = sourceNone
	case was.origin.owner == 0:
		next.source = sourceUnknown
	case was.origin.owner != OwnerSource:
		next.owner, next.since = was.origin.owner, was.origin.since
	}
	return next
}

// MirrorRequest tells a group what it has committed at the source of a mirror. It comes from the broker.
type MirrorRequest struct {
	GroupID string
	Offsets []SourceOffset
	DryRun  bool
}

// SourceOffset is a group's offset at the source.
type SourceOffset struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
	// Offset is -1 if the source has confirmed that it has none. Limit is the local end, which a copy never exceeds.
	Offset, Limit int64
	Metadata      string
	// Failback, unless it is 0, voids all commits that were made here before an import with a higher number.
	Failback uint64
	// HandOver means that the group moves: once it is copied, the offset counts as committed here.
	HandOver bool
	// Rolling selects the rules of followMoved. Assumed means that the source has no offset, and that the mirror has
	// derived this one.
	Rolling, Assumed bool       `json:",omitempty"`
	Settle           Settlement `json:",omitempty"`
}

// MirrorResponse has all offsets of the group as they were before the request, with their owners after it,
// except for a HandOver.
type MirrorResponse struct {
	Error   ErrorCode
	Offsets []OwnedOffset
}

// OwnedOffset is a committed offset with its owner.
type OwnedOffset struct {
	Topic     string
	Partition int32
	Offset    int64
	Owner     Owner
	Since     int64
	// Replaced means that the source's offset replaces one that was committed here.
	Replaced bool
	// AtSource is as it was before the request.
	AtSource SourceRecord `json:",omitempty"`
}

func (*MirrorRequest) request()   {}
func (*MirrorResponse) response() {}

// mirror handles MirrorRequest. It fails with UNSTABLE_OFFSET_COMMIT rather than overwrite a commit that is not applied yet.
func (o *offsets) mirror(tag uint64, r *MirrorRequest) {
	out, image, places := &MirrorResponse{}, o.journal.image, map[offsetKey]int{}
	for _, key := range image.offsets.keys(r.GroupID) {
		if v, _ := image.offsets.get(key); !o.topics.missing(key.topic, v.topicID) {
			places[key] = len(out.Offsets)
			out.Offsets = append(out.Offsets, OwnedOffset{
				Topic: key.topic, Partition: key.partition, Offset: v.offset,
				Owner: v.origin.owner, Since: v.origin.since, AtSource: v.origin.record(),
			})
		}
	}
	var records []Record
	for _, s := range r.Offsets {
		key, was := offsetKey{r.GroupID, s.Topic, s.Partition}, committed{offset: -1}
		i, exists := places[key]
		if exists {
			was, _ = image.offsets.get(key)
		}
		number, _ := o.topics.mirrored(s.TopicID)
		next, owner := followSource(was, s, o.consumes(r.GroupID, s.Topic), number, o.now.WallMillis)
		if exists {
			out.Offsets[i].Owner, out.Offsets[i].Replaced = owner, owner == OwnerSource && was.origin.owner > OwnerSource
		}
		if next == was || r.DryRun {
			continue
		}
		record, err := offsetRecord(key, next)
		switch other := o.groups.kinds.get(r.GroupID); {
		case err != nil || (other != nil && other.committer() == nil):
			out.Error = wire.ErrInvalidGroupId
		case number == 0 || o.journal.touches(r.GroupID) || image.unstable(key):
			out.Error = wire.ErrUnstableOffsetCommit
		case next.offset < 0:
			records = append(records, offsetTombstone(key))
		default:
			records = append(records, record)
		}
	}
	if len(records) == 0 {
		o.reply(tag, out)
		return
	}
	o.journal.append([]string{r.GroupID}, records,
		func() { o.reply(tag, out) },
		func(code ErrorCode) { o.reply(tag, &MirrorResponse{Error: code}) })
}

// consumes reports whether a member of a group subscribes to a topic.
func (o *offsets) consumes(groupID, topic string) bool {
	if g := o.groups.reader(groupID); g != nil {
		return !g.empty() && g.subscribed(topic)
	}
	g := o.groups.classic[groupID]
	return g != nil && g.state != empty && g.subscribed(topic)
}

// followSource returns what an offset becomes once the source's is known. The cluster that has committed last owns it, but
// the commit of a running consumer is never replaced. An offset of -1 stands for none.
func followSource(was committed, s SourceOffset, consumed bool, number uint64, now int64) (committed, Owner) {
	from := was.origin
	voided := s.Failback > 0 && from.number <= s.Failback
	switch {
	case s.Rolling && from.owner > OwnerSource && !voided:
		return followMoved(was, s, consumed, number, now)
	case s.Offset < 0 && (from.owner != OwnerSource || consumed):
		return was, from.owner
	case was.offset < 0 || voided:
		from = origin{owner: OwnerSource, since: now}
	case from.owner != 0:
	case was.leaderEpoch >= 0 || was.expireMillis >= 0 || was.offset > s.Offset:
		// Nothing was recorded below level 7, but a copy never had any of these properties.
		from = origin{OwnerMoving, number, now, sourceUnknown}
	default:
		from = origin{owner: OwnerSource, since: now}
	}
	unchanged := from.source == s.Offset || from.source == sourceUnknown
	switch {
	case from.owner == OwnerSource:
	case unchanged || (consumed && from.owner == OwnerMoving):
		was.origin, was.expireMillis = origin{OwnerHere, from.number, from.since, s.Offset}, -1
		return was, OwnerHere
	case consumed:
		return was, OwnerBoth
	default:
		from.since = now
	}
	next := copyOf(s, number, from.since, now)
	if next.offset == was.offset && next.metadata == was.metadata && next.origin == was.origin {
		return was, OwnerSource
	}
	return next, OwnerSource
}

// copyOf returns the copy of an offset that the source has owned since some time.
func copyOf(s SourceOffset, number uint64, since, now int64) committed {
	next := committed{
		offset: min(s.Offset, s.Limit), leaderEpoch: -1, metadata: s.Metadata, commitMillis: now, expireMillis: -1,
		topicID: s.TopicID, origin: origin{OwnerSource, number, since, s.Offset},
	}
	if s.Assumed {
		next.origin.source = sourceNone
	}
	// A hand-over waits for the records, so an offset above the limit is beyond the source's end too.
	if s.HandOver && (s.Offset == next.offset || s.Rolling) {
		next.origin.owner, next.origin.since = OwnerHere, now
	}
	return next
}
