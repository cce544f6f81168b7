package trial

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const chosenGroup = "choosers"

// chosenWorkers read the jobs topic during the faults as HTTP workers do, and check Q18. One task acts for all of them.
type chosenWorkers struct {
	w       *queueWorkload
	c       *client.Client
	d       *sim.Draws
	ordered bool
	fetches int
	// all has every delivery, and held those whose receipts are still in use.
	all, held []*chosenDelivery
}

// chosenDelivery is one delivery of a job to a worker.
type chosenDelivery struct {
	member    string
	partition int32
	offset    int64
	count     int16
	// until is the earliest end of its lock, or of the delay after it. lock is what a plain renewal repeats.
	until host.Instant
	lock  time.Duration
	// accepted is set once an accept was confirmed.
	accepted bool
}

const chosenDeliveryLimit = 10

func (w *queueWorkload) runChosen() {
	t := w.t
	if !t.waitDuringLoad(progressTimeout, func() bool { return w.ready }) || !w.ready {
		return
	}
	x := &chosenWorkers{w: w, c: t.newClient(chosenGroup, ActorPlan{}), d: t.world.Draws("actor/" + chosenGroup)}
	defer x.c.Close()
	x.ordered = w.plan.Keys > 0
	for !t.stop && x.createQueue() != nil {
		x.c.Turn()
		t.pause(x.d, ActorPlan{Pause: 100 * time.Millisecond})
	}
	for !t.stop {
		for range 4 {
			x.step()
		}
		t.pause(x.d, ActorPlan{Pause: 30 * time.Millisecond})
	}
}

// createQueue subscribes the group without a member, as `millrace queue create` does.
func (x *chosenWorkers) createQueue() error {
	group := ShareGroupPlan{Lock: time.Second, Limit: chosenDeliveryLimit, Ordered: x.ordered, Latest: true}
	configs := group.configs()
	limit := slices.Index(configs, "millrace.share.backoff.max.ms")
	if err := x.c.AlterGroup(chosenGroup, slices.Delete(configs, limit, limit+2)...); err != nil {
		return err
	}
	x.w.awaitCatalog()
	at, err := x.c.Coordinator(chosenGroup)
	if err != nil {
		return err
	}
	q := &adminapi.QueueSubscribeRequest{Group: []byte(chosenGroup), Topic: jobsTopic, Earliest: true}
	_, err = adminapi.CallQueueSubscribe.Invoke(adminTransport(x.c, at), q)
	return err
}

func (x *chosenWorkers) step() {
	if len(x.held) == 0 || x.d.Chance(0.4) {
		x.receive(int32(x.d.Below(int64(x.w.plan.Partitions))), nil)
		return
	}
	i := int(x.d.Below(int64(len(x.held))))
	job := x.held[i]
	x.held = slices.Delete(x.held, i, i+1)
	switch x.d.Below(6) {
	case 0: // the worker dies
	case 1:
		x.receive(job.partition, job)
	case 2, 3:
		x.release(job)
	default:
		x.renew(job)
	}
}

func (x *chosenWorkers) drawTime() time.Duration {
	return sim.Pick(x.d, time.Second, time.Second, 2*time.Second, 5*time.Second, time.Hour)
}

// endOf returns the earliest end of a lock or delay that is requested now.
func (x *chosenWorkers) endOf(d time.Duration) host.Instant {
	return x.w.t.host.Clock.Now().Add(minElapsed(d))
}

// receive asks for jobs with a chosen lock, and accepts an earlier one in the same request unless that is nil.
func (x *chosenWorkers) receive(partition int32, earlier *chosenDelivery) {
	if x.c.Refresh(jobsTopic) != nil || x.c.Leader(jobsTopic, partition) == "" {
		x.c.Turn()
		return
	}
	x.fetches++
	nonce := httpmember.Nonce{byte(x.fetches), byte(x.fetches >> 8), byte(x.fetches >> 16)}
	next := chosenDelivery{member: httpmember.New(nonce, access.Anonymous, chosenGroup), partition: partition}
	next.lock = x.drawTime()
	next.until = x.endOf(next.lock)
	partitions := []wire.ShareFetchRequestFetchPartition{{PartitionIndex: partition}}
	q := &wire.ShareFetchRequest{
		GroupId: new(chosenGroup), MemberId: &next.member, MaxWaitMs: 200, MaxBytes: 1 << 20, MaxRecords: 2,
		ShareAcquireMode: 1, MillraceLockMs: next.lock.Milliseconds(),
		Topics: []wire.ShareFetchRequestFetchTopic{{TopicId: x.w.topic.id, Partitions: partitions}},
	}
	if earlier != nil {
		earlier.until = 0
		q.MillraceHolder = earlier.member
		partitions[0].AcknowledgementBatches = []wire.ShareFetchRequestAcknowledgementBatch{
			wire.ShareFetchRequestAcknowledgementBatch(earlier.batch(client.AckAccept)),
		}
	}
	response, err := x.c.Do(x.c.Leader(jobsTopic, partition), q)
	a, _ := response.(*wire.ShareFetchResponse)
	if err != nil || len(a.Responses) == 0 {
		return
	}
	p := a.Responses[0].Partitions[0]
	if earlier != nil {
		earlier.accepted = p.AcknowledgeErrorCode == wire.ErrNone
		if !earlier.accepted && len(p.AcquiredRecords) > 0 {
			x.w.t.violate(checks.Q6, "share group %s: a fetch locked jobs although its accept failed", chosenGroup)
		}
	}
	for _, r := range p.AcquiredRecords {
		for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
			job := next
			job.offset, job.count = offset, r.DeliveryCount
			x.check(&job)
			x.all, x.held = append(x.all, &job), append(x.held, &job)
		}
	}
}

