package trial

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// basicClients is the workload of every run: producers, consumers and administrators on the plan's topics.
type basicClients struct {
	noHooks
	t *trial
}

func newBasicClients(t *trial) workload { return &basicClients{t: t} }

func (w *basicClients) actor(kind string) actorFunc {
	return map[string]actorFunc{
		"producer": w.produce,
		"consumer": w.consume,
		"admin":    w.administer,
		"looker":   w.pollOffsets,
		"offsets":  w.commitOffsets,
	}[kind]
}

// pause sleeps for a random time with mean a.Pause, and through any idle period. It reports whether there was an idle
// period.
func (t *trial) pause(d *sim.Draws, a ActorPlan) bool {
	if a.Pause > 0 {
		t.host.Clock.Sleep(time.Duration(d.Below(2 * int64(a.Pause))))
	}
	for _, w := range t.workloads {
		if pause := w.extraPause(); pause > 0 {
			t.host.Clock.Sleep(pause)
		}
	}
	return t.waitOutIdlePeriod(a)
}

// pauseProducer is like pause, but then processes responses that arrived during an idle period, as a real client's
// network thread would have. Otherwise the producer could send the successor of a rejected batch after the broker has
// discarded its record of the rejection, and the broker would accept it as the producer's first batch.
func (t *trial) pauseProducer(producer *client.Producer, d *sim.Draws, a ActorPlan) {
	if t.pause(d, a) {
		producer.Take()
	}
}

// deliveryTimeout is how long a producer retries a batch by default.
const deliveryTimeout = 90 * time.Second

// newProducer returns a producer that reports outcomes to the oracle, its state, and a map in which the caller must
// register each batch before sending it. The producer clears a.Codec if a broker rejects the codec.
func (t *trial) newProducer(
	c *client.Client, a *ActorPlan,
) (*client.Producer, *producerState, map[*client.Batch]*pendingBatch) {
	t.producerCount++
	p := &producerState{number: uint32(t.producerCount), acks: a.Acks, idempotent: a.Idempotent,
		retries: a.Retries || a.Rules == client.Librdkafka}
	pending := make(map[*client.Batch]*pendingBatch)
	o := client.ProducerOptions{
		Rules:      a.Rules,
		InFlight:   a.InFlight,
		Idempotent: a.Idempotent,
		Acks:       a.Acks,
		Retries:    a.Retries,
		Delivery:   cmp.Or(a.Delivery, deliveryTimeout),
		Refused:    t.plan.unstableSizeLimit(),
		Gap:        func(b, earlier *client.Batch, age time.Duration) { t.oracle.checkGap(p, b, earlier, age) },
		Done: func(b *client.Batch) {
			// The client has judged the error already; see ProducerOptions.Refused.
			outOfOrder := client.IsCode(b.Err, wire.ErrOutOfOrderSequenceNumber)
			t.exempt(checks.ExemptChangedSizeLimit, outOfOrder && b.Attempts > 1 && t.plan.unstableSizeLimit() > 0)
			x := pending[b]
			delete(pending, b)
			t.oracle.finished(p, x.log, b, x.ids)
			t.remember(p, b)
			t.checkCodec(a, b)
		},
	}
	if a.Rules == client.Librdkafka {
		o.Reached = func(what string) { t.world.Reach("(librdkafka) " + what) }
		o.Again = func(b *client.Batch) *client.Batch {
			copied, x := t.copyBatch(p, pending[b], b)
			pending[copied] = x
			return copied
		}
	}
	return client.NewProducer(c, o), p, pending
}

// copyBatch returns the batch that a producer sends in place of b when b may already be stored and brokers cannot
// deduplicate the retry. The copy's records get new ids, so that the oracle can tell which attempt is stored where.
// checkStoredOnce judges them by their original ids.
func (t *trial) copyBatch(p *producerState, x *pendingBatch, b *client.Batch) (*client.Batch, *pendingBatch) {
	copied := &client.Batch{Topic: b.Topic, Partition: b.Partition, Codec: b.Codec}
	y := &pendingBatch{log: x.log}
	for _, r := range b.Records {
		p.count++
		id := recordID{p.number, p.count}
		copied.Records = append(copied.Records, client.Record{
			Key: r.Key, Value: recordValue(id, int64(len(r.Value))), Timestamp: r.Timestamp,
		})
		y.ids = append(y.ids, id)
	}
	t.oracle.sending(p, x.log, copied, y.ids)
	for i, id := range y.ids {
		t.oracle.noteResent(x.ids[i], id)
	}
	return copied, y
}

