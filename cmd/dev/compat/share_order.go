//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	orderedKeys, orderedPartitions = 60, 3
	// orderedBatch is the number of jobs that are produced at once. Most keys occur in a batch more than once.
	orderedBatch      = 90
	orderedLetters    = "dlq.ordered"
	workersPerLibrary = 2
)

// orderedLibrary is a client library whose workers take part in the ordered queue.
type orderedLibrary struct {
	name  string
	start startShareClient
}

// installOrderedQueue prepares the scenario in which workers of three libraries share one group that keeps the order of each key.
func installOrderedQueue(ctx context.Context) (runner, error) {
	java, err := javaShares(ctx)
	if err != nil {
		return nil, err
	}
	librdkafka, err := librdkafkaShares(ctx)
	if err != nil {
		return nil, err
	}
	libraries := []orderedLibrary{{"Java", java}, {"librdkafka", librdkafka}, {"franz-go", startFranz}}
	return func(ctx context.Context, p *place, r *report) {
		r.is("Java 4.4.0, librdkafka, franz-go")
		at := &place{name: threeNodes, factor: 3, areas: p.areas, binary: p.binary}
		r.check(ctx, at, shareArea, "order by key through kills", func(ctx context.Context) (string, error) {
			return "six workers of three libraries, compressed batches, released and rejected jobs, each broker killed once: " +
					"no job begins before the one before it with its key has ended",
				onOwnCluster(ctx, at, func(admin *cluster) error { return runOrderedQueue(ctx, at, admin, libraries) })
		})
	}, nil
}

// orderedJob is a job with what the workers have done with it. Times are values of orderedRun.clock; 0 is never.
type orderedJob struct {
	key int
	at  position
	// began is its first delivery. ended is when the worker of its last delivery, which had count, decided to accept or reject it.
	began, ended int
	count        int
}

// orderedRun is the state of the scenario.
type orderedRun struct {
	queue *shareQueue

	mu    sync.Mutex
	clock int
	// jobs are in the order in which they were produced. The value of each begins with its index.
	jobs []*orderedJob
	// ended counts the decisions to accept or reject, by library.
	ended map[string]int
}

// onOwnCluster starts three brokers for a place, and calls run with a client of shareAdmin.
func onOwnCluster(ctx context.Context, p *place, run func(admin *cluster) error) error {
	dir, err := os.MkdirTemp("", "compat-ordered-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if p.cluster, err = makeCluster(ctx, p.binary, dir, 3, nil); err != nil {
		return err
	}
	defer p.cluster.Kill()
	if err := startWithHTTP(ctx, p, nil); err != nil {
		return err
	}
	admin, err := shareAdmin(p)
	if err != nil {
		return err
	}
	defer admin.Close()
	return run(admin)
}

func runOrderedQueue(ctx context.Context, p *place, admin *cluster, libraries []orderedLibrary) error {
	o := &orderedRun{queue: newShareQueue(p, nil, admin, "ordered"), ended: map[string]int{}}
	if err := createTopic(ctx, admin, orderedLetters, 1, p.factor, map[string]string{"errors.deadletterqueue.group.enable": "true"}); err != nil {
		return err
	}
	// Records in flight at a kill come again when their locks end.
	err := o.queue.create(ctx, orderedPartitions, 0, "millrace.share.order=key", "millrace.share.backoff.ms=20", "millrace.share.backoff.max.ms=100",
		"share.record.lock.duration.ms=4000", "share.delivery.count.limit=10", "errors.deadletterqueue.topic.name="+orderedLetters)
	if err != nil {
		return err
	}
	return steps(func() error { return o.run(ctx, libraries) }, o.checkOrder)
}

// run has the workers finish the jobs that are produced while the brokers are killed.
func (o *orderedRun) run(ctx context.Context, libraries []orderedLibrary) error {
	ctx, workers := newShareWorkers(ctx)
	defer workers.stop()
	for _, l := range libraries {
		client, err := l.start(ctx, o.queue.p, l.name)
		if err != nil {
			return err
		}
		workers.clients = append(workers.clients, client)
		workers.start(l.name, workersPerLibrary, func() error { return o.work(ctx, l.name, client) })
	}
	if err := o.produceThroughKills(ctx, libraries); err != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	err := until(ctx, "the group has finished all jobs", func() (bool, error) {
		err := o.queue.finished(ctx)
		return err == nil, err
	})
	return errors.Join(err, context.Cause(ctx))
}

