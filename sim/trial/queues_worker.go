package trial

import (
	"strconv"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// queueWorker is a member that takes time for the jobs of a workLoad.
type queueWorker struct {
	r        *workRun
	name     string
	consumer *client.ShareConsumer
	// held are the jobs of the last fetch, and acks what the next one acknowledges.
	held []*workJob
	acks []client.ShareAck
	// acquired has the job at each partition and offset. It is read by key only.
	acquired map[[2]int64]*workJob
	// idleSince is when the last job ended. overloaded is set once a fetch has outlasted its lock.
	idleSince  host.Instant
	overloaded bool
}

func (r *workRun) newWorker(name string) *queueWorker {
	m := &queueWorker{r: r, name: name, acquired: map[[2]int64]*workJob{}}
	library, wait := client.ShareLibrdkafka, workWait
	if r.parallel { // the simulated client waits for all responses, so a long wait would delay its jobs
		library, wait = client.ShareJava, 300*time.Millisecond
	}
	c := r.w.t.newClient(name, ActorPlan{Timeout: wait + requestTimeout})
	m.consumer = client.NewShareConsumer(c, client.ShareOptions{
		Group: workName, Topic: workName, ID: name, Library: library, InTurn: !r.parallel, Stubborn: true,
		MaxRecords: 500, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: wait,
		Opened:    func(*client.ShareSession) {},
		Ended:     func(*client.ShareSession) { r.disturbed = true },
		Exchanged: m.exchanged,
	})
	return m
}

func (m *queueWorker) run() {
	r, clock := m.r, m.r.w.t.host.Clock
	for fetches := 0; !r.done; {
		_ = m.consumer.Heartbeat() // the next poll repeats it
		acks := m.acks
		m.acks = nil
		later, fetched := m.consumer.Fetch(acks)
		m.acks = append(m.acks, later...)
		if !fetched {
			clock.Sleep(50 * time.Millisecond)
			continue
		}
		fetches++
		if fetches == r.partitions {
			r.settled++
		}
		if len(m.held) > 0 {
			m.work()
		} else {
			m.checkIdle()
		}
	}
	m.consumer.Leave(m.acks)
	r.running--
}

func (m *queueWorker) exchanged(e *client.ShareExchange) {
	r := m.r
	r.disturbed = r.disturbed || e.Err != nil || len(e.FetchErrors) > 0
	for _, a := range e.Acks {
		code := e.AckErrors[a.Partition]
		r.disturbed = r.disturbed || (code != wire.ErrNone && code != wire.ErrInvalidRecordState)
		// A new leader restarts the locks that it inherits, so it can accept a job that has outlasted its first lock.
		acceptedLate := r.disturbed && e.Err == nil && code == wire.ErrNone
		if j := m.acquired[[2]int64{int64(a.Partition), a.Offset}]; acceptedLate && !j.ran {
			j.ran = true
			r.runs++
		}
	}
	// Only an announcement ends a fetch this early. A leader that is about to hand over waits longer.
	if took := e.Received.Sub(e.Sent); r.list == nil && len(e.Fetched) > 0 && took < 40*time.Millisecond {
		r.stopIfUndisturbed(checks.Q15, "a fetch of %s returns after %v, although the group has no jobs", m.name, took)
	}
	for _, a := range e.Acquired {
		n := -1
		if a.Record != nil {
			n, _ = strconv.Atoi(string(a.Record.Value))
		}
		if n < 0 || n >= len(r.list) {
			r.stopf(checks.Q1, "offset %d came with the record %+v", a.Offset, a.Record)
			return
		}
		m.receive(n)
		m.acquired[[2]int64{int64(a.Partition), a.Offset}] = r.list[n]
		m.acks = append(m.acks, client.ShareAck{
			Addr: e.Session.Addr, Partition: a.Partition, Offset: a.Offset, Type: client.AckAccept,
		})
	}
}

// receive checks the delivery of the job with an index.
func (m *queueWorker) receive(n int) {
	r, j := m.r, m.r.list[n]
	switch {
	case j.ready == 0:
		r.stopf(checks.Q12, "%s gets job %d before the one before it with its key is acknowledged", m.name, n)
	case j.deliveries > 0 && !r.w.t.exempt(checks.ExemptFirstOverload, j.mayRepeat):
		r.stopIfUndisturbed(checks.Q14, "%s gets job %d again, after %d deliveries", m.name, n, j.deliveries)
	case n >= r.jobs && r.runs > r.jobs/2:
		r.stopIfUndisturbed(checks.Q15, "job %d has waited for %d jobs of %d other keys", n, r.runs, r.keys)
	}
	j.deliveries++
	m.held = append(m.held, j)
}

// work runs the jobs of a fetch one after another.
func (m *queueWorker) work() {
	r, clock := m.r, m.r.w.t.host.Clock
	var takes time.Duration
	for _, j := range m.held {
		takes += j.takes
	}
	clock.Sleep(takes)
	outlasts := takes >= workLock
	for _, j := range m.held {
		j.mayRepeat = outlasts && r.unordered && !m.overloaded
		if !outlasts && !j.ran {
			j.ran = true
			r.runs++
		}
		if !outlasts && j.next != nil {
			j.next.ready = clock.Now()
		}
	}
	m.overloaded = m.overloaded || outlasts
	m.held, m.idleSince = nil, clock.Now()
}

// checkIdle checks after an empty fetch that no job has been ready for long while this worker had none.
func (m *queueWorker) checkIdle() {
	r := m.r
	longAgo := r.w.t.host.Clock.Now().Add(-idleBound)
	if m.idleSince > longAgo || r.done {
		return
	}
	for n, j := range r.list {
		if j.deliveries == 0 && j.ready != 0 && j.ready < longAgo {
			r.stopIfUndisturbed(checks.Q15, "job %d has been ready for over %v while %s was idle", n, idleBound, m.name)
			return
		}
	}
}
