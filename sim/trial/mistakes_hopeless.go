package trial

import (
	"slices"

	"millrace/internal/adminapi"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// This file has what the operator of the procedure "recovery mistakes" does about partitions without a survivor.

// cancelHopelessMoves cancels the reassignments of partitions without a surviving replica, so that the destinations set
// aside what they have copied.
func (x *mistakes) cancelHopelessMoves(m *machine, c *client.Client) {
	moves, _ := client.Reassignments(c, m.addr()) // the caller repeats this
	for _, move := range moves {
		survives := func(id int32) bool { return x.machines[id-1].trusted() && !slices.Contains(move.Adding, id) }
		if !slices.ContainsFunc(move.Replicas, survives) {
			err := client.Reassign(c, m.addr(), move.Topic, move.Partition, nil)
			x.log("cancels a reassignment", "topic", move.Topic, "partition", move.Partition, "error", err)
		}
	}
}

// cancelMoveToLostBrokers cancels the reassignment of a record's partition if its destination has lost its majority,
// and a broker that has the record says that it is undecided. The broker must then report the record.
func (x *mistakes) cancelMoveToLostBrokers(m *machine, c *client.Client, r *ackedRecord) {
	moves, _ := client.Reassignments(c, m.addr()) // the caller repeats this
	for _, move := range moves {
		left := filter(move.Target(), func(id int32) bool { return x.machines[id-1].trusted() })
		if move.Topic != r.name.Topic || move.Partition != r.name.Partition || 2*len(left) > len(move.Target()) {
			continue
		}
		waits := func(found recordCopy) bool {
			return slices.Contains(left, int32(found.machine.id)) && x.isUndecided(found.machine, r)
		}
		if x.t.exempt(checks.ExemptCopyInStalledMove, slices.ContainsFunc(r.remainingCopies(), waits)) {
			err := client.Reassign(c, m.addr(), move.Topic, move.Partition, nil)
			x.log("cancels a reassignment", "topic", move.Topic, "partition", move.Partition, "error", err)
		}
	}
}

// endHopelessRescues deletes the topics whose endless rescue keeps a broker undecided about the replica with a record,
// as the manual advises. The broker must then report the record.
func (x *mistakes) endHopelessRescues(c *client.Client, r *ackedRecord) {
	for _, found := range r.remainingCopies() {
		names := x.hopelessTopics(found.machine, r.id)
		if !x.t.exempt(checks.ExemptUndecidedReplica, len(names) > 0 && x.isUndecided(found.machine, r)) {
			continue
		}
		for _, name := range names {
			x.forgetRecords(name)
			x.log("deletes a topic without a survivor", "topic", name, "error", c.DeleteTopic(name))
		}
		return
	}
}

// hopelessTopics returns the topics with a partition that no trusted broker has, and that belongs to a fenced shard in
// which m has a replica of the partition old.
func (x *mistakes) hopelessTopics(m *machine, old partition.ID) (names []string) {
	if !m.hostsFencedShard() {
		return nil
	}
	image, replicas := node.Newest(m.running), readDiskContents(m).final
	for _, topic := range image.Topics.All {
		for i, p := range topic.Partitions {
			isOld := func(s *shard.Survey) bool { return s.Partition == old && s.Shard == p.Shard }
			blocks := image.Fence(p.Shard) != nil && slices.ContainsFunc(replicas, isOld)
			if blocks && !x.survives(partition.ID{Topic: topic.ID, Index: int32(i)}) {
				names = append(names, topic.Name)
				break
			}
		}
	}
	return names
}

// survives reports whether a trusted broker has a replica of a partition.
func (x *mistakes) survives(id partition.ID) bool {
	isReplica := func(s *shard.Survey) bool { return s.Partition == id && s.Passage.Stage != shard.Incoming }
	return slices.ContainsFunc(x.where((*machine).trusted), func(m *machine) bool {
		return slices.ContainsFunc(readDiskContents(m).final, isReplica)
	})
}

// isUndecided reports whether a broker tells the operator that it may yet set aside a replica of a record's topic.
func (x *mistakes) isUndecided(m *machine, r *ackedRecord) bool {
	c := x.connect(m)
	defer c.Close()
	listed, err := m.listCopies(c)
	return err == nil && slices.ContainsFunc(listed.Undecided, func(u adminapi.UndecidedTopic) bool {
		return u.TopicID == catalog.ID(r.id.Topic).String()
	})
}

// hostsFencedShard reports whether a machine has a replica of a shard whose rescue has not ended.
func (m *machine) hostsFencedShard() bool {
	if !m.up() {
		return false
	}
	own := func(member catalog.Member) bool { return int(member.Node) == m.id }
	for _, s := range node.Newest(m.running).Shards.All {
		if s.Fence != nil && slices.ContainsFunc(s.Members, own) {
			return true
		}
	}
	return false
}
