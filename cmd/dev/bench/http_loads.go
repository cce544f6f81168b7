//go:build linux

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/system/ctxtime"
)

const (
	registryType = "application/vnd.schemaregistry.v1+json"
	recordsType  = "application/vnd.kafka.json.v2+json"
	linesType    = "application/x-ndjson"
	// recordsPerRequest records of about 100 bytes are produced at once.
	recordsPerRequest = 500
	// backlogRecords is the length of the topic that consumers read.
	backlogRecords = 500_000
)

// generator makes the requests of the HTTP workloads.
type generator struct {
	*httpBench
	client *http.Client
	serial atomic.Int64 // for new names
	// v2Body and lines have the same records.
	v2Body, lines string
}

type httpWorkload struct {
	name         string
	millraceOnly bool
	run          func(context.Context, httpSide) (perSecond float64, err error)
}

func newGenerator(h *httpBench) *generator {
	var records []string
	for i, text := range values(recordsPerRequest, 40) {
		records = append(records, fmt.Sprintf(`{"id":%d,"text":"%x"}`, i, text))
	}
	return &generator{
		httpBench: h,
		client:    &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: h.clients, DisableCompression: true}},
		v2Body:    `{"records":[{"value":` + strings.Join(records, `},{"value":`) + `}]}`,
		lines:     `{"value":` + strings.Join(records, "}\n"+`{"value":`) + "}\n",
	}
}

func (g *generator) workloads() []httpWorkload {
	return []httpWorkload{
		{name: "look-ups by id", run: g.concurrently(1, func(ctx context.Context, s httpSide) error {
			return g.send(ctx, "GET", s.registry+"/schemas/ids/1", registryType, "", nil)
		})},
		{name: "registrations", run: g.concurrently(1, func(ctx context.Context, s httpSide) error {
			return g.register(ctx, s, fmt.Sprint("subject", g.serial.Add(1)))
		})},
		{name: "records produced, v2", run: g.concurrently(recordsPerRequest, func(ctx context.Context, s httpSide) error {
			return g.produceV2(ctx, s, s.name)
		})},
		{name: "records consumed, v2", run: g.consumeV2},
		{name: "records produced, /t", millraceOnly: true, run: g.concurrently(recordsPerRequest, g.produceLines)},
		{name: "records consumed, /t", millraceOnly: true, run: g.consumePages},
	}
}