// check compares a delivery with the earlier ones of its job and its key.
func (x *chosenWorkers) check(job *chosenDelivery) {
	t := x.w.t
	now := t.host.Clock.Now()
	x.w.reached["chosen locks"]++
	for _, old := range x.all {
		switch same := old.offset == job.offset; {
		case old.partition != job.partition:
		case same && old.accepted:
			t.violate(checks.Q5, "share group %s, %s-%d: offset %d came again after it was accepted",
				chosenGroup, jobsTopic, job.partition, job.offset)
		case now < old.until && (same || x.holdsKey(old, job)):
			t.violate(checks.Q18, "share group %s, %s-%d: offset %d came %v before the time chosen for offset %d",
				chosenGroup, jobsTopic, job.partition, job.offset, old.until.Sub(now), old.offset)
		case same:
			x.w.reached["redeliveries after a chosen time"]++
		}
	}
}

// holdsKey reports whether a job must wait for another because of their key.
func (x *chosenWorkers) holdsKey(old, job *chosenDelivery) bool {
	keys := x.w.keys[job.partition].keys
	key, known := keys[job.offset]
	if !x.ordered || !known || key != keys[old.offset] {
		return false
	}
	return !x.w.t.exempt(checks.ExemptDeletedJob, old.offset < x.w.deleted[old.partition])
}

func (x *chosenWorkers) release(job *chosenDelivery) {
	delay := sim.Pick(x.d, 0, 300*time.Millisecond, x.drawTime())
	until := x.endOf(delay)
	if job.count >= chosenDeliveryLimit { // it is given up, so its key goes on
		until = 0
	}
	if x.settle(job, client.AckRelease, &wire.ShareAcknowledgeRequest{MillraceDelay: delay.Milliseconds() + 1}, until) {
		x.w.reached["chosen delays"]++
	}
}

func (x *chosenWorkers) renew(job *chosenDelivery) {
	q := &wire.ShareAcknowledgeRequest{IsRenewAck: true}
	if x.d.Chance(0.7) {
		job.lock = x.drawTime()
		q.MillraceLockMs = job.lock.Milliseconds()
	}
	if x.settle(job, client.AckRenew, q, x.endOf(job.lock)) {
		x.w.reached["chosen locks renewed"]++
		x.held = append(x.held, job)
	}
}

// settle sends an acknowledgement to any broker, and reports whether it was confirmed. Otherwise either the old or the
// new time may hold.
func (x *chosenWorkers) settle(
	job *chosenDelivery, kind client.AckType, q *wire.ShareAcknowledgeRequest, until host.Instant,
) bool {
	partitions := []wire.ShareAcknowledgeRequestAcknowledgePartition{{PartitionIndex: job.partition}}
	partitions[0].AcknowledgementBatches = append(partitions[0].AcknowledgementBatches, job.batch(kind))
	q.GroupId, q.MemberId = new(chosenGroup), &job.member
	q.Topics = []wire.ShareAcknowledgeRequestAcknowledgeTopic{{TopicId: x.w.topic.id, Partitions: partitions}}
	x.c.Turn()
	response, err := x.c.Do(x.c.Any(), q)
	a, _ := response.(*wire.ShareAcknowledgeResponse)
	confirmed := err == nil && len(a.Responses) > 0 && a.Responses[0].Partitions[0].ErrorCode == wire.ErrNone
	if confirmed || until < job.until {
		job.until = until
	}
	return confirmed
}

func (job *chosenDelivery) batch(kind client.AckType) wire.ShareAcknowledgeRequestAcknowledgementBatch {
	return wire.ShareAcknowledgeRequestAcknowledgementBatch{
		FirstOffset: job.offset, LastOffset: job.offset, AcknowledgeTypes: []int8{int8(kind)},
	}
}
