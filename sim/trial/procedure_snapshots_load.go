package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const returnTopic = "orders"

// returnLoad is the producers of a staggeredReturn. None of them is restarted for the return.
type returnLoad struct {
	t          *trial
	site       *site
	partitions int32
	running    int
	// returned is set once the disks are restored. acked has the batches that were acknowledged since.
	returned, stop bool
	acked          []*client.Batch
}

// client returns a client that tolerates a cluster which goes back in time, and so contradicts its earlier responses.
func (l *returnLoad) client(name string) *client.Client {
	return client.New(l.t.host, client.Options{
		Name: l.site.name + name, Brokers: l.site.addresses(), Timeout: 2 * time.Second, Coders: l.t.coders,
		Violated: func(err error) {
			l.t.world.Note("snapshots: %s: %v", name, err)
			if !l.mayContradict() {
				l.t.violate(checks.H3, "snapshots: %s, before the return: %w", name, err)
			}
		},
	})
}

// mayContradict reports whether a response may contradict earlier ones.
func (l *returnLoad) mayContradict() bool {
	return l.t.exempt(checks.ExemptClientAcrossReturn, l.returned)
}

// startSteady starts a producer for each partition.
func (l *returnLoad) startSteady(idempotent bool) {
	for p := range l.partitions {
		l.start(fmt.Sprint("steady", p), p, idempotent, -1)
	}
}

// startLate starts idempotent producers whose ids no snapshot has. They write so little before the return that a new producer
// with the same id would repeat their sequence numbers.
func (l *returnLoad) startLate() {
	for i := range 2 {
		l.start(fmt.Sprint("late", i), 0, true, 1+i)
	}
}

// markReturn begins to record acknowledgements, and starts new idempotent producers.
func (l *returnLoad) markReturn() {
	l.returned = true
	for i := range 2 {
		l.start(fmt.Sprint("new", i), 0, true, 0)
	}
}

// start runs a producer. Unless early is negative, it waits for the return after that many records.
func (l *returnLoad) start(name string, partition int32, idempotent bool, early int) {
	l.running++
	l.t.host.Tasks.Go("producer "+name, func() {
		c, d, clock := l.client(name), l.t.world.Draws("snapshots/"+name), l.t.host.Clock
		producer := client.NewProducer(c, client.ProducerOptions{Idempotent: idempotent, Acks: -1, Delivery: 10 * time.Second})
		for n := 0; !l.stop; clock.Sleep(time.Duration(d.Between(20, 200)) * time.Millisecond) {
			if n == early && !l.returned {
				continue
			}
			record := client.Record{Value: fmt.Append(nil, name, "/", n), Timestamp: clock.Wall().UnixMilli()}
			b := &client.Batch{Topic: returnTopic, Partition: partition, Records: []client.Record{record}}
			producer.Send(b)
			for producer.Pump() {
			}
			l.mayContradict() // counts the responses without a violation, too
			if b.Outcome == client.Acked && l.returned {
				l.acked = append(l.acked, b)
			}
			n++
		}
		c.Close()
		l.running--
	})
}

// finish stops the producers once the cluster has acknowledged records since the return.
func (l *returnLoad) finish() bool {
	return l.t.eventually(checks.H3, "snapshots: writing after the return", func() error {
		l.stop = len(l.acked) > 0
		return differs("running producers", l.running, 0)
	})
}

// checkStored checks that every record that was acknowledged after the return can be read (H2).
func (l *returnLoad) checkStored(c *client.Client) bool {
	logs := make([]contents, l.partitions)
	for p := range l.partitions {
		if !l.t.eventually(checks.H3, "snapshots: reading after the return", func() (err error) {
			logs[p], err = readContents(c, client.TopicPartition{Topic: returnTopic, Partition: p})
			return err
		}) {
			return false
		}
	}
	return all(l.acked, func(b *client.Batch) bool {
		value := string(b.Records[0].Value)
		stored := slices.ContainsFunc(logs[b.Partition].all, func(r client.Fetched) bool { return string(r.Value) == value })
		if !stored {
			l.t.violate(checks.H2, "snapshots: %s-%d lacks the record %s, which was acknowledged at offset %d after the return",
				returnTopic, b.Partition, value, b.Offset)
		}
		return stored
	})
}

// batchMark identifies a stored batch.
type batchMark struct {
	Offset int64
	Epoch  int32
	CRC    uint32
}

// readReplica lists the batches that one broker has of a partition, leader or not. With an error it returns those before it.
func readReplica(c *client.Client, addr string, partition int32) (marks []batchMark, err error) {
	for offset, end := int64(0), int64(1); offset < end && err == nil; {
		from := wire.NewFetchRequestPartition()
		from.Partition, from.FetchOffset, from.PartitionMaxBytes = partition, offset, 1<<20
		q := wire.NewFetchRequest()
		q.Topics = []wire.FetchRequestTopic{{
			Topic: returnTopic, TopicId: c.Topic(returnTopic).ID, Partitions: []wire.FetchRequestPartition{from},
		}}
		err = request(c, addr, q, func(a *wire.FetchResponse) error {
			p := &a.Responses[0].Partitions[0]
			end = p.HighWatermark
			for records := p.Records.Bytes(); len(records) > 0; {
				h, err := batch.Parse(records)
				if err != nil {
					return err
				}
				marks, offset = append(marks, batchMark{h.BaseOffset, h.LeaderEpoch, h.CRC}), h.LastOffset()+1
				records = records[min(h.Size(), len(records)):]
			}
			return p.ErrorCode.Err()
		})
	}
	return marks, err
}
