package rehearsal

import (
	"cmp"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/testkit/buckettest"
	"millrace/node"
	"millrace/node/host"
	"millrace/partition"
	"millrace/sim"
	"millrace/sim/client"
)

// The workloads that run beside the steady load of a sealCase.
const (
	withCompaction   = "compaction"
	withTransactions = "transactions"
	withQueues       = "queues"
	withTiering      = "tiering"
	withGreed        = "greed"
)

// stoppedClock shows a limit whatever its deadline.
type stoppedClock struct{ host.Clock }

func (stoppedClock) Now() host.Instant { return 0 }

func configureWorkload(with string) func(*node.Config) {
	bucket := &buckettest.Memory{}
	return func(c *node.Config) {
		c.Properties["offsets.topic.num.partitions"] = "2"
		c.Properties["transaction.state.log.num.partitions"] = "2"
		if with == withTiering {
			c.Bucket = bucket
			c.Properties["remote.storage.url"] = "s3://simulated"
			c.Properties["remote.log.manager.task.interval.ms"] = "100"
			c.Properties["remote.upload.max.wait.ms"] = "200"
		}
	}
}

// startWorkload returns a function that waits for the workload, and checks that it has had an effect.
func (w *sealWatch) startWorkload(with string) (finish func() error, err error) {
	load := w.topics[0]
	switch with {
	case withCompaction:
		load.compacting = true
		err = cmp.Or(w.admin.AlterTopic(load.name, "cleanup.policy", new("compact")),
			w.admin.AlterTopic(load.name, "segment.bytes", new("4200000")))
		return func() error { return some("compaction", w.meter.lastCompaction > 0) }, err
	case withTiering:
		return func() error {
			t, _ := node.Newest(w.brokers[0].running).Topic(load.name)
			list := node.RemoteList(w.brokers[t.Partitions[0].Replicas[0]-1].running, partition.ID{Topic: t.ID})
			return some("uploads", list.End() > 0)
		}, w.admin.AlterTopic(load.name, "remote.storage.enable", new("true"))
	case withTransactions:
		return w.startTransactions()
	case withQueues:
		return w.startQueue()
	case withGreed:
		return w.startGreedyProducer()
	}
	return func() error { return nil }, nil
}

func some(what string, happened bool) error {
	if !happened {
		return fmt.Errorf("got no %s, want some", what)
	}
	return nil
}

// repeat calls step from the first reassignment to the end of the measurement, and returns a function that waits.
func (w *sealWatch) repeat(step func() error, check func() error) func() error {
	g := tasks.NewGroup(w.host)
	g.Go("workload", func() {
		for w.world.Now() < w.meter.end {
			if len(w.seen) == 0 {
				w.host.Clock.Sleep(time.Millisecond)
			} else if err := step(); err != nil {
				w.world.Fail(err)
				return
			}
		}
	})
	g.Stop()
	return func() error {
		g.Wait()
		return check()
	}
}

func (w *sealWatch) startTransactions() (func() error, error) {
	const name, partitions = "transactional", 4
	x := client.NewTransactor(w.newClient(name), client.TransactorOptions{
		ID: name, Library: client.JavaSecond, Timeout: time.Minute, Patience: time.Minute,
		Producer: client.ProducerOptions{Delivery: time.Minute, Done: func(*client.Batch) {}},
	})
	if err := cmp.Or(w.admin.CreateTopic(name, partitions), x.Init()); err != nil {
		return nil, err
	}
	ended := 0
	return w.repeat(func() error {
		x.Begin()
		for p := range int32(partitions) {
			records := []client.Record{{Key: []byte("k"), Timestamp: w.host.Clock.Wall().UnixMilli()}}
			if err := x.Send(&client.Batch{Topic: name, Partition: p, Records: records}); err != nil {
				return err
			}
		}
		if err := x.Flush(); err != nil {
			return err
		}
		ended++
		return x.End(ended%3 > 0)
	}, func() error { return some("transactions", ended > 0) }), nil
}

// startQueue consumes the load in a share group. It releases every second record, which fragments the state.
func (w *sealWatch) startQueue() (func() error, error) {
	var acks []client.ShareAck
	delivered, ignore := 0, func(*client.ShareSession) {}
	consumer := client.NewShareConsumer(w.newClient("worker"), client.ShareOptions{
		Group: "workers", Topic: w.topics[0].name, ID: "worker", Library: client.ShareJava,
		MaxRecords: 500, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 10 * time.Millisecond, Opened: ignore, Ended: ignore,
		Exchanged: func(x *client.ShareExchange) {
			for _, a := range x.Acquired {
				delivered++
				outcome := []client.AckType{client.AckAccept, client.AckRelease}[a.Offset%2]
				acks = append(acks, client.ShareAck{Addr: x.Session.Addr, Partition: a.Partition, Offset: a.Offset, Type: outcome})
			}
		},
	})
	fetch := func() bool {
		sent := acks
		acks = nil
		_ = consumer.Heartbeat() // the next one is a retry
		_, fetched := consumer.Fetch(sent)
		return fetched
	}
	w.await("the assignment of the worker", fetch)
	return w.repeat(func() error {
		fetch()
		w.host.Clock.Sleep(time.Millisecond)
		return nil
	}, func() error { return some("deliveries", delivered > 0) }), nil
}

func (w *sealWatch) startGreedyProducer() (func() error, error) {
	t := newTopic("greedy", 1, w.plan.Record)
	if err := w.createTopic(t); err != nil {
		return nil, err
	}
	p, err := w.newProducer(t, 0)
	if err != nil {
		return nil, err
	}
	for range 50 { // an empty partition would be reassigned before its producer gets ahead
		if _, err := p.write(1); err != nil {
			return nil, err
		}
	}
	var longest time.Duration
	return w.repeat(func() error {
		began := w.world.Now()
		_, err := p.write(1)
		longest = max(longest, w.world.Now()-began)
		return err
	}, func() error {
		if longest > 3*time.Second {
			return fmt.Errorf("got a write that took %v, want the producer slowed but not stopped", longest)
		}
		return w.readAll(t)
	}), w.brokers[2].machine.SetHardware(sim.Hardware{Bandwidth: 8 << 20})
}
