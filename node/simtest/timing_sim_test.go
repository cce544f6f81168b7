package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim/client"
)

// The tests in this file put upper limits on how long something takes, which is reliable in simulated time only.

// promptly is the limit for what must not wait for a timeout.
const promptly = 3 * time.Second

// withTopic runs a test against one simulated broker that has the topic t.
func withTopic(t *testing.T, properties map[string]string, run func(x *simBrokers) error) {
	t.Helper()
	x := newSimBrokers(1, 10*time.Minute, 1, node.Config{Lanes: 1, Properties: properties})
	err := x.drive(5*time.Minute, func() error {
		if err := x.createTopic("t", 2); err != nil {
			return err
		}
		return run(x)
	})
	if err != nil {
		t.Error(err)
	}
}

// pendingFetch is a fetch from the start of both partitions of t, on a connection of its own.
type pendingFetch struct {
	client *client.Client
	call   *client.Call
}

// startFetch sends the fetch, and gives the broker time to receive it.
func (x *simBrokers) startFetch(maxWait time.Duration, minBytes int64) (pendingFetch, error) {
	q := wire.NewFetchRequest()
	q.ReplicaId, q.MaxWaitMs, q.MinBytes, q.MaxBytes, q.SessionEpoch = -1, int32(maxWait.Milliseconds()), int32(minBytes), 1<<20, -1
	q.Topics = []wire.FetchRequestTopic{{Topic: "t"}}
	for index := range int32(2) {
		p := wire.NewFetchRequestPartition()
		p.Partition, p.PartitionMaxBytes = index, 1<<20
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
	}
	c := client.New(x.h, client.Options{Name: "fetcher", Brokers: x.listens, Timeout: 5 * time.Minute, Violated: x.world.Fail,
		Version: func(_, low, high int16) int16 { return max(low, min(high, 12)) }}) // the last version with topic names
	call, err := c.Start(x.listens[0], q)
	x.h.Clock.Sleep(100 * time.Millisecond)
	return pendingFetch{c, call}, err
}

// wait returns the response for partition 0, unless only partition 1 has an error: the first error ends a fetch.
func (f pendingFetch) wait() (wire.FetchResponsePartitionData, error) {
	defer f.client.Close()
	a := f.call.Wait()
	if a.Err != nil {
		return wire.FetchResponsePartitionData{}, a.Err
	}
	partitions := a.Message.(*wire.FetchResponse).Responses[0].Partitions
	if partitions[0].ErrorCode == wire.ErrNone && partitions[1].ErrorCode != wire.ErrNone {
		return partitions[1], nil
	}
	return partitions[0], nil
}

func TestAFetchWaitsForRecords(t *testing.T) {
	withTopic(t, nil, func(x *simBrokers) error {
		// fetch produces batches while a fetch waits, and returns the bytes fetched and the time taken.
		fetch := func(maxWait time.Duration, minBytes int64, batches int) (int64, time.Duration, error) {
			start := x.h.Clock.Now()
			f, err := x.startFetch(maxWait, minBytes)
			for ; err == nil && batches > 0; batches-- {
				err = x.produceValue("t", 0, 10)
				x.h.Clock.Sleep(20 * time.Millisecond)
			}
			if err != nil {
				return 0, 0, err
			}
			p, err := f.wait()
			return p.Records.Size(), x.h.Clock.Now().Sub(start), err
		}
		if n, took, err := fetch(300*time.Millisecond, 1, 0); err != nil || n != 0 || took < 290*time.Millisecond {
			return fmt.Errorf("empty partitions: %d bytes after %v, %v; want none after 300ms", n, took, err)
		}
		one, took, err := fetch(10*time.Second, 1, 1)
		if err != nil || one == 0 || took > promptly {
			return fmt.Errorf("one batch: %d bytes after %v, %v; want it within %v", one, took, err, promptly)
		}
		// The second batch does not reach min_bytes, the third does.
		if n, took, err := fetch(10*time.Second, 3*one, 2); err != nil || n < 3*one || took > promptly {
			return fmt.Errorf("min_bytes: %d bytes after %v, %v; want %d within %v", n, took, err, 3*one, promptly)
		}
		return nil
	})
}

func TestAStoppingNodeEndsLongPolls(t *testing.T) {
	withTopic(t, nil, func(x *simBrokers) error {
		f, err := x.startFetch(100*time.Second, 1)
		if err != nil {
			return err
		}
		defer f.client.Close()
		start, stopped := x.h.Clock.Now(), false
		x.brokers[0].Go("stop", func() { err, stopped = x.started[0].Stop(), true })
		for !stopped {
			x.h.Clock.Sleep(10 * time.Millisecond)
			if x.h.Clock.Now().Sub(start) > promptly {
				return fmt.Errorf("the broker has not stopped after %v", promptly)
			}
		}
		return err
	})
}

