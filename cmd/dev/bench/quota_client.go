package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/partition/batch"
)

// quotaClient sends one request after the other under a quota, and pauses when it is told to.
type quotaClient struct {
	addr, id string
	rate     float64
	fetches  bool

	uses []quotaUse
	// pauses is how often it was told to pause; longest is the longest pause in milliseconds.
	pauses  int
	longest int32
	err     error
}

// quotaUse is bytes that have passed.
type quotaUse struct {
	at    time.Duration
	bytes int
}

// quotaSize is a request's at a rate: a second's worth, but no more than brokers take. A busy machine can send more of them
// than the quota allows.
func quotaSize(rate float64) int { return min(int(rate), 500_000) }

// quotaRecords encodes the batch of a rate.
func quotaRecords(rate float64) ([]byte, error) {
	return batch.Encode(nil, batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1},
		[]batch.Record{{Timestamp: time.Now().UnixMilli(), Value: make([]byte, quotaSize(rate))}}, nil)
}

// prepareQuota makes a topic for each rate, with one batch that can be fetched.
func prepareQuota(ctx context.Context, addr string, rates []float64) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer c.Close()
	for _, rate := range rates {
		created, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, nil, quotaName(rate))
		if err == nil {
			err = created.Err
		}
		if err != nil {
			return err
		}
		q := quotaClient{addr: addr, id: "free", rate: rate}
		if err := q.run(ctx, 0); err != nil {
			return err
		}
	}
	return nil
}

// quotaName is the topic of a rate. Its first batch is what clients fetch.
func quotaName(rate float64) string { return fmt.Sprintf("quota-%.0f", rate) }

// setQuota bounds what an entity may produce, and what it may fetch; 0 ends that.
func setQuota(ctx context.Context, addr string, entity kadm.ClientQuotaEntity, rate float64) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer c.Close()
	set, err := kadm.NewClient(c).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: entity, Ops: []kadm.AlterClientQuotaOp{
		{Key: "producer_byte_rate", Value: rate, Remove: rate == 0}, {Key: "consumer_byte_rate", Value: rate, Remove: rate == 0},
	}}})
	for _, s := range set {
		if s.Err != nil {
			return fmt.Errorf("set the quotas: %w: %s", s.Err, s.ErrMessage)
		}
	}
	return err
}

// run sends requests for some time, and at least one.
func (q *quotaClient) run(ctx context.Context, duration time.Duration) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(q.addr), kgo.ClientID(q.id))
	if err != nil {
		return err
	}
	defer c.Close()
	topics, err := kadm.NewClient(c).ListTopics(ctx, quotaName(q.rate))
	if err != nil {
		return err
	}
	topic := topics[quotaName(q.rate)]
	use := q.produce
	if q.fetches {
		use = q.fetch
	}
	for began := time.Now(); ; {
		bytes, pause, err := use(ctx, c, topic)
		if err != nil {
			return err
		}
		at := time.Since(began)
		q.uses = append(q.uses, quotaUse{at, bytes})
		if pause > 0 {
			q.pauses++
			q.longest = max(q.longest, pause)
		}
		if at += time.Duration(pause) * time.Millisecond; at >= duration {
			return nil
		}
	}
}

func (q *quotaClient) produce(ctx context.Context, c *kgo.Client, topic kadm.TopicDetail) (bytes int, pause int32, err error) {
	records, err := quotaRecords(q.rate)
	if err != nil {
		return 0, 0, err
	}
	r := kmsg.NewPtrProduceRequest()
	r.Acks, r.TimeoutMillis = -1, 30_000
	p, t := kmsg.NewProduceRequestTopicPartition(), kmsg.NewProduceRequestTopic()
	p.Records, t.Topic, t.TopicID = records, topic.Topic, topic.ID
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	message, err := c.SeedBrokers()[0].Request(ctx, r)
	if err != nil {
		return 0, 0, err
	}
	a := message.(*kmsg.ProduceResponse)
	return len(records), a.ThrottleMillis, kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
}

// fetch reads the first batch.
func (q *quotaClient) fetch(ctx context.Context, c *kgo.Client, topic kadm.TopicDetail) (bytes int, pause int32, err error) {
	r := kmsg.NewPtrFetchRequest()
	r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.SessionEpoch = 500, 1, int32(quotaSize(q.rate)), -1
	p, t := kmsg.NewFetchRequestTopicPartition(), kmsg.NewFetchRequestTopic()
	p.PartitionMaxBytes, t.Topic, t.TopicID = r.MaxBytes, topic.Topic, topic.ID
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	message, err := c.SeedBrokers()[0].Request(ctx, r)
	if err != nil {
		return 0, 0, err
	}
	a := message.(*kmsg.FetchResponse)
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			bytes += len(p.RecordBatches)
			err = kerr.ErrorForCode(p.ErrorCode)
		}
	}
	return bytes, a.ThrottleMillis, err
}

func (q *quotaClient) what() string {
	if q.fetches {
		return "fetched"
	}
	return "produced"
}

// passed is how many seconds' worth of the quota have passed by then.
func (q *quotaClient) passed(by time.Duration) float64 {
	sum := 0.0
	for _, u := range q.uses {
		if u.at <= by {
			sum += float64(u.bytes)
		}
	}
	return sum / q.rate
}

// slack is for who is slower while the quota lets more pass than can be served.
const slack = 4 * time.Second

// apart is the most seconds' worth by which one was ahead of what the other had some slack later, and when.
func (q *quotaClient) apart(other *quotaClient) (most float64, at time.Duration) {
	for _, pair := range [][2]*quotaClient{{q, other}, {other, q}} {
		for _, u := range pair[0].uses {
			if ahead := pair[0].passed(u.at) - pair[1].passed(u.at+slack); ahead > most {
				most, at = ahead, u.at
			}
		}
	}
	return most, at
}

// shape is what passed in each second, in seconds' worth.
func (q *quotaClient) shape(duration time.Duration) string {
	var all []string
	for at := time.Second; at <= duration; at += time.Second {
		all = append(all, fmt.Sprintf("%.1f", q.passed(at)-q.passed(at-time.Second)))
	}
	return strings.Join(all, " ")
}