// checkCodec checks that UNSUPPORTED_COMPRESSION_TYPE occurs only for zstd with an old request version. It then turns
// compression off for the actor, whose batches would otherwise all be rejected.
func (t *trial) checkCodec(a *ActorPlan, b *client.Batch) {
	if !client.IsCode(b.Err, wire.ErrUnsupportedCompressionType) {
		return
	}
	if !a.OldVersion || b.Codec != batch.Zstd {
		t.violate(checks.D18Batch, "%s-%d: a batch of codec %v was refused: %v", b.Topic, b.Partition, b.Codec, b.Err)
	}
	a.Codec = int(batch.None)
}

// pendingBatch holds the partition and record ids of a batch that has no outcome yet.
type pendingBatch struct {
	log *partitionLog
	ids []recordID
}

// makeBatch generates a producer's next batch and registers it with the oracle.
func (t *trial) makeBatch(p *producerState, l *partitionLog, d *sim.Draws, a ActorPlan) (*client.Batch, *pendingBatch) {
	b := &client.Batch{Topic: l.topic.plan.Name, Partition: l.index, Codec: batch.Codec(a.Codec)}
	x := &pendingBatch{log: l}
	now := t.host.Clock.Wall().UnixMilli()
	for range d.Skewed(1, a.Records) {
		p.count++
		id := recordID{p.number, p.count}
		r := client.Record{Value: recordValue(id, d.Skewed(1, a.Bytes)), Timestamp: now + d.Between(-1000, 1000)}
		if d.Chance(0.5) {
			r.Key = fmt.Appendf(nil, "k%d", d.Below(20))
		}
		b.Records = append(b.Records, r)
		x.ids = append(x.ids, id)
	}
	t.oracle.sending(p, l, b, x.ids)
	return b, x
}

// An acks=0 producer is slowed down after maxAcksZeroFactor * Plan.Target records. It gets no backpressure, so on slow
// disks or links it would starve the other producers.
const maxAcksZeroFactor = 10

// produce is a producer's task.
func (w *basicClients) produce(_ int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	producer, p, pending := t.newProducer(c, &a)
	var l *partitionLog
	for !t.stop {
		for n := d.Between(1, int64(a.Depth)); int64(producer.Left()) < n; {
			logs := t.partitions()
			if l == nil || !a.Sticky || d.Chance(0.02) {
				l = logs[d.Below(int64(len(logs)))]
			}
			b, x := t.makeBatch(p, l, d, a)
			pending[b] = x
			producer.Send(b)
		}
		producer.Pump()
		if a.Acks == 0 && p.count > maxAcksZeroFactor*uint32(t.plan.Target) {
			t.host.Clock.Sleep(200 * time.Millisecond)
		}
		t.pauseProducer(producer, d, a)
	}
	for producer.Pump() {
	}
}

