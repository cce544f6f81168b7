package group

// About the memory of a group without members, of each topic in which it has offsets, and of each offset.
const (
	groupBytes  = 1400
	topicBytes  = 700
	offsetBytes = 150
)

// measuredOffsets is the number and the memory of the committed offsets, when the log ended at end.
type measuredOffsets struct{ end, offsets, bytes int64 }

// StateBytes estimates the memory of the groups and their offsets. It reads all offsets only when an eighth of them
// may have changed.
func (c *Coordinator) StateBytes() int64 {
	image, m := &c.journal.image, &c.measured
	if image.end-m.end > m.offsets/8 {
		*m = measuredOffsets{end: image.end}
		for id, topics := range image.offsets { //host:ordered a sum
			m.bytes += int64(len(id) + topicBytes*len(topics))
			for _, partitions := range topics { //host:ordered a sum
				m.offsets += int64(len(partitions))
				for _, v := range partitions {
					m.bytes += int64(offsetBytes + len(v.metadata))
				}
			}
		}
	}
	return m.bytes + groupBytes*int64(c.groups.count())
}

func (s *groups) count() int { return len(s.classic) + len(s.consumer) + len(s.kinds) }

// Creates reports whether a client's request would add a classic or consumer group.
func (c *Coordinator) Creates(r Request) bool {
	switch r := r.(type) {
	case *JoinRequest:
		return !c.groups.has(r.GroupID)
	case *ConsumerHeartbeatRequest:
		return r.MemberEpoch == 0 && !c.groups.has(r.GroupID)
	case *OffsetCommitRequest:
		return !c.groups.has(r.GroupID)
	}
	return false
}

// Has reports whether a group of any type exists.
func (c *Coordinator) Has(groupID string) bool { return c.groups.has(groupID) }
