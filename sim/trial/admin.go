package trial

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// createTopic creates a topic, with retries, and waits until metadata shows it with a new topic id. A lagging broker
// may still show a deleted topic of the same name.
func (t *trial) createTopic(c *client.Client, p TopicPlan) (*topicState, error) {
	deadline := t.host.Clock.Now().Add(progressTimeout)
	tried := false
	c.SetReplicas(p.Replicas)
	err := c.Retry(deadline, func() error {
		err := c.CreateTopic(p.Name, p.Partitions, slices.Concat(t.configsOf(&p), t.routeConfig(p.Name))...)
		t.countIf(err == nil, "topic created")
		t.noteChange(p.Name, "create", err)
		if tried && client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return nil
		}
		tried = true
		return t.retryIfNoBrokers(err)
	})
	if err != nil {
		return nil, err
	}
	err = c.Retry(deadline, func() error {
		err := c.Refresh(p.Name)
		if info := c.Topic(p.Name); err == nil && info != nil && len(t.brokers) > 1 && t.names.ids[info.ID] {
			return fmt.Errorf("metadata still has the topic %v", info.ID)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	info := c.Topic(p.Name)
	if info == nil || len(info.Partitions) != int(p.Partitions) || info.ID.IsZero() {
		return nil, fmt.Errorf("metadata says %+v", info)
	}
	t.names.ids[info.ID], t.oracle.latestTopic = true, p.Name
	return newTopicState(p, info.ID, p.Partitions), nil
}

// noteChange records a request to create or delete a topic. In a cluster, a request without a response may still be in
// flight between brokers and take effect at any time, so nothing can be asserted about the name afterwards.
func (t *trial) noteChange(name, what string, err error) {
	t.world.Note("admin: %s topic %s: %v", what, name, err)
	if len(t.brokers) > 1 && (errors.Is(err, client.ErrUnanswered) || client.IsCode(err, wire.ErrRequestTimedOut)) {
		t.names.uncertain[name] = true
	}
}

// countIf counts an event of the given kind in Result.Fired if done is true.
func (t *trial) countIf(done bool, kind string) {
	if done {
		t.world.Struck(kind)
	}
}

// retryIfNoBrokers makes INVALID_REPLICATION_FACTOR retriable by dropping its error code. A cluster returns it while
// all of its brokers are shutting down.
func (t *trial) retryIfNoBrokers(err error) error {
	mayBeFenced := len(t.brokers) > 1 && !t.healed
	if t.exempt(checks.ExemptAllFenced, mayBeFenced && client.IsCode(err, wire.ErrInvalidReplicationFactor)) {
		return fmt.Errorf("no broker to place a replica on: %v", err)
	}
	return err
}

// administer is the task of an "admin" actor. It deletes records, adds partitions, recreates topics, alters configs and
// lists offsets.
func (w *basicClients) administer(clientID int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	for churns := 0; !t.stop; {
		s := t.topics[d.Below(int64(len(t.topics)))]
		l := s.logs[d.Below(int64(s.partitions))]
		switch d.Below(8) {
		case 0, 1:
			w.deleteRecords(c, l, d)
		case 2:
			w.addPartition(c, s)
		case 3:
			if churns < 3 {
				churns++
				w.churn(c, fmt.Sprintf("churn-%s", name), d, a)
			}
		case 4:
			bytes := fmt.Sprint(d.Skewed(1<<20, 2<<20))
			t.check(s.plan.Name, "alter configs", c.AlterTopic(s.plan.Name, "max.message.bytes", &bytes))
		default:
			t.checkListOffsets(clientID, c, l)
		}
		t.pause(d, a)
	}
}

// check fails the trial on an error that no fault explains.
func (t *trial) check(where, what string, err error) {
	if !explainedByFaults(err) {
		t.violate(checks.D18, "%s: %s: %w", where, what, err)
	}
}

// deleteRecords advances the log start to a random offset, at most the high watermark. It does nothing unless
// TopicPlan.Empties is set and the high watermark is above 0.
func (w *basicClients) deleteRecords(c *client.Client, l *partitionLog, d *sim.Draws) {
	t := w.t
	if !l.topic.plan.Empties || l.high == 0 {
		return
	}
	offset := l.start + d.Below(l.high-l.start+1)
	if d.Chance(0.3) {
		offset = l.high // delete all records
	}
	// Raise the limit before sending: other clients may see the new log start before the response arrives.
	l.maxStart = max(l.maxStart, offset)
	low, err := c.DeleteRecords(l.topic.plan.Name, l.index, offset)
	t.world.Note("oracle: %v: delete records below %d: start %d, %v", l, offset, low, err)
	t.check(l.String(), "delete records", err)
	if err != nil {
		return
	}
	if low < offset {
		t.violate(checks.D5, "%v: records below %d deleted, the log starts at %d", l, offset, low)
	}
	t.oracle.observeWatermarks(l, offsetBounds{}, -1, low, false, "DeleteRecords")
}

// addPartition adds a partition to a topic, up to five, and waits until metadata shows it.
func (w *basicClients) addPartition(c *client.Client, s *topicState) {
	t := w.t
	if s.partitions >= 5 {
		return
	}
	want := s.partitions + 1
	err := c.CreatePartitions(s.plan.Name, want)
	t.countIf(err == nil, "partition added")
	// INVALID_PARTITIONS means that an earlier attempt succeeded.
	if err != nil && !client.IsCode(err, wire.ErrInvalidPartitions) {
		t.check(s.plan.Name, "create partitions", t.retryIfNoBrokers(err))
		return
	}
	err = c.Retry(t.host.Clock.Now().Add(10*time.Second), func() error {
		err := c.Refresh(s.plan.Name)
		info := c.Topic(s.plan.Name)
		if err == nil && info != nil && len(info.Partitions) < int(want) && len(t.brokers) > 1 {
			return errors.New("this broker has not heard of it yet")
		}
		return err
	})
	if info := c.Topic(s.plan.Name); err == nil && info != nil {
		if len(info.Partitions) < int(want) {
			t.violate(checks.D15Topics, "%s: %d partitions after there were %d", s.plan.Name, len(info.Partitions), want)
		}
		s.partitions = max(s.partitions, int32(len(info.Partitions)))
	}
}

// checkListOffsets requests a partition's latest and earliest offsets, and has the oracle check them.
func (t *trial) checkListOffsets(clientID int, c *client.Client, l *partitionLog) {
	b := t.oracle.bounds(l)
	end, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Latest)
	t.check(l.String(), "list offsets", err)
	if err == nil {
		t.oracle.observeWatermarks(l, b, end, -1, true, "ListOffsets(latest)")
		t.oracle.recordEnd(l, clientID, b.called, end)
	}
	b = t.oracle.bounds(l)
	start, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Earliest)
	t.check(l.String(), "list offsets", err)
	if err == nil {
		t.oracle.observeWatermarks(l, b, -1, start, false, "ListOffsets(earliest)")
	}
}

