package trial

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"millrace/linearizability"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// consumerGroups is the workload of group members, of zombies that resend their requests, and of clients that inspect
// or delete committed offsets.
type consumerGroups struct {
	noHooks
	t       *trial
	groups  []*groupState
	members int // running tasks of members
}

func newConsumerGroups(t *trial) workload { return &consumerGroups{t: t} }

func (w *consumerGroups) actor(kind string) actorFunc {
	return map[string]actorFunc{
		kindMember: w.runMember, kindZombie: w.runZombie, kindWatcher: w.watch, kindOffsetDeleter: w.runOffsetDeleter,
	}[kind]
}

// groupState is the model of a consumer group. The workload checks that:
//   - A partition has one owner at a time. A member owns it from its assignment until it revokes it, or until its
//     session or its rebalance timeout may have expired.
//   - A classic group accepts no commit from a generation older than one that it has announced.
//   - No commit is acknowledged for a partition that another member owns.
//   - committed offset <= highest position that a member has read up to.
//   - Committed offsets are linearizable registers.
//   - Without faults, all partitions are assigned and consumed to their ends (group_settle.go).
type groupState struct {
	t        *trial
	workload *consumerGroups
	name     string
	members  []*memberState
	// generation is the latest classic generation in which a member has received an assignment.
	generation int32
	announced  time.Duration                   // the simulated time at which generation last changed
	hasCommit  bool                            // a commit was acknowledged
	read       map[client.TopicPartition]int64 // highest position that any member has reached
	requests   []oldRequest                    // recent requests of members, for the zombie to resend
	settled    bool
	idleSince  host.Instant // when all faults and other clients had ended; 0 before
	commits    int          // commits so far; makes their metadata unique
	reached    map[string]int
	// unknownDeletions counts the offset and group deletions with an unknown outcome.
	unknownDeletions int
}

// memberState is a group member across all of its incarnations.
type memberState struct {
	group       *groupState
	actor       int
	plan        *MemberPlan
	m           *client.Member
	r           *reader
	incarnation int
	protocol    string // rebalance protocol of the current incarnation
	rejoined    bool   // rejoinOnce has acted in this incarnation
	retired     bool   // the member will not restart
}

func (x *memberState) String() string {
	return fmt.Sprintf("member %d.%d (%s, id %q, generation %d)",
		x.actor, x.incarnation, x.protocol, x.m.ID, x.m.Generation)
}

// group returns the state of the named group, and creates it on first use.
func (w *consumerGroups) group(name string) *groupState {
	i := slices.IndexFunc(w.groups, func(g *groupState) bool { return g.name == name })
	if i < 0 {
		i = len(w.groups)
		w.groups = append(w.groups, &groupState{
			t: w.t, workload: w, name: name, read: make(map[client.TopicPartition]int64), reached: make(map[string]int),
		})
	}
	return w.groups[i]
}

// coverage adds the groups' event counts to counts.
func (w *consumerGroups) coverage(counts map[string]int) {
	for _, g := range w.groups {
		counts["(groups) "+strings.TrimPrefix(g.name, "members-")]++
		for what, n := range g.reached {
			counts["(groups) "+what] += n
		}
	}
}

// countOutcome counts a request for coverage, by its error code.
func (g *groupState) countOutcome(what string, err error) {
	var code wire.ErrorCode
	switch {
	case err == nil:
		g.reached[what]++
	case errors.As(err, &code):
		g.reached[what+" "+code.String()]++
	default:
		g.reached[what+" without an answer"]++
	}
}

// classic reports whether all members always use the classic protocol.
func (g *groupState) classic() bool {
	return !slices.ContainsFunc(g.members, func(x *memberState) bool {
		return x.plan.Migrates || x.plan.Protocol == client.Consumer
	})
}

// sharesInstanceID reports whether another member has the same group.instance.id and can therefore fence this one at
// any time. The consumer protocol rejects the newcomer instead, so the result is false for it.
func (x *memberState) sharesInstanceID() bool {
	if x.plan.Instance == "" || (x.plan.Protocol == client.Consumer && !x.plan.Migrates) {
		return false
	}
	return slices.ContainsFunc(x.group.members, func(o *memberState) bool {
		return o != x && o.plan.Instance == x.plan.Instance
	})
}

// owner returns a member, other than except, that certainly owns p now, or nil.
func (g *groupState) owner(p client.TopicPartition, except *memberState) *memberState {
	for _, o := range g.members {
		if o != except && o.m != nil && !o.sharesInstanceID() && o.m.Has(p) {
			return o
		}
	}
	return nil
}

// checkSoleOwner fails the run if another member owns any of the listed partitions. Members for which sharesInstanceID
// is true are exempt.
func (x *memberState) checkSoleOwner(list []client.TopicPartition) {
	if x.group.t.exempt(checks.ExemptSharedInstanceID, x.sharesInstanceID()) {
		return
	}
	for _, p := range list {
		if o := x.group.owner(p, x); o != nil {
			x.group.t.violate(checks.D14, "group %s: %v has two owners: %v, and now %v", x.group.name, p, o, x)
		}
	}
}

// onAssigned is called when the member is assigned new partitions.
func (x *memberState) onAssigned(list []client.TopicPartition) {
	x.group.t.world.Note("oracle: group %s: %v takes %v", x.group.name, x, list)
	x.group.reached["partitions taken"] += len(list)
	g, before := x.group, x.group.generation
	switch {
	case x.protocol == client.Consumer:
	case !g.hasCommit: // an empty group without offsets is deleted, so its generation can start over
		g.generation = x.m.Generation
	default:
		g.generation = max(g.generation, x.m.Generation)
	}
	if g.generation != before {
		g.announced = g.t.world.Now()
	}
	x.checkSoleOwner(list)
}

