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
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
)

// TestUndeleteThroughCrashes deletes and restores a topic while brokers crash, with a transaction that is open at the deletion.
// The restored topic has every acknowledged record and its committed offsets, a protected topic survives, and an expired one
// frees its disk, but not early.
func TestUndeleteThroughCrashes(t *testing.T) {
	for seed := range seedsOf(12) {
		if err := runUndelete(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestDeletedTopicLeavesDrainedBroker drains the only broker of a deleted topic, and restores the topic without that broker.
func TestDeletedTopicLeavesDrainedBroker(t *testing.T) {
	for seed := range seedsOf(2) {
		if err := runDrainOfDeleted(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

const undeleteWindow = 3 * time.Minute

type undeleteWorld struct {
	*txnWorld
	id wire.UUID
	// want are the values that a read_committed consumer must see, by partition.
	want [2][]string
}

func newUndeleteWorld(seed uint64, nodes int) *undeleteWorld {
	x := &undeleteWorld{txnWorld: &txnWorld{}}
	x.simBrokers = newSimBrokers(seed, time.Hour, nodes, node.Config{Lanes: 1, WALFileBytes: 64 << 10, WALFirstBytes: 64 << 10, WALMaxBytes: 256 << 10,
		CheckpointBytes: 16 << 10, CheckpointInterval: 200 * time.Millisecond, ReserveHigh: 1, ReserveLow: 1, SegmentBytes: 4 << 10,
		Properties: map[string]string{
			"millrace.topic.undelete.window.ms": fmt.Sprint(undeleteWindow.Milliseconds()), "auto.create.topics.enable": "false",
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		}})
	x.d = x.world.Draws("undelete")
	return x
}

// steps runs functions until one fails.
func steps(all ...func() error) error {
	for i, step := range all {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

func runUndelete(seed uint64) error {
	x := newUndeleteWorld(seed, 3-int(seed%4/3*2))
	// In two of three seeds a new topic takes the name. In one of those the transaction outlives the restore.
	reuse, endsLate, commit, name := seed%3 > 0, seed%3 == 2, seed%5 != 4, "t"
	if reuse {
		name = "restored"
	}
	return x.drive(10*time.Second, func() error {
		x.c.SetReplicas(int16(len(x.brokers)))
		own := client.New(x.h, client.Options{Name: "txn", Brokers: x.listens, Timeout: 5 * time.Second, Violated: x.world.Fail})
		defer own.Close()
		p := client.NewTransactor(own, client.TransactorOptions{ID: "id", Library: client.JavaSecond, Timeout: 10 * time.Minute, Patience: time.Minute,
			Producer: client.ProducerOptions{Delivery: time.Minute}})
		when := func(is bool, step func() error) func() error {
			if !is {
				return func() error { return nil }
			}
			return step
		}
		end := x.struck(func() error { return p.End(commit) })
		return steps(
			x.fill, x.protect,
			func() error {
				return x.eventually("commit an offset", func() error { return x.c.CommitOffset("g", "t", 0, 7, "") })
			},
			func() error { return x.openTransaction(p, commit) },
			x.struck(func() error { return x.delete("t") }),
			when(reuse, func() error { return errors.Join(x.createTopic("t", 1), x.wantOffset("t", -1)) }),
			when(!endsLate, end),
			x.restart,
			x.struck(func() error { return x.undelete(name) }),
			when(!reuse, func() error { return x.wantOffset("t", 7) }),
			when(reuse, func() error { return x.wantOffset("t", -1) }),
			when(endsLate, x.restart), when(endsLate, end),
			x.struck(func() error { return x.write(name, "after") }),
			func() error { return x.wantRecords(name) },
			x.struck(x.wantProtected),
			func() error { return x.expire(name) },
		)
	})
}

func runDrainOfDeleted(seed uint64) error {
	x := newUndeleteWorld(seed, 3)
	return x.drive(10*time.Second, func() error {
		x.c.SetReplicas(1)
		if err := x.fill(); err != nil {
			return err
		}
		at := slices.Index(x.listens, x.c.Leader("t", 0))
		drain := &wire.IncrementalAlterConfigsRequest{Resources: []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: 4,
			ResourceName: fmt.Sprint(at + 1), Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: catalog.DrainConfig, Value: new("true")}}}}}
		return steps(
			func() error { return x.delete("t") },
			func() error {
				_, err := x.c.Do(x.listens[at], drain)
				return err
			},
			func() error { return x.awaitNoFiles(x.brokers[at]) },
			func() error {
				x.brokers[at].Crash(sim.Power)
				return x.undelete("t")
			},
			func() error { return x.wantRecords("t") },
		)
	})
}

// struck returns a step during which a broker crashes and restarts.
func (x *undeleteWorld) struck(step func() error) func() error {
	return func() error {
		i, back := int(x.d.Below(int64(len(x.brokers)))), false
		x.h.Tasks.Go("strike", func() {
			x.h.Clock.Sleep(time.Duration(x.d.Skewed(1, 30_000)) * time.Microsecond)
			x.brokers[i].Crash(sim.Pick(x.d, sim.Kill, sim.Power))
			x.h.Clock.Sleep(time.Duration(x.d.Skewed(1, 3000)) * time.Millisecond)
			x.boot(i)
			x.h.Clock.Sleep(2 * time.Second)
			back = true
		})
		err := step()
		for !back {
			x.h.Clock.Sleep(100 * time.Millisecond)
		}
		return err
	}
}

// restart cuts the power of all brokers after a checkpoint.
func (x *undeleteWorld) restart() error {
	x.h.Clock.Sleep(3 * time.Second)
	x.blackout()
	x.h.Clock.Sleep(3 * time.Second)
	return nil
}

func (x *undeleteWorld) fill() error {
	if err := x.createTopic("t", 2); err != nil {
		return err
	}
	x.id = x.c.Topic("t").ID
	return x.write("t", "before")
}

// write produces records that fill several segments.
func (x *undeleteWorld) write(topic, word string) error {
	p := client.NewProducer(x.c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 2 * time.Minute})
	for i := range 12 {
		value := fmt.Sprint(word, i, strings.Repeat(".", 1000))
		b := &client.Batch{Topic: topic, Partition: int32(i % 2), Records: []client.Record{{Value: []byte(value)}}}
		for p.Send(b); p.Left() > 0; {
			p.Pump()
		}
		if b.Outcome != client.Acked {
			return fmt.Errorf("produce to %s: got outcome %v (%v), want an acknowledgement", topic, b.Outcome, b.Err)
		}
		x.want[i%2] = append(x.want[i%2], value)
	}
	return nil
}

func (x *undeleteWorld) openTransaction(p *client.Transactor, commits bool) error {
	if err := p.Init(); err != nil {
		return err
	}
	p.Begin()
	for i := range x.want {
		if err := p.Send(&client.Batch{Topic: "t", Partition: int32(i), Records: []client.Record{{Value: []byte("open")}}}); err != nil {
			return err
		}
		if commits {
			x.want[i] = append(x.want[i], "open")
		}
	}
	return p.Flush()
}

func (x *undeleteWorld) protect() error {
	return errors.Join(x.createTopic("guarded", 1),
		x.eventually("protect a topic", func() error { return x.c.AlterTopic("guarded", catalog.ProtectionConfig, new("true")) }))
}

// persist repeats an operation, whatever its error, at one broker after the other.
func (x *undeleteWorld) persist(what string, attempt func() error) (err error) {
	for end := x.h.Clock.Now().Add(time.Minute); x.h.Clock.Now() < end; x.h.Clock.Sleep(200 * time.Millisecond) {
		if err = attempt(); err == nil {
			return nil
		}
		x.c.Turn()
	}
	return fmt.Errorf("%s: %w", what, err)
}

func (x *undeleteWorld) wantProtected() error {
	return x.persist("delete a protected topic", func() error {
		if err := x.c.DeleteTopic("guarded"); !client.IsCode(err, wire.ErrPolicyViolation) {
			return fmt.Errorf("got %v, want POLICY_VIOLATION", err)
		}
		return nil
	})
}

func (x *undeleteWorld) ask(q adminapi.DeletedTopicsRequest) (result adminapi.DeletedTopicsResult, err error) {
	m := &wire.DeleteTopicsRequest{TimeoutMs: 5000}
	m.MillraceDeleted, _ = json.Marshal(q)
	a, err := x.c.Do(x.c.Any(), m)
	if err == nil {
		err = json.Unmarshal(a.(*wire.DeleteTopicsResponse).MillraceDeleted, &result)
	}
	return result, errors.Join(err, wire.ErrorCode(result.Code).Err())
}

// wantRestorable checks that the topic is the only deleted one, and that clients do not see it.
func (x *undeleteWorld) wantRestorable(name string) error {
	return x.persist("list deleted topics", func() error {
		list, err := x.ask(adminapi.DeletedTopicsRequest{Action: adminapi.ListDeleted})
		if len(list.Topics) != 1 || list.Topics[0].ID != catalog.ID(x.id).String() || list.Topics[0].Name != name {
			return fmt.Errorf("got %+v (%v), want only %s", list.Topics, err, name)
		}
		if id, _ := x.c.TopicID(x.c.Any(), name); id == x.id {
			return errors.New("clients still see the deleted topic")
		}
		return nil
	})
}

func (x *undeleteWorld) delete(name string) error {
	err := x.persist("delete", func() error {
		if err := x.c.DeleteTopic(name); !client.IsCode(err, wire.ErrUnknownTopicOrPartition) { // an earlier attempt has succeeded
			return err
		}
		return nil
	})
	return errors.Join(err, x.wantRestorable(name))
}

func (x *undeleteWorld) undelete(name string) error {
	return x.persist("undelete", func() error {
		_, err := x.ask(adminapi.DeletedTopicsRequest{Action: adminapi.UndeleteDeleted, ID: catalog.ID(x.id).String(), Name: name})
		if id, _ := x.c.TopicID(x.c.Any(), name); id != x.id {
			return fmt.Errorf("topic %s has ID %v (%v), want %v", name, id, err, x.id)
		}
		return x.c.Refresh(name)
	})
}

// wantOffset checks the first offset that a coordinator returns, as a consumer would act on it.
func (x *undeleteWorld) wantOffset(topic string, want int64) error {
	var got int64
	err := x.persist("fetch an offset", func() (err error) {
		if err = x.c.Refresh(topic); err == nil {
			got, _, err = x.c.FetchOffset("g", topic, 0)
		}
		return err
	})
	if err == nil && got != want {
		return fmt.Errorf("got the committed offset %d in %s, want %d", got, topic, want)
	}
	return err
}

func (x *undeleteWorld) wantRecords(topic string) error {
	for i, want := range x.want {
		got, err := x.read(topic, int32(i))
		if err != nil {
			return err
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s-%d has the committed records %.8q, want %.8q", topic, i, got, want)
		}
	}
	return nil
}

// expire deletes the topic, and checks that it stays for the window, through a crash, and no longer.
func (x *undeleteWorld) expire(name string) error {
	began := x.h.Clock.Now()
	if err := steps(func() error { return x.delete(name) }, x.struck(func() error { return nil })); err != nil {
		return err
	}
	x.h.Clock.Sleep(began.Add(undeleteWindow - 20*time.Second).Sub(x.h.Clock.Now()))
	if err := x.wantRestorable(name); err != nil {
		return fmt.Errorf("shortly before the end of the window: %w", err)
	}
	if err := x.awaitNoFiles(x.brokers...); err != nil {
		return err
	}
	values, err := x.read("__consumer_offsets", 0)
	if err == nil && !slices.Contains(values, "") {
		return errors.New("the offsets topic has no tombstone, want one for the purged topic's offset")
	}
	return err
}

func (x *undeleteWorld) awaitNoFiles(brokers ...*sim.Node) error {
	return x.persist("free the disk", func() error {
		for _, b := range brokers {
			for _, name := range b.Files() {
				if strings.Contains(name, fmt.Sprintf("%x-", x.id[:])) {
					return fmt.Errorf("%s still has %s, want no file of the topic", b.Name(), name)
				}
			}
		}
		return nil
	})
}

func obeysProtection(x *configWorld) {
	x.set("true")
	x.wantCode("delete", x.c.DeleteTopic("t"), wire.ErrPolicyViolation)
	x.set("false")
	x.must(x.c.DeleteTopic("t"))
}

func obeysUndeleteWindow(x *configWorld) {
	x.set("5000")
	x.must(x.c.DeleteTopic("t"))
	kept := func() int { return node.Newest(x.started[0]).Deleted.Len() }
	x.want(kept() == 1, "got %d restorable topics, want 1", kept())
	x.await("the topic is purged", func() bool { return kept() == 0 })
}
