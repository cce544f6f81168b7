package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// rollingInstance is a process of an application. It runs at one cluster, and restarts when another is wanted.
type rollingInstance struct{ at, wanted *site }

func (i *rollingInstance) stays() bool { return i.at == i.wanted }

type rollingWriter struct {
	rollingInstance
	options client.ProducerOptions
	// checked has the offset after its last record that checkRecords has seen in each partition.
	checked [rolledPartitions]int64
}

type rollingBatch struct {
	client.Batch
	writer *rollingWriter
}

type rollingMember struct {
	rollingInstance
	options client.MemberOptions
	// consuming is set from its first commit at the source until it begins to leave.
	consuming bool
}

func (r *rollingDeploy) startApplications() bool {
	producers := []client.ProducerOptions{
		{Idempotent: true, Acks: -1}, {Idempotent: true, Acks: -1, Rules: client.Librdkafka},
	}
	if !r.rolling.faulty() {
		producers = append(producers, client.ProducerOptions{Acks: 1}, client.ProducerOptions{Acks: 0})
	} else if r.rolling.Ending != endingUnplanned { // checkStrays is about idempotent batches
		producers = append(producers, client.ProducerOptions{Acks: -1, Retries: true})
	}
	for _, options := range producers {
		w := &rollingWriter{options: options}
		w.options.Delivery = 2 * progressTimeout
		r.writers = append(r.writers, w)
		r.startInstance(&w.rollingInstance, "rolling writer", func(c *client.Client) { r.runWriter(w, c) })
	}
	protocol, static := sim.Pick(r.d, client.Eager, client.Cooperative, client.Consumer), r.d.Chance(0.3)
	for i := range 2 {
		m := &rollingMember{options: client.MemberOptions{
			Group: rolledGroup, Protocol: protocol, Topics: []string{rolledTopic}, Assignor: "range",
			Session: 45 * time.Second, Rebalance: 45 * time.Second,
		}}
		if static {
			m.options.Instance = fmt.Sprint("instance-", i)
		}
		r.members = append(r.members, m)
		r.startInstance(&m.rollingInstance, "rolling member", func(c *client.Client) { r.runMember(m, c) })
	}
	return r.await(checks.D17, "the group runs at the source", func() bool { return r.members[1].consuming })
}

// startInstance calls live for each life of an instance, beginning at the source.
func (r *rollingDeploy) startInstance(i *rollingInstance, name string, live func(*client.Client)) {
	i.at, i.wanted = r.source, r.source
	r.t.host.Tasks.Go(name, func() {
		for ; i.at != nil; i.at = i.wanted {
			c := i.at.client(name)
			live(c)
			c.Close()
		}
	})
}

func (r *rollingDeploy) stopApplications() bool {
	return all(r.members, func(m *rollingMember) bool { return r.move(&m.rollingInstance, nil) }) &&
		all(r.writers, func(w *rollingWriter) bool { return r.move(&w.rollingInstance, nil) })
}

// runWriter sends bursts of pipelined batches. It often takes a new producer id, so that faults meet first batches.
func (r *rollingDeploy) runWriter(w *rollingWriter, c *client.Client) {
	p := client.NewProducer(c, w.options)
	for w.stays() {
		if w.options.Idempotent && r.d.Chance(0.3) {
			p = client.NewProducer(c, w.options)
		}
		var b *rollingBatch
		for range r.d.Between(1, 5) {
			b = &rollingBatch{writer: w}
			b.Topic, b.Partition = rolledTopic, int32(r.d.Below(rolledPartitions))
			now := r.t.host.Clock.Wall().UnixMilli()
			b.Records = []client.Record{{Value: fmt.Append(nil, len(r.sent)), Timestamp: now}}
			r.sent = append(r.sent, b)
			p.Send(&b.Batch)
		}
		for p.Pump() {
		}
		r.checkReadable(b, c)
		r.t.host.Clock.Sleep(time.Duration(r.d.Between(1, 1200)) * time.Millisecond)
	}
	if w.options.Acks != -1 { // nothing else orders its last batches before those of its next life, or the final read
		r.t.host.Clock.Sleep(3 * time.Second)
	}
}

// checkReadable requires that a batch can be read as soon as it is acknowledged (X11). With acks=1, that is promised
// only for a forwarded one.
func (r *rollingDeploy) checkReadable(b *rollingBatch, c *client.Client) {
	forwarded := b.writer.at == r.target && !r.failingOver
	promised := b.writer.options.Acks == -1 || forwarded
	if b.Outcome != client.Acked || !promised {
		return
	}
	r.ends[b.Partition] = max(r.ends[b.Partition], b.Offset+1)
	if end, _, err := c.ListOffset(b.Topic, b.Partition, client.Latest); err == nil && end <= b.Offset {
		r.t.violate(checks.X11, "mirror: rolling: offset %d of partition %d was acknowledged, but the log ends at %d",
			b.Offset, b.Partition, end)
	}
}

func (r *rollingDeploy) runMember(m *rollingMember, c *client.Client) {
	options := m.options
	options.Taken = func(taken []client.TopicPartition) {
		if m.at == r.target && slices.ContainsFunc(r.members, func(o *rollingMember) bool { return o.consuming }) {
			r.t.violate(checks.X16, "mirror: rolling: a member got %v here while its group runs at the source", taken)
		}
	}
	member := client.NewMember(c, options)
	for m.stays() {
		r.t.host.Clock.Sleep(500 * time.Millisecond)
		if c.Topic(rolledTopic) == nil && c.Refresh(rolledTopic) != nil { // commits name it by its id
			continue
		}
		if member.Step() != nil {
			c.Turn()
		} else if len(member.Owned) > 0 {
			r.process(m, member)
		}
		if member.Fenced != nil { // its earlier life has not left yet
			member = client.NewMember(c, options)
		}
	}
	m.consuming = false
	_ = member.Leave(r.d.Chance(0.3)) // otherwise its session expires
}

// process commits the ends of the member's partitions. At the target it first only reads where they resume.
func (r *rollingDeploy) process(m *rollingMember, member *client.Member) {
	p := sim.Pick(r.d, member.Owned...).TopicPartition
	if m.at == r.target && !r.verified {
		found, err := member.Committed([]client.TopicPartition{p})
		if _, known := r.resumedAt[p.Partition]; !known && err == nil && found[0].Err == nil {
			r.resumedAt[p.Partition] = found[0].Offset
		}
		return
	}
	commit := &client.Commit{TopicPartition: p, Offset: r.ends[p.Partition], LeaderEpoch: -1}
	member.Commit([]*client.Commit{commit})
	switch {
	case commit.Err != nil:
	case m.at == r.target:
		r.commits++
	default:
		m.consuming = true
	}
}
