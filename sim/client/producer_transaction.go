package client

import (
	"cmp"
	"errors"
	"slices"

	"millrace/partition/batch"
)

// errAborting is the outcome of batches that were not sent any more, because their transaction aborts.
var errAborting = errors.New("the transaction aborts")

// errGap is why a transaction aborts after a sequence was lost: a transactional id gets its next epoch from its coordinator
// only, between transactions.
var errGap = errors.New("a sequence was lost, and the transaction needs another epoch")

// attributes are those that each batch of the producer has.
func (p *Producer) attributes() int16 {
	if p.o.Transactional != "" {
		return batch.TransactionalBit
	}
	return 0
}

// txnProducer is a producer whose batches belong to transactions.
type txnProducer struct{ *Producer }

// adopt goes on under an id and an epoch that a transactional id was given. Sequences begin anew with each epoch.
func (p txnProducer) adopt(id int64, epoch int16) {
	p.failed = nil
	if p.id == id && p.epoch == epoch && !p.stale {
		return
	}
	p.id, p.epoch = id, epoch
	p.renew()
}

// drop gives up everything that is not under way.
func (p *Producer) drop() {
	queue := p.queue
	p.queue = nil
	for _, b := range queue {
		if b.sequenced {
			p.stale = true // what follows it would leave a gap
		}
		p.giveUp(b, cmp.Or(b.Err, errAborting))
	}
}

// fail notes why the transaction cannot be committed.
func (p *Producer) fail(err error) { p.failed = cmp.Or(p.failed, err, errAborting) }

// flush sends everything and waits for the answers. An error means that the transaction has to abort.
func (p txnProducer) flush() error {
	for p.Pump() {
	}
	return p.failed
}

// quit waits for what is under way and sends nothing more.
func (p txnProducer) quit() {
	for p.drop(); len(p.flying) > 0; p.drop() {
		r := p.flying[0]
		p.flying = slices.Delete(p.flying, 0, 1)
		answer := r.call.Wait()
		p.c.violated(answer.Err)
		p.settle(r, answer)
	}
}