// produceThroughKills kills each broker while jobs wait, and requires every library to work before and after that.
func (o *orderedRun) produceThroughKills(ctx context.Context, libraries []orderedLibrary) error {
	var producers []*kgo.Client
	for _, codec := range compressions[1:] {
		c, err := kgo.NewClient(kgo.SeedBrokers(o.queue.p.at...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(codec), kgo.MetadataMinAge(100*time.Millisecond))
		if err != nil {
			return err
		}
		defer c.Close()
		producers = append(producers, c)
	}
	produce := func() (err error) {
		for _, c := range producers {
			err = errors.Join(err, o.produce(ctx, c))
		}
		return err
	}
	for _, b := range o.queue.p.cluster.Nodes {
		err := steps(func() error { return o.awaitLibraries(ctx, libraries, producers[0]) }, produce, b.Kill, produce,
			func() error { return b.Start(ctx) }, func() error { return b.WaitReady(ctx) })
		if err != nil {
			return err
		}
	}
	return o.awaitLibraries(ctx, libraries, producers[0])
}

// awaitLibraries produces jobs until each library has ended one more.
func (o *orderedRun) awaitLibraries(ctx context.Context, libraries []orderedLibrary, producer *kgo.Client) error {
	o.mu.Lock()
	clear(o.ended)
	o.mu.Unlock()
	return until(ctx, "every library ends a job", func() (bool, error) {
		o.mu.Lock()
		ended, all := fmt.Sprint(o.ended), len(o.ended) == len(libraries)
		o.mu.Unlock()
		if all {
			return true, nil
		}
		time.Sleep(time.Second)
		return false, errors.Join(o.produce(ctx, producer), fmt.Errorf("jobs ended: %s", ended))
	})
}

// produce adds jobs with random keys.
func (o *orderedRun) produce(ctx context.Context, c *kgo.Client) error {
	var records []*kgo.Record
	o.mu.Lock()
	for range orderedBatch {
		key := rand.IntN(orderedKeys)
		records = append(records, &kgo.Record{
			Topic: o.queue.topic, Partition: int32(key % orderedPartitions), Key: fmt.Append(nil, "key-", key),
			Value: fmt.Append(nil, len(o.jobs), "-", strings.Repeat("compressible", 10)),
		})
		o.jobs = append(o.jobs, &orderedJob{key: key})
	}
	o.mu.Unlock()
	return c.ProduceSync(ctx, records...).FirstErr()
}

// work is one worker with the defaults of its library. It returns only with an error.
func (o *orderedRun) work(ctx context.Context, library string, client shareClient) error {
	m, err := client.join(ctx, memberOptions{group: o.queue.group, topic: o.queue.topic})
	if err != nil {
		return err
	}
	defer m.close(ctx) //nolint:errcheck // the run has ended
	for ctx.Err() == nil {
		got, err := m.poll(ctx)
		if err != nil {
			return err
		}
		jobs, err := o.begin(got)
		if err != nil {
			return err
		}
		acks := map[position]ackType{}
		for i, d := range got {
			time.Sleep(rand.N(10 * time.Millisecond))
			acks[d.position] = o.end(library, jobs[i], d)
		}
		if len(acks) > 0 {
			_ = m.commit(ctx, acks) // a kill fails some, and those jobs come again
		}
	}
	return ctx.Err()
}

// begin notes the deliveries of a poll, and returns their jobs.
func (o *orderedRun) begin(got []delivery) (jobs []*orderedJob, _ error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.clock++
	for _, d := range got {
		var n int
		if _, err := fmt.Sscanf(d.value, "%d-", &n); err != nil || n >= len(o.jobs) {
			return nil, fmt.Errorf("%+v was never produced", d)
		}
		j := o.jobs[n]
		if j.began == 0 {
			j.began, j.at = o.clock, d.position
		}
		if d.count > j.count {
			j.count, j.ended = d.count, 0
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// end decides on a delivery. One job in seven fails twice, and one in 23 is rejected.
func (o *orderedRun) end(library string, j *orderedJob, d delivery) ackType {
	if d.offset%7 == 0 && d.count <= 2 {
		return release
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.clock++
	o.ended[library]++
	if d.count == j.count {
		j.ended = o.clock
	}
	if d.offset%23 == 0 {
		return reject
	}
	return accept
}

// checkOrder compares each job with the one before it of its key. Only the last delivery of that can have finished it: a worker
// whose lock has expired may still report an earlier one at any time.
func (o *orderedRun) checkOrder() error {
	previous := map[int]*orderedJob{}
	for n, j := range o.jobs {
		before := previous[j.key]
		switch {
		case j.ended == 0:
			return fmt.Errorf("job %d, %+v, was finished without an accept or a reject of its last delivery", n, *j)
		case before != nil && j.began < before.ended:
			return fmt.Errorf("job %d, %+v, began before the one before it had ended: %+v", n, *j, *before)
		}
		previous[j.key] = j
	}
	fmt.Printf("ordered queue: %d jobs of %d keys kept their order\n", len(o.jobs), len(previous))
	return nil
}
