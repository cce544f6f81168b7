package group

import (
	"cmp"

	"millrace/node/group/sharegroup"
	"millrace/node/group/streamsgroup"
)

// About the memory of a group without members, of each topic in which it has offsets, and of each offset.
const (
	groupBytes  = 1400
	topicBytes  = 700
	offsetBytes = 150
)

// growth returns by how much the memory of a group's offsets changes if one is stored with some metadata.
func (t offsetTable) growth(k offsetKey, metadata string) int64 {
	topics := t[k.group]
	partitions := topics[k.topic]
	old, exists := partitions[k.partition]
	bytes := len(metadata) - len(old.metadata)
	if !exists {
		bytes += offsetBytes
	}
	if partitions == nil {
		bytes += topicBytes
	}
	if topics == nil {
		bytes += len(k.group)
	}
	return int64(bytes)
}

// putOffset stores a committed offset.
func (im *image) putOffset(k offsetKey, v committed) {
	addBytes(im.offsetBytes, k.group, im.offsets.growth(k, v.metadata))
	im.offsets.put(k, v)
}

// removeOffset removes a committed offset, if it exists.
func (im *image) removeOffset(k offsetKey) {
	if old, exists := im.offsets.get(k); exists {
		im.offsets.remove(k)
		addBytes(im.offsetBytes, k.group, -im.offsets.growth(k, old.metadata))
	}
}

// addBytes changes one of some sums, which have no entry that is 0.
func addBytes(sums map[string]int64, key string, bytes int64) {
	if bytes == 0 {
		return
	}
	sums[key] += bytes
	if sums[key] == 0 {
		delete(sums, key)
	}
}

// charge is the memory of a group, and the principal that holds it. creator is "" if that is unknown.
type charge struct {
	creator string
	bytes   int64
}

// charges has the charge of each group. Before the election it has only the creators.
type charges struct {
	groups map[string]charge
	// changes is the next result of TakeCharges.
	changes map[string]int64
}

func newCharges() charges { return charges{groups: map[string]charge{}, changes: map[string]int64{}} }

// set replaces the charge of a group. The zero charge removes it.
func (s *charges) set(groupID string, next charge) {
	was := s.groups[groupID]
	if next == was {
		return
	}
	addBytes(s.changes, was.creator, -was.bytes)
	addBytes(s.changes, next.creator, next.bytes)
	if next == (charge{}) {
		delete(s.groups, groupID)
	} else {
		s.groups[groupID] = next
	}
}

// TakeCharges returns by how much the memory of each creator's groups has changed since the last call.
func (c *Coordinator) TakeCharges() map[string]int64 {
	s := &c.journal.charges
	if len(s.changes) == 0 {
		return nil
	}
	changes := s.changes
	s.changes = map[string]int64{}
	return changes
}

// replayCreator follows the creator of a group through an applied record of the log.
func (j *journal) replayCreator(key recordKey, record Record, creator string) {
	id := key.group
	if key.kind == keyOffset {
		id = key.offset.group
	}
	switch {
	case key.kind == keyOther:
	case creator != "":
		j.charges.set(id, charge{creator: creator})
	case record.Value == nil && !j.image.knows(id):
		j.charges.set(id, charge{})
	}
}

// recharge brings the charge of a group up to date. A group counts from the request that creates it, so that the
// first append can name its creator.
func (c *Coordinator) recharge(groupID string) {
	if !c.groups.elected {
		return
	}
	j, next := c.journal, charge{}
	if c.groups.has(groupID) || j.touches(groupID) || c.operations.busy(groupID) {
		next = charge{j.charges.groups[groupID].creator, groupBytes + j.image.offsetBytes[groupID]}
	}
	j.charges.set(groupID, next)
}

// rechargeAfter is recharge for the group that a request may have created or removed without an append.
func (c *Coordinator) rechargeAfter(r Request) {
	if id, principal := userOf(r); principal != nil {
		c.recharge(id)
	} else if leave, leaves := r.(*LeaveRequest); leaves {
		c.recharge(leave.GroupID)
	}
}

// userOf returns the group and the field Principal of a request that can create a group. For others that is nil.
func userOf(r Request) (groupID string, principal *string) {
	switch r := r.(type) {
	case *JoinRequest:
		return r.GroupID, &r.Principal
	case *ConsumerHeartbeatRequest:
		return r.GroupID, &r.Principal
	case *OffsetCommitRequest:
		return r.GroupID, &r.Principal
	case *KindRequest:
		switch r.Body.(type) {
		case *sharegroup.Heartbeat, *sharegroup.Subscribe, *sharegroup.AlterOffsets, *streamsgroup.Heartbeat:
			return r.GroupID, &r.Principal
		}
	}
	return "", nil
}

// SetPrincipal names the client of a request that can create a group. A request without one is the broker's own, such
// as a mirror's, and neither [Coordinator.Creates] nor [Coordinator.Enlarges] reports it.
func SetPrincipal(r Request, principal string) {
	if _, field := userOf(r); field != nil {
		*field = principal
	}
}

// clientOf returns the group and the principal of a client's request that can create a group.
func clientOf(r Request) (groupID, principal string, ok bool) {
	groupID, field := userOf(r)
	if field == nil {
		return "", "", false
	}
	return groupID, *field, *field != ""
}

// claim makes the client of a request the creator of its group, unless that has one. So a group from a mirror, or from
// before feature level 14, is charged to the first principal that uses it.
func (c *Coordinator) claim(r Request) {
	id, principal, ok := clientOf(r)
	if !ok {
		return
	}
	if was := c.journal.charges.groups[id]; was.creator == "" {
		c.journal.charges.set(id, charge{principal, was.bytes})
	}
}

// Creates reports whether a client's request would add a group of any type, and for which principal.
func (c *Coordinator) Creates(r Request) (principal string, creates bool) {
	id, principal, ok := clientOf(r)
	if q, heartbeat := r.(*ConsumerHeartbeatRequest); heartbeat && q.MemberEpoch != 0 {
		return "", false
	}
	return principal, ok && !c.groups.has(id)
}

// Enlarges reports whether a client's commit would add an offset to a group, or as much metadata as an offset takes,
// and which principal would hold it.
func (c *Coordinator) Enlarges(r Request) (principal string, enlarges bool) {
	q, commits := r.(*OffsetCommitRequest)
	if !commits || q.Principal == "" {
		return "", false
	}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			key := offsetKey{q.GroupID, t.Topic, p.Partition}
			if c.journal.image.offsets.growth(key, p.Metadata) >= offsetBytes {
				return cmp.Or(c.journal.charges.groups[q.GroupID].creator, q.Principal), true
			}
		}
	}
	return "", false
}
