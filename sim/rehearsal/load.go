package rehearsal

import (
	"time"

	"millrace/internal/base/tasks"
)

// fill writes Plan.Stored bytes to an empty topic, as fast as the cluster accepts them.
func (r *run) fill(t *topic) error {
	records, partitions := r.plan.Stored/r.plan.Record, int64(len(t.ends))
	return r.eachPartition(t, func(partition int32) error {
		p, err := r.newProducer(t, partition)
		if err != nil {
			return err
		}
		defer p.client.Close()
		share := (records + int64(partition)) / partitions // the shares add up to records
		for t.ends[partition] < share {
			if _, err := p.write(min(share-t.ends[partition], maxBatchBytes/r.plan.Record)); err != nil {
				return err
			}
		}
		return nil
	})
}

// startLoad starts the steady producers and consumers. The producers end when all batches that were due before the end
// of the measurement are acknowledged. The consumers end with the world.
func (r *run) startLoad() (producers *tasks.Group) {
	t, began := r.topics[0], r.world.Now()
	step := time.Duration(r.plan.BatchBytes() * int64(time.Second) / r.plan.Rate)
	check := func(err error) {
		if err != nil {
			r.world.Fail(err)
		}
	}
	producers = tasks.NewGroup(r.host)
	for i, end := range t.ends {
		first, interval := began+time.Duration(i)*step, time.Duration(len(t.ends))*step
		producers.Go("producer", func() { check(r.produceSteadily(t, int32(i), first, interval)) })
		for range r.plan.Consumers {
			r.host.Tasks.Go("consumer", func() { check(r.read(t, int32(i), end, forever)) })
		}
	}
	producers.Stop()
	return producers
}

// produceSteadily writes one batch for each interval from the time due on. Like Kafka's clients, it merges the batches
// that became due while it waited for a response.
func (r *run) produceSteadily(t *topic, partition int32, due, interval time.Duration) error {
	p, err := r.newProducer(t, partition)
	if err != nil {
		return err
	}
	var failoverEnd time.Duration
	for due < r.meter.end {
		if early := due - r.world.Now(); early > 0 {
			r.host.Clock.Sleep(min(early, time.Second)) // the measurement may end meanwhile
			continue
		}
		sent := r.world.Now()
		batches := min(1+int64((sent-due)/interval), maxBatchBytes/r.plan.BatchBytes())
		failover, err := p.write(batches * r.plan.batchRecords())
		if err != nil {
			return err
		}
		now := r.world.Now()
		if failover {
			failoverEnd = now
		}
		for range batches {
			r.meter.acknowledged(acknowledgement{
				due: due, sent: sent, at: now, bytes: r.plan.BatchBytes(),
				failover: failover, dueInFailover: due < failoverEnd,
			})
			due += interval
		}
	}
	return nil
}
