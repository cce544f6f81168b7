package integration_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"millrace/internal/server/web/webtest"
)

// queueLoad is workers whose jobs take no time. Each request goes to the next broker, as behind a load balancer.
type queueLoad struct {
	brokers, workers, perReceive int
	// together accepts the jobs of a receive with one request.
	together bool

	cluster            *webtest.Cluster
	client             http.Client
	requests, accepted atomic.Int64
}

// BenchmarkHTTPQueue drains a backlog of an ordered group in six partitions. Run it with -benchtime 20000x.
func BenchmarkHTTPQueue(b *testing.B) {
	for _, brokers := range []int{1, 3} {
		for _, shape := range []struct {
			perReceive int
			together   bool
		}{{1, false}, {100, false}, {100, true}} {
			name := fmt.Sprintf("brokers=%d/max=%d/together=%v", brokers, shape.perReceive, shape.together)
			b.Run(name, func(b *testing.B) {
				l := queueLoad{brokers: brokers, workers: 64, perReceive: shape.perReceive, together: shape.together}
				l.run(b)
			})
		}
	}
}

func (l *queueLoad) run(b *testing.B) {
	replicas := map[string]string{"default.replication.factor": fmt.Sprint(l.brokers)}
	l.cluster = webtest.Start(b, webtest.Options{Brokers: l.brokers, Properties: replicas})
	l.cluster.ConfigureGroup("workers", "share.auto.offset.reset=earliest", "millrace.share.order=key")
	l.cluster.Topic("jobs", 6)
	l.client.Transport = &http.Transport{MaxIdleConnsPerHost: l.workers}
	var lines strings.Builder
	for i := range b.N {
		fmt.Fprintf(&lines, `{"key":"%d","value":"x%099d"}`+"\n", i%10_000, i)
	}
	postRecords(l.cluster.Admin(), "/t/jobs", lines.String()).Want(200)
	b.ResetTimer()
	var workers errgroup.Group
	for range l.workers {
		workers.Go(func() (err error) {
			for err == nil && l.accepted.Load() < int64(b.N) {
				err = l.work()
			}
			return err
		})
	}
	if err := workers.Wait(); err != nil {
		b.Fatal(err)
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "jobs/s")
}

func (l *queueLoad) work() error {
	jobs, err := l.post(fmt.Sprintf("%s&wait=100ms&max=%d", receivePath, l.perReceive), "")
	if err != nil || jobs == "" {
		return err
	}
	var bodies []string
	for line := range strings.Lines(jobs) {
		_, receipt, _ := strings.Cut(strings.TrimSuffix(line, "\"}\n"), `"receipt":"`)
		bodies = append(bodies, receipt)
	}
	defer l.accepted.Add(int64(len(bodies)))
	if l.together {
		bodies = []string{strings.Join(bodies, "\n")}
	}
	for _, body := range bodies {
		if _, err := l.post("/t/jobs/accept?group=workers", body); err != nil {
			return err
		}
	}
	return nil
}

func (l *queueLoad) post(path, body string) (string, error) {
	url := l.cluster.URL(int(l.requests.Add(1))%l.brokers) + path
	response, err := l.client.Post(url, "text/plain", strings.NewReader(body))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: got %d %s, want 200", path, response.StatusCode, text)
	}
	return string(text), err
}
