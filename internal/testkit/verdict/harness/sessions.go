package harness

import (
	"maps"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

// contact is the last request of a member or a transaction.
type contact struct {
	conn uint64
	at   verdict.Time
}

type memberID struct{ group, id string }

type member struct {
	contact
	heartbeat string // the API
	instance  *string
	// joined is false while a classic member has only been given its id.
	joined bool
}

type openTransaction struct {
	contact
	producer int64
	epoch    int16
}

// sessionLog is the part of the recorder that knows what the brokers would keep for a dead process until a timeout.
type sessionLog struct {
	members      map[memberID]member
	transactions map[string]openTransaction
	// abandonedAt is when a process or a producer last ended.
	abandonedAt verdict.Time
}

func newSessionLog() sessionLog {
	return sessionLog{members: map[memberID]member{}, transactions: map[string]openTransaction{}}
}

func (r *recorder) sessions() sessionLog {
	r.mu.Lock()
	defer r.mu.Unlock()
	return sessionLog{maps.Clone(r.members), maps.Clone(r.transactions), r.abandonedAt}
}

func (r *recorder) abandon() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.abandonedAt = r.now()
}

// evicted discards a member, unless it has been heard from since.
func (r *recorder) evicted(id memberID, m member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members[id] == m {
		delete(r.members, id)
	}
}

// expired discards a transaction, unless its id has been used since.
func (r *recorder) expired(id string, t openTransaction) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.transactions[id] == t {
		r.endTransaction(faultrule.Exchange{Began: time.Now()}, id)
	}
}

func (r *recorder) inTransaction(e faultrule.Exchange, id string, producer int64, epoch int16) {
	if r.began(e) > r.ended[id] {
		put(r.transactions, id, openTransaction{contact{e.Conn, r.began(e)}, producer, epoch})
	}
}

func (r *recorder) heardFrom(e faultrule.Exchange, group, id string) {
	if m, ok := r.members[memberID{group, id}]; ok {
		m.contact = contact{e.Conn, r.began(e)}
		r.members[memberID{group, id}] = m
	}
}

// membership observes the requests of the four group protocols.
func (r *recorder) membership(e faultrule.Exchange, c *verdict.Client) {
	join := func(api, group string, id, instance *string, epoch int32) {
		r.useGroup(group)
		r.s.heartbeat = api
		if id == nil || *id == "" {
			return
		}
		key := memberID{group, *id}
		if instance == nil {
			instance = r.members[key].instance
		}
		put(r.members, key, member{contact{e.Conn, r.began(e)}, api, instance, epoch > 0})
		if epoch > 0 {
			r.epoch(c, group, api, epoch)
		}
	}
	switch q := e.Request.(type) {
	case *wire.JoinGroupRequest:
		c.Consumes, c.SessionTimeout = true, millis(q.SessionTimeoutMs)
		r.s.sessionTimeout = max(r.s.sessionTimeout, c.SessionTimeout)
		if len(q.Protocols) > 0 && q.Protocols[0].Name == "RoundRobinAssigner" {
			c.Library = "kafkajs"
		}
		if a, ok := e.Response.(*wire.JoinGroupResponse); ok && (a.ErrorCode == 0 || a.ErrorCode == wire.ErrMemberIdRequired) {
			join(classicHeartbeat, q.GroupId, &a.MemberId, q.GroupInstanceId, a.GenerationId)
		}
	case *wire.HeartbeatRequest:
		r.heardFrom(e, q.GroupId, q.MemberId)
	case *wire.ConsumerGroupHeartbeatRequest:
		if a, ok := e.Response.(*wire.ConsumerGroupHeartbeatResponse); ok && a.ErrorCode == 0 {
			join(wire.Name(e.Key), q.GroupId, a.MemberId, q.InstanceId, a.MemberEpoch)
		}
	case *wire.ShareGroupHeartbeatRequest:
		if a, ok := e.Response.(*wire.ShareGroupHeartbeatResponse); ok && a.ErrorCode == 0 {
			put(r.groups, q.GroupId, true)
			join(shareHeartbeat, q.GroupId, &q.MemberId, nil, a.MemberEpoch)
		}
	case *wire.StreamsGroupHeartbeatRequest:
		if a, ok := e.Response.(*wire.StreamsGroupHeartbeatResponse); ok && a.ErrorCode == 0 {
			join(wire.Name(e.Key), q.GroupId, &q.MemberId, q.InstanceId, a.MemberEpoch)
		}
	}
}
