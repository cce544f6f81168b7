//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/faultapi/faultwire"
)

// refusalTime is how long a limit lasts. sarama and KafkaJS give up sooner, and their application tries again.
const refusalTime = 15 * time.Second

// whileRefused runs work, and calls lift when refusalTime has passed since refused returned.
func whileRefused(ctx context.Context, work, refused, lift func() error) error {
	limit := func() error { return errors.Join(refused(), ctxtime.Sleep(ctx, refusalTime), lift()) }
	return concurrently([]func() error{work, limit}, func(run func() error) error { return run() })
}

// refuseAtCoordinator gives a client the response of a coordinator at its limit, by a fault rule: the real limit needs
// a cgroup. If the work fails meanwhile, it is repeated once afterwards.
func (t *trial) refuseAtCoordinator(ctx context.Context, api, client string, work func() error) error {
	rule, err := t.cluster.addRule(ctx,
		faultwire.Rule{API: api, ClientID: client, Error: "COORDINATOR_LOAD_IN_PROGRESS"})
	if err != nil {
		return err
	}
	var failure error
	err = whileRefused(ctx,
		func() error {
			failure = work()
			return nil
		},
		func() error { return t.cluster.awaitHit(ctx, rule) },
		func() error { return t.cluster.request(ctx, http.MethodDelete, rule, nil, nil) })
	if err != nil || failure == nil {
		return err
	}
	return work()
}

func (t *trial) refuseTransactionalIDs(ctx context.Context) error {
	t.each(func(s *sender) error {
		return t.refuseAtCoordinator(ctx, "InitProducerId", s.id, func() error {
			if err := s.open(ctx, t.cluster.place); err != nil {
				return err
			}
			return s.deliverEach(ctx, 1) // franz-go initializes at its first transaction
		})
	})
	t.resume(ctx)
	return nil
}

func (t *trial) refuseGroups(ctx context.Context) error {
	var want []string
	var records []*kgo.Record
	for n := range int32(2 * trialPartitions) {
		value := fmt.Sprintf("%02d", n)
		want = append(want, value)
		records = append(records, &kgo.Record{Topic: t.topic, Partition: n % trialPartitions, Value: []byte(value)})
	}
	if err := produceAll(ctx, t.cluster.place, records); err != nil {
		return err
	}
	return concurrently(t.libraries, func(l defaultsLibrary) error {
		group := t.topic + "-" + l.name
		var got []string
		err := t.refuseAtCoordinator(ctx, "JoinGroup", group, func() (err error) {
			ctx, cancel := context.WithTimeout(ctx, commandTime)
			defer cancel()
			got, err = l.driver.newMember().call(ctx,
				"consume", t.cluster.brokers(), group, t.topic, strconv.Itoa(len(want)))
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		slices.Sort(got)
		return sameLines(l.name, got, want)
	})
}

const (
	ballastTopic      = "ballast"
	ballastPartitions = 100
)

// refuseOnePartition fills the broker's state with producers, until partition 0 refuses new ones and the others do not.
// Deleting the ballast lifts the limit.
func (t *trial) refuseOnePartition(ctx context.Context) error {
	if err := createTopic(ctx, t.admin, ballastTopic, ballastPartitions, 1, nil); err != nil {
		return err
	}
	t.each(func(s *sender) error { return s.open(ctx, t.cluster.place) })
	if err := t.flood(ctx, ballastTopic, ballastPartitions); err != nil {
		return err
	}
	if err := t.flood(ctx, t.topic, 1); err != nil {
		return err
	}
	return t.sendUntilLifted(ctx)
}

// sendUntilLifted lets the producers run into the limit. Those that give up try again when it has been lifted.
func (t *trial) sendUntilLifted(ctx context.Context) error {
	lifted := make(chan struct{})
	var refused atomic.Bool
	send := func(s *sender) error {
		err := s.deliverEach(ctx, resumeSizes...)
		select {
		case <-lifted:
			refused.Store(true)
		default:
		}
		if err != nil {
			<-lifted
		}
		return err
	}
	work := func() error {
		t.each(func(s *sender) error { return s.recoverOnce(ctx, func() error { return send(s) }) })
		if !refused.Load() {
			return errors.New("all producers have finished while the limit lasted, want some that it refuses")
		}
		return nil
	}
	return whileRefused(ctx, work, func() error { return nil }, func() error {
		defer close(lifted)
		return errors.Join(t.deleteTopic(ctx, ballastTopic), t.awaitRoom(ctx))
	})
}

// awaitRoom waits until partition 0 accepts a new producer.
func (t *trial) awaitRoom(ctx context.Context) error {
	return until(ctx, "the limit is lifted", func() (bool, error) { return t.addProducer(ctx, t.topic, 1) })
}

// flood adds producers to the first partitions of a topic, until all of those refuse.
func (t *trial) flood(ctx context.Context, topic string, partitions int32) error {
	for {
		if accepted, err := t.addProducer(ctx, topic, partitions); err != nil || !accepted {
			return err
		}
	}
}

// addProducer writes a batch of a new producer to the first partitions of a topic, and reports whether one accepts it.
func (t *trial) addProducer(ctx context.Context, topic string, partitions int32) (accepted bool, err error) {
	details, err := kadm.NewClient(t.admin).ListTopics(ctx, topic)
	if err != nil {
		return false, err
	}
	t.ballastProducers++
	batch := encodeBatch(kmsg.RecordBatch{ProducerID: t.ballastProducers}, oneRecord)
	data := kmsg.ProduceRequestTopic{Topic: topic, TopicID: details[topic].ID}
	for p := range partitions {
		data.Partitions = append(data.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	request := kmsg.NewPtrProduceRequest()
	request.Topics = append(request.Topics, data)
	response, err := request.RequestWith(ctx, t.admin.Broker(1))
	if err != nil {
		return false, err
	}
	for _, p := range response.Topics[0].Partitions {
		err := kerr.ErrorForCode(p.ErrorCode)
		if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
			return false, fmt.Errorf("filling %s: %w", topic, err)
		}
		accepted = accepted || err == nil
	}
	return accepted, nil
}
