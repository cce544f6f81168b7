package trial

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	backlogTopic = "backlog"
	// backlogBound is how long a ready job may take after those before it. Jobs wait for backlogWait or longer.
	backlogBound = 10 * time.Second
	backlogWait  = 40 * time.Second
	// backlogLimit is millrace.share.partition.max.waiting of the group that must reach its limit.
	backlogLimit = 10
)

// backlogMember is the only member of a group that reads the backlog topic. Of four jobs the first is delayed, the third
// fails once, and the others are ready.
type backlogMember struct {
	w        *queueWorkload
	group    string
	consumer *client.ShareConsumer
	acks     []client.ShareAck
	// deliveries counts by offset, and total all of them.
	deliveries []int
	total      int
	failed     bool
}

// checkBacklog checks Q11 in the healed cluster. One group stops at its limit and must report that. Another must still
// get every ready job. After a change of leader both must get the jobs that waited.
func (w *queueWorkload) checkBacklog(c *client.Client) bool {
	t := w.t
	if w.plan.Backlog == 0 {
		return true
	}
	if t.exempt(checks.ExemptBacklogClock, t.plan.wallClockJumps()) {
		return true
	}
	if !w.createBacklog(c) {
		return false
	}
	limited, free := w.newBacklogMember("limited"), w.newBacklogMember("free")
	defer limited.consumer.Disconnect()
	defer free.consumer.Disconnect()
	if !limited.awaitLimit() || !free.await("while other jobs wait", w.plan.Backlog, [4]int{0, 1, 1, 1}) {
		return false
	}
	t.transferLeadership(w.backlog)
	if !free.awaitBackoffs(c) {
		return false
	}
	w.reached["backlogs passed"]++
	all := [4]int{1, 1, 2, 1}
	return free.await("after its wait", w.plan.Backlog, all) && limited.await("at the limit", backlogLimit, all)
}

// transferLeadership asks the leader of a topic's first partition to hand it over, and does not wait.
func (t *trial) transferLeadership(topic *topicState) {
	for _, b := range t.liveBrokers() {
		running := b.running
		if b.up() && len(t.brokers) > 1 {
			b.node.Go("harness: leader transfer", func() { running.Transfer(topic.id, 0, -1) })
		}
	}
}

// createBacklog creates the topic with its jobs, and configures the groups.
func (w *queueWorkload) createBacklog(c *client.Client) bool {
	t, d := w.t, w.t.world.Draws("actor/backlog")
	var err error
	w.backlog, err = t.createTopic(c, TopicPlan{
		Name: backlogTopic, Partitions: 1, Replicas: t.plan.workloadReplicas(),
		Configs: []string{"millrace.share.deliver.at", "timestamp", "internal.segment.bytes", "65536", "max.message.bytes", "65536"},
	})
	if err != nil {
		t.violate(checks.D18, "create topic %s: %w", backlogTopic, err)
		return false
	}
	for _, own := range [][3]string{
		{"limited", "millrace.share.partition.max.waiting", fmt.Sprint(backlogLimit)},
		{"free", "millrace.share.backoff.ms", fmt.Sprint(backlogWait.Milliseconds())},
	} {
		if !w.retry(c, "configuring "+own[0], func() error {
			return c.AlterGroup(own[0], own[1], own[2], "share.auto.offset.reset", "earliest",
				"share.record.lock.duration.ms", "3000", "share.delivery.count.limit", "10")
		}) {
			return false
		}
	}
	w.awaitCatalog()
	producer := client.NewProducer(c, client.ProducerOptions{
		Idempotent: true, Acks: -1, Delivery: progressTimeout, Done: func(*client.Batch) {},
	})
	for offset := 0; offset < w.plan.Backlog; {
		b := &client.Batch{Topic: backlogTopic, Codec: batch.Codec(w.plan.Codec)}
		for end := min(offset+int(d.Between(20, 150)), w.plan.Backlog); offset < end; offset++ {
			r := client.Record{Value: []byte(strconv.Itoa(offset)), Timestamp: t.host.Clock.Wall().Add(-time.Minute).UnixMilli()}
			if offset%4 == 0 {
				r.Timestamp = t.host.Clock.Wall().Add(backlogWait).UnixMilli() + d.Below(1000)
			}
			b.Records = append(b.Records, r)
		}
		producer.Send(b)
		for producer.Pump() {
		}
		if b.Outcome != client.Acked {
			t.violate(checks.Q9, "share groups: producing the backlog does not succeed within %v: %w", progressTimeout, b.Err)
			return false
		}
	}
	return true
}

