package rehearsal

import (
	"fmt"
	"math"
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
)

// forever is the last offset of a consumer that follows the end of a partition.
const forever = math.MaxInt64

// readAll reads and checks all records of a topic that are acknowledged by now, as fast as the cluster serves them.
func (r *run) readAll(t *topic) error {
	return r.eachPartition(t, func(partition int32) error { return r.read(t, partition, 0, t.ends[partition]) })
}

// read fetches and checks the records of a partition from one offset up to another.
func (r *run) read(t *topic, partition int32, from, to int64) error {
	c := r.newClient("consumer")
	defer c.Close()
	fetcher := client.NewFetcher(c, client.FetchOptions{
		MaxWait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 20,
	})
	position := &client.Position{Topic: t.name, Partition: partition, Offset: from, Gaps: t.compacting}
	fetcher.Add(position)
	for position.Offset < to {
		var got client.Delivery
		err := r.retry(c, t, partition, func(string) error {
			deliveries, err := fetcher.Poll()
			if len(deliveries) == 0 {
				return err
			}
			got = deliveries[0]
			return got.Code.Err()
		})
		if t.retained > 0 && client.IsCode(err, wire.ErrOffsetOutOfRange) {
			err = r.skipDeleted(c, t, position)
		}
		if err != nil {
			return err
		}
		if err := t.check(partition, got); err != nil {
			return err
		}
		served := got.Position != nil && got.Code == wire.ErrNone
		if served && to != forever && position.High < to {
			return fmt.Errorf("%s-%d ends at offset %d, but records up to %d were acknowledged",
				t.name, partition, position.High, to)
		}
	}
	return nil
}

// skipDeleted advances a position to the start of the log, after checking that retention may have deleted that much.
func (r *run) skipDeleted(c *client.Client, t *topic, p *client.Position) error {
	var start, end int64
	err := r.retry(c, t, p.Partition, func(string) (err error) {
		if start, _, err = c.ListOffset(t.name, p.Partition, client.Earliest); err != nil {
			return err
		}
		end, _, err = c.ListOffset(t.name, p.Partition, client.Latest)
		return err
	})
	if err != nil {
		return err
	}
	if start <= p.Offset || end-start < t.retained {
		return fmt.Errorf("%s-%d: retention does not explain that offset %d is outside the log, %d to %d",
			t.name, p.Partition, p.Offset, start, end)
	}
	p.Offset = start
	return nil
}
