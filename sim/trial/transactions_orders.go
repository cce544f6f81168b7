package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// Some transactional producers run a consume-transform-produce loop: each transaction writes records for a few input
// records (orders), and commits the group's offsets. The checks:
//
//	T6  each order is processed once
//	T7  an order is processed exactly if it is below the committed offset, which is never that of an open transaction

// The names that the consume-transform-produce loop uses.
const (
	// As TransactionsPlan.Group: each transactional id has fixed partitions, protected only by producer fencing.
	staticAssignment = "alone"
	ordersGroup      = "takers"
	ordersTopic      = "orders"
)

// orderLog holds the input topic and all orders sent to it.
type orderLog struct {
	topic *topicState
	all   []*order
}

// order is an input record of the consume-transform-produce loop.
type order struct {
	id          recordID
	log         *partitionLog
	offset      int64 // -1 until the order is acknowledged or read
	processedBy []*txn
	batch       *client.Batch
}

// placeOrders is the task that produces the input records.
func (g *txnWorkload) placeOrders(name string, a ActorPlan) {
	t, d := g.t, g.t.world.Draws("actor/"+name)
	c := t.newClient(name, a)
	defer c.Close()
	producer := client.NewProducer(c,
		client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: deliveryTimeout,
			Refused: t.plan.unstableSizeLimit(), Done: func(b *client.Batch) {
				for i, r := range b.Records {
					if b.Outcome == client.Acked && b.Offset >= 0 {
						g.placeOrder(g.findOrder(r.Value), b.Offset+int64(i))
					}
				}
			}})
	for !t.stop {
		l := g.orders.topic.logs[d.Below(int64(g.orders.topic.partitions))]
		b := &client.Batch{Topic: ordersTopic, Partition: l.index}
		for range d.Skewed(1, a.Records) {
			o := &order{id: recordID{1, uint32(len(g.orders.all)) + 1}, log: l, batch: b, offset: -1}
			g.orders.all = append(g.orders.all, o)
			b.Records = append(b.Records, client.Record{
				Value: recordValue(o.id, 1), Timestamp: t.host.Clock.Wall().UnixMilli(),
			})
		}
		producer.Send(b)
		producer.Pump()
		t.pauseProducer(producer, d, a)
	}
	for producer.Pump() {
	}
}

func (g *txnWorkload) findOrder(text []byte) *order {
	id, ok := parseValue(text)
	if !ok || id.count == 0 || int(id.count) > len(g.orders.all) {
		return nil
	}
	return g.orders.all[id.count-1]
}

func (g *txnWorkload) placeOrder(o *order, offset int64) {
	if o.offset >= 0 && o.offset != offset {
		g.t.violate(checks.D1Duplicate, "%v: order %v is at offset %d and at %d", o.log, o.id, o.offset, offset)
	}
	o.offset = offset
}

// orderConsumer reads the input of one transactional producer.
type orderConsumer struct {
	x         *txnProducer
	client    *client.Client
	fetcher   *client.Fetcher
	member    *client.Member // nil with staticAssignment
	positions []*client.Position
}

// newConsumer returns the producer's input consumer, or nil if it processes no orders.
func (x *txnProducer) newConsumer(p *TransactorPlan) *orderConsumer {
	g := x.g
	if g.orders == nil || !p.Takes {
		return nil
	}
	k := &orderConsumer{x: x, client: g.t.newClient(x.name+" takes", p.ActorPlan)}
	k.fetcher = client.NewFetcher(k.client, client.FetchOptions{
		MaxWait: 20 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 20, Committed: true,
	})
	if g.plan.Group != staticAssignment {
		k.member = client.NewMember(k.client, client.MemberOptions{
			Group:     ordersGroup,
			Protocol:  g.plan.Group,
			Topics:    []string{ordersTopic},
			Session:   6 * time.Second,
			Rebalance: 5 * time.Second,
			Taken:     k.dropPositions,
		})
	}
	return k
}

