package trial

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// A burst is burstBatches batches of one record of burstRecordBytes, at least burstPause apart.
	burstBatches     = 60
	burstRecordBytes = 6 << 10
	burstPause       = 8 * time.Millisecond
	// maxBursts is how many bursts a route may take to open and to reach its share.
	maxBursts = 12
	// linkSlack is the bytes per produced byte that brokers may send beyond those of the followers on links.
	linkSlack = 0.6
	// fallbackSlack is what an acknowledgement may take beyond the route's own timeouts.
	fallbackSlack = 5 * time.Second
)

// routeCheck is one round of checkRoute.
type routeCheck struct {
	*round
	w     *replicationRoutes
	route string
	// written are the acknowledged records.
	written []batch.Record
	// slowdown is added to the pause between the batches of a burst.
	slowdown time.Duration
}

// checkRoute runs in the healed cluster. A healthy bucket must take the traffic off the links (Z2). A bucket that stops
// responding, or returns other objects, must not stop writes, and must be used again afterwards (Z3).
func (w *replicationRoutes) checkRoute(r *round) {
	if len(r.t.liveBrokers()) < 3 { // the topic needs three replicas
		r.err = errUnsuitable
		return
	}
	x := &routeCheck{round: r, w: w, route: sim.Pick(r.d, "mixed", "bucket", "bucket")}
	r.c.SetReplicas(3)
	r.createTopic(r.name, 1, config.Route, x.route, "min.insync.replicas", "1", "max.message.bytes", "1048576",
		"segment.bytes", "8388608", "retention.ms", "-1", "retention.bytes", "-1")
	x.written = r.write("before the bursts", r.records(1)...)
	x.expectSavings()
	hangs := r.d.Chance(0.6)
	w.store.faulty, w.store.lying = hangs, !hangs
	r.atLeader("produce while the bucket fails", x.burst)
	w.store.faulty, w.store.lying = false, false
	x.expectSavings()
	if x.route == "bucket" && !r.t.exempt(checks.ExemptFewRequestsInFlight, !w.limitsRoutes()) {
		x.expectProgress()
	}
	r.read(r.name, func(got *contents) error {
		for _, want := range x.written {
			if want.Offset >= int64(len(got.all)) || !bytes.Equal(got.all[want.Offset].Value, want.Value) {
				return violation("the record at offset %d is not the one that was acknowledged", want.Offset)
			}
		}
		return nil
	})
}

// expectSavings sends bursts until one has crossed the links no more often than the route allows. On disks that are so
// unsteady that most bursts have a late commit, mixed has to stay on links.
func (x *routeCheck) expectSavings() {
	var limit, ratio, idleRate float64
	late := x.lateCommits()
	for i := range maxBursts {
		before, began := x.t.brokerBytes, x.t.world.Now()
		x.atLeader("produce a burst", x.burst)
		background := idleRate * (x.t.world.Now() - began).Seconds()
		ratio = (float64(x.t.brokerBytes-before) - background) / (burstBatches * burstRecordBytes)
		if x.err != nil {
			return
		}
		if limit = float64(x.linkedFollowers()) + linkSlack; ratio <= limit {
			x.t.exempt(checks.ExemptLateCommits, false)
			return
		}
		if i%3 == 2 { // let a pause after failures pass
			x.t.host.Clock.Sleep(4 * x.w.plan.Timeout)
			x.awaitFollowers()
			idleRate = x.idleRate()
		}
	}
	if x.t.exempt(checks.ExemptLateCommits, x.route == "mixed" && x.lateCommits()-late >= maxBursts) {
		x.t.world.Reach("(routes) late commits kept mixed on links")
		return
	}
	if x.slowdown == 0 {
		// On a tiny WAL, each burst may have outrun the follower on the bucket, which then catches up over its link.
		x.slowdown = 2 * burstPause
		x.expectSavings()
		return
	}
	x.step("measure the links", func() error {
		return checks.Z2.Wrap(violation("with %s=%s and a healthy bucket, brokers sent %.2f bytes per produced byte, want at most %.2f",
			config.Route, x.route, ratio, limit))
	})
}

// idleRate returns the bytes per second that the brokers send without any producer, which grow with the cluster. It is
// the lowest of several measurements, so that no replication counts.
func (x *routeCheck) idleRate() float64 {
	lowest := int64(math.MaxInt64)
	for range 3 {
		before := x.t.brokerBytes
		x.t.host.Clock.Sleep(time.Second)
		lowest = min(lowest, x.t.brokerBytes-before)
	}
	return float64(lowest)
}

