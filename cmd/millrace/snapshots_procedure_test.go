//go:build unix

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/health"
	"millrace/partition/batch"
)

// snapshotCase is one return to snapshots of different moments.
type snapshotCase struct {
	// order is the order of starting. 0 stands for the broker with the oldest snapshot, and 2 for that with the newest.
	order [3]int
	// idle is set if no client writes before the last broker has started.
	idle bool
}

var snapshotCases = []snapshotCase{
	{order: [3]int{0, 1, 2}}, {order: [3]int{1, 0, 2}, idle: true},
	{order: [3]int{0, 2, 1}}, {order: [3]int{1, 0, 2}}, {order: [3]int{1, 2, 0}}, {order: [3]int{2, 0, 1}}, {order: [3]int{2, 1, 0}},
}

// TestProcedureReturnToSnapshots follows docs/snapshots.md, but starts the brokers in any order. By default it runs the two cases
// that need each branch of the procedure. MILLRACE_TEST_SNAPSHOT_RUNS=20 runs twenty, through all orders.
func TestProcedureReturnToSnapshots(t *testing.T) {
	t.Parallel()
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("MILLRACE_TEST_SNAPSHOT_RUNS"), "2"))
	if err != nil {
		t.Fatalf("MILLRACE_TEST_SNAPSHOT_RUNS: %v", err)
	}
	for run := range runs {
		c := snapshotCases[run%len(snapshotCases)]
		t.Run(fmt.Sprint(run, c), func(t *testing.T) {
			p := newProcedure(t)
			r := &snapshotReturn{procedure: p, steps: p.blocks("docs/snapshots.md", "Return to snapshots", 5)}
			r.follow(c)
		})
	}
}

// snapshotReturn is a cluster with a snapshot of each broker.
type snapshotReturn struct {
	*procedure
	steps []string
	// byAge lists the brokers, that with the oldest snapshot first.
	byAge [3]int
}

func (r *snapshotReturn) follow(c snapshotCase) {
	r.cluster(3, "")
	r.sh("millrace topic create orders --partitions 1")
	r.takeSnapshots()
	r.restore(c.order)
	var w *producer
	if !c.idle {
		w = r.produce("orders")
		w.advance(30)
	}
	r.runOn(r.steps[2], c.order)
	problems := r.awaitVerdict()
	overtaken := slices.ContainsFunc(problems, func(p health.Problem) bool { return strings.Contains(p.Message, "has acknowledged records") })
	newestLast := c.order[2] == 2
	if (newestLast && len(problems) == 0) || (c.idle && overtaken) {
		r.t.Fatalf("got the diverged replicas %+v, want some, and acknowledged records only if a client has written", problems)
	}
	if c.idle {
		r.restore([3]int{2, 1, 0})
		r.runOn(r.steps[2], [3]int{2, 1, 0})
		w = r.produce("orders")
	} else if len(problems) > 0 {
		r.discard(*problems[0].Subject.Broker)
	}
	r.run(r.steps[3])
	w.verify()
	log := r.equalReplicas(w.client())
	if got, want := bytes.Contains(log, []byte("abandoned-19")), c.idle || !newestLast; got != want {
		r.t.Errorf("the log has the records of the newest snapshot: got %t, want %t", got, want)
	}
}

// discard runs the step that keeps the running history. The report names a broker as soon as its first replica is found, so the
// step is repeated, as the manual says, if the broker has stopped before the others were.
func (r *snapshotReturn) discard(broker int32) {
	block := strings.NewReplacer("broker3", fmt.Sprint("broker", broker), "--timeout 10m", "--timeout 20s").Replace(r.steps[4])
	eventually(r.t, "the cluster is healthy after discarding the replicas", func() bool {
		out, err := r.try(block)
		r.t.Logf("%s%s", block, out)
		return err == nil
	})
}

// takeSnapshots copies the brokers' directories one after the other. The leader is frozen until it is replaced, so that the
// histories may have the same term. Only the last copy has the records "abandoned-N".
func (r *snapshotReturn) takeSnapshots() {
	const freezeAndCopy = "ssh broker%d 'kill -STOP $(cat pid); cp -a /var/lib/millrace snapshot'"
	const thaw = "ssh broker%d 'kill -CONT $(cat pid)'"
	r.sh("seq 10 | millrace produce orders; millrace cluster health --wait --timeout 2m")
	leader := r.leaderOfOrders(1)
	r.byAge = [3]int{leader%3 + 1, leader, (leader+1)%3 + 1}
	r.sh(fmt.Sprintf(freezeAndCopy+";"+thaw+";"+freezeAndCopy, r.byAge[0], r.byAge[0], leader))
	eventually(r.t, "another broker leads", func() bool { return slices.Contains(r.byAge[:], r.leaderOfOrders(r.byAge[2], leader)) })
	r.sh(fmt.Sprintf(thaw, leader))
	r.sh("millrace cluster health --wait --timeout 2m; for n in $(seq 0 19); do echo abandoned-$n; done | millrace produce orders")
	r.sh("echo last | millrace produce orders") // with it, each replica stores that the others are committed
	client := r.clientOf(r.brokers...)
	defer client.Close()
	r.equalReplicas(client)
	r.sh(fmt.Sprintf(freezeAndCopy+";"+thaw, r.byAge[2], r.byAge[2]))
}

