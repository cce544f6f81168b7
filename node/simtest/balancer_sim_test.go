package simtest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
)

// TestDrain drains one of three brokers: it is refused as long as a topic needs all of them, and then the broker loses what it has,
// with its records, and gets nothing new. Without the drain, nothing moves among brokers that are even.
func TestDrain(t *testing.T) {
	for seed := range seedsOf(3) {
		if err := runDrain(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runDrain(seed uint64) error {
	x := newSimBrokers(seed, 20*time.Minute, 3, node.Config{Lanes: 1})
	const drained, records = 2, 4
	return x.drive(10*time.Second, func() error {
		x.c.SetReplicas(3)
		if err := x.createTopic("wide", 1); err != nil {
			return err
		}
		x.c.SetReplicas(1)
		if err := x.createTopic("t", 6); err != nil {
			return err
		}
		for p := range int32(6) {
			for range records {
				if err := x.eventually("produce", func() error { return x.produceValue("t", p, 100) }); err != nil {
					return err
				}
			}
		}
		x.h.Clock.Sleep(2 * time.Minute)
		if told, err := x.balance(); err != nil || len(told.Reasons) > 0 || len(told.Brokers) != 3 || told.Brokers[drained-1].Partitions != 3 {
			return fmt.Errorf("before the drain: %+v, %v", told, err)
		}
		var refusal *string
		if err := x.eventually("be refused", func() (err error) {
			refusal, err = x.setDrain(drained, "true")
			return err
		}); err != nil {
			return err
		}
		if refusal == nil || !strings.Contains(*refusal, "topic wide has 3 replicas, and without broker 2 there are 2 brokers for them") {
			return fmt.Errorf("the drain is answered by %v", refusal)
		}
		if err := x.eventually("delete the wide topic", func() error { return x.c.DeleteTopic("wide") }); err != nil {
			return err
		}
		if err := x.eventually("drain", func() error {
			_, err := x.setDrain(drained, "true")
			return err
		}); err != nil {
			return err
		}
		return x.eventually("see it drained", func() error { return x.isDrained(drained, records) })
	})
}

// isDrained looks at a cluster in which a broker has lost everything.
func (x *simBrokers) isDrained(broker int32, records int64) error {
	told, err := x.balance()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(told.Brokers, func(b adminapi.BrokerLoad) bool { return b.Node == broker })
	if i < 0 || !told.Brokers[i].Draining || told.Brokers[i].Partitions > 0 || told.Moving > 0 {
		return wire.ErrNotLeaderOrFollower // again
	}
	if len(told.Reasons) == 0 || told.Reasons[0].Reason != fmt.Sprintf("broker %d drains", broker) {
		return fmt.Errorf("the reasons are %+v", told.Reasons)
	}
	for p := range int32(6) {
		if err := x.readsAll(p, records, ""); err != nil {
			return err
		}
	}
	return nil
}

// setDrain asks a broker that is not the one to be drained. It returns a refusal, if that is for good.
func (x *simBrokers) setDrain(broker int32, value string) (*string, error) {
	q := wire.NewIncrementalAlterConfigsRequest()
	q.Resources = []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: 4, ResourceName: fmt.Sprint(broker),
		Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: "broker.drain", Value: &value}}}}
	a, err := x.c.Do(x.listens[broker%3], q)
	if err != nil {
		return nil, err
	}
	r := a.(*wire.IncrementalAlterConfigsResponse).Responses[0]
	if r.ErrorCode == wire.ErrPolicyViolation {
		return r.ErrorMessage, nil
	}
	if r.ErrorCode != wire.ErrNone {
		return nil, r.ErrorCode
	}
	return nil, nil
}

// balance asks any broker what the cluster says of its balance.
func (x *simBrokers) balance() (told adminapi.BalanceStatus, err error) {
	q := wire.NewDescribeLogDirsRequest()
	q.Topics, q.MillraceExplain = []wire.DescribeLogDirsRequestDescribableLogDirTopic{}, []byte{adminapi.AskBalance}
	a, err := x.c.Do(x.listens[0], q)
	if err != nil {
		return told, err
	}
	if err := json.Unmarshal(a.(*wire.DescribeLogDirsResponse).MillraceExplained, &told); err != nil {
		return told, errors.New("the answer is no JSON")
	}
	return told, nil
}
