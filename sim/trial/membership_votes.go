package trial

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/client"
)

// leastVoters is how many votes the operator leaves: the loss of one disk must not cost the catalog.
const leastVoters = 3

// vote gives a broker a vote in the catalog, or takes it away, and sees that it is so.
func (x *membershipChanges) vote(b *broker, p *BuildPlan) bool {
	t := x.t
	var is wire.DescribeQuorumResponseReplicaState
	votes, left := false, 0
	look := func() bool { // what becomes of the votes of lost disks is over then
		list := t.whole()
		at := list[p.First%len(list)]
		if p.First++; !at.up() {
			return false
		}
		voters, observers, err := client.Quorum(x.client, at.addr())
		if err != nil || lostVote(at, slices.Concat(voters, observers)) != "" {
			return false
		}
		mine := func(r wire.DescribeQuorumResponseReplicaState) bool { return int(r.ReplicaId) == b.id }
		i, j := slices.IndexFunc(voters, mine), slices.IndexFunc(observers, mine)
		if votes, left = i >= 0, len(voters); votes {
			is = voters[i]
		} else if j >= 0 {
			is = observers[j]
		}
		return i >= 0 || j >= 0
	}
	if !x.until(fmt.Sprintf("a metadata replica on broker %d", b.id), look) {
		return false
	}
	if votes && left <= leastVoters {
		return true
	}
	want := !votes
	var refusal error
	ok := x.until(fmt.Sprintf("the vote of broker %d: %v", b.id, want), func() bool {
		if look() && votes == want {
			return true
		}
		list := t.whole()
		err := client.Vote(x.client, list[p.First%len(list)].addr(), int32(b.id), is.ReplicaDirectoryId, want)
		t.world.Note("admin: vote of broker %d: %v: %v", b.id, want, err)
		if t.plan.Upgrade != nil && client.IsCode(err, wire.ErrUnsupportedVersion) { // as of a connection from before the upgrade
			x.client.Close()
			return false
		}
		if !tolerable(err) && !client.IsCode(err, wire.ErrDuplicateVoter) && !client.IsCode(err, wire.ErrVoterNotFound) { // done, or not heard of
			refusal = err
		}
		return refusal != nil
	})
	if refusal != nil {
		t.failf("the vote of broker %d is not changed: %w", b.id, refusal)
		return false
	}
	t.struckIf(ok, map[bool]string{true: "vote given", false: "vote taken"}[want])
	return ok
}

// voted waits until the votes of lost directories are with others, and until there are three where there are brokers for it: the next
// loss could cost the catalog its majority.
func (x *membershipChanges) voted() bool {
	return x.until("replacements for lost voters", func() bool {
		list := x.t.whole()
		at := list[0]
		if !at.up() {
			return false
		}
		voters, observers, err := client.Quorum(x.client, at.addr())
		all := slices.Concat(voters, observers)
		return err == nil && lostVote(at, all) == "" && (len(voters) >= leastVoters || len(all) < leastVoters)
	})
}

// lostVote says which replica of the catalog is in a directory that is gone for good, as a broker knows; "" when none is.
func lostVote(b *broker, replicas []wire.DescribeQuorumResponseReplicaState) string {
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