func (r *snapshotReturn) clientOf(addresses ...string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(addresses...))
	if err != nil {
		r.t.Fatal(err)
	}
	return client
}

// ordersAt returns what a broker knows of the topic.
func (r *snapshotReturn) ordersAt(broker int) (topic kmsg.MetadataResponseTopic) {
	client := r.clientOf(r.brokers[broker-1])
	defer client.Close()
	eventually(r.t, "the metadata has the topic", func() bool {
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}}
		a, err := q.RequestWith(r.t.Context(), client.SeedBrokers()[0])
		if err == nil {
			topic = a.Topics[0]
		}
		return len(topic.Partitions) == 1 && topic.Partitions[0].Leader > 0
	})
	return topic
}

// leaderOfOrders returns the leader as a broker knows it, or 0 if that is one of the excluded.
func (r *snapshotReturn) leaderOfOrders(asked int, excluded ...int) int {
	if leader := int(r.ordersAt(asked).Partitions[0].Leader); !slices.Contains(excluded, leader) {
		return leader
	}
	return 0
}

// restore stops the brokers, restores the snapshots, and starts the first two brokers of an order.
func (r *snapshotReturn) restore(order [3]int) {
	r.run(r.steps[0])
	r.sh("for id in 1 2 3; do ssh broker$id 'rm -r /var/lib/millrace; cp -a snapshot /var/lib/millrace'; done")
	r.runOn(r.steps[1], order)
}

// runOn runs a block of the manual, which starts brokers 3, 2 and 1, for another order.
func (r *snapshotReturn) runOn(block string, order [3]int) {
	name := func(i int) string { return fmt.Sprint("broker", r.byAge[order[i]]) }
	r.run(strings.NewReplacer("broker3", name(0), "broker2", name(1), "broker1", name(2)).Replace(block))
}

// awaitVerdict waits until the cluster is healthy or reports diverged replicas, and returns those problems.
func (r *snapshotReturn) awaitVerdict() (diverged []health.Problem) {
	eventually(r.t, "the cluster is healthy, or reports diverged replicas", func() bool {
		var report health.Report
		out := millrace("", "cluster", "health", "--json", "--brokers="+strings.Join(r.brokers, ",")).out
		err := json.Unmarshal([]byte(out), &report)
		diverged = slices.DeleteFunc(report.Problems, func(p health.Problem) bool { return !health.ReplicaDiverged.Is(p) })
		return err == nil && (report.Healthy || len(diverged) > 0)
	})
	return diverged
}

// equalReplicas waits until all brokers serve the same bytes of the partition, and returns them.
func (r *snapshotReturn) equalReplicas(client *kgo.Client) (log []byte) {
	id := r.ordersAt(r.byAge[2]).TopicID
	eventually(r.t, "the replicas are equal", func() bool {
		log = r.readReplica(client.Broker(1), id)
		return log != nil && bytes.Equal(log, r.readReplica(client.Broker(2), id)) && bytes.Equal(log, r.readReplica(client.Broker(3), id))
	})
	return log
}

// readReplica returns all batches that a broker has of the partition, or nil after an error.
func (r *snapshotReturn) readReplica(broker *kgo.Broker, topic [16]byte) (log []byte) {
	from := kmsg.NewFetchRequestTopicPartition()
	from.PartitionMaxBytes = 1 << 20
	for end := int64(1); from.FetchOffset < end; {
		q := kmsg.NewPtrFetchRequest()
		q.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", TopicID: topic, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
		a, err := q.RequestWith(r.t.Context(), broker)
		if err != nil || a.Topics[0].Partitions[0].ErrorCode != 0 {
			return nil
		}
		p := a.Topics[0].Partitions[0]
		log, end = append(log, p.RecordBatches...), p.HighWatermark
		for rest := p.RecordBatches; len(rest) > 0; {
			h, err := batch.Parse(rest)
			if err != nil {
				r.t.Fatalf("got %v, want whole batches", err)
			}
			from.FetchOffset, rest = h.LastOffset()+1, rest[h.Size():]
		}
	}
	return log
}
