package deadletters

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/address"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/records"
	"millrace/node/internal/routelimit"
	"millrace/node/internal/schemalog"
	"millrace/node/internal/transactions"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/batch"
	"millrace/partition/queue"
	"millrace/sim"
)

// cluster is three simulated brokers with the topic "orders", whose partition 1 has a queue of the group "billing".
// Broker 1 leads it. Only the test's task panics with a failure, which ends the world.
type cluster struct {
	world      *sim.World
	h          host.Host
	nodes      []*sim.Node
	services   []*Service
	properties map[string]string
	log        strings.Builder
}

type testFailure struct{ error }

func failf(format string, args ...any) { panic(testFailure{fmt.Errorf(format, args...)}) }

func inCluster(t *testing.T, properties map[string]string, script func(*cluster)) {
	c := &cluster{properties: properties, services: make([]*Service, 3)}
	c.world = sim.New(1, sim.Options{Limit: 20 * time.Minute, Log: &c.log})
	for i := range c.services {
		c.nodes = append(c.nodes, c.world.AddNode(fmt.Sprint("n", i+1)))
		c.boot(i)
	}
	c.world.AddNode("test").Boot(func(h host.Host) {
		defer func() {
			if r := recover(); r != nil {
				f, ok := r.(testFailure)
				if !ok {
					panic(r)
				}
				c.world.Fail(f.error)
			}
		}()
		c.h = h
		c.await("the brokers start", func() bool { return !slices.Contains(c.services, nil) })
		c.change(catalog.CreateTopic{ID: catalog.ID{1}, Name: "orders", Assignments: [][]int32{{1, 2, 3}, {1, 2, 3}}})
		c.ask(func(at store.Partition) *shard.Pending {
			return at.Shard.Queue(at.ID, queue.Action{Kind: queue.Open, Group: "billing"})
		})
		script(c)
		c.world.Stop()
	})
	err := c.world.Run()
	c.world.Close()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) boot(i int) {
	config := core.Config{NodeID: int32(i + 1), Listen: fmt.Sprint("n", i+1, ":9092"), Secret: []byte("secret"), Lanes: 1, Properties: c.properties}
	for k := range int32(3) {
		config.Peers = append(config.Peers, address.Peer{Node: k + 1, Addr: fmt.Sprint("n", k+1, ":9192")})
	}
	c.nodes[i].Boot(func(h host.Host) {
		var s *Service
		_, err := core.Start(h, config, func(b *core.Broker) []core.Feature {
			g := groups.New(b)
			s = New(b, records.New(b, transactions.New(b, g), schemalog.New(b, g), routelimit.New(b)))
			return []core.Feature{s.records.Feature, s.Feature}
		})
		if err != nil {
			c.world.Fail(err)
		}
		c.services[i] = s
	})
}

func (c *cluster) crash(i int) {
	c.services[i] = nil
	c.nodes[i].Crash(sim.Power)
}

func (c *cluster) await(what string, holds func() bool) {
	for end := c.h.Clock.Now().Add(time.Minute); !holds(); c.h.Clock.Sleep(10 * time.Millisecond) {
		if c.h.Clock.Now() > end {
			failf("waited in vain until %s", what)
		}
	}
}

// on runs something in a task of a broker.
func (c *cluster) on(s *Service, do func()) {
	done := false
	c.nodes[s.broker.Config.NodeID-1].Go("test", func() {
		do()
		done = true
	})
	c.await("a task ends", func() bool { return done })
}

func (c *cluster) change(command catalog.Command) {
	s := c.services[slices.IndexFunc(c.services, func(s *Service) bool { return s != nil })]
	var r catalog.Result
	c.on(s, func() { r = s.broker.Store.Change(command, s.now().Add(30*time.Second)) })
	if r.Error != wire.ErrNone {
		failf("%T: %v %s", command, r.Error, r.Message)
	}
}

func (c *cluster) configure(kind catalog.ResourceType, resource, name, value string) {
	c.change(catalog.SetConfigs{Type: kind, Name: resource, Changes: []catalog.ConfigChange{{Name: name, Value: value}}})
}

// createTarget makes "dlq.billing" the group's dead letter topic, with copies. Broker 2 leads its partition 1.
func (c *cluster) createTarget(configs ...catalog.Config) {
	c.change(catalog.CreateTopic{
		ID: catalog.ID{2}, Name: "dlq.billing", Assignments: [][]int32{{1, 2, 3}, {2, 3, 1}},
		Configs: append(catalog.Configs{{Name: configEnable, Value: "true"}}, configs...),
	})
	c.configure(catalog.ResourceGroup, "billing", configCopy, "true")
	c.configure(catalog.ResourceGroup, "billing", configTopic, "dlq.billing")
}

