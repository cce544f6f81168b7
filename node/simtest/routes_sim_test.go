package simtest_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/relay"
)

const (
	// With the default settings, a producer that waits for each batch of routedBytes has enough traffic for the bucket.
	routedBytes = 600 << 10
	routeLinger = 300 * time.Millisecond
	shortStall  = 400 * time.Millisecond
	longStall   = 1500 * time.Millisecond
)

// TestReplicationRoutes runs three brokers that share the bucket of tiered storage, with the default settings of routes.
func TestReplicationRoutes(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for name, c := range map[string]dynamicCase{
		"light traffic stays on links": {run: lightTrafficUsesLinks},
		"routes share no shard":        {run: otherTopicsGetOtherShards},
		// The broker waits for a multiple of its usual latency, so a short stall is hidden only on fast hardware.
		"mixed hides a short stall, seed 7":  {run: mixedHidesStalls(shortStall), seed: 7},
		"mixed hides a short stall, seed 9":  {run: mixedHidesStalls(shortStall), seed: 9},
		"mixed hides a short stall, seed 24": {run: mixedHidesStalls(shortStall), seed: 24},
		"mixed with three copies":            {run: mixedWidensQuorum},
		"one zone":                           {run: oneZoneUsesLinks},
		"failing bucket":                     {run: routeFallsBackAndReturns},
		"objects are deleted":                {run: routeCleansUp},
		"limited producer":                   {run: limitedTopicLeavesAndReturns},
	} {
		t.Run(name, func(t *testing.T) {
			c.nodes, c.replicas, c.tiered = 3, 3, true
			if err := c.runFor(catalog.ResourceTopic, "t", config.Route); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestMixedRouteHidesALongStall(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for seed := range uint64(5) {
		c := dynamicCase{run: mixedHidesStalls(longStall), seed: seed + 1, nodes: 3, replicas: 3, tiered: true}
		if err := c.runFor(catalog.ResourceTopic, "t", config.Route); err != nil {
			t.Errorf("seed %d: %v", c.seed, err)
		}
	}
}

func TestRouteNeedsAnObjectStore(t *testing.T) {
	err := dynamicCase{run: func(x *configWorld) {
		err := x.tryAlter(catalog.ResourceTopic, "t", config.Route, "bucket")
		x.want(errors.Is(err, wire.ErrInvalidConfig) && strings.Contains(err.Error(), config.RouteURL),
			"got %v, want INVALID_CONFIG that names %s", err, config.RouteURL)
		for broker, want := range map[string]string{"": config.RouteURL, "1": "cannot be set for one broker"} {
			err = x.tryAlter(catalog.ResourceBroker, broker, config.DefaultRoute, "bucket")
			x.want(strings.Contains(fmt.Sprint(err), want), "the default of broker %q: got %v, want an error with %q", broker, err, want)
		}
	}}.runFor(catalog.ResourceTopic, "t", config.Route)
	if err != nil {
		t.Error(err)
	}
}

// obeysRoute also shows that partitions change their route while balancing is paused.
func obeysRoute(x *configWorld) {
	x.alter(catalog.ResourceBroker, "", "balance.enable", "false")
	x.route("bucket")
	slowest := x.produceFor(3 * time.Second)
	x.want(slowest >= routeLinger, "with bucket, the slowest acknowledgement took %v, want at least %v", slowest, routeLinger)
	x.route("link")
	before := x.routeMetric("requests_total", "put")
	slowest = x.produceFor(time.Second)
	puts := x.routeMetric("requests_total", "put") - before
	x.want(slowest < routeLinger && puts == 0, "with link, got a latency of %v and %v PUTs, want milliseconds and none", slowest, puts)
}

// route sets the route of t, and waits until its partitions have moved.
func (x *configWorld) route(route string) {
	x.set(route)
	x.await("the partitions have their route", func() bool {
		image := node.Newest(x.started[0])
		t, _ := image.Topic("t")
		misrouted := slices.ContainsFunc(t.Partitions, func(p *catalog.Partition) bool { return catalog.Misrouted(image, t, p) })
		return !misrouted && image.Moves.Len() == 0
	})
	x.h.Clock.Sleep(2 * time.Second)
}

// produceFor produces large batches to partition 0, and returns the longest time that one has taken.
func (x *configWorld) produceFor(d time.Duration) (slowest time.Duration) {
	for end := x.h.Clock.Now().Add(d); x.h.Clock.Now() < end; x.h.Clock.Sleep(100 * time.Millisecond) {
		slowest = max(slowest, x.took(func() { x.produce(x.record("large", routedBytes)) }))
	}
	return slowest
}

// routeMetric returns the sum of a metric over all brokers, for the samples of one kind.
func (x *configWorld) routeMetric(name, kind string) (sum float64) {
	for i := range x.brokers {
		var metrics []node.Metric
		x.brokers[i].Go("metrics", func() { metrics = x.started[i].Metrics() })
		for metrics == nil {
			x.h.Clock.Sleep(time.Millisecond)
		}
		at := slices.IndexFunc(metrics, func(m node.Metric) bool { return m.Name == "millrace_route_"+name })
		for _, s := range metrics[at].Samples {
			if len(s.Labels) == 0 || s.Labels[0][1] == kind {
				sum += s.Value
			}
		}
	}
	return sum
}

// downloadedShare returns the bytes that followers download per byte that is produced in a second.
func (x *configWorld) downloadedShare() float64 {
	x.produceFor(1500 * time.Millisecond)
	x.h.Clock.Sleep(routeLinger + 50*time.Millisecond)
	before, first := x.routeMetric("bytes_total", "get"), x.produce(x.record("large", routedBytes))
	x.produceFor(time.Second)
	batches := x.produce(x.record("large", routedBytes)) - first + 1
	x.h.Clock.Sleep(time.Second)
	return (x.routeMetric("bytes_total", "get") - before) / float64(batches*routedBytes)
}

// wantDownloadedShare measures up to three times: the simulated disks have slow writes, which mixed hides by using links.
func (x *configWorld) wantDownloadedShare(want float64) {
	var got []float64
	for range 3 {
		share := x.downloadedShare()
		if math.Abs(share-want) < 0.05 {
			return
		}
		got = append(got, share)
	}
	x.want(false, "followers downloaded %.2f bytes per produced byte, want %v", got, want)
}

func lightTrafficUsesLinks(x *configWorld) {
	x.route("bucket")
	for i := range 100 {
		size := 5000
		if i%25 == 0 { // a single large batch is no reason to wait for the next
			size = routedBytes
		}
		took := x.took(func() { x.produce(x.record("k", size)) })
		x.want(took < routeLinger/2, "batch %d took %v, want milliseconds", i, took)
		x.h.Clock.Sleep(50 * time.Millisecond)
	}
	uploaded := x.routeMetric("bytes_total", "put")
	x.want(uploaded < 1000, "got %v uploaded bytes, want only probes", uploaded)
}

func otherTopicsGetOtherShards(x *configWorld) {
	x.route("bucket")
	x.must(x.createTopic("other", 6))
	image := node.Newest(x.started[0])
	routed, _ := image.Topic("t")
	x.await("the new topic is known", func() bool {
		_, ok := node.Newest(x.started[0]).Topic("other")
		return ok
	})
	other, _ := node.Newest(x.started[0]).Topic("other")
	for i, p := range other.Partitions {
		shared := slices.ContainsFunc(routed.Partitions, func(q *catalog.Partition) bool { return q.Shard == p.Shard })
		x.want(!shared, "partition %d of a topic on links is in shard %d, which waits for the bucket", i, p.Shard)
	}
}

func mixedHidesStalls(stall time.Duration) func(*configWorld) {
	return func(x *configWorld) {
		x.route("mixed")
		x.wantDownloadedShare(1)
		for i, b := range x.brokers {
			x.produceFor(time.Second)
			b.StickDisk(stall)
			slowest := x.produceFor(stall)
			x.want(slowest < stall/3,
				"while the disk of broker %d stalled for %v, an acknowledgement took %v", i+1, stall, slowest)
		}
		x.wantDownloadedShare(1)
	}
}

func mixedWidensQuorum(x *configWorld) {
	x.route("mixed")
	x.produceFor(2 * time.Second)
	x.configureTopic("min.insync.replicas", "3")
	slowest := x.produceFor(2 * time.Second)
	x.want(slowest < routeLinger/2, "with min.insync.replicas=3, an acknowledgement took %v, want milliseconds", slowest)
}

func oneZoneUsesLinks(x *configWorld) {
	x.config.Rack = "a"
	x.blackout()
	x.route("bucket")
	x.wantDownloadedShare(0)
}

func routeFallsBackAndReturns(x *configWorld) {
	x.route("bucket")
	x.wantDownloadedShare(2)
	x.bucket.BeforeGet = func() { x.h.Clock.Sleep(time.Minute) }
	slowest := x.produceFor(10 * time.Second)
	x.want(slowest < 2*time.Second, "with a hung bucket, an acknowledgement took %v, want less than linger and timeout", slowest)
	health := x.healthAt(0)
	x.want(strings.Contains(health, `"replication-route"`), "got the health %s, want a problem of the route", health)
	x.bucket.BeforeGet = nil
	x.h.Clock.Sleep(15 * time.Second)
	x.wantDownloadedShare(2)
	health = x.healthAt(0)
	x.want(!strings.Contains(health, `"replication-route"`), "got the health %s, want no problem of the route", health)
}

// routeCleansUp has a broker crash with its objects in the bucket. Afterwards the idle cluster must make no request.
func routeCleansUp(x *configWorld) {
	const foreign = relay.Prefix + "0000000000000001-notes.txt"
	x.must(x.bucket.Put(foreign, nil, false, 0))
	x.route("bucket")
	x.wantDownloadedShare(2)
	x.blackout()
	left := len(x.objects(relay.Prefix))
	x.want(left > 1, "got %d objects after the crash, want some that the test can watch", left)
	x.h.Clock.Sleep(11 * time.Minute)
	objects := x.objects(relay.Prefix)
	x.want(len(objects) == 1 && objects[0].Name == foreign, "got the objects %v, want only %s", objects, foreign)
	requests := func() string {
		return fmt.Sprint(x.routeMetric("requests_total", "list"), x.routeMetric("requests_total", "put"), x.routeMetric("requests_total", "delete"))
	}
	before := requests()
	x.h.Clock.Sleep(6 * time.Minute)
	x.want(requests() == before, "the requests of an idle cluster went from %s to %s, want no change", before, requests())
	memory := x.routeMetric("memory_bytes", "put") + x.routeMetric("memory_bytes", "get")
	x.want(memory == 0, "an idle cluster holds %v bytes for routes, want 0", memory)
}

// limitedProducerGetsLinks sends each batch as soon as the last one is acknowledged.
func limitedProducerGetsLinks(x *configWorld) {
	x.route("bucket")
	x.produceFor(2 * time.Second)
	slow := 0
	for range 20 {
		if x.took(func() { x.produce(x.record("large", routedBytes)) }) >= routeLinger {
			slow++
		}
	}
	x.want(slow > 0 && slow < 10, "%d of 20 batches waited for the bucket, want only the first few", slow)
}

func limitedTopicLeavesAndReturns(x *configWorld) {
	routeAfter := func(d time.Duration, want catalog.Route) {
		x.h.Clock.Sleep(d)
		image := node.Newest(x.started[0])
		t, _ := image.Topic("t")
		s, _ := image.Shard(t.Partitions[0].Shard)
		x.want(s.Route == want, "after %v more, the partition has the route %v, want %v", d, s.Route, want)
	}
	limitedProducerGetsLinks(x)
	routeAfter(10*time.Second, catalog.RouteMixed)
	routeAfter(70*time.Second, catalog.RouteBucket)
	slowest := x.produceFor(time.Second)
	x.want(slowest < routeLinger, "a producer that was limited before waited %v, want no second trial of the bucket", slowest)
	routeAfter(3*time.Minute, catalog.RouteMixed)
	x.route("mixed")
	x.route("bucket")
	routeAfter(0, catalog.RouteBucket)
}
