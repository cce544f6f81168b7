package trial

import (
	"slices"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// A zombie says again what transactors have said, once their epoch is an old one: as a network does that delivers late or twice.
// It must have no effect.

// given is what a transactional id was given.
type given struct {
	id    int64
	epoch int16
}

// give notes an id and an epoch that an instance has got.
func (o *owner) give(id int64, epoch int16) {
	switch {
	case slices.Contains(o.past, id):
	case id != o.now.id:
		o.past, o.now = append(o.past, o.now.id), given{id, epoch}
	default:
		o.now.epoch = max(o.now.epoch, epoch)
	}
}

// superseded says that a later epoch was given out.
func (o *owner) superseded(x given) bool {
	return x.id == o.now.id && x.epoch < o.now.epoch || slices.Contains(o.past, x.id)
}

// heard is a request of a transactor.
type heard struct {
	client.Said
	transactor string
	given
}

// overhear keeps a request that belongs to a transaction.
func (g *txnWorkload) overhear(id string, s client.Said) {
	h := heard{Said: s, transactor: id}
	switch q := s.Message.(type) {
	case *wire.AddPartitionsToTxnRequest:
		h.given = given{q.V3AndBelowProducerId, q.V3AndBelowProducerEpoch}
	case *wire.AddOffsetsToTxnRequest:
		h.given = given{q.ProducerId, q.ProducerEpoch}
	case *wire.TxnOffsetCommitRequest:
		h.given = given{q.ProducerId, q.ProducerEpoch}
	case *wire.EndTxnRequest:
		h.given = given{q.ProducerId, q.ProducerEpoch}
	case *wire.ProduceRequest:
		head, err := batch.Parse(q.TopicData[0].PartitionData[0].Records)
		if err != nil {
			return
		}
		h.given = given{head.ProducerID, head.ProducerEpoch}
	default:
		return
	}
	if len(g.said) == remembered {
		g.said = append(g.said[:0], g.said[remembered/2:]...)
	}
	g.said = append(g.said, h)
}

// resendOld is the zombie's task.
func (g *txnWorkload) resendOld(name string, a ActorPlan) {
	d, c := g.t.world.Draws("actor/"+name), g.t.newClient(name, a)
	defer c.Close()
	for ; !g.t.stop; g.t.rest(d, a) {
		if len(g.said) == 0 {
			continue
		}
		if h := g.said[d.Below(int64(len(g.said)))]; g.owners[h.transactor].superseded(h.given) {
			g.sayAgain(c, h)
		}
	}
}

func (g *txnWorkload) sayAgain(c *client.Client, h heard) {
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
		taken = r.ErrorCode == wire.ErrNone && h.Version < 5 // later ones may hear again how their transaction has ended
	case *wire.ProduceResponse:
		g.producedAgain(h, r)
	}
	if taken {
		g.t.failf("%s: %T version %d of producer %d/%d was accepted again, after %+v was assigned", h.transactor, h.Message, h.Version, h.id, h.epoch, g.owners[h.transactor].now)
	}
}

// producedAgain takes the answer to an old batch: it may be told where it is.
func (g *txnWorkload) producedAgain(h heard, r *wire.ProduceResponse) {
	p := r.Responses[0].PartitionResponses[0]
	if p.ErrorCode != wire.ErrNone || p.BaseOffset < 0 {
		return
	}
	var one batch.Record
	records, err := batch.Read(h.Message.(*wire.ProduceRequest).TopicData[0].PartitionData[0].Records, g.t.coders, 0)
	if err != nil || !records.Next(&one) {
		return
	}
	if m := g.findRecord(one.Value); m != nil {
		g.placeRecord(m, p.BaseOffset, "said again")
	}
}