// send makes a request, and passes the body of a successful response to read, if that is not nil.
func (g *generator) send(ctx context.Context, method, url, mediaType, body string, read func(io.Reader) error) error {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", mediaType)
	request.Header.Set("Accept", mediaType)
	response, err := g.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 500)) // the status is the error
		return fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text)
	}
	if read != nil {
		return read(response.Body)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// counting returns a reader of responses that adds to n the occurrences of a field's name. Decoding the JSON would cost the
// generator more than encoding it costs the server.
func counting(n *int, field string) func(io.Reader) error {
	name, b := []byte(`"`+field+`"`), bufio.NewReaderSize(nil, 64<<10)
	return func(r io.Reader) error {
		for b.Reset(r); ; {
			chunk, err := b.Peek(b.Size())
			*n += bytes.Count(chunk, name)
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			b.Discard(len(chunk) - len(name) + 1) //nolint:errcheck // they are buffered
		}
	}
}

// avroSchema returns a record of ten fields, which is different for each name.
func avroSchema(name string) string {
	var fields []string
	for i := range 10 {
		fields = append(fields, fmt.Sprintf(`{"name":"field%d","type":["null","string"],"default":null}`, i))
	}
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(fields, ",") + `]}`
}

func (g *generator) register(ctx context.Context, s httpSide, subject string) error {
	body := fmt.Sprintf(`{"schema":%q}`, avroSchema(strings.ReplaceAll(subject, "-", "_")))
	return g.send(ctx, "POST", s.registry+"/subjects/"+subject+"/versions", registryType, body, nil)
}

func (g *generator) produceV2(ctx context.Context, s httpSide, topic string) error {
	return g.send(ctx, "POST", s.proxy+"/topics/"+topic, recordsType, g.v2Body, allWritten)
}

func (g *generator) produceLines(ctx context.Context, s httpSide) error {
	return g.send(ctx, "POST", s.proxy+"/t/"+s.name, linesType, g.lines, allWritten)
}

// allWritten checks a produce response for errors, which a status of 200 does not exclude.
func allWritten(r io.Reader) error {
	text, err := io.ReadAll(r)
	if err == nil && (bytes.Count(text, []byte(`"offset"`)) != recordsPerRequest || bytes.Contains(text, []byte(`"error":"`))) {
		return fmt.Errorf("not all records were written: %.300s", text)
	}
	return err
}

// prepare creates a topic for each side and the backlog, and makes each side's first registration and produce.
func (g *generator) prepare(ctx context.Context) error {
	err := load{brokers: []string{g.broker.Listen}}.admin(func(a *kadm.Client) error {
		created, err := a.CreateTopics(ctx, 1, 1, nil, "millrace", "karapace", "backlog")
		return cmp.Or(err, created.Error())
	})
	for i := 0; err == nil && i < backlogRecords; i += recordsPerRequest {
		err = g.produceV2(ctx, g.sides[0], "backlog")
	}
	if err != nil {
		return err
	}
	for _, s := range g.sides {
		// Karapace serves reads before it has elected itself.
		for deadline := time.Now().Add(time.Minute); ; {
			if err = g.register(ctx, s, "first"); err == nil || time.Now().After(deadline) || ctxtime.Sleep(ctx, 200*time.Millisecond) != nil {
				break
			}
		}
		if err != nil {
			return err
		}
		if err := g.produceV2(ctx, s, s.name); err != nil {
			return err
		}
	}
	return nil
}

// concurrently returns a workload in which each client repeats a request that counts so many times.
func (g *generator) concurrently(each int, request func(context.Context, httpSide) error) func(context.Context, httpSide) (float64, error) {
	return func(ctx context.Context, s httpSide) (float64, error) {
		var done atomic.Int64
		var clients sync.WaitGroup
		errs, began := make([]error, g.clients), time.Now()
		for i := range errs {
			clients.Go(func() {
				for errs[i] == nil && time.Since(began) < g.duration {
					errs[i] = request(ctx, s)
					done.Add(int64(each))
				}
			})
		}
		clients.Wait()
		return float64(done.Load()) / time.Since(began).Seconds(), cmp.Or(errs...)
	}
}

// consumeV2 reads the backlog with one new consumer instance.
func (g *generator) consumeV2(ctx context.Context, s httpSide) (rate float64, err error) {
	group := fmt.Sprint(s.proxy, "/consumers/group", g.serial.Add(1))
	instance := group + "/instances/a"
	if err := g.send(ctx, "POST", group, recordsType, `{"name":"a","format":"json","auto.offset.reset":"earliest"}`, nil); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, g.send(ctx, "DELETE", instance, recordsType, "", nil)) }()
	if err := g.send(ctx, "POST", instance+"/assignments", recordsType, `{"partitions":[{"topic":"backlog","partition":0}]}`, nil); err != nil {
		return 0, err
	}
	return g.readBacklog(ctx, recordsType, func(int) string { return instance + "/records?timeout=5000&max_bytes=1000000" })
}

func (g *generator) consumePages(ctx context.Context, s httpSide) (float64, error) {
	return g.readBacklog(ctx, linesType, func(offset int) string { return fmt.Sprint(s.proxy, "/t/backlog?max=10000&from=0:", offset) })
}

// readBacklog gets pages until the round or the backlog ends. The first page, which includes connecting, is not timed.
func (g *generator) readBacklog(ctx context.Context, mediaType string, urlAt func(offset int) string) (float64, error) {
	var n, untimed int
	var began time.Time
	count := counting(&n, "offset")
	for untimed == 0 || (n < backlogRecords && time.Since(began) < g.duration) {
		before := n
		if err := g.send(ctx, "GET", urlAt(n), mediaType, "", count); err != nil {
			return 0, err
		}
		if n == before {
			return 0, errors.New("a response had no records before the end of the topic")
		}
		if untimed == 0 {
			untimed, began = n, time.Now()
		}
	}
	return float64(n-untimed) / time.Since(began).Seconds(), nil
}
