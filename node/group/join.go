package group

import (
	"bytes"
	"fmt"

	"millrace/net/wire"
)

// maxString is the maximum length of a protocol string. A client ID must be shorter, because member IDs begin
// with it.
const (
	maxClientID = 32000
	maxString   = 1<<15 - 1
)

// join handles JoinGroup. It answers at once only when there is nothing to wait for.
func (c *classicProtocol) join(tag uint64, r *JoinRequest) {
	if code := r.check(c.config); code != wire.ErrNone {
		c.reply(tag, ErrorResponse(r, code))
		return
	}
	g := c.groups.classic[r.GroupID]
	if g == nil {
		if r.MemberID != "" {
			c.reply(tag, ErrorResponse(r, wire.ErrUnknownMemberId))
			return
		}
		g = c.groups.create(r.GroupID)
	}
	defer c.groups.forgetUnused(g)
	if !g.hasRoom(r.MemberID, c.config.MaxSize) {
		c.reply(tag, &JoinResponse{Error: wire.ErrGroupMaxSizeReached, Generation: -1})
		c.rejectMember(g, r.MemberID)
		return
	}
	protocols := distinct(r.Protocols)
	switch {
	case !g.accepts(r.ProtocolType, protocols):
		c.reply(tag, ErrorResponse(r, wire.ErrInconsistentGroupProtocol))
	case r.MemberID != "":
		c.joinKnown(tag, r, g, protocols)
	case r.InstanceID != "":
		if old := g.byID[g.instances[r.InstanceID]]; old != nil {
			c.replaceStatic(tag, r, g, old, protocols)
		} else {
			c.addMember(tag, r, g, c.ids.classic(r.InstanceID), protocols)
		}
	case r.RequireMemberID:
		id := c.ids.classic(r.ClientID)
		g.pending[id] = struct{}{}
		c.timers.start(memberTimer(g, id), r.SessionTimeout)
		c.reply(tag, &JoinResponse{Error: wire.ErrMemberIdRequired, MemberID: id, Generation: -1})
	default:
		c.addMember(tag, r, g, c.ids.classic(r.ClientID), protocols)
	}
}

// check says what is wrong with a request whatever the group is.
func (r *JoinRequest) check(config *Config) ErrorCode {
	switch {
	case r.GroupID == "":
		return wire.ErrInvalidGroupId
	case r.SessionTimeout < config.MinSessionTimeout || r.SessionTimeout > config.MaxSessionTimeout:
		return wire.ErrInvalidSessionTimeout
	case len(r.ClientID) > maxClientID || len(r.InstanceID) > maxClientID || len(r.MemberID) > maxString:
		return wire.ErrInvalidRequest
	}
	return wire.ErrNone
}

// distinct copies the protocols, out of the request's bytes, and leaves out names that come again.
func distinct(protocols []Protocol) []Protocol {
	seen := make(map[string]bool, len(protocols))
	out := make([]Protocol, 0, len(protocols))
	for _, p := range protocols {
		if !seen[p.Name] {
			seen[p.Name] = true
			out = append(out, Protocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)})
		}
	}
	return out
}

// rejectMember removes a member that the full group rejects.
func (c *classicProtocol) rejectMember(g *classic, memberID string) {
	if m := g.byID[memberID]; m != nil {
		c.removeMember(g, m, wire.ErrGroupMaxSizeReached)
	} else {
		c.removePending(g, memberID)
	}
	c.maybeCompleteJoin(g)
}

// joinKnown handles a JoinGroup that has a member ID.
func (c *classicProtocol) joinKnown(tag uint64, r *JoinRequest, g *classic, protocols []Protocol) {
	if _, ok := g.pending[r.MemberID]; ok && r.InstanceID == "" {
		c.addMember(tag, r, g, r.MemberID, protocols)
		return
	}
	if code := g.verify(r.MemberID, r.InstanceID); code != wire.ErrNone {
		c.reply(tag, ErrorResponse(r, code))
		return
	}
	m := g.byID[r.MemberID]
	m.missedJoin = false
	same := m.offers(protocols)
	switch {
	case g.state == completingRebalance && same:
		// It has not seen the answer to its JoinGroup, perhaps: the generation still stands.
		c.reply(tag, g.joined(m))
	case g.state == stable && same && g.leader != m.id:
		c.reply(tag, g.joined(m))
	case g.state == empty:
		c.reply(tag, ErrorResponse(r, wire.ErrUnknownMemberId))
	default:
		// It offers something else, or it leads and wants to assign anew, for reasons that it alone sees.
		cause := ""
		if g.state != preparingRebalance { // then it comes as it should
			cause = rejoins(g, m, same, r.Reason)
		}
		g.update(m, r, protocols)
		c.awaitJoin(g, m, tag)
		c.rebalanceOrComplete(g, cause)
	}
}

