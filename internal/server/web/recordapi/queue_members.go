package recordapi

import (
	"context"
	"crypto/rand"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/httpmember"
	"millrace/node"
	"millrace/node/access"
)

const (
	maxQueueMembers        = 512
	maxQueueMembersPerUser = 128
	// maxMemberTopics limits the subscriptions of a member, and maxSubscriptions those of a broker.
	maxMemberTopics  = 2000
	maxSubscriptions = 20_000
	// memberIdleTime is how long a member stays after its last receive, if no lock lasts longer.
	memberIdleTime = 10 * time.Second
	// topicIdleTime is the same for one topic. It is longer, since each change rewrites the member's records.
	topicIdleTime = time.Minute
)

var errMemberLeft = refuse(http.StatusServiceUnavailable, "the broker has left the group")

// queueMembers has this broker's members of share groups.
type queueMembers struct {
	mu      sync.Mutex
	byKey   map[memberKey]*queueMember
	closed  bool
	running sync.WaitGroup
}

// memberKey usually leaves out the client's host, or a fleet of workers would exceed the size of a group. That is safe
// because a member reads no records: each receive fetches as its own client.
type memberKey struct {
	identity, user, group string
}

// usage is how many receives use a member or a subscription now, and until when it stays without any.
type usage struct {
	receives int
	until    time.Time
}

func (u *usage) release(stay time.Duration) {
	u.receives--
	if until := time.Now().Add(stay); until.After(u.until) {
		u.until = until
	}
}

func (u *usage) expired(now time.Time) bool { return u.receives == 0 && !now.Before(u.until) }

// queueMember subscribes a share group to the topics of all of a user's receives at this broker. It holds no locks.
type queueMember struct {
	memberKey
	all     *queueMembers
	id      string
	who     *access.Who
	gateway node.Gateway
	// kafka has a client for each lane of a leaderPoll. The first also sends the heartbeats.
	kafka [lanes]*kgo.Client
	// ctx ends with the membership. Its cause is the error for the receives that still wait.
	ctx   context.Context
	end   context.CancelCauseFunc
	tasks sync.WaitGroup
	// subscribed has an element after a topic was added, and adopted after its first assignment.
	subscribed, adopted chan struct{}

	// queueMembers.mu guards these.
	usage
	topics map[[16]byte]*subscription
}

// subscription is one topic of a member. It tells the receives that wait where there are jobs.
type subscription struct {
	member  *queueMember
	topic   string
	topicID [16]byte
	// ctx ends with the subscription, at the latest with its member.
	ctx context.Context
	end context.CancelCauseFunc
	// joined is closed once assigned is set.
	joined   chan struct{}
	assigned atomic.Pointer[[]int32]
	// offers is unbuffered, so that each offer goes to the receive that has waited for longest.
	offers chan offer
	// watched and stopWatches belong to queueMember.maintain.
	watched     map[int32][]int32
	stopWatches context.CancelFunc

	usage // queueMembers.mu guards it
}

func (c *queueCall) newMemberID() string {
	var nonce httpmember.Nonce
	rand.Read(nonce[:])
	return httpmember.New(nonce.ForTopic(c.topicID), c.user.Who().User(), c.group)
}

// notify puts an element into a channel of capacity 1, unless it has one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// use returns the subscription for a request, which stays until the matching call of release.
func (all *queueMembers) use(c *queueCall) (*subscription, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	m, err := all.memberFor(c)
	if err != nil {
		return nil, err
	}
	s := m.topics[c.topicID]
	if s == nil {
		if err := all.admitTopic(m); err != nil {
			return nil, err
		}
		s = &subscription{member: m, topic: c.topic, topicID: c.topicID, stopWatches: func() {}}
		s.joined, s.offers = make(chan struct{}), make(chan offer)
		s.ctx, s.end = context.WithCancelCause(m.ctx)
		m.topics[c.topicID] = s
		notify(m.subscribed)
	}
	m.receives++
	s.receives++
	return s, nil
}

// subscribes reports whether use would find a subscription for a request.
func (all *queueMembers) subscribes(c *queueCall) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	m := all.byKey[all.keyFor(c)]
	return m != nil && m.topics[c.topicID] != nil
}

// keyFor returns the key of the member for a request. The caller holds mu.
func (all *queueMembers) keyFor(c *queueCall) memberKey {
	who := c.user.Who()
	anyHost := access.Who{Principals: who.Principals, Token: who.Token}
	key := memberKey{anyHost.Key(), who.User(), c.group}
	if m := all.byKey[key]; m != nil && !m.mayRead(c.topic) { // an ACL names the host of this client
		key.identity = who.Key()
	}
	return key
}