// consume is a consumer's task.
func (w *basicClients) consume(i int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	o := client.FetchOptions{
		Rack:              a.Rack,
		Sessions:          a.Sessions,
		MaxWait:           time.Duration(d.Skewed(1, 500)) * time.Millisecond,
		MinBytes:          int32(d.Skewed(1, 1000)),
		MaxBytes:          int32(a.Bytes),
		PartitionMaxBytes: int32(d.Skewed(100, 1<<20)),
	}
	c := t.newClient(name, a)
	r := &reader{clientID: i, client: c, fetcher: client.NewFetcher(c, o)}
	stale := t.world.Draws("stale positions/" + name)
	for !t.stop {
		r.readAll(t.partitions())
		if len(r.cursors) > 0 && stale.Chance(stalePositionChance) {
			t.pollWithStalePosition(r, r.cursors[stale.Below(int64(len(r.cursors)))].position)
		}
		if n, err := t.poll(r); n == 0 && err == nil { // poll has already backed off if it returns an error
			t.host.Clock.Sleep(time.Duration(d.Below(int64(maxPollBackoff))))
		}
		for i := range r.cursors {
			r.cursors[i].seekRandomly(d, a)
		}
		if d.Chance(a.Rejoin) { // simulate another consumer taking over the partitions
			r.client.Close()
			a.First = int(d.Below(int64(len(t.brokers))))
			r.client = t.newClient(name, a)
			r.fetcher = client.NewFetcher(r.client, o)
			for i := range r.cursors {
				r.cursors[i].seekToEnd()
				r.fetcher.Add(r.cursors[i].position)
			}
		}
		t.pause(d, a)
	}
	r.client.Close()
}

const (
	// staleOffset is beyond the end of every log of a run.
	staleOffset = 1 << 40
	// stalePositionChance is the probability that a consumer adds a fetch at staleOffset before a regular one.
	stalePositionChance = 0.03
)

// pollWithStalePosition fetches once with one position beyond its partition's end, as after a restore or the recreation
// of a topic. The reader's other partitions continue, so their records can complete the fetch.
func (t *trial) pollWithStalePosition(r *reader, p *client.Position) {
	valid := p.Offset
	p.Offset = staleOffset
	_, _ = t.poll(r) // a failed request has no response to check
	p.Offset = valid
}

// maxPollBackoff is the longest random pause of a consumer after an empty fetch.
const maxPollBackoff = 4 * time.Millisecond

// seekRandomly occasionally moves the cursor back to reread records, or forward to the highest known high watermark.
func (x *readCursor) seekRandomly(d *sim.Draws, a ActorPlan) {
	switch {
	case d.Chance(a.Back) && x.position.Offset > x.log.start:
		x.sought = true
		x.position.Offset = x.log.start + d.Below(x.position.Offset-x.log.start+1)
	case d.Chance(a.Jump):
		x.seekToEnd()
	}
}

// seekToEnd advances the cursor to the highest high watermark that any client has seen.
func (x *readCursor) seekToEnd() {
	if x.log.high > x.position.Offset {
		x.sought = true
		x.position.Offset = x.log.high
	}
}

// reader is a fetcher and the partitions that it reads.
type reader struct {
	clientID int
	client   *client.Client
	fetcher  *client.Fetcher
	cursors  []readCursor
}

type readCursor struct {
	position *client.Position
	log      *partitionLog
	sought   bool // the consumer has repositioned since it last received records
	// committed is the last offset that a group member committed for the partition.
	committed int64
}

// readAll adds a cursor, at the log start, for each partition of logs that has none yet.
func (r *reader) readAll(logs []*partitionLog) {
	for _, l := range logs {
		if slices.ContainsFunc(r.cursors, func(x readCursor) bool { return x.log == l }) {
			continue
		}
		p := &client.Position{Topic: l.topic.plan.Name, Partition: l.index, Offset: l.start}
		r.cursors = append(r.cursors, readCursor{position: p, log: l, sought: true})
		r.fetcher.Add(p)
	}
}

