package trial

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// minVoters is the smallest controller quorum that the operator leaves, so that the metadata survives the loss of one
// disk.
const minVoters = 3

// toggleVoter adds b to the controller quorum, or removes it if it is a voter, and waits for the change to show. It
// skips a removal that would leave fewer than minVoters.
func (x *membershipChanges) toggleVoter(b *broker, p *MembershipChangePlan) bool {
	t := x.t
	var replica wire.DescribeQuorumResponseReplicaState
	votes, voterCount := false, 0
	// refresh reads b's role in the quorum. It fails while a lost disk is still a member, since the cluster may then
	// change voters by itself.
	refresh := func() bool {
		list := t.liveBrokers()
		queried := list[p.First%len(list)]
		p.First++
		if !queried.up() {
			return false
		}
		voters, observers, err := client.Quorum(x.client, queried.addr())
		if err != nil || lostMetadataReplica(queried, slices.Concat(voters, observers)) != "" {
			return false
		}
		mine := func(r wire.DescribeQuorumResponseReplicaState) bool { return int(r.ReplicaId) == b.id }
		i, j := slices.IndexFunc(voters, mine), slices.IndexFunc(observers, mine)
		votes, voterCount = i >= 0, len(voters)
		if votes {
			replica = voters[i]
		} else if j >= 0 {
			replica = observers[j]
		}
		return i >= 0 || j >= 0
	}
	if !x.await(fmt.Sprintf("a metadata replica on broker %d", b.id), refresh) {
		return false
	}
	if t.exempt(checks.ExemptThreeVoters, votes && voterCount <= minVoters) {
		return true
	}
	want := !votes
	var refusal error
	ok := x.await(fmt.Sprintf("the vote of broker %d: %v", b.id, want), func() bool {
		if refresh() && votes == want {
			return true
		}
		list := t.liveBrokers()
		err := client.Vote(x.client, list[p.First%len(list)].addr(), int32(b.id), replica.ReplicaDirectoryId, want)
		t.world.Note("admin: vote of broker %d: %v: %v", b.id, want, err)
		// These two codes mean that an earlier attempt succeeded, or that the broker lags.
		if !explainedByFaults(err) && !client.IsCode(err, wire.ErrDuplicateVoter) &&
			!client.IsCode(err, wire.ErrVoterNotFound) {
			refusal = err
		}
		return refusal != nil
	})
	if refusal != nil {
		t.violate(checks.D17Membership, "the vote of broker %d is not changed: %w", b.id, refusal)
		return false
	}
	t.countIf(ok, map[bool]string{true: "vote given", false: "vote taken"}[want])
	return ok
}

// awaitVoters waits until no lost directory replicates the metadata, and the quorum has minVoters voters if there are
// enough brokers. Before that, another disk loss could destroy its majority.
func (x *membershipChanges) awaitVoters() bool {
	return x.await("replacements for lost voters", func() bool {
		list := x.t.liveBrokers()
		queried := list[0]
		if !queried.up() {
			return false
		}
		voters, observers, err := client.Quorum(x.client, queried.addr())
		all := slices.Concat(voters, observers)
		return err == nil && lostMetadataReplica(queried, all) == "" && (len(voters) >= minVoters || len(all) < minVoters)
	})
}

// lostMetadataReplica describes a metadata replica whose directory b knows to be lost. It returns "" if there is none
// and b is running.
func lostMetadataReplica(b *broker, replicas []wire.DescribeQuorumResponseReplicaState) string {
	if b.running == nil {
		return "the queried broker has exited"
	}
	image := node.Newest(b.running)
	for _, r := range replicas {
		if _, gone := image.Gone.Get(catalog.ID(r.ReplicaDirectoryId)); gone {
			return fmt.Sprintf("a lost directory of broker %d is still a metadata replica", r.ReplicaId)
		}
	}
	return ""
}
