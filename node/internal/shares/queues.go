package shares

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/queue"
)

// A client can name any group, so the leader keeps at most maxUnopened queues that have no replicated state, each for
// unopenedLife after its last use.
const (
	maxUnopened  = 10_000
	unopenedLife = time.Second
)

// ledQueue is a queue during one leadership of its partition. Any task may read key, at and changed; the rest is the leader's.
type ledQueue struct {
	key share.Key
	at  store.Partition
	// changed wakes the fetches that wait for the queue.
	changed *host.Watchers

	state  *share.Queue
	image  *catalog.Image // of the state's configuration
	writes int
	usedAt host.Instant
	// reading is set while a fetch has the turn, from its pick to its take.
	reading bool
	ended   bool
	endedAt host.Instant
	clock   wallClock
	members share.MemberCount
	// receivers are the workers that wait without a session.
	receivers share.Receivers
	// readySince is when an ordered queue began to have work without a break, or 0.
	readySince host.Instant
	subscription
	firstReceive
	obstacles
}

func (q *ledQueue) ledAt(at store.Partition) bool {
	return at.Shard == q.at.Shard && at.LeaderEpoch == q.at.LeaderEpoch && at.Log == q.at.Log
}

// lead returns the current state of a queue whose partition this broker leads. If the queue is not open and there are too many
// such, it returns nil without an error, unless always is set.
func (l *leader) lead(key share.Key, always bool) (*ledQueue, wire.ErrorCode) {
	at, code := l.broker.Cluster.Lookup(key.Topic, key.Partition)
	q := l.queues[key]
	if q != nil && (code != wire.ErrNone || !q.ledAt(at)) {
		l.end(q)
		q = nil
	}
	if code != wire.ErrNone {
		return nil, code
	}
	if q == nil {
		if at.Shard.Queues(at.ID).Get(key.Group) == nil {
			if l.unopened >= maxUnopened && !always {
				return nil, wire.ErrNone
			}
			l.unopened++
		}
		q = &ledQueue{key: key, at: at, changed: host.NewWatchers(l.broker.Host.Tasks), state: share.NewQueue()}
		l.queues[key], l.all = q, append(l.all, q)
	}
	q.usedAt = l.now
	l.update(q)
	l.expire(q)
	return q, wire.ErrNone
}

// end forgets a queue. The next sweep removes it from all.
func (l *leader) end(q *ledQueue) {
	if !q.ended {
		q.ended, q.endedAt = true, l.now
		delete(l.queues, q.key)
		q.changed.Wake()
	}
}

func (l *leader) expireUnopened(q *ledQueue) {
	until := q.usedAt.Add(unopenedLife)
	if q.refused.reason != "" {
		until = max(until, q.refused.met.Add(reportFor))
	}
	if l.now < until || q.writes > 0 || q.asking {
		l.unopened++
		l.timer = min(l.timer, until)
	} else {
		l.end(q)
	}
}

// update gives a queue's state what is applied and configured now.
func (l *leader) update(q *ledQueue) {
	c := q.state.Config()
	if image := l.broker.Store.Catalog(); image != q.image {
		q.image, c = image, queueConfig(l.broker, image, q.key)
	}
	applied := q.at.Shard.Queues(q.at.ID).Get(q.key.Group)
	if was := q.state.Applied(); applied != nil && (was == nil || applied.Next > was.Next) {
		q.refused = obstacle{}
	}
	if was := q.state.Applied(); applied != nil && (was == nil || applied.Epoch != was.Epoch) {
		l.setWall(q)
	}
	c.MaxKeyBytes = l.keyAllowance
	q.state.Update(applied, c, l.now)
	if c.ByTimestamp && !q.reading { // a turn converts timestamps with the clock of its pick
		l.readWallClock(q)
	}
	q.confirmed = q.confirmed && applied != nil
}

func (l *leader) expire(q *ledQueue) {
	if w := q.state.Expire(l.now); w != nil {
		l.store(q, w, nil)
	}
}

// settle ends the locks that are due, and wakes the waiting fetches if they have something to do.
func (l *leader) settle(q *ledQueue) {
	if q.ended {
		return
	}
	l.expire(q)
	hasWork := q.confirmed && l.hasWork(q)
	q.noteReady(hasWork, l.now)
	if hasWork || (!q.confirmed && !q.asking && l.now >= q.askAt) {
		q.changed.Wake()
	}
}

func (l *leader) hasWork(q *ledQueue) bool {
	plan := l.plan(q, 1, true)
	return !plan.Empty()
}

// plan plans a delivery of so many records, if the queue may deliver now.
func (l *leader) plan(q *ledQueue, records int64, exact bool) share.Plan {
	if q.reading || l.paused(q.at.Shard) {
		return share.Plan{}
	}
	want := share.Want{Log: q.deliverable(l.now), Records: records, Exact: exact}
	return q.state.Pick(want, l.now)
}

func readableEnd(v *partition.View, committed bool) int64 {
	if committed {
		return v.LastStable
	}
	return v.End
}

func groupConfig(b *core.Broker, image *catalog.Image, group string) config.GroupValues {
	return b.Layers(image).Group(image.Configs(catalog.ResourceGroup, group))
}

const (
	lockDurationConfig = "share.record.lock.duration.ms"
	maxLockConfig      = "group.share.max.record.lock.duration.ms"
	maxBackoffConfig   = "millrace.share.backoff.max.ms"
	deadLetterConfig   = "errors.deadletterqueue.topic.name"
)

func queueConfig(b *core.Broker, image *catalog.Image, key share.Key) share.Config {
	g := groupConfig(b, image, key.Group)
	c := share.Config{
		LockDuration:  g.Duration(lockDurationConfig),
		DeliveryLimit: int16(g.Int("share.delivery.count.limit")),
		MaxLocks:      g.Int(maxLocksConfig),
		Backoff:       g.Duration("millrace.share.backoff.ms"),
		MaxBackoff:    g.Duration(maxBackoffConfig),
		Renew:         g.Bool("share.renew.acknowledge.enable"),
		DeadLetters:   g.String(deadLetterConfig) != "",
		Committed:     g.String("share.isolation.level") == "read_committed",
		Ordered:       g.String(config.ShareOrder) == "key",
	}
	// Each scattered waiting record takes two ranges. The rest is for records in flight.
	c.MaxWaiting = int(g.Int(config.ShareMaxWaiting))
	c.MaxRanges = queue.MaxRanges + 2*c.MaxWaiting
	if t, ok := image.TopicByID(key.Topic); ok {
		topic := b.TopicConfig(image, t)
		c.ByTimestamp, c.Compacted = topic.DeliverAtTimestamp, topic.Compact
	}
	return c
}
