package shares

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

const (
	// maxMemberID is the length of a UUID with dashes.
	maxMemberID = 36
	// maxNamed limits the partitions in one request.
	maxNamed = 100_000
)

// request is what ShareFetch and ShareAcknowledge have in common. It belongs to the write task, and to the leader task while the
// write task waits in Service.ask.
type request struct {
	*core.Request
	service *Service
	member  share.Member
	epoch   int32
	image   *catalog.Image
	// named are the distinct partitions of the request, and index finds them.
	named []namedPartition
	index map[share.Partition]int
	// takes are the deliveries in the response.
	takes []*take
	// times and holder are set only without a session. holder replaces the member's ID in the acknowledgements.
	times  share.Times
	holder string

	leaders  core.LeaderEndpoints
	leaderBy host.Instant // deadline for finding leaders to name
}

// namedPartition is a partition of a request with its acknowledgements.
type namedPartition struct {
	share.Partition
	batches []share.Batch
	merged  bool // from several entries of the request
	acks    []share.Ack
	result  *host.Future[ackResult]
	ackCode wire.ErrorCode
	refusal string // the message for ackCode, if there is a specific one
	// lock and state are those of the ackResult.
	lock  time.Duration
	state httpmember.JobState
}

// ackMessage returns the message that goes with ackCode, or null.
func (p *namedPartition) ackMessage() *string {
	if p.refusal != "" {
		return &p.refusal
	}
	return errorMessage(p.ackCode)
}

// newRequest checks the group and the member of a request.
func (s *Service) newRequest(c *core.Request, group, member *string, epoch int32) (*request, wire.ErrorCode) {
	c.ReleaseFrame()
	m := share.Member{Group: core.StringValue(group), ID: core.StringValue(member)}
	if group == nil {
		return nil, wire.ErrInvalidRequest
	}
	if code := c.Authorize(core.OnGroup(access.Read, m.Group)); code != wire.ErrNone {
		return nil, code
	}
	if m.ID == "" || len(m.ID) > maxMemberID {
		return nil, wire.ErrInvalidRequest
	}
	if httpmember.Is(m.ID) {
		if !httpmember.BelongsTo(m.ID, c.Principal.User(), m.Group) {
			return nil, wire.ErrGroupAuthorizationFailed
		}
		epoch = sessionlessEpoch
	}
	r := &request{Request: c, service: s, member: m, epoch: epoch, image: c.Broker.Store.Catalog(), index: map[share.Partition]int{}}
	c.Pin(r)
	return r, wire.ErrNone
}

func (r *request) key(p share.Partition) share.Key {
	return share.Key{Group: r.member.Group, Topic: p.Topic, Partition: p.Index}
}

// name adds a partition to the request. librdkafka may name one several times. It returns false if there are too many.
func (r *request) name(topic wire.UUID, index int32, batches []share.Batch) bool {
	p := share.Partition{Topic: topic, Index: index}
	if i, seen := r.index[p]; seen {
		r.named[i].batches, r.named[i].merged = append(r.named[i].batches, batches...), true
		return true
	}
	r.index[p], r.named = len(r.named), append(r.named, namedPartition{Partition: p, batches: batches})
	return len(r.named) <= maxNamed
}

// check returns the error of a partition that does not exist or that the client may not read.
func (r *request) check(p share.Partition) wire.ErrorCode {
	t, ok := r.image.TopicByID(p.Topic)
	switch {
	case !ok:
		return wire.ErrUnknownTopicId
	case !r.Authorized(core.OnTopic(access.Read, t.Name)):
		return wire.ErrTopicAuthorizationFailed
	case p.Index < 0 || int(p.Index) >= len(t.Partitions):
		return wire.ErrUnknownTopicOrPartition
	}
	return wire.ErrNone
}

// parseAcks validates the acknowledgements of a partition.
func (r *request) parseAcks(p *namedPartition, renew bool) {
	if p.merged {
		slices.SortStableFunc(p.batches, func(a, b share.Batch) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	}
	acks, invalid := share.ParseAcks(p.batches, renew)
	if p.ackCode = cmp.Or(r.check(p.Partition), invalid); p.ackCode == wire.ErrNone {
		p.acks = acks
	} else if p.ackCode == wire.ErrInvalidRecordState { // two batches share an offset
		p.refusal = "The offset cannot be acknowledged. The offset is not acquired."
	}
}

// acknowledge proposes the request's valid acknowledgements, and ends the session at its final epoch. It runs in the leader task.
func (r *request) acknowledge(l *leader, session *share.Session) {
	for i := range r.named {
		if p := &r.named[i]; len(p.acks) > 0 {
			p.result, _ = l.acknowledge(r.callFor(p))
			result, set := p.result.Try()
			if set && (result.Code == wire.ErrInvalidRecordState || result.Code == wire.ErrInvalidRequest) {
				if q := l.queues[r.key(p.Partition)]; q != nil && q.state.Applied() != nil {
					p.refusal = q.state.Refusal(r.member.ID, p.acks, l.now)
				}
			}
		}
	}
	if r.epoch == share.FinalEpoch {
		l.endSession(session, true)
	}
}

// lockTimeout returns the lock duration of the group in milliseconds.
func (r *request) lockTimeout() int32 {
	return int32(groupConfig(r.Broker, r.image, r.member.Group).Duration(lockDurationConfig) / time.Millisecond)
}

// currentLeader returns the leader to name with NOT_LEADER_OR_FOLLOWER (KIP-951), or -1 and -1.
func (r *request) currentLeader(p share.Partition) (node, epoch int32) {
	t, ok := r.image.TopicByID(p.Topic)
	if !ok {
		return -1, -1
	}
	if r.leaderBy == 0 {
		r.leaderBy = r.Now().Add(core.LeaderWait)
	}
	if l := r.AwaitLeader(t, int(p.Index), r.leaderBy); r.leaders.Add(r.Request, r.image, l.Leader) {
		return l.Leader, l.Epoch
	}
	return -1, -1
}

// Release runs when the response has been sent or given up. Records that were not sent do not count as delivered, and a throttled
// client, whose acknowledgements are not read, keeps its locks for longer.
func (r *request) Release() {
	if r.Connection.SendFailed() {
		r.abandon(r.takes)
	} else if pause := r.Muted(); pause > 0 {
		member := r.member
		r.service.post(func(l *leader) {
			if s := l.sessions.Get(member); s != nil && s.Client.User == r.Principal.User() {
				l.eachOfGroup(member.Group, func(q *ledQueue) { q.state.Extend(member.ID, pause, l.now) })
			}
		})
	}
}

// errorMessage returns the message that goes with an error, or null.
func errorMessage(code wire.ErrorCode) *string {
	switch code {
	case wire.ErrInvalidRequest:
		return core.NullString(core.MalformedRequestMessage)
	case wire.ErrUnknownTopicOrPartition:
		return core.NullString(core.NotHostedMessage)
	case wire.ErrInvalidRecordState:
		return core.NullString("The record state is invalid. The acknowledgement of delivery could not be completed.")
	}
	return core.AuthorizationMessage(code)
}

// inLeader runs f in the leader task and waits for it. The task outlives all requests.
func (r *request) inLeader(f func(*leader)) {
	defer r.EndWait(r.BeginWait())
	r.service.ask(f)
}