// leader waits for the leader of a partition.
func (c *cluster) leader(topic string, index int32) (leader *Service, at store.Partition) {
	c.await(topic+" has a leader", func() bool {
		for _, leader = range c.services {
			if leader != nil {
				var code wire.ErrorCode
				if at, code = leader.broker.Cluster.LeaderPartition(leader.broker.Store.Catalog(), topic, index, -1); code == wire.ErrNone {
					return true
				}
			}
		}
		return false
	})
	return leader, at
}

// ask makes a request to the queue's shard, which must succeed.
func (c *cluster) ask(request func(store.Partition) *shard.Pending) {
	s, at := c.leader("orders", 1)
	var err error
	c.on(s, func() { err = failure(request(at).GetUntil(s.now().Add(stepTimeout))) })
	if err != nil {
		failf("a request to the shard: %w", err)
	}
}

func (c *cluster) produce(codec batch.Codec, list ...batch.Record) {
	b, err := batch.Encode(nil, batch.Header{Attributes: int16(codec), ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}, list, nil)
	info, invalid := batch.Validate(b, batch.Options{Version: 9, Compression: batch.Producer})
	if err := errors.Join(err, invalid); err != nil {
		failf("%w", err)
	}
	c.ask(func(at store.Partition) *shard.Pending { return at.Shard.Append(at.ID, info, nil, -1) })
}

// giveUp delivers records once, and resolves them to Archiving.
func (c *cluster) giveUp(first, end int64, cause queue.Cause) {
	spans := []queue.Span{{First: first, End: end, State: queue.Archiving, Cause: cause}}
	c.ask(func(at store.Partition) *shard.Pending {
		return at.Shard.Queue(at.ID, queue.Action{Kind: queue.Take, Group: "billing", Owner: "member", Spans: spans},
			queue.Action{Kind: queue.Resolve, Group: "billing", Spans: spans})
	})
}

// awaitReason waits until so many letters wait for a reason.
func (c *cluster) awaitReason(letters int64, reason string) {
	c.await(fmt.Sprintf("%d letters wait for %q", letters, reason), func() bool {
		s, at := c.leader("orders", 1)
		w, _ := s.Waiting(at.ID, "billing")
		return strings.Contains(w.Reason, reason) && w.Letters == letters && s.metrics(nil)[0].Samples[0].Value == float64(letters)
	})
}

// letters waits until none is left to write, and describes those in a partition of "dlq.billing".
func (c *cluster) letters(index int32) (all []string) {
	c.await("all letters are written", func() bool {
		s, at := c.leader("orders", 1)
		_, waiting := s.Waiting(at.ID, "billing")
		return !waiting && at.Shard.Queues(at.ID).Archiving() == 0
	})
	s, at := c.leader("dlq.billing", index)
	var err error
	c.on(s, func() {
		err = at.Log.Replay(0, func(b []byte) error {
			return batch.Batches(b, func(_ *batch.Header, one []byte) error {
				list, err := batch.Read(one, nil, 0)
				for r := new(batch.Record); err == nil && list.Next(r); {
					text := fmt.Sprintf("%s=%.5s(%d)", r.Key, r.Value, len(r.Value))
					for _, h := range r.Headers {
						text += fmt.Sprintf(" %s=%s", strings.TrimPrefix(string(h.Key), headerPrefix), h.Value)
					}
					all = append(all, text)
				}
				return err
			})
		})
	})
	if err != nil {
		failf("read the letters: %w", err)
	}
	return all
}

// letterOf describes the letter of an offset as cluster.letters does.
func letterOf(offset int, record, message, more string) string {
	return fmt.Sprintf("%s topic=orders partition=1 offset=%d group=billing delivery.count=1 message=%s%s",
		cmp.Or(record, "=(0)"), offset, cmp.Or(message, "Offset rejected by client."), more)
}

