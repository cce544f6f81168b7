//go:build linux

package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/s3server"
	"millrace/internal/system/ctxtime"
)

// tieringRun measures tiered storage on three brokers and an S3 server, all on this machine.
type tieringRun struct {
	moving
	binary string
	rounds int
	coldID [16]byte
	// url leads to the server through a proxy that delays each request, and counts the PUTs.
	url  string
	puts atomic.Int64
}

const (
	tieredConfigs = " -c remote.storage.enable=true"
	coldTopic     = "cold"
	coldRecords   = 2_000_000
)

func runTiering(ctx context.Context, args []string) error {
	t := new(tieringRun)
	flags := flag.NewFlagSet("tiering", flag.ExitOnError)
	flags.StringVar(&t.binary, "millrace", "build/millrace", "the binary")
	flags.IntVar(&t.rounds, "rounds", 3, "rounds of each pair")
	flags.Float64Var(&t.gb, "gb", 10, "GB in the partition that is reassigned")
	delay := flags.Duration("delay", 20*time.Millisecond, "added to each request to the store")
	parts := flags.String("parts", "cold,produce,move", "what to measure")
	flags.Parse(args) //nolint:errcheck // it exits
	dir, err := os.MkdirTemp("", "millrace-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	server, err := s3server.Start(ctx, s3server.Versity, dir)
	if err != nil {
		return err
	}
	defer server.Kill() //nolint:errcheck // the figures are printed
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Listen})
	forward.Transport, forward.ErrorLog = &http.Transport{MaxIdleConnsPerHost: 128}, log.New(io.Discard, "", 0)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(*delay)
		if r.Method == http.MethodPut {
			t.puts.Add(1)
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	useServerKeys()
	t.url = s3server.URL(proxy.Listener.Addr().String())
	return onCluster(ctx, broker.MillraceClusterLine(t.binary)+" --override balance.enable=false --override remote.storage.url="+t.url, dir, 3, func(c *broker.Cluster) (err error) {
		if t.client, err = kgo.NewClient(kgo.SeedBrokers(c.Brokers()...)); err != nil {
			return err
		}
		defer t.client.Close()
		t.cluster, t.admin = c, kadm.NewClient(t.client)
		for name := range strings.SplitSeq(*parts, ",") {
			part := map[string]func(context.Context) error{"cold": t.readCold, "produce": t.produce, "move": t.move}[name]
			if part == nil {
				return fmt.Errorf("unknown part %q", name)
			}
			if err := part(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// useServerKeys gives the S3 server's keys to this process and its children.
func useServerKeys() {
	for variable := range strings.FieldsSeq(s3server.Environment) {
		name, value, _ := strings.Cut(variable, "=")
		os.Setenv(name, value)
	}
}

func (t *tieringRun) cli(ctx context.Context, line string) error {
	_, err := runCLI(ctx, t.binary, t.cluster.Brokers(), line)
	return err
}

func (t *tieringRun) load(kind, topic string, records int64) load {
	l := defaults(kind)
	l.brokers, l.pids, l.topic, l.keep, l.records = t.cluster.Brokers(), t.cluster.Pids(), topic, true, records
	return l
}

// fill creates the topic of a load, and runs the load.
func (t *tieringRun) fill(ctx context.Context, l load, flags string) (result, error) {
	if err := t.cli(ctx, "topic create "+l.topic+" -c segment.bytes=33554432 "+flags); err != nil {
		return result{}, err
	}
	syncDisks()
	r, err := l.run(ctx)
	if err == nil && r.Failed > 0 {
		err = fmt.Errorf("%d records were not acknowledged", r.Failed)
	}
	return r, err
}

// awaitLocal waits until the leader of a tiered topic has at most some bytes.
func (t *tieringRun) awaitLocal(ctx context.Context, topic string, most int64) error {
	for {
		var status struct {
			Topics []struct {
				Topic      string
				LocalBytes int64
			}
		}
		out, err := runCLI(ctx, t.binary, t.cluster.Brokers(), "remote status --json")
		if err != nil {
			return err
		}
		if err := json.Unmarshal(out, &status); err != nil {
			return err
		}
		if err := ctxtime.Sleep(ctx, 500*time.Millisecond); err != nil {
			return err
		}
		for _, u := range status.Topics {
			if u.Topic == topic && u.LocalBytes <= most {
				return nil
			}
		}
	}
}

func (t *tieringRun) produce(ctx context.Context) error {
	var full, paced, p99 ratio
	for round := range t.rounds {
		var results []result
		for i, kind := range []string{"produce", "produce", "steady", "steady"} {
			l := t.load(kind, fmt.Sprint("produce-", round, "-", i), 1_500_000)
			l.rate, l.duration = 20_000, 15*time.Second
			r, err := t.fill(ctx, l, "-p 3 -r 3"+[]string{tieredConfigs, ""}[i%2])
			if err != nil {
				return err
			}
			if err := l.deleteTopic(ctx, l.topic); err != nil {
				return err
			}
			if err := ctxtime.Sleep(ctx, 3*time.Second); err != nil {
				return err
			}
			results = append(results, r)
		}
		full.add(results[0].MBPerSecond, results[1].MBPerSecond)
		paced.add(results[2].MBPerSecond, results[3].MBPerSecond)
		p99.add(results[2].IntendedAckP99, results[3].IntendedAckP99)
	}
	full.atLeast(0.95, "MB/s of a producer at full speed, with and without uploads")
	paced.atLeast(0.95, "MB/s at 20,000 records/s, with and without uploads")
	p99.atMost(1.15, "its p99 in ms")
	return nil
}

func (t *tieringRun) move(ctx context.Context) error {
	records, local := int64(t.gb*1e9/1024), int64(t.gb*1e7)
	_, err := t.fill(ctx, t.load("produce", largeTopic, records), fmt.Sprint("-r 1", tieredConfigs, " -c local.retention.bytes=", local))
	if err != nil {
		return err
	}
	_, err = t.fill(ctx, t.load("produce", smallTopic, records/100), "-r 1")
	if err != nil {
		return err
	}
	if err := t.awaitLocal(ctx, largeTopic, local+40<<20); err != nil {
		return err
	}
	var took ratio
	for range t.rounds {
		large, err := t.moveOn(ctx, largeTopic)
		if err != nil {
			return err
		}
		small, err := t.moveOn(ctx, smallTopic)
		if err != nil {
			return err
		}
		took.add(large.Seconds(), small.Seconds())
	}
	took.atMost(1.5, fmt.Sprintf("seconds to move %g GB that are tiered, and 1 %% of that", t.gb))
	return nil
}

// moveOn reassigns the only replica of a topic to the next broker, and checks that it is there.
func (t *tieringRun) moveOn(ctx context.Context, topic string) (time.Duration, error) {
	leader := func() (int32, error) {
		_ = ctxtime.Sleep(ctx, time.Second) // all brokers learn of the last move
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		r, err := q.RequestWith(ctx, t.client)
		if err != nil {
			return 0, err
		}
		return r.Topics[0].Partitions[0].Leader, nil
	}
	syncDisks()
	from, err := leader()
	if err != nil {
		return 0, err
	}
	took, err := t.reassign(ctx, topic, [][]int32{{from%3 + 1}})
	if err != nil {
		return 0, err
	}
	to, err := leader()
	if err == nil && to != from%3+1 {
		err = fmt.Errorf("%s is on broker %d, want %d", topic, to, from%3+1)
	}
	return took, err
}
