package shard

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"millrace/internal/base/sections"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
)

// The membership of the catalog's shard changes by Raft configuration changes, which take effect on a replica when it
// applies them. Raft's ConfState is authoritative; checkpoints and snapshots store it as of their index. The context of
// a change lists the added members, so that every replica learns their nodes.

// A learner may be promoted only if it has the leader's entire log, or had it within maxPromotionLag.
const maxPromotionLag = time.Second

// ConfChange is a configuration change of the catalog's Raft group. Changing more than one voter uses joint consensus.
type ConfChange struct {
	// AddLearners lists the members to add as learners.
	AddLearners []Member
	// Promote, Demote and Remove list, by replica number, the members that become voters, become learners and are
	// removed.
	Promote, Demote, Remove []uint64
}

// ProposeConfChange proposes a configuration change on the catalog's leader. The future yields the reason for a
// rejection, or "" if the change was proposed; it may still be lost with the leadership. false means that the shard has
// stopped.
func (s *Shard) ProposeConfChange(change ConfChange) (*host.Future[string], bool) {
	return ask(s, func(r *replica) string { return r.proposeConfChange(&change) })
}

func (r *replica) proposeConfChange(c *ConfChange) string {
	if r.dead || !r.serving || r.transferring || r.id != 0 {
		return "this replica is not the leader"
	}
	r.wake(nil)
	r.updateISR()
	if refusal := r.tracker.checkChange(c, r.window.last(), r.host.Clock.Now(), r.ticks); refusal != "" {
		return refusal
	}
	data, err := proto.Marshal(c.raft())
	if err != nil {
		return err.Error()
	}
	m := &raftpb.Message{
		Type: raftpb.MsgProp.Enum(), From: &r.o.Replica,
		Entries: []*raftpb.Entry{{Type: raftpb.EntryConfChangeV2.Enum(), Data: data}},
	}
	if err := r.node.Step(m); err != nil {
		return err.Error()
	}
	r.host.Log.Info("changing the controller quorum", "new", len(c.AddLearners), "get a vote", c.Promote, "lose it",
		c.Demote, "leave", c.Remove)
	return ""
}

// raft converts the change to Raft's representation.
func (c *ConfChange) raft() *raftpb.ConfChangeV2 {
	out := &raftpb.ConfChangeV2{Context: appendMembers(nil, c.AddLearners)}
	add := func(kind raftpb.ConfChangeType, replica uint64) {
		out.Changes = append(out.Changes, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: &replica})
	}
	for _, m := range c.AddLearners {
		add(raftpb.ConfChangeAddLearnerNode, m.Replica)
	}
	for _, id := range c.Promote {
		add(raftpb.ConfChangeAddNode, id)
	}
	for _, id := range c.Demote {
		add(raftpb.ConfChangeAddLearnerNode, id)
	}
	for _, id := range c.Remove {
		add(raftpb.ConfChangeRemoveNode, id)
	}
	return out
}

// checkChange returns the reason to reject a membership change, or "". Joint consensus must have ended, added replicas
// must be new, and the other named replicas must be members. A promoted learner must be nearly caught up, and a
// majority of the new voters must have responded recently; otherwise the new configuration could not commit.
func (k *replicaTracker) checkChange(c *ConfChange, last uint64, now host.Instant, tick int) string {
	if k.joint() {
		return "another membership change is in progress"
	}
	for _, m := range c.AddLearners {
		if k.find(m.Replica) != nil || m.Replica == k.self {
			return fmt.Sprintf("replica %d is already a member", m.Replica)
		}
	}
	voters, heard := 0, 0
	for _, m := range k.members {
		votes := !m.Learner && !slices.Contains(c.Demote, m.Replica) && !slices.Contains(c.Remove, m.Replica)
		other := k.find(m.Replica)
		if slices.Contains(c.Promote, m.Replica) {
			if !m.Learner {
				return fmt.Sprintf("node %d is already a voter", m.Node)
			}
			lagging := other.match < last && now.Sub(other.caughtUp) > maxPromotionLag
			if lagging || other.match == 0 {
				return fmt.Sprintf("node %d has not caught up with the cluster metadata yet", m.Node)
			}
			votes = true
		}
		if !votes {
			continue
		}
		voters++
		if other == nil || (!other.suspected && tick-other.contactTick <= silentTicks) {
			heard++
		}
	}
	for _, id := range slices.Concat(c.Promote, c.Demote, c.Remove) {
		if id != k.self && k.find(id) == nil {
			return fmt.Sprintf("replica %d is not a member", id)
		}
	}
	if heard <= voters/2 {
		return fmt.Sprintf("the new quorum would have %d voters, of which only %d are reachable", voters, heard)
	}
	return ""
}

// joint reports whether the group is in joint consensus, the intermediate state of a change of several voters.
func (k *replicaTracker) joint() bool { return len(k.conf.GetVotersOutgoing()) > 0 }

// isLearner reports whether this replica is not a voter.
func (k *replicaTracker) isLearner() bool {
	if k.conf == nil {
		return false
	}
	return !slices.Contains(k.conf.GetVoters(), k.self) && !slices.Contains(k.conf.GetVotersOutgoing(), k.self)
}

// isSoleVoter reports whether this replica is the only voter.
func (k *replicaTracker) isSoleVoter() bool {
	return k.majority() == 1 && !k.isLearner() && len(k.members) > 0 && !k.joint()
}

