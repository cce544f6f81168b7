//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/system/ctxtime"
)

// httpShareClient runs workers that use queues over HTTP. Each request goes to the next broker, as it would behind a
// load balancer without health checks.
type httpShareClient struct {
	urls     []string
	client   http.Client
	requests atomic.Int64
}

func httpShares(context.Context) (startShareClient, error) {
	return func(_ context.Context, p *place, _ string) (shareClient, error) { return newHTTPShareClient(p), nil }, nil
}

func newHTTPShareClient(p *place) *httpShareClient {
	return &httpShareClient{urls: p.urls, client: http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
}

func (c *httpShareClient) stop() { c.client.CloseIdleConnections() }

func (c *httpShareClient) join(_ context.Context, o memberOptions) (shareMember, error) {
	return &httpWorker{httpShareClient: c, options: o, receipts: map[position]string{}}, nil
}

// httpWorker is one worker, with the receipts of its last poll.
type httpWorker struct {
	*httpShareClient
	options  memberOptions
	receipts map[position]string
}

// post retries after network errors and 503, as the manual advises.
func (w *httpWorker) post(ctx context.Context, action string, query url.Values) (body []byte, err error) {
	query.Set("group", w.options.group)
	path := "/t/" + w.options.topic + "/" + action + "?" + query.Encode()
	attempts := 0
	err = ctxtime.Poll(ctx, time.Millisecond, func() (bool, error) {
		attempts++
		broker := w.urls[int(w.requests.Add(1))%len(w.urls)]
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, broker+path, nil)
		if err != nil {
			return true, err
		}
		response, err := w.client.Do(request)
		if err != nil {
			return false, err
		}
		defer response.Body.Close()
		if body, err = io.ReadAll(response.Body); err != nil {
			return false, err
		}
		settledBefore := response.StatusCode == http.StatusConflict && attempts > 1
		if response.StatusCode == http.StatusOK || settledBefore {
			return true, nil
		}
		return response.StatusCode != http.StatusServiceUnavailable, fmt.Errorf("%s: %s", action, body)
	})
	return body, err
}

func (w *httpWorker) poll(ctx context.Context) (got []delivery, err error) {
	if w.options.implicit {
		for at := range w.receipts {
			if err := w.commit(ctx, map[position]ackType{at: accept}); err != nil {
				return nil, err
			}
		}
	}
	clear(w.receipts)
	body, err := w.post(ctx, "receive", url.Values{"wait": {"1s"}, "max": {fmt.Sprint(max(w.options.limit, 1))}})
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(body) {
		var job struct {
			Partition int32
			Offset    int64
			Value     json.RawMessage
			Count     int `json:"delivery_count"`
			Receipt   string
		}
		if err := json.Unmarshal(line, &job); err != nil {
			return nil, err
		}
		at := position{job.Partition, job.Offset}
		w.receipts[at] = job.Receipt
		got = append(got, delivery{at, job.Count, string(job.Value)})
	}
	return got, nil
}

func (w *httpWorker) commit(ctx context.Context, acks map[position]ackType) error {
	for at, how := range acks {
		if _, err := w.post(ctx, strings.ToLower(string(how)), url.Values{"receipt": {w.receipts[at]}}); err != nil {
			return err
		}
	}
	return nil
}

func (*httpWorker) close(context.Context) error { return nil }

// mixedShareClient makes every other member of a group an HTTP worker.
type mixedShareClient struct {
	clients [2]shareClient
	mu      sync.Mutex
	members map[string]int
}

func httpAndJavaShares(ctx context.Context) (startShareClient, error) {
	startJava, err := javaShares(ctx)
	return func(ctx context.Context, p *place, name string) (shareClient, error) {
		java, err := startJava(ctx, p, name)
		return &mixedShareClient{clients: [2]shareClient{newHTTPShareClient(p), java}, members: map[string]int{}}, err
	}, err
}

func (c *mixedShareClient) join(ctx context.Context, o memberOptions) (shareMember, error) {
	c.mu.Lock()
	client := c.clients[c.members[o.group]%2]
	c.members[o.group]++
	c.mu.Unlock()
	return client.join(ctx, o)
}

func (c *mixedShareClient) stop() {
	for _, client := range c.clients {
		client.stop()
	}
}
