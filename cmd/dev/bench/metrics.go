//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// replicationMetrics are sums over all brokers.
type replicationMetrics struct{ leaderships, snapshots, underReplicated int }

// replication reads the brokers' metrics. It fails unless every broker reports each of them.
func (t *testbed) replication(ctx context.Context) (sum replicationMetrics, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	pages := make([]string, len(t.metricsURLs))
	var all errgroup.Group
	for i, url := range t.metricsURLs {
		all.Go(func() (err error) {
			pages[i], err = getText(ctx, url)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return sum, err
	}
	for name, total := range map[string]*int{
		"millrace_leaderships_won_total":       &sum.leaderships,
		"millrace_snapshots_installed_total":   &sum.snapshots,
		"millrace_partitions_under_replicated": &sum.underReplicated,
	} {
		for _, page := range pages {
			value, err := sampleOf(page, name)
			if err != nil {
				return sum, err
			}
			*total += int(value)
		}
	}
	return sum, nil
}

func getText(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// sampleOf returns the value of a metric without labels.
func sampleOf(page, name string) (float64, error) {
	for line := range strings.Lines(page) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, fmt.Errorf("a broker does not report %s", name)
}

// writtenTwice returns the bytes that all brokers have written twice, by cause. It is empty for Kafka.
func (t *testbed) writtenTwice(ctx context.Context) (map[string]float64, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	sums := map[string]float64{}
	for _, url := range t.metricsURLs {
		page, err := getText(ctx, url)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(page) {
			sample, found := strings.CutPrefix(line, `millrace_written_twice_bytes_total{cause="`)
			if !found {
				continue
			}
			cause, value, _ := strings.Cut(sample, `"} `)
			bytes, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			if err != nil {
				return nil, fmt.Errorf("the bytes written twice: %w", err)
			}
			sums[cause] += bytes
		}
	}
	return sums, nil
}
