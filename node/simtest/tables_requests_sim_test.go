package simtest_test

import (
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
)

const retryAfter = 3 * time.Second

// flakyBucket fails the first PUT and the first GET of every object.
type flakyBucket struct {
	*tableBucket
	x *configWorld
	// losesResponses lets a failed PUT take effect, and corrupts makes every upload of a data file lose a byte.
	losesResponses, corrupts bool
	failedAt                 map[string]host.Instant
	// sent and failed count the requests by kind. early counts those that were repeated before their Retry-After.
	sent, failed map[string]float64
	early        int
}

func (x *configWorld) useFlakyBucket() *flakyBucket {
	b := &flakyBucket{tableBucket: &x.tables, x: x, failedAt: map[string]host.Instant{}, sent: map[string]float64{}, failed: map[string]float64{}}
	backend := x.tables.backend()
	backend.Bucket = b
	x.config.Tables = backend
	x.blackout()
	return b
}

func (b *flakyBucket) fault(kind, name string) error {
	b.sent[kind]++
	now := b.x.h.Clock.Now()
	if at, failed := b.failedAt[kind+name]; failed {
		if !b.losesResponses && now.Sub(at) < retryAfter*9/10 { // the clocks of nodes drift
			b.early++
		}
		return nil
	}
	b.failedAt[kind+name] = now
	b.failed[kind]++
	if b.losesResponses {
		return errors.New("connection reset")
	}
	return &host.ThrottledError{Message: "503 Slow Down", RetryAfter: retryAfter}
}

func (b *flakyBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	fault := b.fault("put", name)
	if fault != nil && !b.losesResponses {
		return fault
	}
	if b.corrupts && path.Ext(name) == ".parquet" {
		data = data[1:]
	}
	return errors.Join(b.tableBucket.Put(name, data, ifAbsent, deadline), fault)
}

func (b *flakyBucket) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	if err := b.fault("get", name); err != nil {
		return 0, err
	}
	return b.tableBucket.Get(name, position, into, deadline)
}

// sumOf adds up the samples of a metric that have all the given label values.
func sumOf(metrics []node.Metric, name string, values ...string) (sum float64) {
	for _, m := range metrics {
		for _, s := range m.Samples {
			lacks := func(value string) bool {
				return !slices.ContainsFunc(s.Labels, func(label [2]string) bool { return label[1] == value })
			}
			if m.Name == name && !slices.ContainsFunc(values, lacks) {
				sum += s.Value
			}
		}
	}
	return sum
}

func tableRepeatsRequests(losesResponses bool) func(*configWorld) {
	return func(x *configWorld) {
		b := x.useFlakyBucket()
		b.losesResponses = losesResponses
		x.enableTable()
		x.awaitRows(1)
		x.produce(x.record("second", 1))
		s := x.awaitRows(2)
		x.want(s.Snapshots == 2 && s.Files == 2, "got %d snapshots and %d files, want one of each for each record", s.Snapshots, s.Files)
		x.wantTableKeys("first", "second")
		x.want(b.early == 0, "got %d requests before their Retry-After, want none", b.early)

		var metrics []node.Metric
		x.brokers[0].Go("metrics", func() { metrics = x.started[0].Metrics() })
		x.await("the metrics are collected", func() bool { return metrics != nil })
		commits, failures := sumOf(metrics, "millrace_table_commits_total"), sumOf(metrics, "millrace_table_failures_total")
		x.want(commits == 2 && failures == 0, "got %v commits and %v failed updates, want 2 and none", commits, failures)
		for _, kind := range []string{"put", "get"} {
			const requests = "millrace_table_bucket_requests_total"
			failed, all := sumOf(metrics, requests, kind, "error"), sumOf(metrics, requests, kind)
			// Heartbeats continue after the metrics were collected.
			x.want(failed == b.failed[kind] && all >= 2*failed && all <= b.sent[kind],
				"%s: got %v failures in %v requests, want %v in up to %v", kind, failed, all, b.failed[kind], b.sent[kind])
			x.want(sumOf(metrics, "millrace_table_bucket_bytes_total", kind) > 0, "%s: got no bytes, want some", kind)
		}
		tiering := sumOf(metrics, "millrace_remote_requests_total", "error")
		x.want(tiering == 0, "got %v failed requests of tiered storage, want none", tiering)
	}
}

func tableRefusesCorruptUpload(x *configWorld) {
	b := x.useFlakyBucket()
	b.corrupts = true
	x.enableTable()
	s := x.awaitTable("a failed verification", func(s adminapi.TableStatus) bool { return strings.Contains(s.Reason, "verify the upload") })
	x.want(s.Rows == 0, "got %d rows, want none", s.Rows)
	b.corrupts = false
	x.awaitRows(1)
	x.wantTableKeys("first")
}

func TestTableRequests(t *testing.T) {
	for name, c := range map[string]dynamicCase{
		"503 with Retry-After": {run: tableRepeatsRequests(false)},
		"lost responses":       {run: tableRepeatsRequests(true)},
		"corrupt upload":       {run: tableRefusesCorruptUpload},
	} {
		t.Run(name, func(t *testing.T) {
			if err := c.runFor(catalog.ResourceTopic, "t", config.TableEnable); err != nil {
				t.Error(err)
			}
		})
	}
}