func TestDeletedTopicEndsAFetch(t *testing.T) {
	withTopic(t, nil, func(x *simBrokers) error {
		f, err := x.startFetch(15*time.Second, 1)
		if err != nil {
			return err
		}
		start := x.h.Clock.Now()
		if err := x.c.DeleteTopic("t"); err != nil {
			return err
		}
		p, err := f.wait()
		if took := x.h.Clock.Now().Sub(start); err != nil || p.ErrorCode != wire.ErrUnknownTopicOrPartition || took > promptly {
			return fmt.Errorf("got %v, %v after %v; want UNKNOWN_TOPIC_OR_PARTITION within %v", p.ErrorCode, err, took, promptly)
		}
		return nil
	})
}

// TestGroupSessionTimeout checks that a group's own session timeout of 2s overrides the broker's 45s.
func TestGroupSessionTimeout(t *testing.T) {
	properties := map[string]string{
		"offsets.topic.num.partitions": "1", "group.consumer.min.heartbeat.interval.ms": "100",
		"group.consumer.heartbeat.interval.ms": "200", "group.consumer.min.session.timeout.ms": "1000",
	}
	withTopic(t, properties, func(x *simBrokers) error {
		timeout := "2000"
		a, err := x.c.Do(x.listens[0], &wire.IncrementalAlterConfigsRequest{Resources: []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{
			ResourceType: int8(catalog.ResourceGroup), ResourceName: "g",
			Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: "consumer.session.timeout.ms", Value: &timeout}},
		}}})
		if err != nil {
			return err
		}
		if err := a.(*wire.IncrementalAlterConfigsResponse).Responses[0].ErrorCode.Err(); err != nil {
			return err
		}
		join := wire.NewConsumerGroupHeartbeatRequest()
		join.GroupId, join.MemberId, join.RebalanceTimeoutMs, join.SubscribedTopicNames = "g", "m", 60_000, []string{"t"}
		join.TopicPartitions = []wire.ConsumerGroupHeartbeatRequestTopicPartitions{}
		err = x.eventually("join", func() error {
			a, err := x.c.Do(x.listens[0], join)
			if err != nil {
				return err
			}
			return a.(*wire.ConsumerGroupHeartbeatResponse).ErrorCode.Err()
		})
		if err != nil {
			return err
		}
		for start := x.h.Clock.Now(); ; x.h.Clock.Sleep(50 * time.Millisecond) {
			state, _, err := x.c.DescribeGroup(x.listens[0], "g")
			took := x.h.Clock.Now().Sub(start)
			if err != nil || took > 3*time.Second || (state == "Empty" && took < time.Second) {
				return fmt.Errorf("the group is %s after %v, %v; want Empty after 2s", state, took, err)
			}
			if state == "Empty" {
				return nil
			}
		}
	})
}

// TestReauthenticationIsRateLimited checks that a client cannot re-authenticate twice within a second.
func TestReauthenticationIsRateLimited(t *testing.T) {
	x := newSimBrokers(1, time.Minute, 1, node.Config{Lanes: 1,
		Listeners: []node.Listener{{Name: "SASL_PLAINTEXT", Protocol: config.SASLPlaintext, Listen: "n1:9092"}},
		Properties: map[string]string{
			"sasl.enabled.mechanisms": "PLAIN", "connections.max.reauth.ms": "3600000",
			"listener.name.sasl_plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="bob";`,
		}})
	err := x.drive(10*time.Second, func() error {
		authenticate := func() error {
			a, err := x.c.Do(x.listens[0], &wire.SaslHandshakeRequest{Mechanism: config.Plain})
			if err != nil {
				return err
			}
			if err := a.(*wire.SaslHandshakeResponse).ErrorCode.Err(); err != nil {
				return err
			}
			if a, err = x.c.Do(x.listens[0], &wire.SaslAuthenticateRequest{AuthBytes: []byte("\x00bob\x00bob")}); err != nil {
				return err
			}
			return a.(*wire.SaslAuthenticateResponse).ErrorCode.Err()
		}
		if err := x.eventually("authenticate", authenticate); err != nil {
			return err
		}
		if err := authenticate(); err != nil {
			return fmt.Errorf("first re-authentication: %w", err)
		}
		if err := authenticate(); !errors.Is(err, wire.ErrIllegalSaslState) {
			return fmt.Errorf("second re-authentication at once: got %v, want ILLEGAL_SASL_STATE", err)
		}
		x.h.Clock.Sleep(time.Second)
		return authenticate()
	})
	if err != nil {
		t.Error(err)
	}
}
