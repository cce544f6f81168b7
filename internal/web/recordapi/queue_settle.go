package recordapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"millrace/internal/web/endpoint"
	"millrace/internal/web/rest"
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

var errStaleReceipt = refuse(http.StatusConflict, "the receipt is stale, and nothing was changed: "+
	"the job's lock has expired, the job was already settled, or it is not in this topic")

// settlement is one receipt of a request, with its outcome.
type settlement struct {
	receipt
	lockMillis int32
	err        error
}

// settled is the response for a receipt that has succeeded.
type settled struct {
	Partition  int32 `json:"partition"`
	Offset     int64 `json:"offset"`
	LockMillis int32 `json:"lock_ms,omitempty"`
}

// serveSettle returns the handler of POST /t/TOPIC/accept, release, reject or renew.
func (a *api) serveSettle(how ackType) endpoint.Handler {
	return a.serveQueue(func(c *queueCall) error { return c.settle(how) }, "receipt")
}

func (c *queueCall) settle(how ackType) error {
	texts, err := c.receiptTexts()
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
	if !c.query.Has("receipt") {
		c.sendSettlements(all)
		return nil
	}
	if all[0].err == nil {
		rest.Write(c.w, jsonType, http.StatusOK, all[0].response())
	}
	return all[0].err
}

// receiptTexts returns the receipt in the query, or those in the body.
func (c *queueCall) receiptTexts() ([]string, error) {
	const maxBytes = maxJobs * 128
	body, err := io.ReadAll(io.LimitReader(rest.Text(c.Body), maxBytes+1))
	if err != nil {
		return nil, invalid("cannot read the body: %v", err)
	}
	texts := strings.Fields(string(body))
	switch {
	case len(body) > maxBytes || len(texts) > maxJobs:
		return nil, refuse(http.StatusRequestEntityTooLarge, "a request may have at most %d receipts", maxJobs)
	case c.query.Has("receipt") == (len(texts) > 0):
		return nil, invalid("send either the parameter receipt, or a body with one receipt on each line")
	}
	return append(texts, c.query["receipt"]...), nil
}

func (s *settlement) response() settled { return settled{s.partition, s.offset, s.lockMillis} }

// sendSettlements responds with a line for each receipt, and the status of the first that failed.
func (c *queueCall) sendSettlements(all []settlement) {
	var body bytes.Buffer
	status, lines := http.StatusOK, json.NewEncoder(&body)
	for i, s := range all {
		var line any = s.response()
		if s.err != nil {
			f := *explain(s.err)
			f.Record = i + 1
			f.setRetryAfter(c.w.Header())
			if status == http.StatusOK {
				status = f.Status
			}
			line = f
		}
		_ = lines.Encode(line) // numbers and strings always encode
	}
	c.w.Header().Set("Content-Type", linesType)
	c.w.WriteHeader(status)
	_, _ = body.WriteTo(c.w) // it fails only if the client has left
}

// settleTogether sets the outcomes of receipts of one delivery. A leader refuses all offsets of a request if one is
// stale, so the halves of a refused list are sent again.
func (c *queueCall) settleTogether(ctx context.Context, list []*settlement, how ackType) {
	slices.SortStableFunc(list, func(a, b *settlement) int { return cmp.Compare(a.offset, b.offset) })
	offsets := make([]int64, len(list))
	for i, s := range list {
		offsets[i] = s.offset
	}
	var lockMillis int32
	err := c.acks.Acquire(ctx, 1)
	if err == nil {
		lockMillis, err = c.acknowledge(list[0].delivery, offsets, how)
		c.acks.Release(1)
	}
	if errors.Is(err, errStaleReceipt) && len(list) > 1 {
		c.settleTogether(ctx, list[:len(list)/2], how)
		c.settleTogether(ctx, list[len(list)/2:], how)
		return
	}
	if err == nil && how == ackRenew {
		c.stayInGroup(lockMillis)
	}
	for _, s := range list {
		s.err = err
		if how == ackRenew {
			s.lockMillis = lockMillis
		}
	}
}

// stayInGroup gives the group a member for the duration of a renewed lock. The renewal holds without one too.
func (c *queueCall) stayInGroup(lockMillis int32) {
	if m, err := c.members.use(c); err == nil {
		c.members.release(m, lockMillis)
	}
}

// acknowledge sends one ShareAcknowledge for ascending offsets, and returns the group's lock duration. Without an
// error, the leader has confirmed that the acknowledgement is durable.
func (c *queueCall) acknowledge(d delivery, offsets []int64, how ackType) (lockMillis int32, err error) {
	_, leader, exists := c.gateway.Leader(c.topic, d.partition)
	if !exists {
		return 0, errStaleReceipt
	}
	k, giveBack, err := c.ackClients.take(c.user)
	if err != nil {
		return 0, err
	}
	defer giveBack()
	uncertain := false
	// This broker is the fallback: it waits for the next leader, and forwards the acknowledgement.
	for _, broker := range []int32{leader, c.server.Broker().NodeID()} {
		if broker < 0 {
			continue
		}
		lockMillis, err = sendAcknowledge(k.Broker(int(broker)), c.acknowledgeRequest(d, offsets, how))
		if err == nil || !temporary(err) {
			break
		}
		uncertain = true
	}
	switch {
	case err == nil:
		return lockMillis, nil
	case uncertain: // a refusal may be due to the success of the first attempt
		return 0, refuse(http.StatusServiceUnavailable,
			"the leader of partition %d did not confirm the request, which may have taken effect; send it again: %v",
			d.partition, err)
	case errors.Is(err, kerr.InvalidRecordState):
		return 0, errStaleReceipt
	case errors.Is(err, kerr.InvalidConfig):
		return 0, invalid("group %.100q does not allow renewals: share.renew.acknowledge.enable is false", c.group)
	}
	return 0, err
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
	return q
}

// sendAcknowledge does not end with the HTTP request, since that would close a connection that others reuse.
func sendAcknowledge(to *kgo.Broker, q *kmsg.ShareAcknowledgeRequest) (lockMillis int32, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), shareTimeout)
	defer cancel()
	a, err := q.RequestWith(ctx, to)
	switch {
	case err != nil:
		return 0, err
	case a.ErrorCode != 0:
		return 0, kerr.ErrorForCode(a.ErrorCode)
	case len(a.Topics) != 1 || len(a.Topics[0].Partitions) != 1:
		return 0, errors.New("the response has no result for the partition")
	}
	return a.AcquisitionLockTimeoutMillis, kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
}