// onRenewed is called when the coordinator confirms the membership. The member must still be the only owner of its
// partitions.
func (x *memberState) onRenewed() {
	var list []client.TopicPartition
	for _, h := range x.m.Owned {
		list = append(list, h.TopicPartition)
	}
	x.checkSoleOwner(list)
}

// commit commits offsets. It fails the run if a commit is accepted for another member's partition or from an old
// generation.
func (x *memberState) commit(list []*client.Commit) {
	g := x.group
	newest, called := g.generation, g.t.host.Clock.Now()
	owners := make([]*memberState, len(list))
	for i, c := range list {
		g.commits++
		c.Metadata = fmt.Sprintf("%d.%d/%d", x.actor, x.incarnation, g.commits)
		owners[i] = g.owner(c.TopicPartition, x)
	}
	generation := x.m.Generation
	x.m.Commit(list)
	for i, c := range list {
		g.recordCommit(x.String(), x.actor, c, called)
		g.countOutcome("commit", c.Err)
		if c.Err != nil {
			g.t.checkMember(x, "commit", c.Err)
			continue
		}
		g.hasCommit = true
		if o := owners[i]; o != nil && !x.sharesInstanceID() {
			g.t.violate(checks.D13Fenced, "group %s: a commit of %v for %v was acknowledged while %v owned it",
				g.name, x, c.TopicPartition, o)
		}
		if generation < newest && g.classic() {
			g.t.violate(checks.D13Fenced, "group %s: a commit of %v for %v was acknowledged in generation %d, after generation %d was announced",
				g.name, x, c.TopicPartition, generation, newest)
		}
	}
}

// recordCommit adds a commit to the history, unless it was never sent.
func (g *groupState) recordCommit(clientName string, actor int, c *client.Commit, called host.Instant) {
	g.t.world.Note("oracle: group %s: %s commits %d (%s) for %v: %v",
		g.name, clientName, c.Offset, c.Metadata, c.TopicPartition, c.Err)
	if _, ok := errors.AsType[*client.NotSent](c.Err); ok {
		return
	}
	op := linearizability.Operation{
		Log:     g.name + "/" + c.TopicPartition.String(),
		Client:  actor,
		Kind:    linearizability.Commit,
		Call:    int64(called),
		Return:  int64(g.t.host.Clock.Now()),
		Offset:  c.Offset,
		Records: []uint64{commitHash(c.Offset, c.Metadata)},
	}
	if c.Err != nil {
		op.Refused = commitRejected(c.Err)
		op.Unknown = !op.Refused
	}
	g.t.oracle.history = append(g.t.oracle.history, op)
}

// commitHash identifies a commit.
func commitHash(offset int64, metadata string) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %s", offset, metadata)
	return h.Sum64()
}

// commitRejected reports whether err guarantees that a commit has not taken effect and never will.
func commitRejected(err error) bool {
	var code wire.ErrorCode
	if !errors.As(err, &code) {
		return false
	}
	return slices.Contains(membershipErrors, code) || code == wire.ErrUnknownTopicOrPartition ||
		code == wire.ErrUnknownTopicId
}

// recordFetch adds an OffsetFetch result to the history, and checks that no offset exceeds what the members have read.
func (g *groupState) recordFetch(clientName string, actor int, list []client.CommittedOffset, called host.Instant) {
	for _, c := range list {
		if c.Err != nil {
			if !explainedByFaults(c.Err) {
				g.t.violate(checks.D18, "group %s: offset fetch of %s for %v: %w", g.name, clientName, c.TopicPartition, c.Err)
			}
			continue
		}
		g.t.world.Note("oracle: group %s: %s finds %d (%s) for %v",
			g.name, clientName, c.Offset, c.Metadata, c.TopicPartition)
		op := linearizability.Operation{
			Log:    g.name + "/" + c.TopicPartition.String(),
			Client: actor,
			Kind:   linearizability.Committed,
			Call:   int64(called),
			Return: int64(g.t.host.Clock.Now()),
			Offset: c.Offset,
		}
		if c.Offset >= 0 {
			op.Records = []uint64{commitHash(c.Offset, c.Metadata)}
		}
		g.t.oracle.history = append(g.t.oracle.history, op)
		if c.Offset > g.read[c.TopicPartition] {
			g.t.violate(checks.D13, "group %s: %d is committed for %v, its members have read %d",
				g.name, c.Offset, c.TopicPartition, g.read[c.TopicPartition])
		}
	}
}

// membershipErrors are the errors that a correct coordinator may return to a member after a rebalance, a timeout or
// fencing.
var membershipErrors = []wire.ErrorCode{
	wire.ErrUnknownMemberId, wire.ErrIllegalGeneration, wire.ErrRebalanceInProgress, wire.ErrFencedInstanceId,
	wire.ErrFencedMemberEpoch, wire.ErrStaleMemberEpoch, wire.ErrUnreleasedInstanceId, wire.ErrGroupIdNotFound,
}

// checkMember fails the run on an error that neither faults nor changes of the group explain.
func (t *trial) checkMember(x *memberState, what string, err error) {
	var code wire.ErrorCode
	if explainedByFaults(err) || (errors.As(err, &code) && slices.Contains(membershipErrors, code)) {
		return
	}
	t.violate(checks.D18, "group %s: %s of %v: %w", x.group.name, what, x, err)
}