// pollOffsets is the task of a "looker" actor, which keeps requesting metadata and offsets. It uses a cached leader
// until that rejects it, and so detects stale responses from deposed leaders.
func (w *basicClients) pollOffsets(clientID int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	for ; !t.stop; t.pause(d, a) {
		logs := t.partitions()
		l := logs[d.Below(int64(len(logs)))]
		if d.Chance(0.3) { // refresh the leaders from a different broker
			c.Turn()
			t.check(l.String(), "metadata", c.Refresh(l.topic.plan.Name))
		}
		if d.Chance(0.3) {
			w.probe(c, l, t.brokers[d.Below(int64(len(t.brokers)))])
		}
		t.checkListOffsets(clientID, c, l)
	}
}

// probe fetches from any broker at the highest known high watermark. The broker may lag, but must not respond with
// OFFSET_OUT_OF_RANGE unless retention or DeleteRecords may have passed that offset.
func (w *basicClients) probe(c *client.Client, l *partitionLog, b *broker) {
	offset := l.high
	code, err := c.FetchFrom(b.node.Name()+":9092", l.topic.plan.Name, l.index, offset)
	if err == nil && code == wire.ErrOffsetOutOfRange && !w.t.oracle.mayBeDeleted(l, offset) {
		w.t.violate(checks.D5Range, "%v: fetch at %d is out of range for %s, although the log ended there before", l, offset, b.node.Name())
	}
}

// churn creates a topic, produces to it, deletes it, and recreates it under the same name. The new topic must be empty
// and have a new id. It is then deleted too. churn stops early if faults prevent the first creation, or if a request to
// a cluster has an unknown outcome.
func (w *basicClients) churn(c *client.Client, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	for t.names.uncertain[name] {
		name += "-again"
	}
	plan := TopicPlan{Name: name, Partitions: int32(d.Between(1, 2)), Replicas: t.topics[0].plan.Replicas}
	delete(t.names.deleted, name)
	first, err := t.createTopic(c, plan)
	if err != nil {
		if !explainedByFaults(err) {
			t.violate(checks.D18, "create topic %s: %w", name, err)
		}
		return
	}
	w.fill(c, first, d)
	deleted := false
	err = c.Retry(t.host.Clock.Now().Add(progressTimeout), func() error {
		err := c.DeleteTopic(name)
		t.countIf(err == nil, "topic deleted")
		t.noteChange(name, "delete", err)
		if deleted && client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
			return nil
		}
		deleted = true
		if client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
			return fmt.Errorf("the topic is gone: %v", err)
		}
		return err
	})
	if err != nil && !t.names.uncertain[name] {
		t.violate(checks.D18, "delete topic %s: %w", name, err)
	}
	if err != nil || t.names.uncertain[name] {
		return
	}
	if err := w.awaitDeleted(c, name); err != nil {
		t.violate(checks.D15Topics, "topic %s was deleted and is in the metadata: %w", name, err)
	}
	second, err := t.createTopic(c, plan)
	if t.names.uncertain[name] {
		return
	}
	if err != nil {
		t.violate(checks.D18, "create topic %s again: %w", name, err)
		return
	}
	if second.id == first.id {
		t.violate(checks.D15Topics, "topic %s was deleted and made again with the same id", name)
	}
	w.checkEmpty(c, second)
	err = c.Retry(t.host.Clock.Now().Add(progressTimeout), func() error {
		err := c.DeleteTopic(name)
		t.countIf(err == nil, "topic deleted")
		t.noteChange(name, "delete", err)
		if client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
			return nil
		}
		return err
	})
	if err != nil {
		t.violate(checks.D18, "delete topic %s again: %w", name, err)
		return
	}
	t.names.deleted[name] = !t.names.uncertain[name]
}

