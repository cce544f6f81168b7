package group

import (
	"fmt"

	"millrace/net/wire"
)

// classicProtocol is what members of classic groups may do: join, sync, beat, leave. Its timers are those of its members and
// of the phases of a rebalance.
type classicProtocol struct {
	*call
	config  *Config
	ids     memberIDs
	timers  *timers
	journal *journal
	history *history
	groups  *groups
}

// request handles a request of a member.
func (c *classicProtocol) request(tag uint64, r Request) {
	switch r := r.(type) {
	case *JoinRequest:
		c.join(tag, r)
	case *SyncRequest:
		c.sync(tag, r)
	case *HeartbeatRequest:
		c.reply(tag, &HeartbeatResponse{Error: c.heartbeat(r)})
	case *LeaveRequest:
		c.leave(tag, r)
	default:
		panic(fmt.Sprintf("group: a request of unknown type %T", r))
	}
}

// expire does what is due when a group's timer fires.
func (c *classicProtocol) expire(g *classic, key timerKey) {
	switch key.kind {
	case timerMember:
		c.expireMember(g, key.member)
	case timerInitialJoin:
		c.expireInitialJoin(g)
	case timerJoin:
		c.completeJoin(g)
	case timerSync:
		c.expireSync(g)
	}
}

// resign tells members that wait to find the new coordinator.
func (c *classicProtocol) resign() {
	for _, id := range sortedKeys(c.groups.classic) {
		g := c.groups.classic[id]
		for _, m := range g.members {
			c.turnOut(g, m, wire.ErrNotCoordinator)
		}
	}
}

// end forgets a group. Members that wait are told why.
func (c *classicProtocol) end(g *classic, code ErrorCode) {
	for _, m := range g.members {
		c.turnOut(g, m, code)
		c.timers.cancel(memberTimer(g, m.id))
	}
	for id := range g.pending { //host:ordered each by itself
		c.timers.cancel(memberTimer(g, id))
	}
	for _, kind := range []timerKind{timerInitialJoin, timerJoin, timerSync} {
		c.timers.cancel(timerKey{kind: kind, group: g.id})
	}
	delete(c.groups.classic, g.id)
}

// adopt takes a group in whose members have joined elsewhere.
func (c *classicProtocol) adopt(g *classic) {
	c.groups.classic[g.id] = g
	for _, m := range g.members {
		c.session(g, m)
	}
}

// turnOut answers what a member waits for with an error.
func (c *classicProtocol) turnOut(g *classic, m *member, code ErrorCode) {
	c.answerJoin(g, m, &JoinResponse{Error: code, MemberID: m.id, Generation: -1})
	c.answerSync(m, &SyncResponse{Error: code})
}