// confState returns a copy of the current Raft configuration.
func (k *replicaTracker) confState() *raftpb.ConfState {
	if k.conf == nil {
		return &raftpb.ConfState{Voters: replicas(k.members)}
	}
	return proto.CloneOf(k.conf)
}

// readChange decodes a configuration change entry. Empty data is the change that leaves joint consensus.
func readChange(data []byte) (*raftpb.ConfChangeV2, error) {
	c := &raftpb.ConfChangeV2{}
	if err := proto.Unmarshal(data, c); err != nil {
		return nil, fmt.Errorf("%w: membership change: %w", entry.ErrMalformed, err)
	}
	f := sections.Fields{Left: c.GetContext()}
	if len(c.GetContext()) > 0 {
		readMembers(&f)
	}
	if !f.Whole() {
		return nil, fmt.Errorf("%w: membership change", entry.ErrMalformed)
	}
	return c, nil
}

// applyChange applies an entry that changes the members.
func (r *replica) applyChange(e *raftpb.Entry) error {
	c, err := readChange(e.GetData())
	if err != nil {
		return err
	}
	members := slices.Clone(r.tracker.members)
	if len(c.GetContext()) > 0 {
		members = append(members, readMembers(&sections.Fields{Left: c.GetContext()})...)
	}
	if r.leading {
		r.tracker.unconfirmed.begin(r.tracker.members, r.window.last())
	}
	// ApplyConfChange may request a snapshot for the new member. Taken now, it would not list that member.
	r.window.snapshot = nil
	conf := r.node.ApplyConfChange(c)
	r.window.snapshot = r.snapshot
	alone := r.alone()
	r.setMembers(members, conf)
	if alone != r.alone() {
		r.idleTicks, r.quiesced = 0, r.alone()
	}
	r.publishStatus()
	return nil
}

// campaignIfLeftAlone elects a replica that has replayed the removal of all other members. Raft refuses the campaign at
// the start while such a change is not applied, and a single replica has no ticks that would repeat it.
func (r *replica) campaignIfLeftAlone() {
	if r.alone() && !r.leading && r.state == participating && r.node.BasicStatus().RaftState == raft.StateFollower {
		_ = r.node.Campaign()
	}
}

// setMembers sets the membership to those of the known members that conf lists. A replica that has just joined has an
// empty conf, and keeps all known members.
func (r *replica) setMembers(known []Member, conf *raftpb.ConfState) {
	all := slices.Concat(conf.GetVoters(), conf.GetLearners(), conf.GetVotersOutgoing())
	members := slices.DeleteFunc(slices.Clone(known), func(m Member) bool {
		return len(all) > 0 && !slices.Contains(all, m.Replica)
	})
	markLearners(members, conf)
	k := &r.tracker
	var list []*peerState
	for _, m := range members {
		if m.Replica == k.self {
			continue
		}
		other := k.find(m.Replica)
		if other == nil {
			other = &peerState{target: lastIndex(r.window) + 1, contactTick: r.ticks}
			if r.leading {
				other.targetAt = r.host.Clock.Now()
			}
		}
		other.Member = m
		list = append(list, other)
	}
	k.members, k.peers, k.conf = members, list, conf
	r.currentMembers.Store(&members)
}

// lastIndex returns the window's last index, or 0 during recovery, when w is still nil.
func lastIndex(w *window) uint64 {
	if w == nil {
		return 0
	}
	return w.last()
}

// markLearners sets Learner on the members that are not voters in conf.
func markLearners(members []Member, conf *raftpb.ConfState) {
	for i := range members {
		id := members[i].Replica
		members[i].Learner = !slices.Contains(conf.GetVoters(), id) && !slices.Contains(conf.GetVotersOutgoing(), id)
	}
}

func appendMembers(b []byte, members []Member) []byte {
	b = binary.AppendUvarint(b, uint64(len(members)))
	for _, m := range members {
		b = binary.AppendUvarint(b, m.Replica)
		b = binary.AppendVarint(b, int64(m.Node))
		b = append(b, m.Directory[:]...)
	}
	return b
}

func readMembers(f *sections.Fields) []Member {
	var members []Member
	for n := f.Count(18); n > 0; n-- {
		members = append(members, Member{Replica: f.Unsigned(), Node: f.Int32(), Directory: f.ID()})
	}
	return members
}

func appendConf(b []byte, c *raftpb.ConfState) []byte {
	for _, list := range [][]uint64{c.GetVoters(), c.GetLearners(), c.GetVotersOutgoing(), c.GetLearnersNext()} {
		b = binary.AppendUvarint(b, uint64(len(list)))
		for _, id := range list {
			b = binary.AppendUvarint(b, id)
		}
	}
	if c.GetAutoLeave() {
		return append(b, 1)
	}
	return append(b, 0)
}

func readConf(f *sections.Fields) *raftpb.ConfState {
	c := &raftpb.ConfState{}
	for _, list := range []*[]uint64{&c.Voters, &c.Learners, &c.VotersOutgoing, &c.LearnersNext} {
		for n := f.Count(1); n > 0; n-- {
			*list = append(*list, f.Unsigned())
		}
	}
	c.AutoLeave = new(f.Byte() == 1)
	return c
}
