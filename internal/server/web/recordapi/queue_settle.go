package recordapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"millrace/internal/api/httpmember"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/textfile"
)

// ackType is the protocol's acknowledgement type.
type ackType int8

const (
	// ackUnsent is the type for a gap. Without a session, it returns records that no worker has seen.
	ackUnsent ackType = iota
	ackAccept
	ackRelease
	ackReject
	ackRenew
)

// Each acknowledgement in flight needs a Kafka client. A broker has at most maxAcks, and a request parallelDeliveries.
const (
	maxAcks            = 256
	parallelDeliveries = 4
)

// staleReceipt returns the error for a receipt whose delivery has ended.
func staleReceipt(state httpmember.JobState) error {
	f := &failure{Status: http.StatusConflict, Message: "the receipt is stale, and nothing was changed: ", stale: true}
	switch state {
	case httpmember.JobFinished:
		f.Finished = new(true)
		f.Message += "the job is finished, and is not delivered again"
	case httpmember.JobUnfinished:
		f.Finished = new(false)
		f.Message += "its lock has expired or was released, and the job is not finished"
	default:
		f.Message += "the job's lock has expired, the job was already settled, or it is not in this topic"
	}
	return f
}

func isStale(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.stale
}

// concernsOneJob reports whether a leader may have refused a list of receipts because of only one of them.
func concernsOneJob(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && (f.stale || f.expires)
}

func unconfirmed(partition int32, cause error) error {
	return refuse(http.StatusServiceUnavailable,
		"the leader of partition %d did not confirm the request, which may have taken effect; send it again: %v",
		partition, cause)
}

// acknowledged is what a leader's response has besides its error.
type acknowledged struct {
	// chosenLockMillis is 0 unless a chosen lock was renewed.
	groupLockMillis, chosenLockMillis int32
	state                             httpmember.JobState
}

// settlement is one receipt of a request, with its outcome.
type settlement struct {
	receipt
	lockMillis int32
	// expiring is set if retention may delete the job during its renewed lock.
	expiring bool
	err      error
}

// settled is the response for a receipt that has succeeded.
type settled struct {
	Partition  int32 `json:"partition"`
	Offset     int64 `json:"offset"`
	LockMillis int32 `json:"lock_ms,omitempty"`
}

// serveSettle returns the handler of POST /t/TOPIC/accept, release, reject or renew.
func (a *api) serveSettle(how ackType, parameters ...string) endpoint.Handler {
	return a.serveQueue(func(c *queueCall) error { return c.settle(how) }, append(parameters, "receipt")...)
}

func (c *queueCall) settle(how ackType) error {
	texts, array, err := c.receiptTexts()
	if err != nil {
		return err
	}
	all := make([]settlement, len(texts))
	byDelivery := map[delivery][]*settlement{}
	for i, text := range texts {
		s := &all[i]
		if s.receipt, s.err = c.parseReceipt(text); s.err == nil {
			byDelivery[s.delivery] = append(byDelivery[s.delivery], s)
		}
	}
	var running errgroup.Group
	running.SetLimit(parallelDeliveries)
	for _, list := range byDelivery {
		running.Go(func() error {
			c.settleTogether(c.Context(), list, how)
			return nil
		})
	}
	_ = running.Wait() // each settlement has its own error
	if slices.ContainsFunc(all, func(s settlement) bool { return s.expiring }) {
		c.warnOfExpiry()
	}
	if !c.query.Has("receipt") {
		c.sendSettlements(all, array)
		return nil
	}
	if all[0].err == nil {
		rest.Write(c.w, jsonType, http.StatusOK, all[0].response())
	}
	return all[0].err
}

// receiptTexts returns the receipt in the query, or those in the body, and whether that is a JSON array.
func (c *queueCall) receiptTexts() (texts []string, array bool, _ error) {
	const maxBytes = maxJobs * 128
	body, err := io.ReadAll(io.LimitReader(textfile.NewReader(c.Body), maxBytes+1))
	if err != nil {
		return nil, false, invalid("cannot read the body: %v", err)
	}
	array = bytes.HasPrefix(bytes.TrimSpace(body), []byte("["))
	if array {
		err = json.Unmarshal(body, &texts)
	} else {
		for text := range strings.FieldsSeq(string(body)) {
			if texts = append(texts, text); len(texts) > maxJobs {
				break
			}
		}
	}
	switch {
	case len(body) > maxBytes || len(texts) > maxJobs:
		err = refuse(http.StatusRequestEntityTooLarge, "a request may have at most %d receipts", maxJobs)
	case err != nil:
		err = invalid("the body is not a JSON array of receipts, which are strings")
	case array && len(texts) == 0: // the receipts of an empty receive
	case c.query.Has("receipt") == (len(texts) > 0):
		err = invalid("send either the parameter receipt, or a body with one receipt on each line or in a JSON array")
	}
	return append(texts, c.query["receipt"]...), array, err
}

func (s *settlement) response() settled { return settled{s.partition, s.offset, s.lockMillis} }

// sendSettlements responds with a result for each receipt, and the status of the first that failed. In JSON, that error
// has the results as a field, since generated clients expect one form for all errors.
func (c *queueCall) sendSettlements(all []settlement, array bool) {
	results, first := make([]any, len(all)), failure{Status: http.StatusOK}
	for i, s := range slices.Backward(all) {
		results[i] = s.response()
		if s.err != nil {
			first = *explain(s.err)
			first.Record = i + 1
			first.setRetryAfter(c.w.Header())
			results[i] = first
		}
	}
	switch {
	case !array:
		c.w.Header().Set("Content-Type", linesType)
		c.w.WriteHeader(first.Status)
		lines := json.NewEncoder(c.w)
		for _, result := range results {
			_ = lines.Encode(result) // it fails only if the client has left
		}
	case first.Status == http.StatusOK:
		rest.Write(c.w, jsonType, http.StatusOK, results)
	default:
		first.Message = fmt.Sprintf("receipt %d (see results for the others): %s", first.Record, first.Message)
		first.Results = results
		fail(c.w, &first)
	}
}

