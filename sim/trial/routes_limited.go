package trial

import (
	"bytes"
	"errors"
	"time"

	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// A latency-bound producer is measured for limitedRoundTrips, and must be fast within limitedMeasurements.
	limitedRoundTrips   = 8
	limitedMeasurements = 6
)

// limitsRoutes reports whether brokers take limited producers off the bucket. If a connection allows few requests
// in flight, the bursts of Z2 are limited themselves.
func (w *replicationRoutes) limitsRoutes() bool {
	return all(w.t.plan.brokers(), func(b *BrokerPlan) bool {
		return b.InFlightRequests == 0 || b.InFlightRequests >= burstBatches
	})
}

// expectProgress runs a producer with a backlog and few requests in flight, first on links and then beside a slow bucket. Its
// round trips must soon stop including the bucket's latency (Z5).
func (x *routeCheck) expectProgress() {
	window, routed, written := sim.Pick(x.d, 1, 2, 5), x.name, x.written
	x.name += "-link"
	x.createTopic(x.name, 1, "min.insync.replicas", "1", "max.message.bytes", "1048576", "segment.bytes", "8388608")
	x.write("before the measurement", x.records(1)...)
	onLinks := x.roundTrip(window, 1, 0)
	x.name, x.written = routed, written

	x.w.store.putDelay = x.w.plan.Timeout * 2 / 3
	limit := 2*onLinks + x.w.store.putDelay/2
	got := x.roundTrip(window, limitedMeasurements, limit)
	x.w.store.putDelay = 0
	x.step("compare the round trips", func() error {
		if got > limit {
			return checks.Z5.Wrap(violation("with %d requests in flight, a round trip takes %v on links and still %v in bucket, want at most %v",
				window, onLinks, got, limit))
		}
		x.t.world.Reach("(routes) latency-bound producer progressed")
		return nil
	})
}

// roundTrip measures the mean round trip on one connection, up to some times. It ends once that is within a limit, except for
// the first measurement, in which the route may not be in use yet.
func (x *routeCheck) roundTrip(window, times int, limit time.Duration) (mean time.Duration) {
	x.atLeader("produce with a full window", func(addr string) error {
		c := client.New(x.t.host, client.Options{Name: x.name, Brokers: []string{addr}, Timeout: time.Minute})
		defer c.Close()
		for i := range times {
			began := x.t.world.Now()
			if err := x.fillWindow(c, addr, window); err != nil {
				return err
			}
			mean = (x.t.world.Now() - began) / limitedRoundTrips
			if i > 0 && mean <= limit {
				break
			}
		}
		return nil
	})
	return mean
}

// fillWindow sends a batch whenever fewer than window are in flight.
func (x *routeCheck) fillWindow(c *client.Client, addr string, window int) (err error) {
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	records := x.records(window * limitedRoundTrips)
	var calls []*client.Call
	for i := range records {
		records[i].Value = bytes.Repeat([]byte(routeCanary), 50)
	}
	for oldest := range records {
		for i := len(calls); i < min(oldest+window, len(records)); i++ {
			q, err := x.produceRequest(h, records[i:i+1])
			if err != nil {
				return err
			}
			q.TimeoutMs = int32(x.patience().Milliseconds())
			call, err := c.Start(addr, q)
			if err != nil {
				return err
			}
			calls = append(calls, call)
		}
		err = errors.Join(err, x.note(records[oldest], calls[oldest].Wait(), x.patience()))
	}
	return err
}
