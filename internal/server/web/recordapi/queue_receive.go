package recordapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/httpmember"
	"millrace/internal/client/logread"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/rest"
)

const (
	// maxJobs limits the jobs of one receive, and the receipts of one settlement.
	maxJobs = 1000
	// defaultReceiveWait is below the timeouts of common proxies.
	defaultReceiveWait = "20s"
	// acquireWait is how long a leader may take to open a queue and to read it. It does not wait for new records.
	acquireWait = 2 * time.Second
)

// receiver is the state of one receive.
type receiver struct {
	*queueCall
	subscription *subscription
	// earlier is nil without the parameter accept.
	earlier *earlierJob
	// skipped counts the offsets that new queues have started after.
	skipped int64
	page    page
	// jobs has the offsets of the jobs in the page.
	jobs map[delivery][]int64
	// groupLockMillis is the group's lock duration, once there are jobs.
	groupLockMillis int32
	// unreadable has the partitions whose next batch cannot be decoded. readErr is reported if no other has jobs.
	unreadable []int32
	readErr    error
	// fetchAgain is set if the last fetch has acquired markers or unreadable records in place of jobs.
	fetchAgain bool
	// releasePage frees the memory of a page that has jobs.
	releasePage func()
}

// receive serves POST /t/TOPIC/receive.
func (c *queueCall) receive() error {
	render, err1 := c.newRenderer()
	limit, err2 := c.maxRecords()
	wait, err3 := c.wait(defaultReceiveWait)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	if limit > maxJobs {
		return invalid("max must be at most %d, not %d", maxJobs, limit)
	}
	// net/http notices a disconnect only after the body has ended.
	if _, err := io.ReadFull(c.Body, make([]byte, 1)); err != io.EOF {
		return invalid("a receive has no body; its parameters belong in the URL")
	}
	r := &receiver{queueCall: c, page: page{render: render, room: max(limit, 1)}, jobs: map[delivery][]int64{}}
	var err error
	if r.subscription, err = c.subscribe(); err == nil {
		defer func() { c.members.release(r.subscription, r.groupLockMillis) }()
	}
	if c.query.Has("accept") { // also after an error, since the limits of receives must not make a job run again
		if err := r.acceptEarlier(); err != nil {
			return err
		}
	}
	if err == nil {
		err = r.respond(wait)
	}
	return r.earlier.annotate(err)
}

// respond sends jobs, or an empty page at the end of the wait.
func (r *receiver) respond(wait time.Duration) (err error) {
	if len(r.jobs) == 0 {
		if err := r.subscription.awaitJoin(r.Context()); err != nil {
			return err
		}
		err = r.fetchFromAny()
	}
	if wait > 0 && r.continues(err) && r.readErr == nil {
		err = r.awaitJobs(wait)
	}
	switch {
	case len(r.jobs) > 0: // an error that persists fails a later receive
		r.sendJobs()
	case err != nil || r.readErr != nil:
		return cmp.Or(err, r.readErr)
	default:
		r.page.send()
	}
	return nil
}

// continues reports whether the receive should look further after a fetch.
func (r *receiver) continues(err error) bool {
	return len(r.jobs) == 0 && r.page.render.err == nil && (err == nil || temporary(err))
}