// settleTogether sets the outcomes of receipts of one delivery. A leader refuses all offsets of a request if one is
// stale or expires during its delay, so the halves of a refused list are sent again.
func (c *queueCall) settleTogether(ctx context.Context, list []*settlement, how ackType) {
	slices.SortStableFunc(list, func(a, b *settlement) int { return cmp.Compare(a.offset, b.offset) })
	offsets := make([]int64, len(list))
	for i, s := range list {
		offsets[i] = s.offset
	}
	var got acknowledged
	err := c.acks.Acquire(ctx, 1)
	if err == nil {
		got, err = c.acknowledge(list[0].delivery, offsets, how)
		c.acks.Release(1)
	}
	if concernsOneJob(err) && len(list) > 1 {
		c.settleTogether(ctx, list[:len(list)/2], how)
		c.settleTogether(ctx, list[len(list)/2:], how)
		return
	}
	if err == nil && how == ackRenew {
		c.stayInGroup(got.groupLockMillis)
	}
	for _, s := range list {
		s.err = err
		if how == ackRenew {
			s.lockMillis = cmp.Or(got.chosenLockMillis, got.groupLockMillis)
			s.expiring = err == nil && got.state == httpmember.JobExpiring
		}
	}
}

// stayInGroup gives the group a member for its lock duration after a renewal. The renewal holds without one too.
func (c *queueCall) stayInGroup(lockMillis int32) {
	if m, err := c.members.use(c); err == nil {
		c.members.release(m, lockMillis)
	}
}

// acknowledge sends one ShareAcknowledge for ascending offsets. Without an
// error, the leader has confirmed that the acknowledgement is durable.
func (c *queueCall) acknowledge(d delivery, offsets []int64, how ackType) (got acknowledged, err error) {
	_, leader, exists := c.gateway.Leader(c.topic, d.partition)
	if !exists {
		return got, staleReceipt(httpmember.JobUnknown)
	}
	k, giveBack, err := c.ackClients.take(c.user)
	if err != nil {
		return got, err
	}
	defer giveBack()
	uncertain := false
	// This broker is the fallback: it waits for the next leader, and forwards the acknowledgement.
	for _, broker := range []int32{leader, c.server.Broker().NodeID()} {
		if broker < 0 {
			continue
		}
		got, err = sendAcknowledge(k.Broker(int(broker)), c.acknowledgeRequest(d, offsets, how))
		if err == nil || !temporary(err) {
			break
		}
		uncertain = true
	}
	switch {
	case err == nil:
		return got, nil
	case uncertain: // a refusal may be due to the success of the first attempt
		return got, unconfirmed(d.partition, err)
	case errors.Is(err, kerr.InvalidRecordState):
		if !httpmember.IsForTopic(d.member, c.topicID) { // the state may be that of another job
			got.state = httpmember.JobUnknown
		}
		return got, staleReceipt(got.state)
	case errors.Is(err, kerr.InvalidConfig):
		return got, invalid("group %.100q does not allow renewals: share.renew.acknowledge.enable is false", c.group)
	}
	return got, err
}

func (c *queueCall) acknowledgeRequest(d delivery, offsets []int64, how ackType) *kmsg.ShareAcknowledgeRequest {
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: d.partition}
	batch := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{AcknowledgeTypes: []int8{int8(how)}}
	for _, offset := range offsets {
		batch.FirstOffset, batch.LastOffset = offset, offset
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, batch)
	}
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: c.topicID}
	topic.Partitions = append(topic.Partitions, p)
	q := kmsg.NewPtrShareAcknowledgeRequest()
	q.GroupID, q.MemberID, q.IsRenewAck = &c.group, &d.member, how == ackRenew
	q.Topics = append(q.Topics, topic)
	if how == ackRenew || how == ackRelease {
		c.tagTimes(&q.UnknownTags)
	}
	return q
}

// sendAcknowledge does not end with the HTTP request, since that would close a connection that others reuse.
func sendAcknowledge(to *kgo.Broker, q *kmsg.ShareAcknowledgeRequest) (got acknowledged, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), shareTimeout)
	defer cancel()
	a, err := q.RequestWith(ctx, to)
	switch {
	case err != nil:
		return got, err
	case a.ErrorCode != 0:
		return got, shareError(a.ErrorCode, a.ErrorMessage)
	case len(a.Topics) != 1 || len(a.Topics[0].Partitions) != 1:
		return got, errors.New("the response has no result for the partition")
	}
	p := &a.Topics[0].Partitions[0]
	if p.ErrorCode == kerr.PolicyViolation.Code && p.ErrorMessage != nil {
		return got, &failure{Status: http.StatusBadRequest, Message: *p.ErrorMessage, expires: true}
	}
	return acknowledged{
		groupLockMillis:  a.AcquisitionLockTimeoutMillis,
		chosenLockMillis: int32(tagValue(&p.UnknownTags, httpmember.TagLock)),
		state:            httpmember.JobState(tagValue(&p.UnknownTags, httpmember.TagState)),
	}, kerr.ErrorForCode(p.ErrorCode)
}