func expect(got []string, want ...string) {
	if !slices.Equal(got, want) {
		failf("got the letters\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestLettersCopyTheirRecords(t *testing.T) {
	inCluster(t, nil, func(c *cluster) {
		c.createTarget(catalog.Config{Name: "max.message.bytes", Value: "2000"})
		noise := make([]byte, 5000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		headers := []batch.RecordHeader{{Key: []byte("trace"), Value: []byte("7")}, {Key: []byte("__dlq.errors.offset"), Value: []byte("99")}}
		c.produce(batch.Gzip, batch.Record{Timestamp: 10}, batch.Record{Timestamp: 11, Key: []byte("k"), Value: []byte("v"), Headers: headers},
			batch.Record{Timestamp: 12, Value: make([]byte, 0)}, batch.Record{Timestamp: 13, Value: []byte(strings.Repeat("x", 9000))})
		c.produce(batch.None, batch.Record{Timestamp: 14, Value: noise})
		c.giveUp(1, 2, queue.Exhausted)
		c.giveUp(3, 5, queue.Rejected)
		expect(c.letters(1),
			letterOf(1, "k=v(1)", "Offset delivery count exceeded the threshold.", " timestamp=11 trace=7 __dlq.original.__dlq.errors.offset=99"),
			letterOf(3, "=xxxxx(9000)", "", " timestamp=13"),
			letterOf(4, "", "", " record.omitted=too large record.timestamp=14"))
		if s, _ := c.leader("orders", 1); s.written.Load() != 3 {
			failf("%d letters were counted, want 3", s.written.Load())
		}
		s := c.services[0]
		c.on(s, func() { _ = s.broker.Close() })
	})
}

func TestLettersFitTheLimitOfTheirLeader(t *testing.T) {
	inCluster(t, nil, func(c *cluster) {
		c.createTarget()
		c.configure(catalog.ResourceBroker, "2", "message.max.bytes", "400")
		noise := make([]byte, 1000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		c.produce(batch.None, batch.Record{Timestamp: 10, Value: []byte("a")}, batch.Record{Timestamp: 11, Value: []byte("b")}, batch.Record{Timestamp: 12, Value: noise})
		c.giveUp(0, 3, queue.Rejected)
		expect(c.letters(1), letterOf(0, "=a(1)", "", " timestamp=10"), letterOf(1, "=b(1)", "", " timestamp=11"),
			letterOf(2, "", "", " record.omitted=too large record.timestamp=12"))
	})
}

func TestLettersWaitForTheirTopic(t *testing.T) {
	inCluster(t, nil, func(c *cluster) {
		c.produce(batch.None, batch.Record{Timestamp: 1, Value: []byte("old")}, batch.Record{Timestamp: 2, Value: []byte("new")})
		c.giveUp(0, 2, queue.Rejected)
		c.awaitReason(2, "no longer has")
		c.configure(catalog.ResourceGroup, "billing", configTopic, "orders")
		c.awaitReason(2, `does not begin with "dlq."`)
		c.configure(catalog.ResourceGroup, "billing", configTopic, "dlq.other")
		c.awaitReason(2, "does not exist")
		c.change(catalog.CreateTopic{ID: catalog.ID{3}, Name: "dlq.other", Assignments: [][]int32{{2}}})
		c.awaitReason(2, "does not have "+configEnable)
		c.h.Clock.Sleep(3 * warnAfter)
		if n := strings.Count(c.log.String(), "dead letters cannot be written"); n != 1 {
			failf("got %d warnings, want 1", n)
		}

		c.ask(func(at store.Partition) *shard.Pending { return at.Shard.DeleteRecords(at.ID, 1) })
		c.crash(0) // the next leader continues
		c.h.Clock.Sleep(time.Second)
		c.createTarget(catalog.Config{Name: "min.insync.replicas", Value: "3"})
		c.awaitReason(2, "min.insync.replicas")
		c.boot(0)
		expect(slices.Compact(slices.Sorted(slices.Values(c.letters(1)))),
			letterOf(0, "", "", " record.omitted=removed record.timestamp=removed"),
			letterOf(1, "=new(3)", "", " timestamp=2"))
		if !strings.Contains(c.log.String(), "without a copy of their record") {
			failf("no warning about the removed record")
		}
	})
}

func TestTopicIsCreatedAndLettersHaveNoCopyByDefault(t *testing.T) {
	inCluster(t, map[string]string{configAutoCreate: "true"}, func(c *cluster) {
		const n = maxLetters + 5
		c.configure(catalog.ResourceGroup, "billing", configTopic, "dlq.billing")
		c.produce(batch.None, slices.Repeat([]batch.Record{{Timestamp: 7, Key: []byte("k"), Value: []byte("secret")}}, n)...)
		c.giveUp(0, n, queue.Rejected)
		var want []string
		for offset := range n {
			want = append(want, letterOf(offset, "", "", " record.timestamp=7"))
		}
		expect(c.letters(0), want...)
	})
}