// awaitFollowers waits until both followers are in sync, because one that is catching up uses its link. A burst can
// outrun a small WAL, and the follower then copies the segment at the plan's FillRate.
func (x *routeCheck) awaitFollowers() {
	patience := progressTimeout
	if rate := int64(x.t.plan.Broker.FillRate); rate > 0 {
		patience += time.Duration(int64(len(x.written))*burstRecordBytes/rate) * time.Second
	}
	for deadline := x.t.world.Now() + patience; x.t.world.Now() < deadline; x.t.host.Clock.Sleep(time.Second) {
		if x.c.Refresh(x.name) == nil && len(x.c.Topic(x.name).Partitions[0].InSync) >= 3 {
			return
		}
	}
	x.t.violate(checks.D17, "liveness: a follower of %s is not in sync %v after a burst", x.name, patience)
}

// lateCommits returns how often the brokers have left the bucket to commit sooner.
func (x *routeCheck) lateCommits() (n float64) {
	for _, b := range x.t.brokers {
		_ = b.call("harness: scrape", func(running *node.Broker) error { // a broker that is down counts as none
			for _, m := range running.Metrics() {
				if m.Name == "millrace_route_late_commits_total" {
					n += m.Samples[0].Value
				}
			}
			return nil
		})
	}
	return n
}

// linkedFollowers returns how many of the two followers the route feeds over links.
func (x *routeCheck) linkedFollowers() (n int) {
	p := x.c.Topic(x.name).Partitions[0]
	racks := int32(x.t.plan.Broker.Racks)
	for _, id := range p.Replicas {
		if id != p.Leader && racks > 0 && id%racks == p.Leader%racks {
			n++
		}
	}
	if x.route == "mixed" {
		return max(n, 1)
	}
	return n
}

// patience is how long an acknowledgement may take.
func (x *routeCheck) patience() time.Duration {
	return x.w.plan.Linger + 2*x.w.plan.Timeout + fallbackSlack
}

// burst pipelines batches at a steady pace, and waits for their acknowledgements.
func (x *routeCheck) burst(addr string) (err error) {
	patience := x.patience()
	c := client.New(x.t.host, client.Options{Name: x.name, Brokers: []string{addr}, Timeout: time.Minute})
	defer c.Close()
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	var calls []*client.Call
	records := x.records(burstBatches)
	for i := range records {
		value := slices.Concat(records[i].Value, []byte(routeCanary))
		records[i].Value = bytes.Repeat(value, burstRecordBytes/len(value))
		q, err := x.produceRequest(h, records[i:i+1])
		if err != nil {
			return err
		}
		q.TimeoutMs = int32(patience.Milliseconds())
		call, err := c.Start(addr, q)
		if err != nil {
			return err
		}
		calls = append(calls, call)
		// The smallest WAL retains only ten batches for a late follower.
		x.t.host.Clock.Sleep(max(burstPause, x.w.plan.Linger/3) + x.slowdown)
	}
	for i, call := range calls {
		err = errors.Join(err, x.note(records[i], call.Wait(), patience))
	}
	return err
}

func (x *routeCheck) note(record batch.Record, a client.Answer, patience time.Duration) error {
	if a.Err != nil {
		return a.Err
	}
	result := a.Message.(*wire.ProduceResponse).Responses[0].PartitionResponses[0]
	switch result.ErrorCode {
	case wire.ErrNone:
		record.Offset = result.BaseOffset
		x.written = append(x.written, record)
	case wire.ErrRequestTimedOut:
		return violation("with %s=%s, a batch was not acknowledged within %v", config.Route, x.route, patience)
	default:
		return fmt.Errorf("produce: %w", result.ErrorCode)
	}
	return nil
}

// countBrokerBytes adds what a broker of the main cluster sends to trial.brokerBytes, in a plan with routes.
func (t *trial) countBrokerBytes(from *sim.Node, parts []host.Part) {
	if t.plan.Routes == nil || !slices.ContainsFunc(t.brokers, func(b *broker) bool { return b.node == from }) {
		return
	}
	for _, part := range parts {
		t.brokerBytes += int64(part.Size())
	}
}
