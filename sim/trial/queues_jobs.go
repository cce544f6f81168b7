package trial

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// jobFate is what members do with a job.
type jobFate int

const (
	fateAccepted jobFate = iota
	fateSlow             // accepted after a third of the lock duration
	fateFails            // released on the first job.times deliveries
	fatePoison           // always released
	fateRejected
	fateKills   // the first job.times deliveries crash the member
	fateLate    // the first job.times deliveries are accepted after the lock has expired
	fateIgnored // never acknowledged
	fateRenewed // accepted after several lock renewals
	fatePinned  // renewed for as long as queueWorkload.pinned is set
)

// job is a record of the jobs topic. Its only header has its index in queueWorkload.jobs.
type job struct {
	client.Record
	fate jobFate
	// times is how many deliveries fateFails, fateKills and fateLate affect. fateRenewed renews times+1 times.
	times int16
	sent  host.Instant
}

// findJob returns the job that a record equals, or nil.
func (w *queueWorkload) findJob(r *client.Fetched) *job {
	i, err := strconv.Atoi(header(r, "job"))
	if err != nil || i < 0 || i >= len(w.jobs) || !bytes.Equal(w.jobs[i].Key, r.Key) || !bytes.Equal(w.jobs[i].Value, r.Value) {
		return nil
	}
	return w.jobs[i]
}

// newKey returns a key that no job has yet.
func (w *queueWorkload) newKey() []byte { return []byte(strconv.Itoa(len(w.jobs))) }

// drawKey returns a new key, or in a plan with shared keys one of those or none.
func (w *queueWorkload) drawKey(d *sim.Draws) []byte {
	if w.plan.Keys == 0 {
		return w.newKey()
	}
	if d.Chance(0.1) {
		return nil
	}
	return fmt.Append(nil, "key-", d.Below(w.plan.Keys))
}

// addJob appends a new job to a batch.
func (w *queueWorkload) addJob(b *client.Batch, key []byte, fate jobFate, times int16, delay time.Duration) {
	clock, n := w.t.host.Clock, len(w.jobs)
	j := &job{fate: fate, times: times, sent: clock.Now(),
		Key:       key,
		Value:     recordValue(recordID{count: uint32(n)}, int64(10+n%40)),
		Timestamp: clock.Wall().Add(delay).UnixMilli(),
		Headers:   []batch.RecordHeader{{Key: []byte("job"), Value: fmt.Append(nil, n)}}}
	w.jobs, b.Records = append(w.jobs, j), append(b.Records, j.Record)
}

// drawBatch returns a batch of jobs with random fates.
func (w *queueWorkload) drawBatch(d *sim.Draws) *client.Batch {
	x := w.plan
	b := &client.Batch{Topic: jobsTopic, Partition: int32(d.Below(int64(x.Partitions))), Codec: batch.Codec(x.Codec)}
	for range d.Between(1, x.Batch) {
		fate, delay := fateAccepted, time.Duration(0)
		if d.Chance(x.Trouble) {
			fate = sim.Pick(d, fateSlow, fateSlow, fateFails, fateFails, fateFails, fatePoison, fatePoison, fateRejected,
				fateRejected, fateKills, fateLate, fateIgnored, fateRenewed, fateRenewed)
		}
		if x.Delay > 0 && d.Chance(0.4) {
			delay = time.Duration(d.Below(int64(x.Delay)))
		}
		w.addJob(b, w.drawKey(d), fate, int16(d.Between(1, 3)), delay)
	}
	return b
}

func (w *queueWorkload) producerOptions() client.ProducerOptions {
	return client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 10 * time.Second, Done: func(b *client.Batch) {
		if b.Outcome == client.Acked && b.Offset >= 0 {
			w.ends[b.Partition] = max(w.ends[b.Partition], b.Offset+int64(len(b.Records)))
			w.keys[b.Partition].add(b)
			w.reached["jobs produced"] += len(b.Records)
		}
	}}
}

// produce is the task that produces the jobs, paced to last as long as the load. In a plan with transactions, half of
// the batches are transactional.
func (w *queueWorkload) produce() {
	t := w.t
	c, d := t.newClient("job-producer", ActorPlan{}), t.world.Draws("actor/job-producer")
	defer c.Close()
	transacting := t.newClient("job-transactor", ActorPlan{})
	defer transacting.Close()
	producer := client.NewProducer(c, w.producerOptions())
	var transactor *client.Transactor
	for !t.stop && int64(len(w.jobs)) < w.plan.Jobs {
		t.pause(d, ActorPlan{Pause: 20 * time.Millisecond})
		switch {
		case !w.ready || int64(len(w.jobs)-5)*int64(t.plan.Target) > w.plan.Jobs*int64(t.oracle.acked):
		case t.plan.Transactions != nil && d.Chance(0.5):
			transactor = w.transact(transacting, transactor, d)
		default:
			producer.Send(w.drawBatch(d))
			for producer.Pump() {
			}
		}
	}
}

func (w *queueWorkload) newTransactor(c *client.Client) *client.Transactor {
	return client.NewTransactor(c, client.TransactorOptions{
		ID:       "job-transactor",
		Library:  client.JavaSecond,
		Timeout:  3 * time.Second,
		Patience: 3 * time.Second,
		Producer: w.producerOptions(),
	})
}

// transact commits or aborts one batch. It returns the transactional producer to use next, or nil after an error.
func (w *queueWorkload) transact(c *client.Client, x *client.Transactor, d *sim.Draws) *client.Transactor {
	if x == nil {
		x = w.newTransactor(c)
		if x.Init() != nil {
			return nil
		}
	}
	x.Begin()
	if x.Send(w.drawBatch(d)) != nil || x.Flush() != nil {
		x.Abandon()
		return nil
	}
	w.t.host.Clock.Sleep(time.Duration(d.Skewed(1, 300)) * time.Millisecond)
	commit := d.Chance(0.5)
	if x.End(commit) != nil {
		return nil
	}
	w.reached[map[bool]string{true: "transactions committed", false: "transactions aborted"}[commit]]++
	return x
}
