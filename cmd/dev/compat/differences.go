//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

const differencesName = "differences from kafka"

// difference is a case of docs/internals/differences.md, in which Millrace may answer otherwise than Kafka.
type difference struct {
	area, name, detail string
	brokers            int
	// senders selects the producers; nil means none.
	senders func(*sender) bool
	run     func(*trial, context.Context) error
}

const (
	exact     = "no send fails, and no record is lost, repeated or reordered"
	continues = "each producer continues afterwards, and no acknowledged record is lost, repeated or reordered"
)

// differences are in an order: the quiet cases precede all elections, and the last case of each cluster damages it.
var differences = []difference{
	{"idempotent", "expired producer, one broker", exact, 1, survivesExpiry, (*trial).expireQuietly},
	{"idempotent", "expired producer, three brokers", exact, 3, survivesExpiry, (*trial).expireQuietly},
	{"idempotent", "recreated topic", exact, 3, survivesRecreation, (*trial).recreateTopic},
	{"idempotent", "expired producer after a reassignment", exact, 3, survivesExpiry, (*trial).expireAndReassign},
	{"idempotent", "expired producer after an election", exact, 3, survivesExpiry, (*trial).expireAndElect},
	{"idempotent", "batches behind a rejected one", exact, 3, survivesKafkasErrors, (*trial).rejectFirstBatch},
	{"idempotent", "timeout and closed connection", exact, 3, survivesKafkasErrors, (*trial).abandonConnection},
	{"transactions", "commit delayed by a backup", exact, 3, transactionalSenders, (*trial).delayCommit},
	{"transactions", "abort after a change of coordinator", exact, 3, transactionalSenders, (*trial).moveCoordinator},
	{"transactions", "abort of a batch without a response", continues, 3, abortingSenders, (*trial).reuseSequence},
	{"idempotent", "expired producer without a replica", exact, 3, survivesExpiry, (*trial).expireWithoutReplica},
	{"transactions", "limit on transactional ids", continues, 1, transactionalSenders, (*trial).refuseTransactionalIDs},
	{"groups", "limit on groups", "each consumer reads every record once afterwards", 1, nil, (*trial).refuseGroups},
	{"idempotent", "limit on one partition's producers", continues, 1, allSenders, (*trial).refuseOnePartition},
}

func allSenders(*sender) bool { return true }

func transactionalSenders(s *sender) bool { return s.transactional }

// survivesKafkasErrors leaves out KafkaJS without keys. It assigns such records to other partitions when it retries,
// and so loses and repeats them on Kafka too.
func survivesKafkasErrors(s *sender) bool { return s.library != "kafkajs" || s.keyed }

// survivesExpiry leaves out kafka-python's transactions without keys. They include partitions that get no batch. The
// marker makes such a partition expect sequence 0, so the next batch gets OUT_OF_ORDER_SEQUENCE_NUMBER, on Kafka too.
func survivesExpiry(s *sender) bool {
	return s.library != "kafka-python" || !s.transactional || s.keyed
}

// survivesRecreation also leaves out franz-go, which keeps the old topic's id and gets UNKNOWN_TOPIC_ID, on Kafka too.
func survivesRecreation(s *sender) bool { return survivesExpiry(s) && s.library != "franz-go" }

func abortingSenders(s *sender) bool { return s.transactional && survivesKafkasErrors(s) }

func installDifferences(ctx context.Context) (runner, error) {
	libraries, err := installDefaultsLibraries(ctx)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, p *place, r *report) {
		r.is("all client libraries but kcat")
		if err := tryDifferences(ctx, libraries, p, r); err != nil {
			r.add(p, "harness", "start", failed, err.Error())
		}
	}, nil
}