// rejoins says why a member joins again of its own accord.
func rejoins(g *classic, m *member, same bool, said string) string {
	what := " changed its subscription"
	if same {
		what = " wants to assign anew"
		if g.leader == m.id {
			what = ", the leader," + what
		}
	}
	return withReason(m.label()+what, said)
}

// addMember takes in a new member, which then waits for the next generation.
func (c *classicProtocol) addMember(tag uint64, r *JoinRequest, g *classic, id string, protocols []Protocol) {
	m := &member{
		id:         id,
		instanceID: r.InstanceID,
		clientID:   r.ClientID,
		clientHost: r.ClientHost,
		protocols:  protocols,
		fresh:      true,
	}
	m.setTimeouts(r)
	if g.state == preparingRebalance && g.previous == empty {
		g.newMember = true
	}
	g.add(m, r.ProtocolType)
	c.awaitJoin(g, m, tag)
	c.timers.start(memberTimer(g, m.id), c.config.NewMemberJoinTimeout)
	c.rebalanceOrComplete(g, withReason(m.label()+" joined", r.Reason))
	if r.Sole && len(g.members) == 1 {
		c.completeJoin(g)
	}
}

func (m *member) setTimeouts(r *JoinRequest) {
	m.sessionTimeout, m.rebalanceTimeout = r.SessionTimeout, r.RebalanceTimeout
	if m.rebalanceTimeout <= 0 {
		m.rebalanceTimeout = m.sessionTimeout
	}
}

// awaitJoin makes the request wait. One that waited before was given up by its client, most likely; it is told to join
// again.
func (c *classicProtocol) awaitJoin(g *classic, m *member, tag uint64) {
	c.answerJoin(g, m, &JoinResponse{Error: wire.ErrRebalanceInProgress, MemberID: m.id, Generation: -1})
	m.joinTag = tag
	g.awaiting++
}

// answerJoin answers the member's JoinGroup if one waits.
func (c *classicProtocol) answerJoin(g *classic, m *member, r *JoinResponse) bool {
	if m.joinTag == 0 {
		return false
	}
	c.reply(m.joinTag, r)
	m.joinTag = 0
	g.awaiting--
	return true
}

// session gives the member its session timeout from now on.
func (c *classicProtocol) session(g *classic, m *member) {
	g.heard = true
	c.timers.start(memberTimer(g, m.id), m.sessionTimeout)
}

func memberTimer(g *classic, id string) timerKey { return timerKey{timerMember, g.id, id} }

// expireMember removes a member whose session has expired. A member with a pending request does not expire,
// except while it waits for its first generation, which has its own timeout.
func (c *classicProtocol) expireMember(g *classic, id string) {
	defer c.groups.forgetUnused(g)
	if c.removePending(g, id) {
		c.maybeCompleteGathering(g)
		return
	}
	m := g.byID[id]
	if m == nil || (!m.fresh && (m.joinTag != 0 || m.syncTag != 0)) {
		return
	}
	c.removeMember(g, m, wire.ErrUnknownMemberId)
	cause := fmt.Sprintf("%s exceeded its session timeout of %v", m.label(), m.sessionTimeout)
	switch g.state {
	case stable, completingRebalance:
		c.rebalanceOrComplete(g, cause)
	case preparingRebalance:
		c.history.note(g.id, typeClassic, g.generation+1, cause)
		c.maybeCompleteGathering(g)
	}
}

// removePending forgets a member id that was given out and has not joined.
func (c *classicProtocol) removePending(g *classic, id string) bool {
	if _, ok := g.pending[id]; !ok {
		return false
	}
	delete(g.pending, id)
	c.timers.cancel(memberTimer(g, id))
	return true
}

// removeMember takes a member out of the group and answers what it waits for with the code.
func (c *classicProtocol) removeMember(g *classic, m *member, code ErrorCode) {
	c.answerJoin(g, m, &JoinResponse{Error: code, Generation: -1})
	c.answerSync(m, &SyncResponse{Error: code})
	c.timers.cancel(memberTimer(g, m.id))
	g.remove(m)
}
