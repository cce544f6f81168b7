package group

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// Coordinator coordinates the groups of one partition of __consumer_offsets. It is owned by one task.
//
// It dispatches each request to a component, and notifies the components of append outcomes and leadership
// changes.
type Coordinator struct {
	*call
	config  *Config
	timers  *timers
	journal *journal
	topics  *topicCheck

	// The rest is the leader's.
	history       *history
	groups        *groups
	operations    *operations
	classics      *classicProtocol
	consumers     *consumerProtocol
	kinds         *kindProtocol
	offsets       *offsets
	deletions     *deletions
	electedMillis int64
	ranking       ranking
}

// New returns the coordinator of an empty log. random generates member IDs. The configuration must be valid.
func New(config Config, random host.Random) *Coordinator {
	call, ids := &call{}, memberIDs{random}
	c := &Coordinator{call: call, config: &config, timers: newTimers(call), journal: newJournal(call), history: newHistory(call),
		topics: &topicCheck{}}
	c.groups = newGroups(call, c.journal, c.history)
	c.classics = &classicProtocol{call: call, config: &config, ids: ids, timers: c.timers, journal: c.journal,
		history: c.history, groups: c.groups}
	c.operations = &operations{call: call, journal: c.journal, groups: c.groups, queues: map[string]*queue{}, reload: c.reload}
	c.consumers = &consumerProtocol{call: call, config: &config, ids: ids, timers: c.timers, journal: c.journal,
		history: c.history, groups: c.groups, classics: c.classics, operations: c.operations, cluster: noCluster{}}
	c.kinds = &kindProtocol{call: call, config: &config, timers: c.timers, journal: c.journal, history: c.history,
		groups: c.groups, classics: c.classics, operations: c.operations, topics: c.topics, cluster: noCluster{}}
	c.operations.evaluate = c.evaluate
	c.offsets = &offsets{call: call, config: &config, journal: c.journal, groups: c.groups, classics: c.classics, topics: c.topics}
	c.deletions = &deletions{call: call, config: &config, journal: c.journal, history: c.history, groups: c.groups,
		operations: c.operations, classics: c.classics, topics: c.topics}
	return c
}

// Producer identifies the writer of a record. Outside of transactions it is NoProducer.
type Producer struct {
	ID            int64
	Transactional bool
	// Creator is Append.Creator, if it was stored beside the record.
	Creator string
}

// NoProducer is the producer of records that belong to no transaction.
var NoProducer = Producer{ID: -1}

// Apply applies the record at an offset to the image, skipping keys of unknown types. An error means that the
// record is corrupt, and leaves the image unchanged. A transactional producer's offsets take effect at
// ApplyMarker.
func (c *Coordinator) Apply(offset int64, producer Producer, record Record) error {
	key, err := decodeKey(record.Key)
	if err != nil {
		return err
	}
	if err := c.journal.image.applyDecoded(offset, producer, key, record); err != nil {
		return err
	}
	c.journal.replayCreator(key, record, producer.Creator)
	return nil
}

// ApplyMarker applies the end of a producer's transaction.
func (c *Coordinator) ApplyMarker(producerID int64, commit bool) {
	c.journal.image.endTransaction(producerID, commit)
}

// Elect makes this replica the active coordinator. The whole log must be applied by then, so any append still
// pending from an earlier leadership has failed. Members of stored groups get a full session timeout from
// now.
func (c *Coordinator) Elect(now Now) Output {
	c.begin(now)
	for _, a := range c.journal.takeFlights() {
		if a.failed != nil {
			a.failed(wire.ErrNotCoordinator)
		}
	}
	c.groups.elected, c.electedMillis = true, now.WallMillis
	c.load()
	c.timers.start(timerKey{kind: timerCleanup}, c.config.OffsetsRetentionInterval)
	return c.end()
}

// Overlap is called after Elect if the previous coordinator, unaware that it was deposed, may respond to
// heartbeats for another d. Its members count their sessions from those responses, so their sessions are
// extended by d.
func (c *Coordinator) Overlap(d time.Duration) { c.timers.postpone(d) }

// Resign ends the leadership. Members that are waiting for others are told to find the new coordinator.
// Requests with a pending append keep waiting for Committed or Failed.
func (c *Coordinator) Resign(now Now) Output {
	c.begin(now)
	c.groups.elected = false
	c.classics.resign()
	c.operations.resign()
	c.groups.reset()
	c.timers.reset()
	c.history.reset()
	c.deletions.confirmation = confirmation{}
	for _, w := range c.journal.takeWaiting() {
		c.reply(w.tag, ErrorResponse(w.request, wire.ErrNotCoordinator))
	}
	return c.end()
}

// Elected reports whether the coordinator serves requests. If not, it responds with NOT_COORDINATOR.
func (c *Coordinator) Elected() bool { return c.groups.elected }

