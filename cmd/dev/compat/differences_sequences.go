//go:build linux

package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/faultapi/faultwire"
)

// settleTime exceeds the time for which a new leader doubts unknown producers.
const settleTime = 11 * time.Second

// warmUp opens the producers, and advances their sequences in most partitions.
func (t *trial) warmUp(ctx context.Context) {
	t.each(func(s *sender) error { return s.open(ctx, t.cluster.place) })
	t.each(func(s *sender) error { return s.deliverEach(ctx, 2*trialPartitions, 2*trialPartitions) })
}

// resumeSizes are below and above the number of partitions. They matter to KafkaJS, which distributes the records of a
// send again for each retry.
var resumeSizes = []int{5, 1, 2, 3, 7, 25}

func (t *trial) resume(ctx context.Context) {
	t.each(func(s *sender) error { return s.deliverEach(ctx, resumeSizes...) })
}

// expire lets the producers resume after their state has expired, and after a change of the cluster.
func (t *trial) expire(ctx context.Context, change func(context.Context) error) error {
	t.warmUp(ctx)
	if err := t.expireProducers(ctx); err != nil {
		return err
	}
	if err := change(ctx); err != nil {
		return err
	}
	t.resume(ctx)
	return nil
}

func (t *trial) expireQuietly(ctx context.Context) error {
	settled := time.Now().Add(settleTime)
	return t.expire(ctx, func(ctx context.Context) error { return ctxtime.Sleep(ctx, time.Until(settled)) })
}

func (t *trial) expireAndReassign(ctx context.Context) error {
	return t.expire(ctx, t.reassignAndReturn)
}

func (t *trial) expireAndElect(ctx context.Context) error { return t.expire(ctx, t.electAndReturn) }

// expireWithoutReplica stops a broker before the producers start, so that they see no change of leaders.
func (t *trial) expireWithoutReplica(ctx context.Context) error {
	if err := t.stopLastBroker(ctx); err != nil {
		return err
	}
	return t.expireQuietly(ctx)
}

func (t *trial) recreateTopic(ctx context.Context) error {
	t.warmUp(ctx)
	if err := t.verdict(ctx, allSenders); err != nil {
		return err
	}
	if err := t.deleteTopic(ctx, t.topic); err != nil {
		return err
	}
	for _, s := range t.senders {
		clear(s.outcomes) // the topic's records are gone
	}
	if err := t.createTopic(ctx); err != nil {
		return err
	}
	t.resume(ctx)
	return nil
}

// pipelineThrough lets each new producer send several batches at once. The rules hit one of its requests each, in turn.
func (t *trial) pipelineThrough(ctx context.Context, rules ...faultwire.Rule) error {
	t.each(func(s *sender) error { return s.open(ctx, t.cluster.place) })
	t.each(func(s *sender) (err error) {
		var last string
		for _, rule := range rules {
			rule.ClientID, rule.Times = s.id, 1
			if last, err = t.cluster.addRule(ctx, rule); err != nil {
				return err
			}
		}
		if err := s.deliverPipeline(ctx); err != nil {
			return err
		}
		return t.cluster.awaitHit(ctx, last)
	})
	t.resume(ctx)
	return nil
}

func (t *trial) rejectFirstBatch(ctx context.Context) error {
	return t.pipelineThrough(ctx, faultwire.Rule{API: "Produce", Error: "NOT_ENOUGH_REPLICAS", DelayMs: 1000})
}

// abandonConnection gives the responses of an overloaded broker to a client whose request has timed out.
func (t *trial) abandonConnection(ctx context.Context) error {
	return t.pipelineThrough(ctx,
		faultwire.Rule{API: "Produce", Error: "REQUEST_TIMED_OUT", DelayMs: 1000},
		faultwire.Rule{API: "Produce", Action: "drop-request"})
}

// delayCommit delays a commit for as long as a backup can.
func (t *trial) delayCommit(ctx context.Context) error {
	return t.pipelineThrough(ctx, faultwire.Rule{API: "EndTxn", DelayMs: 5000})
}

// moveCoordinator lets the producers abort and commit under a new coordinator, whose first epoch bump changes their id.
func (t *trial) moveCoordinator(ctx context.Context) error {
	t.warmUp(ctx)
	for _, s := range t.senders {
		var home faultwire.Location
		if err := t.cluster.request(ctx, http.MethodGet, "/coordinator?transactionalId="+s.id, nil, &home); err != nil {
			return err
		}
		for _, to := range []int32{0, home.Broker} {
			move := faultwire.MoveCoordinator{TransactionalID: s.id, To: to}
			if err := t.cluster.request(ctx, http.MethodPost, "/coordinator", move, nil); err != nil {
				return err
			}
		}
	}
	t.each(func(s *sender) error {
		return errors.Join(s.begin(ctx), s.send(ctx, 3, 0), s.call(ctx, "flush"), s.abort(ctx))
	})
	t.resume(ctx)
	return nil
}

// reuseSequence aborts a transaction whose batch is stored but has no response. librdkafka gives its next batch for
// that partition the same sequence. One transaction may therefore fail, but the producer must be able to abort it.
func (t *trial) reuseSequence(ctx context.Context) error {
	t.warmUp(ctx)
	t.each(func(s *sender) error { return t.abortUnanswered(ctx, s) })
	t.each(func(s *sender) error {
		// The second batch is sent before the first response, and gets its own after the client has handled that.
		for _, delay := range []float64{1000, 2000} {
			rule := faultwire.Rule{API: "Produce", ClientID: s.id, Times: 1, DelayMs: delay}
			if _, err := t.cluster.addRule(ctx, rule); err != nil {
				return err
			}
		}
		return s.recoverOnce(ctx, func() error {
			if err := s.deliverPipeline(ctx); err != nil {
				return err
			}
			return s.deliverEach(ctx, resumeSizes...)
		})
	})
	return nil
}

// abortUnanswered drops the response to a batch, and delays the reconnection. The abort thus finds the batch waiting
// for its retry.
func (t *trial) abortUnanswered(ctx context.Context, s *sender) error {
	drop, err := t.cluster.addRule(ctx,
		faultwire.Rule{API: "Produce", ClientID: s.id, Times: 1, Action: "drop-response"})
	if err != nil {
		return err
	}
	delay, err := t.cluster.addRule(ctx, faultwire.Rule{API: "ApiVersions", ClientID: s.id, DelayMs: 3000})
	if err != nil {
		return err
	}
	if err := errors.Join(s.begin(ctx), s.send(ctx, 1, 1)); err != nil {
		return err
	}
	if err := errors.Join(t.cluster.awaitHit(ctx, drop), ctxtime.Sleep(ctx, time.Second)); err != nil {
		return err
	}
	return errors.Join(s.abort(ctx), t.cluster.request(ctx, http.MethodDelete, delay, nil, nil))
}