// close disconnects the consumer without leaving its group, as a crash would. k may be nil.
func (k *orderConsumer) close() {
	if k != nil {
		k.client.Close()
	}
}

// dropPositions discards the positions of the listed partitions, or of all if list is nil. The next poll resumes at
// their committed offsets.
func (k *orderConsumer) dropPositions(list []client.TopicPartition) {
	k.positions = slices.DeleteFunc(k.positions, func(p *client.Position) bool {
		gone := list == nil || slices.Contains(list, client.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		if gone {
			k.fetcher.Drop(p)
		}
		return gone
	})
}

// owned returns the consumer's assigned partitions. A group member first heartbeats or joins.
func (k *orderConsumer) owned() []client.TopicPartition {
	var list []client.TopicPartition
	g := k.x.g
	if k.member == nil {
		ids := g.plan.consumingIDs()
		for i := range g.orders.topic.partitions {
			if ids[int(i)%len(ids)] == k.x.plan.ID {
				list = append(list, client.TopicPartition{Topic: ordersTopic, Partition: i})
			}
		}
		return list
	}
	if err := k.member.Step(); err != nil {
		g.checkError("member", err)
		g.t.host.Clock.Sleep(20 * time.Millisecond)
	}
	for _, h := range k.member.Owned {
		list = append(list, h.TopicPartition)
	}
	return list
}

// consumingIDs returns the distinct transactional ids that process orders.
func (p *TransactionsPlan) consumingIDs() []string {
	var ids []string
	for _, x := range p.Transactors {
		if x.Takes && !slices.Contains(ids, x.ID) {
			ids = append(ids, x.ID)
		}
	}
	return ids
}

// syncAssignment drops the positions of revoked partitions, and starts newly assigned ones at the group's committed
// offsets.
func (k *orderConsumer) syncAssignment() {
	g := k.x.g
	owned := k.owned()
	var gone, missing []client.TopicPartition
	for _, p := range k.positions {
		if tp := (client.TopicPartition{Topic: p.Topic, Partition: p.Partition}); !slices.Contains(owned, tp) {
			gone = append(gone, tp)
		}
	}
	if gone != nil {
		k.dropPositions(gone)
	}
	for _, tp := range owned {
		if !slices.ContainsFunc(k.positions, func(p *client.Position) bool { return p.Partition == tp.Partition }) {
			missing = append(missing, tp)
		}
	}
	if missing == nil {
		return
	}
	got, err := g.committedOrders(k.client, missing)
	if err != nil {
		g.checkError("committed offsets", err)
		g.t.host.Clock.Sleep(20 * time.Millisecond)
		return
	}
	for _, c := range got {
		if c.Err == nil {
			p := &client.Position{Topic: c.Topic, Partition: c.Partition, Offset: max(c.Offset, 0)}
			k.positions = append(k.positions, p)
			k.fetcher.Add(p)
		}
	}
}

// committedOrders fetches the group's stable offsets, and checks that each comes from a transaction that may have
// committed (T7).
func (g *txnWorkload) committedOrders(c *client.Client, list []client.TopicPartition) ([]client.CommittedOffset, error) {
	if c.Topic(ordersTopic) == nil {
		if err := c.Refresh(ordersTopic); err != nil {
			return nil, err
		}
	}
	addr, err := c.Coordinator(ordersGroup)
	if err != nil {
		c.Turn()
		return nil, err
	}
	got, err := c.Committed(addr, ordersGroup, true, list)
	if err != nil {
		return nil, err
	}
	for _, x := range got {
		switch {
		case x.Err != nil && !explainedByFaults(x.Err):
			return nil, fmt.Errorf("%v: %w", x.TopicPartition, x.Err)
		case x.Err != nil || x.Offset < 0:
			continue
		}
		g.t.world.Note("oracle: %v: %d (transaction %s) is committed", x.TopicPartition, x.Offset, x.Metadata)
		var number int
		if _, err := fmt.Sscan(x.Metadata, &number); err != nil || number < 1 || number > len(g.txns) {
			g.t.violate(checks.T7, "%v: the committed offset %d (%q) belongs to no transaction",
				x.TopicPartition, x.Offset, x.Metadata)
			return nil, errors.New("nonsense")
		}
		if d := g.txns[number-1]; !d.commitRequested || d.fenced || d.outcome == aborted {
			g.t.violate(checks.T7, "%v: %d is committed by %v; commit requested: %v, with an old epoch: %v",
				x.TopicPartition, x.Offset, d, d.commitRequested, d.fenced)
		}
	}
	return got, nil
}

// poll fetches up to ten orders from each assigned partition. It returns them with the offsets to commit.
func (k *orderConsumer) poll(d *sim.Draws) ([]*order, []*client.Commit) {
	g := k.x.g
	k.syncAssignment()
	got, err := k.fetcher.Poll()
	if err != nil {
		g.t.host.Clock.Sleep(5 * time.Millisecond)
		return nil, nil
	}
	var taken []*order
	var offsets []*client.Commit
	for _, delivery := range got {
		p := delivery.Position
		if delivery.Code != wire.ErrNone {
			_ = k.client.Refresh(p.Topic) // if this fails, the next fetch fails too and refreshes again
			continue
		}
		n := min(int(d.Between(1, 10)), len(delivery.Records))
		if n == 0 {
			continue
		}
		for _, r := range delivery.Records[:n] {
			o := g.findOrder(r.Value)
			if o == nil {
				g.t.violate(checks.D4, "%v-%d: offset %d holds a record that was never sent there: %.60q",
					p.Topic, p.Partition, r.Offset, r.Value)
				return nil, nil
			}
			g.placeOrder(o, r.Offset)
			taken = append(taken, o)
			p.Offset = r.Offset + 1
		}
		offsets = append(offsets, &client.Commit{
			Topic: p.Topic, Partition: p.Partition, Offset: p.Offset,
		})
	}
	return taken, offsets
}

// consumed returns the offsets that transaction d commits, with its number as their metadata.
func (k *orderConsumer) consumed(d *txn) client.Consumed {
	c := client.Consumed{Group: ordersGroup, Generation: -1, Offsets: d.offsets}
	for _, x := range c.Offsets {
		x.Metadata = fmt.Sprint(d.number)
	}
	if k.member != nil {
		c.Generation, c.MemberID = k.member.Generation, k.member.ID
	}
	return c
}

// checkOrders checks T6 and T7 after the final read: an order was processed once if its offset < the committed offset,
// and otherwise never.
func (g *txnWorkload) checkOrders(when string, c *client.Client) {
	if g.orders == nil {
		return
	}
	var list []client.TopicPartition
	for i := range g.orders.topic.partitions {
		list = append(list, client.TopicPartition{Topic: ordersTopic, Partition: i})
	}
	var got []client.CommittedOffset
	err := c.Retry(g.t.host.Clock.Now().Add(convergenceTimeout), func() (err error) {
		if got, err = g.committedOrders(c, list); err != nil {
			return err
		}
		for _, x := range got {
			err = errors.Join(err, x.Err)
		}
		return err
	})
	if err != nil {
		g.t.violate(checks.D18, "%s: committed offsets of %s: %w", when, ordersGroup, err)
		return
	}
	for _, o := range g.orders.all {
		done := 0
		for _, d := range o.processedBy {
			if d.written[0].seen > 0 {
				done++
			}
		}
		want := 0
		if at := got[slices.IndexFunc(got, func(x client.CommittedOffset) bool {
			return x.Partition == o.log.index
		})]; o.offset >= 0 && o.offset < at.Offset {
			want = 1
		}
		if done != want {
			g.t.violate(checks.T6, "%s: order %v at %v/%d was processed %d times instead of %d: %v",
				when, o.id, o.log, o.offset, done, want, o.processedBy)
		}
	}
}
