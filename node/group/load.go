package group

import (
	"slices"
	"time"
)

// load makes the live groups from the image.
func (c *Coordinator) load() {
	ids := c.journal.image.groupIDs()
	for _, id := range ids {
		c.loadOne(id)
	}
	for _, g := range c.journal.image.kinds.all() {
		c.kinds.load(g)
	}
	// An aborted transaction leaves a creator without a group.
	for _, id := range append(ids, sortedKeys(c.journal.charges.groups)...) {
		c.recharge(id)
	}
}

// loadOne makes the live classic or consumer group of one that the image knows.
func (c *Coordinator) loadOne(id string) {
	if c.journal.image.kinds.get(id) != nil {
		return // its offsets do not make it a classic group (KAFKA-20254)
	}
	if g := c.journal.image.consumers[id]; g != nil {
		c.groups.consumer[id] = g.clone()
		c.consumers.sessions(c.groups.consumer[id])
		return
	}
	g := c.groups.create(id)
	g.stateMillis = -1
	if value := c.journal.image.groups[id]; value != nil {
		c.classics.load(g, value)
	}
}

// reload makes a group again what the image says. Members that wait are told why.
func (c *Coordinator) reload(id string, code ErrorCode) {
	if g := c.groups.classic[id]; g != nil {
		c.classics.end(g, code)
	}
	if g := c.groups.consumer[id]; g != nil {
		c.consumers.end(g)
	}
	c.kinds.reload(id)
	if c.journal.image.knows(id) {
		c.loadOne(id)
	}
}

// load takes over what is stored of a group.
func (c *classicProtocol) load(g *classic, value []byte) {
	v, err := decodeGroup(value)
	if err != nil {
		panic("group: cannot decode a stored group that was valid when applied: " + err.Error())
	}
	for _, mv := range v.Members {
		m := &member{
			id:               mv.MemberId,
			clientID:         mv.ClientId,
			clientHost:       mv.ClientHost,
			sessionTimeout:   time.Duration(mv.SessionTimeout) * time.Millisecond,
			rebalanceTimeout: time.Duration(mv.RebalanceTimeout) * time.Millisecond,
			protocols:        []Protocol{{Metadata: slices.Clone(mv.Subscription)}},
			assignment:       slices.Clone(mv.Assignment),
			loaded:           true,
		}
		if v.Protocol != nil {
			m.protocols[0].Name = *v.Protocol
		}
		if mv.GroupInstanceId != nil {
			m.instanceID = *mv.GroupInstanceId
		}
		if mv.RebalanceTimeout < 0 { // version 0 has none
			m.rebalanceTimeout = m.sessionTimeout
		}
		if g.byID[m.id] != nil {
			continue // only a corrupt record has this
		}
		g.add(m, v.ProtocolType)
		c.session(g, m)
	}
	g.protocolType, g.generation, g.stateMillis = v.ProtocolType, v.Generation, v.CurrentStateTimestamp
	if len(g.members) > 0 {
		g.state = stable
		if v.Protocol != nil {
			g.protocolName = *v.Protocol
		}
		if v.Leader != nil && g.byID[*v.Leader] != nil {
			g.leader = *v.Leader
		}
	}
	g.readTopics()
	if len(g.members) > 0 && v.Leader == nil {
		c.prepareRebalance(g, "it became a classic one, and its members have not joined since")
	}
	if len(g.members) > c.config.MaxSize {
		c.prepareRebalance(g, "it has more members than group.max.size allows")
	}
}