// tryDifferences runs the cases in turn. They share the drivers, one broker and a cluster of three.
func tryDifferences(ctx context.Context, libraries []defaultsLibrary, p *place, r *report) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	clusters := map[int]*faultCluster{}
	for brokers, name := range map[int]string{1: p.name, 3: threeNodes} {
		c, err := startFaultCluster(ctx, p.binary, brokers, "producer.id.expiration.check.interval.ms=200")
		if err != nil {
			return err
		}
		c.name, c.areas = name, p.areas
		clusters[brokers] = c
	}
	for i := range libraries {
		if err := libraries[i].start(ctx); err != nil {
			return err
		}
	}
	for i, d := range differences {
		t := &trial{cluster: clusters[d.brokers], libraries: libraries, topic: fmt.Sprint("case-", i)}
		t.report(ctx, d, r)
	}
	return nil
}

// trial is one run of a difference. All of its clients share a topic.
type trial struct {
	cluster   *faultCluster
	libraries []defaultsLibrary
	topic     string
	senders   []*sender
	admin     *kgo.Client
	// ballastProducers is the id of the last made-up producer. The broker assigns far higher ones.
	ballastProducers int64
}

// exceptedSenders are the producers that can have an exception for a case, under the name "CASE, NAME".
var exceptedSenders = map[string]func(*sender) bool{
	"kafkajs":              func(s *sender) bool { return s.library == "kafkajs" },
	"kafkajs without keys": func(s *sender) bool { return s.library == "kafkajs" && !s.keyed },
}

// report runs a case. Producers with an exception get a check of their own, so that it hides no other's failure.
func (t *trial) report(ctx context.Context, d difference, r *report) {
	exception, excepted := "", func(*sender) bool { return false }
	for name, selects := range exceptedSenders {
		if hasException(r.client, d.area, d.name+", "+name) {
			exception, excepted = d.name+", "+name, selects
		}
	}
	r.check(ctx, t.cluster.place, d.area, d.name, func(ctx context.Context) (string, error) {
		if err := t.run(ctx, d); err != nil {
			return "", err
		}
		return d.detail, t.verdict(ctx, func(s *sender) bool { return !excepted(s) })
	})
	if exception != "" {
		r.check(ctx, t.cluster.place, d.area, exception, func(ctx context.Context) (string, error) {
			return d.detail, t.verdict(ctx, excepted)
		})
	}
}

func (t *trial) run(ctx context.Context, d difference) (err error) {
	t.admin, err = kgo.NewClient(kgo.SeedBrokers(t.cluster.at...))
	if err != nil {
		return err
	}
	defer t.admin.Close()
	if err := t.createTopic(ctx); err != nil {
		return err
	}
	if d.senders != nil {
		t.senders = slices.DeleteFunc(t.newSenders(), func(s *sender) bool { return !d.senders(s) })
	}
	if err := d.run(t, ctx); err != nil {
		return err
	}
	return concurrently(t.senders, func(s *sender) error { return s.close(ctx) })
}

// newSenders returns an idempotent and a transactional producer of each library, with and without keys.
func (t *trial) newSenders() (all []*sender) {
	for _, l := range t.libraries {
		if l.name == "kafka-go" { // it has neither
			continue
		}
		for _, mode := range []string{"idempotent", "transactional"} {
			for _, keys := range []string{"keyed", "unkeyed"} {
				all = append(all, &sender{
					member: l.driver.newMember(), library: l.name, topic: t.topic,
					id:            fmt.Sprint(t.topic, "-", l.name, "-", mode, "-", keys),
					transactional: mode == "transactional", keyed: keys == "keyed",
				})
			}
		}
	}
	return all
}

// each lets all producers that have not failed do some work at once.
func (t *trial) each(work func(*sender) error) {
	_ = concurrently(t.senders, func(s *sender) error { // verdict reports the failures
		if s.failure == nil {
			s.failure = work(s)
		}
		return nil
	})
}

// verdict compares the topic with what some of the producers were told.
func (t *trial) verdict(ctx context.Context, judged func(*sender) bool) error {
	records, err := readStable(ctx, t.cluster.place, t.topic, kgo.ReadCommitted())
	if err != nil {
		return err
	}
	for _, s := range t.senders {
		if judged(s) {
			err = errors.Join(err, s.verdict(records))
		}
	}
	return err
}