func (w *queueWorkload) newBacklogMember(group string) *backlogMember {
	m := &backlogMember{w: w, group: group, deliveries: make([]int, w.plan.Backlog)}
	ignore := func(*client.ShareSession) {}
	m.consumer = client.NewShareConsumer(w.t.newClient("backlog-"+group, ActorPlan{}), client.ShareOptions{
		Group: group, Topic: backlogTopic, ID: group, Library: client.ShareJava, Stubborn: true, Exact: true,
		MaxRecords: int32(w.plan.Backlog/25 + 1), MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 500 * time.Millisecond,
		Opened: ignore, Ended: ignore, Exchanged: m.exchanged,
	})
	return m
}

// stopf fails the run and ends the member's waits.
func (m *backlogMember) stopf(format string, args ...any) {
	m.failed = true
	m.w.t.violate(checks.Q11, "share group %s with a backlog: %s", m.group, fmt.Sprintf(format, args...))
}

func (m *backlogMember) exchanged(e *client.ShareExchange) {
	for _, a := range e.Acquired {
		if a.Record == nil || string(a.Record.Value) != fmt.Sprint(a.Offset) {
			m.stopf("offset %d came with the record %+v", a.Offset, a.Record)
			return
		}
		ack := client.ShareAck{Addr: e.Session.Addr, Offset: a.Offset, Type: client.AckAccept}
		if a.Offset%4 == 2 && m.deliveries[a.Offset] == 0 {
			ack.Type = client.AckRelease
		}
		m.acks = append(m.acks, ack)
		m.deliveries[a.Offset]++
		m.total++
	}
}

func (m *backlogMember) poll() {
	_ = m.consumer.Heartbeat() // the next poll repeats it
	acks := m.acks
	m.acks = nil
	later, _ := m.consumer.Fetch(acks)
	m.acks = append(m.acks, later...)
	m.w.t.host.Clock.Sleep(20 * time.Millisecond)
}

// awaitBackoffs lets the back-offs pass under one leader. Each new leader begins them again at its first fetch, and the
// preferred one may take over late, when its disk counts as normal again.
func (m *backlogMember) awaitBackoffs(c *client.Client) bool {
	const attempts = 3
	clock := m.w.t.host.Clock
	poll := func() {
		for end := clock.Now().Add(backlogBound / 2); clock.Now() < end; {
			m.poll()
		}
	}
	epoch := func() int32 {
		if !m.w.retry(c, "finding the backlog's leader", func() error { return c.Refresh(backlogTopic) }) {
			m.failed = true
			return -1
		}
		return c.Topic(backlogTopic).Partitions[0].LeaderEpoch
	}
	for range attempts {
		poll() // a transfer that is under way ends
		before := epoch()
		poll()
		clock.Sleep(backlogWait)
		if !m.w.t.exempt(checks.ExemptRestartedBackoff, epoch() != before) || m.failed {
			return !m.failed
		}
	}
	m.stopf("the leader has changed during each of %d waits", attempts)
	return false
}

// await polls until each job below end has had the deliveries that want lists for its place among four.
func (m *backlogMember) await(when string, end int, want [4]int) bool {
	clock := m.w.t.host.Clock
	for offset := range min(end, len(m.deliveries)) {
		for deadline := clock.Now().Add(backlogBound); m.deliveries[offset] < want[offset%4] && !m.failed; m.poll() {
			if clock.Now() > deadline {
				m.stopf("offset %d is not delivered within %v %s", offset, backlogBound, when)
			}
		}
	}
	return !m.failed
}

// awaitLimit polls until a broker's metrics say that the group is at its limit.
func (m *backlogMember) awaitLimit() bool {
	t, reported := m.w.t, false
	reports := func(metric node.Metric) bool {
		for _, s := range metric.Samples {
			if metric.Name == "millrace_queue_blocked_partitions" && s.Labels[0][1] == m.group && s.Value > 0 {
				return true
			}
		}
		return false
	}
	for deadline := t.host.Clock.Now().Add(backlogBound); !reported && !m.failed; {
		before := m.total
		m.poll()
		for _, b := range t.liveBrokers() {
			running := b.running
			if b.up() && before > 0 && m.total == before {
				b.node.Go("harness: metrics", func() { reported = slices.ContainsFunc(running.Metrics(), reports) || reported })
			}
		}
		if t.host.Clock.Now() > deadline {
			m.stopf("no broker reports its limit after %d deliveries", m.total)
		}
	}
	m.w.reached["backlog limits reported"]++
	return !m.failed
}
