package trial

import (
	"slices"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The zombie resends requests of transactional producers after their epoch has been superseded, to simulate delayed or
// duplicated requests. They must have no effect (T8).

// producerEpoch is a producer id with one of its epochs.
type producerEpoch struct {
	id    int64
	epoch int16
}

// recordEpoch advances current to the producer id and epoch of a response, unless they are outdated. before is the id
// that was current when the request was sent. If another one has become current since, the order of the two is unknown.
func (o *txnIDState) recordEpoch(id int64, epoch int16, before int64) {
	switch {
	case slices.Contains(o.pastIDs, id):
	case id == o.current.id:
		o.current.epoch = max(o.current.epoch, epoch)
	case before == o.current.id:
		o.pastIDs, o.current = append(o.pastIDs, o.current.id), producerEpoch{id, epoch}
	}
}

// superseded reports whether the transactional id has received a newer epoch or producer id than x.
func (o *txnIDState) superseded(x producerEpoch) bool {
	return (x.id == o.current.id && x.epoch < o.current.epoch) || slices.Contains(o.pastIDs, x.id)
}

// capturedRequest is a saved request of a transactional producer, with the epoch that it used.
type capturedRequest struct {
	client.Said
	transactor string
	producerEpoch
}

// capture saves a transactional request for the zombie, and ignores other requests.
func (g *txnWorkload) capture(id string, s client.Said) {
	h := capturedRequest{Said: s, transactor: id}
	switch q := s.Message.(type) {
	case *wire.AddPartitionsToTxnRequest:
		h.producerEpoch = producerEpoch{q.V3AndBelowProducerId, q.V3AndBelowProducerEpoch}
	case *wire.AddOffsetsToTxnRequest:
		h.producerEpoch = producerEpoch{q.ProducerId, q.ProducerEpoch}
	case *wire.TxnOffsetCommitRequest:
		h.producerEpoch = producerEpoch{q.ProducerId, q.ProducerEpoch}
	case *wire.EndTxnRequest:
		h.producerEpoch = producerEpoch{q.ProducerId, q.ProducerEpoch}
	case *wire.ProduceRequest:
		head, err := batch.Parse(q.TopicData[0].PartitionData[0].Records)
		if err != nil {
			return
		}
		h.producerEpoch = producerEpoch{head.ProducerID, head.ProducerEpoch}
	default:
		return
	}
	if len(g.requests) == maxRemembered {
		g.requests = append(g.requests[:0], g.requests[maxRemembered/2:]...)
	}
	g.requests = append(g.requests, h)
}

// resendOld is the zombie's task. It resends random saved requests whose producer epoch has been superseded.
func (g *txnWorkload) resendOld(name string, a ActorPlan) {
	d, c := g.t.world.Draws("actor/"+name), g.t.newClient(name, a)
	defer c.Close()
	for ; !g.t.stop; g.t.pause(d, a) {
		if len(g.requests) == 0 {
			continue
		}
		if h := g.requests[d.Below(int64(len(g.requests)))]; g.ids[h.transactor].superseded(h.producerEpoch) {
			g.resend(c, h)
		}
	}
}

func (g *txnWorkload) resend(c *client.Client, h capturedRequest) {
	addr, err := "", c.Refresh(txnTopic)
	if err != nil {
		return
	}
	switch q := h.Message.(type) {
	case *wire.ProduceRequest:
		addr = c.Leader(txnTopic, q.TopicData[0].PartitionData[0].Index)
	case *wire.TxnOffsetCommitRequest:
		addr, err = c.Coordinator(q.GroupId)
	default:
		addr, err = client.TransactionCoordinator(c, h.transactor)
	}
	if err != nil || addr == "" {
		c.Turn()
		return
	}
	if g.t.exempt(checks.ExemptBatchBeforeMarker, g.mayStillAppend(c, addr, h)) {
		return
	}
	answer, err := client.Again(c, addr, h.Said)
	if err != nil {
		return
	}
	g.reached["an old request came again"]++
	taken := false
	switch r := answer.(type) {
	case *wire.AddPartitionsToTxnResponse:
		taken = r.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode == wire.ErrNone
	case *wire.AddOffsetsToTxnResponse:
		taken = r.ErrorCode == wire.ErrNone
	case *wire.TxnOffsetCommitResponse:
		taken = r.Topics[0].Partitions[0].ErrorCode == wire.ErrNone
	case *wire.EndTxnResponse:
		// From version 5 on EndTxn bumps the epoch, so a retry with the old epoch may succeed.
		taken = r.ErrorCode == wire.ErrNone && h.Version < 5
	case *wire.ProduceResponse:
		g.checkResentBatch(h, r)
	}
	if taken {
		g.t.violate(checks.T8, "%s: %T version %d of producer %d/%d was accepted again, after %+v was assigned",
			h.transactor, h.Message, h.Version, h.id, h.epoch, g.ids[h.transactor].current)
	}
}

// checkResentBatch checks that a resent batch, if it is acknowledged, has its original offset.
func (g *txnWorkload) checkResentBatch(h capturedRequest, r *wire.ProduceResponse) {
	p := r.Responses[0].PartitionResponses[0]
	if p.ErrorCode != wire.ErrNone || p.BaseOffset < 0 {
		return
	}
	if m := g.firstRecord(h.Message.(*wire.ProduceRequest).TopicData[0].PartitionData[0].Records); m != nil {
		g.placeRecord(m, p.BaseOffset, "said again")
	}
}

// firstRecord returns the sent record with which a batch begins, or nil.
func (g *txnWorkload) firstRecord(encoded []byte) *txnRecord {
	var one batch.Record
	records, err := batch.Read(encoded, g.t.coders, 0)
	if err != nil || !records.Next(&one) {
		return nil
	}
	return g.findRecord(one.Value)
}

// mayStillAppend reports whether a request has a refused batch that its partition may rightly take now. A partition learns of
// a new epoch from the marker, which can arrive after the producer has it. Until then a copy joins the transaction that is being aborted.
func (g *txnWorkload) mayStillAppend(c *client.Client, addr string, h capturedRequest) bool {
	produce, ok := h.Message.(*wire.ProduceRequest)
	if !ok {
		return false
	}
	var refused []int32
	for _, p := range produce.TopicData[0].PartitionData {
		if m := g.firstRecord(p.Records); m != nil && m.batch.Outcome == client.Refused {
			refused = append(refused, p.Index)
		}
	}
	if len(refused) == 0 {
		return false
	}
	answer, err := c.Do(addr, &wire.DescribeProducersRequest{
		Topics: []wire.DescribeProducersRequestTopicRequest{{Name: txnTopic, PartitionIndexes: refused}},
	})
	if err != nil {
		return true
	}
	for _, p := range answer.(*wire.DescribeProducersResponse).Topics[0].Partitions {
		if p.ErrorCode != wire.ErrNone {
			return true
		}
		for _, state := range p.ActiveProducers {
			if state.ProducerId == h.id && state.ProducerEpoch == int32(h.epoch) && state.CurrentTxnStartOffset >= 0 {
				g.t.world.Note("oracle: partition %d still awaits the marker of producer %d/%d", p.PartitionIndex, h.id, h.epoch)
				return true
			}
		}
	}
	return false
}
