package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"time"

	"millrace/internal/system/ctxtime"
	"millrace/net/ports"
)

// moment is a point or period of the scenario at which queries are evaluated.
type moment string

const (
	idle   moment = "idle"        // every partition has one batch, and the consumer waits for more
	during moment = "during load" // from idle to loaded
	loaded moment = "after load"
	killed moment = "broker killed"
)

// timeline has the times of a recording's moments. Its file marks the recording as complete.
type timeline map[moment]time.Time

const timelineFile = "timeline.json"

// errDisturbed means that the recording does not show the scenario.
var errDisturbed = errors.New("the machine was too busy")

// record replaces the recording in dir.
func record(ctx context.Context, o *options, name, dir string) (err error) {
	// The queries have ranges of a minute, which must hold several samples.
	for _, interval := range []time.Duration{10 * time.Second, 15 * time.Second, 20 * time.Second, 20 * time.Second} {
		fmt.Printf("recording %s, with a scrape every %v\n", name, interval)
		if err = recordOnce(ctx, o, name, dir, interval); !errors.Is(err, errDisturbed) {
			break
		}
		fmt.Printf("recording %s: %v\n", name, err)
	}
	return err
}

func recordOnce(ctx context.Context, o *options, name, dir string, interval time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 45*time.Minute) // only for hangs
	defer cancel()
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	s := &subject{}
	defer s.stop()
	if s.metrics, err = ports.Addresses(brokerCount); err != nil {
		return err
	}
	start := s.startMillrace
	if name == "kafka" {
		start = s.startKafka
	}
	if err := start(ctx, o, dir); err != nil {
		return err
	}
	l, err := newLoad(s.Brokers())
	if err != nil {
		return err
	}
	defer l.close()
	if name == "kafka" {
		s.standIn = httptest.NewServer(standIn{l.producer})
	}
	r := &recorder{subject: s, load: l, interval: interval, times: timeline{}}
	if err := r.prepare(ctx); err != nil {
		return err
	}
	if r.prometheus, err = startPrometheus(ctx, o.prometheus, dir, s.prometheusConfig(o.rules, interval)); err != nil {
		return err
	}
	if err := errors.Join(r.play(ctx), r.prometheus.Stop()); err != nil {
		return err
	}
	text, err := json.Marshal(r.times)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, timelineFile), text, 0o644)
}

// recorder takes a cluster through the scenario.
type recorder struct {
	subject    *subject
	load       *load
	prometheus *prometheus
	interval   time.Duration
	times      timeline
	// epochs are the leader epochs of the topics before the first write.
	epochs []int32
}

// prepare creates the topics and uses each once, because Kafka creates a topic's counters on their first use, and a rate misses
// what a counter starts with.
func (r *recorder) prepare(ctx context.Context) (err error) {
	if err := r.load.createTopics(ctx); err != nil {
		return err
	}
	if r.epochs, err = r.load.awaitPartitions(ctx, healthy); err != nil {
		return err
	}
	if err := r.load.writeRound(ctx); err != nil {
		return err
	}
	if err := r.load.join(); err != nil {
		return err
	}
	return r.load.catchUp(ctx)
}

func (r *recorder) play(ctx context.Context) error {
	if err := r.settle(ctx, idle); err != nil {
		return err
	}
	if err := r.load.run(ctx, 4*r.interval); err != nil {
		return err
	}
	if n := r.load.resent.Load(); n != 0 {
		return fmt.Errorf("%w: %d batches were sent again", errDisturbed, n)
	}
	// The load must have left the range of every rate.
	if err := ctxtime.Sleep(ctx, time.Minute); err != nil {
		return err
	}
	if err := r.settle(ctx, loaded); err != nil {
		return err
	}
	if err := r.checkUndisturbed(ctx); err != nil {
		return err
	}
	if err := r.subject.Nodes[brokerCount-1].Kill(); err != nil {
		return err
	}
	if _, err := r.load.awaitPartitions(ctx, failedOver); err != nil {
		return err
	}
	// The rules keep the last offsets of offline partitions for this long, as the manual states.
	if err := ctxtime.Sleep(ctx, 90*time.Second); err != nil {
		return err
	}
	return r.settle(ctx, killed)
}

// stableFor is longer than two of the rounds in which Millrace measures consumer lag.
const stableFor = 25 * time.Second

// settle waits until the results of the moment's exact queries have stopped changing, and notes the time.
func (r *recorder) settle(ctx context.Context, m moment) error {
	var last []result
	var since time.Time
	for {
		at := time.Now()
		complete, err := r.awaitScrapes(ctx, at)
		if err != nil {
			return fmt.Errorf("%s: waiting for scrapes: %w", m, err)
		}
		var results []result
		for _, q := range queries {
			if slices.Contains(q.moments, m) && q.agreement == equal {
				// While leaders change, a query may fail. If it still does at the end, the comparison reports that.
				got, _ := r.prometheus.instant(ctx, q.expr, at)
				results = append(results, got)
			}
		}
		switch {
		case !complete:
			since = time.Time{}
		case since.IsZero() || !slices.EqualFunc(results, last, maps.Equal):
			last, since = results, at
		case at.Sub(since) >= stableFor:
			r.times[m] = at
			return nil
		}
	}
}

// awaitScrapes waits until every running target has been scraped after a time, so that results for that time are final.
// It reports whether those targets, and no others, were up at that time.
func (r *recorder) awaitScrapes(ctx context.Context, after time.Time) (complete bool, err error) {
	want := float64(r.subject.targets())
	err = ctxtime.Poll(ctx, time.Second, func() (bool, error) {
		for _, p := range append(slices.Clone(r.subject.Nodes), r.prometheus.Broker) {
			if p.Ended() {
				return true, fmt.Errorf("%s has exited:\n%s", p.Name, p.LogTail())
			}
		}
		got, err := r.prometheus.instant(ctx, "count(up == 1 and timestamp(up) > "+timestamp(after)+")", time.Now())
		return got["{}"] == want, err
	})
	if err != nil {
		return false, err
	}
	got, err := r.prometheus.instant(ctx, "sum(up)", after)
	return got["{}"] == want, err
}

// checkUndisturbed fails if a leader has changed, or if the samples that rates are computed from are not evenly spaced.
func (r *recorder) checkUndisturbed(ctx context.Context) error {
	epochs, err := r.load.awaitPartitions(ctx, healthy)
	if err != nil {
		return err
	}
	// The internal topic is created later, and sorts first.
	if epochs = epochs[len(epochs)-len(r.epochs):]; !slices.Equal(epochs, r.epochs) {
		return fmt.Errorf("%w: the leader epochs changed from %v to %v", errDisturbed, r.epochs, epochs)
	}
	span := r.times[loaded].Sub(r.times[idle]) + r.interval
	expr := fmt.Sprintf(`{__name__=~"up|kafka_server_brokertopicmetrics_bytesin_total|kafka_topic_partition_current_offset"}[%dms]`, span.Milliseconds())
	all, err := r.prometheus.query(ctx, expr, r.times[loaded])
	if err != nil {
		return err
	}
	for _, s := range all {
		for i := 1; i < len(s.Values); i++ {
			if gap := s.Values[i].time - s.Values[i-1].time; math.Abs(gap/r.interval.Seconds()-1) > 0.1 {
				return fmt.Errorf("%w: two samples of %s are %.1f s apart", errDisturbed, s.key(), gap)
			}
		}
	}
	return nil
}