// Step handles one request.
func (c *Coordinator) Step(now Now, in Input) Output {
	if in.Tag == 0 {
		panic("group: a request without a tag")
	}
	c.begin(now)
	if !c.groups.elected {
		c.reply(in.Tag, ErrorResponse(in.Request, wire.ErrNotCoordinator))
		return c.end()
	}
	c.claim(in.Request)
	switch r := in.Request.(type) {
	case classicRequest:
		if id := r.group(); c.groups.consumer[id] != nil || c.groups.kinds.get(id) != nil || c.operations.busy(id) {
			c.operations.enter(id, operation{in.Tag, r})
		} else {
			c.classics.request(in.Tag, r)
		}
	case *ConsumerHeartbeatRequest:
		if refused := r.check(c.config.ConsumerAssignors); refused != nil {
			c.reply(in.Tag, refused.to(r))
		} else {
			c.operations.enter(r.GroupID, operation{in.Tag, r})
		}
	case *KindRequest:
		c.operations.enter(r.GroupID, operation{in.Tag, r})
	case *ConsumerDescribeRequest:
		c.reply(in.Tag, c.consumers.describe(r))
	case *OffsetCommitRequest:
		c.offsets.commit(in.Tag, r)
	case *EndTransactionRequest:
		c.offsets.endTransaction(in.Tag, r)
	case *OffsetFetchRequest:
		c.offsets.fetch(in.Tag, r)
	case *MirrorRequest:
		c.offsets.mirror(in.Tag, r)
	case *OffsetDeleteRequest:
		c.deletions.deleteOffsets(in.Tag, r)
	case *TopicsDeletedRequest:
		c.deletions.deleteTopics(in.Tag, r)
		c.kinds.dropDeletedTopics()
	case *DescribeRequest:
		c.reply(in.Tag, c.describe(r))
	case *ListRequest:
		c.reply(in.Tag, c.list(r))
	case *StoryRequest:
		c.reply(in.Tag, c.story(r))
	case *ReadersRequest:
		c.reply(in.Tag, c.readers(r))
	case *ObserveRequest:
		c.reply(in.Tag, c.observe(r))
	case *DeleteRequest:
		c.deletions.deleteGroups(in.Tag, r)
	default:
		panic(fmt.Sprintf("group: a request of unknown type %T", in.Request))
	}
	c.rechargeAfter(in.Request)
	return c.end()
}

// evaluate passes an operation to the protocol that is responsible for it.
func (c *Coordinator) evaluate(groupID string, op operation) (outcome, *refusal) {
	if c.kinds.handles(groupID, op.request) {
		return c.kinds.evaluate(groupID, op)
	}
	return c.consumers.evaluate(groupID, op)
}

// Deadline returns when Expire should be called next, or Never if no timer is running.
func (c *Coordinator) Deadline() host.Instant { return c.timers.next() }

// Expire fires the timers that are due.
func (c *Coordinator) Expire(now Now) Output {
	c.begin(now)
	for {
		key, ok := c.timers.pop()
		if !ok {
			return c.end()
		}
		c.fire(key)
		c.recharge(key.group)
	}
}

// busyPause is how long a classic group's timer waits when the group is about to be one of another kind, or not to be.
const busyPause = 100 * time.Millisecond

func (c *Coordinator) fire(key timerKey) {
	if key.kind == timerCleanup {
		c.deletions.expire()
		c.timers.start(key, c.config.OffsetsRetentionInterval)
		return
	}
	if key.kind >= timerOfKind {
		c.operations.enter(key.group, operation{request: &kindTimeout{key}})
		return
	}
	if key.kind >= timerConsumer {
		c.consumers.expire(key)
		return
	}
	g := c.groups.classic[key.group]
	if g == nil {
		return
	}
	if c.operations.busy(key.group) {
		c.timers.start(key, busyPause)
		return
	}
	c.classics.expire(g, key)
}

// Committed reports that an append was applied with its first record at baseOffset, and applies its records
// to the image.
func (c *Coordinator) Committed(now Now, token uint64, baseOffset int64) Output {
	c.begin(now)
	a, ok := c.journal.apply(token, baseOffset)
	if !ok {
		return c.end()
	}
	if c.groups.elected {
		c.groups.follow(a.groups)
	}
	if a.committed != nil {
		a.committed()
	}
	c.settle(a.groups)
	return c.end()
}

// Failed reports that an append is not in the log and never will be. code is the partition's error.
func (c *Coordinator) Failed(now Now, token uint64, code ErrorCode) Output {
	c.begin(now)
	a, ok := c.journal.fail(token)
	if !ok {
		return c.end()
	}
	if a.failed != nil {
		a.failed(fromAppend(code))
	}
	c.settle(a.groups)
	return c.end()
}

// settle does what can be done for these groups now that one append less is open.
func (c *Coordinator) settle(groupIDs []string) {
	c.offsets.answerWaiting()
	for _, id := range groupIDs {
		if g := c.groups.classic[id]; g != nil {
			c.groups.forgetUnused(g)
		}
		c.recharge(id)
	}
}

// Topics returns the topics that have committed offsets, sorted.
func (c *Coordinator) Topics() []string {
	topics := map[string]struct{}{}
	for _, byTopic := range c.journal.image.offsets { //host:ordered the topics are sorted below
		for topic := range byTopic {
			topics[topic] = struct{}{}
		}
	}
	return sortedKeys(topics)
}