// memberFor finds or starts the member for a request. The caller holds mu.
func (all *queueMembers) memberFor(c *queueCall) (*queueMember, error) {
	key := all.keyFor(c)
	if m := all.byKey[key]; m != nil {
		return m, nil
	}
	if err := all.admit(key.user); err != nil {
		return nil, err
	}
	m := &queueMember{
		memberKey: key, all: all, id: c.newMemberID(), who: c.user.Who(), gateway: c.gateway,
		subscribed: make(chan struct{}, 1), adopted: make(chan struct{}, 1), topics: map[[16]byte]*subscription{},
	}
	for lane := range m.kafka {
		k, err := c.user.NewKafka()
		if err != nil {
			m.closeClients()
			return nil, err
		}
		m.kafka[lane] = k
	}
	m.ctx, m.end = context.WithCancelCause(context.Background())
	all.byKey[key] = m
	all.running.Go(m.run)
	return m, nil
}

func (m *queueMember) mayRead(topic string) bool {
	return m.gateway.Allowed(m.who, access.Read, access.Topic, topic)
}

// admit checks the limits for a new member. Without authentication all clients are one user, who may have all members.
func (all *queueMembers) admit(user string) error {
	own := func(m *queueMember) bool { return m.user == user }
	switch {
	case all.closed:
		return refuse(http.StatusServiceUnavailable, "the broker is stopping")
	case user != access.Anonymous && !all.evictAt(maxQueueMembersPerUser, own):
		return refuse(http.StatusTooManyRequests, "%s has reached the limit of %d share groups per user on this broker",
			user, maxQueueMembersPerUser)
	case !all.evictAt(maxQueueMembers, func(*queueMember) bool { return true }):
		return refuse(http.StatusTooManyRequests, "the broker is receiving from its limit of %d share groups",
			maxQueueMembers)
	}
	return nil
}

// evictAt reports whether a limit on some members allows one more. At the limit it ends the member without receives
// that would leave first, since locks hold without one.
func (all *queueMembers) evictAt(limit int, counts func(*queueMember) bool) bool {
	var idle *queueMember
	for _, m := range all.byKey {
		if !counts(m) {
			continue
		}
		limit--
		if m.receives == 0 && (idle == nil || m.until.Before(idle.until)) {
			idle = m
		}
	}
	if limit <= 0 && idle != nil {
		all.remove(idle, errMemberLeft)
		return true
	}
	return limit > 0
}

// admitTopic checks the limits for a new subscription. At a limit, it takes the place of one without receives.
func (all *queueMembers) admitTopic(m *queueMember) error {
	total, largest := 0, m
	for _, other := range all.byKey {
		total += len(other.topics)
		if len(other.topics) > len(largest.topics) {
			largest = other
		}
	}
	if len(m.topics) < maxMemberTopics && total < maxSubscriptions {
		return nil
	}
	for _, s := range largest.topics {
		if s.receives == 0 {
			s.drop(errMemberLeft)
			return nil
		}
	}
	return refuse(http.StatusTooManyRequests, "the broker is receiving from its limit of topics")
}

// release keeps the member for the group's lock duration after a job: a group without members can be deleted or reset,
// and would look unused while its workers are busy. A chosen lock does not count, or a finished job would prevent a
// reset for hours.
func (all *queueMembers) release(s *subscription, groupLockMillis int32) {
	all.mu.Lock()
	defer all.mu.Unlock()
	lock := time.Duration(groupLockMillis) * time.Millisecond
	s.release(max(topicIdleTime, lock))
	s.member.release(max(memberIdleTime, lock))
}

// drop ends a subscription. The caller holds queueMembers.mu.
func (s *subscription) drop(cause error) {
	s.end(cause)
	delete(s.member.topics, s.topicID)
}

// remove ends a member. The caller holds mu.
func (all *queueMembers) remove(m *queueMember, cause error) {
	m.end(cause)
	if all.byKey[m.memberKey] == m {
		delete(all.byKey, m.memberKey)
	}
}

// prune drops the subscriptions that are idle or impossible, and returns the others. It also ends an idle member.
// One topic that the member may not read would fail the heartbeat for all.
func (m *queueMember) prune(metadataChanged bool) (left []*subscription) {
	m.all.mu.Lock()
	defer m.all.mu.Unlock()
	now := time.Now()
	for _, s := range m.topics {
		switch {
		case s.expired(now):
			s.drop(errMemberLeft)
		case metadataChanged && s.deleted():
			s.drop(refuse(http.StatusNotFound, "topic %s was deleted", s.topic))
		case metadataChanged && !m.mayRead(s.topic):
			s.drop(refuse(http.StatusForbidden, "%s may no longer read topic %s", m.user, s.topic))
		default:
			left = append(left, s)
		}
	}
	if len(left) == 0 || m.expired(now) {
		m.all.remove(m, errMemberLeft)
	}
	return left
}

func (s *subscription) deleted() bool {
	id, _, _ := s.member.gateway.Leader(s.topic, 0)
	return id != s.topicID
}

func (all *queueMembers) close() {
	all.mu.Lock()
	all.closed = true
	for _, m := range all.byKey {
		all.remove(m, errMemberLeft)
	}
	all.mu.Unlock()
	all.running.Wait()
}