// fetchFromAny asks one leader after another until one has jobs. Asking all at once could lock more than was requested.
func (r *receiver) fetchFromAny() (failed error) {
	var sources []source
	for leader, partitions := range r.subscription.partitionsByLeader() {
		sources = append(sources, source{leader, partitions})
	}
	for _, i := range rand.Perm(len(sources)) {
		err := r.fetchFrom(sources[i])
		if !r.continues(err) {
			return err
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

// awaitJobs fetches whenever the member offers a leader, until there are jobs or the time is up.
func (r *receiver) awaitJobs(wait time.Duration) error {
	end, err := r.beginStream()
	if err != nil {
		return err
	}
	defer end()
	timeout := time.After(wait)
	for r.continues(err) && r.readErr == nil {
		select {
		case o := <-r.subscription.offers:
			o.wants <- r.page.room
			err = r.fetchFrom(o.source)
			o.found <- len(r.jobs) > 0
		case <-timeout:
			return r.fetchFromAny() // an empty response must not hide a leader that is unavailable
		case <-r.subscription.ctx.Done():
			return context.Cause(r.subscription.ctx)
		case <-r.Context().Done():
			return nil
		}
	}
	return err
}

// fetchFrom locks jobs at one leader, and adds them to the page.
func (r *receiver) fetchFrom(s source) error {
	unreadable := func(p int32) bool { return slices.Contains(r.unreadable, p) }
	for {
		s.partitions = slices.DeleteFunc(slices.Clone(s.partitions), unreadable)
		if len(s.partitions) == 0 {
			return nil
		}
		r.fetchAgain = false
		err := r.fetchOnce(s)
		if err != nil || len(r.jobs) > 0 || !r.fetchAgain {
			return err
		}
	}
}

func (r *receiver) fetchOnce(s source) (failed error) {
	if r.subscription.deleted() {
		return refuse(http.StatusNotFound, "topic %s was deleted", r.topic)
	}
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	if r.releasePage, failed = r.reservePage(ctx); failed != nil {
		return failed
	}
	defer func() {
		if len(r.jobs) == 0 {
			r.releasePage()
		}
	}()
	if err := cmp.Or(ctx.Err(), rest.CheckQuota(r.user)); err != nil {
		return err
	}
	k, giveBack, err := r.clients.take(r.user)
	if err != nil {
		return err
	}
	defer giveBack()
	id := r.newMemberID()
	// The fetch outlives a client that disconnects: only its response says which jobs to return.
	a, err := sendShareFetch(context.WithoutCancel(ctx), k, s.leader, r.fetchRequest(id, s.partitions))
	if r.earlier.pending() {
		r.earlier.readOutcome(a)
	}
	if err != nil {
		return err
	}
	decoder := logread.NewDecoder(ctx, k, pollBytes)
	defer decoder.Release()
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			r.noteSkipped(tagValue(&p.UnknownTags, httpmember.TagSkipped))
			err := r.addJobs(delivery{id, p.Partition}, &p, a.AcquisitionLockTimeoutMillis, decoder)
			failed = cmp.Or(failed, err)
		}
	}
	return cmp.Or(failed, r.page.render.err, rest.CheckQuota(r.user)) // a throttled fetch is empty
}

// fetchRequest returns the fetch of a delivery, with the accept if that is pending.
func (r *receiver) fetchRequest(member string, partitions []int32) *kmsg.ShareFetchRequest {
	first := rand.N(len(partitions)) // the first partition may fill the response
	if r.earlier.pending() {
		first = slices.Index(partitions, r.earlier.partition)
	}
	q := newShareFetch(r.group, member, r.page.room, acquireWait)
	q.Topics = append(q.Topics, fetchTopic(r.topicID, slices.Concat(partitions[first:], partitions[:first])))
	r.tagTimes(&q.UnknownTags)
	if r.earlier.pending() {
		r.earlier.addTo(q)
	}
	return q
}

// noteSkipped has the response say that a new queue has started after so many offsets.
func (r *receiver) noteSkipped(offsets int64) {
	if offsets > 0 {
		r.skipped += offsets
		r.w.Header().Set("Skipped-Records", strconv.FormatInt(r.skipped, 10))
	}
}

// addJobs adds the acquired records of a partition to the page. It returns those to the queue that do not fit or cannot
// be read.
func (r *receiver) addJobs(
	d delivery, p *kmsg.ShareFetchResponseTopicPartition, lockMillis int32, decoder *logread.Decoder,
) error {
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return fmt.Errorf("partition %d: %w", p.Partition, err)
	}
	if len(p.AcquiredRecords) == 0 {
		return nil
	}
	if httpmember.JobState(tagValue(&p.UnknownTags, httpmember.TagAcquired)) == httpmember.JobExpiring {
		r.warnOfExpiry()
	}
	batches := &kmsg.FetchResponseTopicPartition{Partition: p.Partition, RecordBatches: p.Records}
	records, end, err := decoder.Decode(batches, logread.Selection{Offset: p.AcquiredRecords[0].FirstOffset})
	byOffset := func(record *kgo.Record, offset int64) int { return cmp.Compare(record.Offset, offset) }
	var unsent []int64
	for _, acquired := range p.AcquiredRecords {
		for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
			i, found := slices.BinarySearchFunc(records, offset, byOffset)
			if !found && offset < end { // the leader has archived it
				r.fetchAgain = true
			} else if !found || !r.addJob(records[i], receipt{d, offset}, acquired.DeliveryCount, lockMillis) {
				unsent = append(unsent, offset)
			}
		}
	}
	r.returnUnsent(d, unsent)
	if err == nil || errors.Is(err, schema.ErrBusy) {
		return err
	}
	r.unreadable, r.fetchAgain = append(r.unreadable, p.Partition), true
	r.readErr = refuse(http.StatusInternalServerError, "cannot read the batch at %v: %v",
		position{{p.Partition, end}}, err)
	return nil
}

// addJob reports whether the page has taken a job.
func (r *receiver) addJob(record *kgo.Record, id receipt, count int16, lockMillis int32) bool {
	p := &r.page
	if !p.hasRoom() {
		return false
	}
	body := p.render.appendRecord(p.body, record)
	if p.render.err != nil {
		return false
	}
	r.groupLockMillis = lockMillis
	if r.lock != nil {
		lockMillis = int32(r.lock.Milliseconds())
	}
	unclosed := body[:len(body)-1]
	p.body = fmt.Appendf(unclosed, `,"delivery_count":%d,"lock_ms":%d,"receipt":"%v"}`+"\n", count, lockMillis, id)
	p.room--
	r.jobs[id.delivery] = append(r.jobs[id.delivery], id.offset)
	return true
}

// sendJobs responds with the page, unless the request has ended. Once a part is written, the client may be working on
// it, so a failed write leaves the jobs locked.
func (r *receiver) sendJobs() {
	defer r.releasePage()
	if r.Context().Err() != nil {
		for d, offsets := range r.jobs {
			r.returnUnsent(d, offsets)
		}
		r.page.body = nil
	}
	r.page.send()
}

// returnUnsent makes jobs available again without counting their delivery. If that fails, they come again when
// their locks expire.
func (r *receiver) returnUnsent(d delivery, offsets []int64) {
	var list []*settlement
	for _, offset := range offsets {
		list = append(list, &settlement{receipt: receipt{d, offset}})
	}
	if len(list) > 0 {
		r.settleTogether(context.WithoutCancel(r.Context()), list, ackUnsent)
	}
}