// poll fetches once, passes the response to the oracle, and returns the number of records.
func (t *trial) poll(r *reader) (int, error) {
	// Take the bounds before the request: the response need not reflect what other clients see meanwhile.
	before, boots := make([]offsetBounds, len(r.cursors)), t.boots()
	served := make([]map[string]offsetBounds, len(r.cursors))
	for i, x := range r.cursors {
		before[i], served[i] = t.oracle.bounds(x.log), maps.Clone(x.log.served)
	}
	got, err := r.fetcher.Poll()
	if err != nil {
		t.host.Clock.Sleep(5 * time.Millisecond)
		return 0, err
	}
	n := 0
	for _, delivery := range got {
		i := slices.IndexFunc(r.cursors, func(x readCursor) bool { return x.position == delivery.Position })
		x := &r.cursors[i]
		l, p, b := x.log, delivery.Position, before[i]
		switch code := delivery.Code; {
		case delivery.From == staleOffset && code == wire.ErrNone:
			t.violate(checks.D5Stale, "%v: fetch at %d from %s: got the high watermark %d, want an error",
				l, delivery.From, r.fetcher.Asked, p.High)
		case delivery.From == staleOffset && code == wire.ErrOffsetOutOfRange:
			t.world.Reach("(load) a stale position is out of range")
		case code == wire.ErrNone:
			t.oracle.observeWatermarks(l, b, p.High, p.Start, false, "fetch")
			if process, ok := t.processName(r.fetcher.Asked, boots); ok {
				t.oracle.checkMonotonic(l, process, served[i][process], p.High, p.Start)
			}
			t.oracle.read(l, delivery)
			if len(t.brokers) == 1 {
				t.oracle.recordEnd(l, r.clientID, b.called, p.High)
			}
			t.oracle.recordFetch(l, r.clientID, b.called, delivery, x.sought)
			x.sought = x.sought && len(delivery.Records) == 0
			n += len(delivery.Records)
		case code == wire.ErrOffsetOutOfRange:
			// A lagging broker must return OFFSET_NOT_AVAILABLE for a valid offset. OFFSET_OUT_OF_RANGE would make a
			// consumer reset its position.
			if p.Offset <= b.high && !t.oracle.mayBeDeleted(l, p.Offset) {
				t.violate(checks.D5Range, "%v: fetch at %d is out of range for %s, the log has %d to %d",
					l, p.Offset, r.fetcher.Asked, b.start, b.high)
			}
			if delivery.Near {
				continue // a follower responded; the next fetch asks the leader
			}
			t.resetOutOfRange(r.client, l, p)
			x.sought = true
		case code.Retriable():
			if err := r.client.Refresh(p.Topic); err != nil {
				t.host.Clock.Sleep(5 * time.Millisecond)
			}
		default:
			t.violate(checks.D18, "%v: fetch at %d: %w", l, p.Offset, code)
		}
	}
	return n, nil
}

// boots returns how many times each broker has been started.
func (t *trial) boots() []int {
	boots := make([]int, len(t.brokers))
	for i, b := range t.brokers {
		boots[i] = b.node.Boots()
	}
	return boots
}

// processName returns a name such as "n1#3" for the broker process at addr. boots is the result of trial.boots before
// the request. It returns false if the broker has restarted since, because either process may have responded.
func (t *trial) processName(addr string, boots []int) (string, bool) {
	for i, b := range t.brokers {
		if b.node.Name()+":9092" == addr && i < len(boots) {
			return fmt.Sprintf("%s#%d", b.node.Name(), boots[i]), b.node.Boots() == boots[i]
		}
	}
	return "", false
}

// resetOutOfRange handles OFFSET_OUT_OF_RANGE, which is correct only if log start > p.Offset, by moving p to the log
// start. A deposed leader may report a stale log start, so in a cluster that has not healed it asks several times
// before it fails the run.
func (t *trial) resetOutOfRange(c *client.Client, l *partitionLog, p *client.Position) {
	for n := 0; ; n++ {
		b := t.oracle.bounds(l)
		start, _, err := c.ListOffset(p.Topic, p.Partition, client.Earliest)
		if err != nil {
			return
		}
		t.oracle.observeWatermarks(l, b, -1, start, false, "ListOffsets(earliest)")
		if start > p.Offset {
			p.Offset = start
			return
		}
		if n == 10 || len(t.brokers) == 1 || t.healed {
			t.violate(checks.D5Range, "%v: fetch at %d is out of range, and the log starts at %d", l, p.Offset, start)
			return
		}
		t.host.Clock.Sleep(time.Second)
		if err := c.Refresh(p.Topic); err != nil {
			return
		}
	}
}

// explainedByFaults reports whether err is nil, a transport error or a retriable Kafka error.
func explainedByFaults(err error) bool {
	var code wire.ErrorCode
	return err == nil || !errors.As(err, &code) || code.Retriable()
}
