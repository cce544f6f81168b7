package simtest_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// stalledBroker is a broker whose disk has stalled with a full admission window.
type stalledBroker struct {
	*simBrokers
	// calls are the requests that fill the window.
	calls []*client.Call
}

// startProduce sends one record on a new connection.
func (x *stalledBroker) startProduce(key string, size int, acks int16) (*client.Client, *client.Call, error) {
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	records, err := batch.Encode(nil, h, []batch.Record{{Timestamp: x.h.Clock.Wall().UnixMilli(), Key: []byte(key), Value: make([]byte, size)}}, nil)
	if err != nil {
		return nil, nil, err
	}
	c := client.New(x.h, client.Options{Name: key, Brokers: x.listens, Timeout: time.Minute, Violated: x.world.Fail})
	timeout := int32(30_000)
	if strings.HasPrefix(key, "impatient") {
		timeout = 1000
	}
	call, err := c.Start(x.listens[0], &wire.ProduceRequest{Acks: acks, TimeoutMs: timeout, TopicData: []wire.ProduceRequestTopicProduceData{{
		Name: "t", TopicId: x.c.Topic("t").ID, PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: records}}}}})
	return c, call, err
}

// duringStall runs act during a stall of the disk. The requests that fill the window must succeed, and apart from their records the
// log must end up with the wanted keys.
func duringStall(seed uint64, stall time.Duration, act func(*stalledBroker) error, want ...string) error {
	x := &stalledBroker{simBrokers: newSimBrokers(seed, 10*time.Minute, 1, node.Config{Lanes: 1})}
	return x.drive(time.Minute, func() error {
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		x.h.Clock.Sleep(time.Second)
		x.brokers[0].StickDisk(stall)
		for range 7 {
			_, call, err := x.startProduce("filler", 200<<10, -1)
			if err != nil {
				return err
			}
			x.calls = append(x.calls, call)
		}
		x.h.Clock.Sleep(100 * time.Millisecond)
		if err := act(x); err != nil {
			return err
		}
		for _, call := range x.calls {
			if err := checkProduced(call, wire.ErrNone); err != nil {
				return err
			}
		}
		x.h.Clock.Sleep(5 * time.Second)
		return x.checkKeys(want)
	})
}

func checkProduced(call *client.Call, want wire.ErrorCode) error {
	a := call.Wait()
	if a.Err != nil {
		return a.Err
	}
	response := a.Message.(*wire.ProduceResponse)
	if got := response.Responses[0].PartitionResponses[0].ErrorCode; got != want || response.ThrottleTimeMs != 0 {
		return fmt.Errorf("got %v and a throttle time of %d ms, want %v and none", got, response.ThrottleTimeMs, want)
	}
	return nil
}

func (x *stalledBroker) checkKeys(want []string) error {
	end, _, err := x.c.ListOffset("t", 0, -1)
	if err != nil {
		return err
	}
	records, err := x.c.ReadRange("t", 0, 0, end, false)
	var got []string
	for _, r := range records {
		if key := string(r.Key); key != "filler" {
			got = append(got, key)
		}
	}
	slices.Sort(got)
	if err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("the log has %q, want %q", got, want)
	}
	return err
}

// clientsGiveUp queues requests behind a stall of 8 s. Only those with acks=0 and that of a patient client may be written.
func clientsGiveUp(seed uint64) error {
	return duringStall(seed, 8*time.Second, func(x *stalledBroker) error {
		const size = 300 << 10 // more than a filler, so that these wait longest
		closed, _, err1 := x.startProduce("closed", size, -1)
		unanswered, _, err2 := x.startProduce("impatient, acks=0", size, 0)
		_, impatient, err3 := x.startProduce("impatient", size, 1)
		_, patient, err4 := x.startProduce("patient", size, -1)
		if err := cmp.Or(err1, err2, err3, err4); err != nil {
			return err
		}
		closed.Close()
		unanswered.Close()
		x.calls = append(x.calls, patient)
		return checkProduced(impatient, wire.ErrRequestTimedOut)
	}, "impatient, acks=0", "patient")
}

func TestNoWorkForClientsThatGaveUp(t *testing.T) {
	for seed := range seedsOf(4) {
		if err := clientsGiveUp(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestAShortStallCausesNoErrorOrThrottle(t *testing.T) {
	for seed := range seedsOf(4) {
		err := duringStall(seed, 3*time.Second, func(x *stalledBroker) error {
			_, call, err := x.startProduce("impatient", 300<<10, -1)
			x.calls = append(x.calls, call)
			return err
		}, "impatient")
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