// fill produces a few batches to a topic.
func (w *basicClients) fill(c *client.Client, made *topicState, d *sim.Draws) {
	producer, p, pending := w.t.newProducer(c, &ActorPlan{Idempotent: true, Acks: -1})
	for range d.Between(1, 10) {
		b, x := w.t.makeBatch(p, made.logs[d.Below(int64(made.partitions))], d, ActorPlan{Records: 5, Bytes: 300})
		pending[b] = x
		producer.Send(b)
	}
	for producer.Pump() {
	}
}

// checkEmpty checks that all partitions of a newly created topic end at offset 0.
func (w *basicClients) checkEmpty(c *client.Client, made *topicState) {
	t := w.t
	for _, l := range made.logs[:made.partitions] {
		err := c.Retry(t.host.Clock.Now().Add(progressTimeout), func() error {
			end, _, err := c.ListOffset(made.plan.Name, l.index, client.Latest)
			if err == nil && end != 0 && len(t.brokers) > 1 {
				return fmt.Errorf("it ends at %d", end) // retry: this broker may still serve the deleted topic
			}
			if err == nil && end != 0 {
				t.violate(checks.D5, "%v: a new topic ends at %d", l, end)
			}
			return err
		})
		if err != nil {
			t.violate(checks.D18, "%v: list offsets of a new topic: %w", l, err)
		}
	}
}

// awaitDeleted returns an error if a deleted topic stays in the metadata. In a cluster it retries, because a broker may
// lag.
func (w *basicClients) awaitDeleted(c *client.Client, name string) error {
	look := func() error {
		if err := c.Refresh(name); err == nil {
			return errors.New("it is there")
		}
		return nil
	}
	if len(w.t.brokers) == 1 {
		return look()
	}
	return c.Retry(w.t.host.Clock.Now().Add(progressTimeout), look)
}

// commitOffsets is the task of an "offsets" actor. It commits offsets for a group without members, and checks that they
// can be fetched.
func (w *basicClients) commitOffsets(_ int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	possible := newPossibleOffsets()
	l := t.topics[0].logs[0]
	group := "group-" + name
	for next := int64(0); !t.stop; t.pause(d, a) {
		if d.Chance(0.5) {
			next++
			err := c.CommitOffset(group, l.topic.plan.Name, l.index, next, fmt.Sprint("m", next))
			t.check(group, "commit offset", err)
			possible.commit(next, err)
			continue
		}
		w.checkOffset(c, group, l, possible)
	}
	// Faults have ended, so the committed offset must become readable.
	err := c.Retry(t.host.Clock.Now().Add(progressTimeout), func() error { return w.checkOffset(c, group, l, possible) })
	if err != nil {
		t.violate(checks.D18, "%s: fetch offset: %w", group, err)
	}
}

// checkOffset fetches the committed offset, and checks that it is possible.
func (w *basicClients) checkOffset(c *client.Client, group string, l *partitionLog, possible *possibleOffsets) error {
	offset, metadata, err := c.FetchOffset(group, l.topic.plan.Name, l.index)
	w.t.check(group, "fetch offset", err)
	if err != nil {
		return err
	}
	if !possible.observe(offset) || (offset >= 0 && metadata != fmt.Sprint("m", offset)) {
		w.t.violate(checks.D13, "%s: the committed offset is %d (%q), it may be %v", group, offset, metadata, possible.allowed)
	}
	return nil
}

// possibleOffsets tracks what OffsetFetch may return to the only client that commits for a group.
type possibleOffsets struct {
	allowed map[int64]bool
	// inFlight holds the commits without a response that no fetch has returned. Connections are not ordered with each
	// other, so each may take effect once, even after a later commit was acknowledged.
	inFlight map[int64]bool
}

func newPossibleOffsets() *possibleOffsets {
	return &possibleOffsets{allowed: map[int64]bool{-1: true}, inFlight: map[int64]bool{}}
}

// commit records the outcome of a commit.
func (p *possibleOffsets) commit(offset int64, err error) {
	if err == nil {
		p.allowed = maps.Clone(p.inFlight)
	} else if _, ok := errors.AsType[wire.ErrorCode](err); !ok {
		p.inFlight[offset] = true
	}
	p.allowed[offset] = true
}

// observe records a fetched offset, and reports whether it is allowed.
func (p *possibleOffsets) observe(offset int64) bool {
	delete(p.inFlight, offset)
	return p.allowed[offset]
}
