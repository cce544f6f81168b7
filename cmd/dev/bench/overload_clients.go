//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

// offerTick is how often a fleet hands records to its producers. The drivers use the same interval.
const offerTick = 10 * time.Millisecond

// offer is an open-loop load: the first producers share rate records a second, and one that has window records pending drops its share.
type offer struct{ rate, producers, window int }

// offerCounts are the records of a fleet since it started.
type offerCounts struct {
	Sent         int64 `json:"sent"`
	Acknowledged int64 `json:"acknowledged"`
	Failed       int64 `json:"failed"`
}

func (c offerCounts) pending() int64 { return c.Sent - c.Acknowledged - c.Failed }

// fleet is many producers of one library, with batches of l.batchBytes.
type fleet interface {
	// set changes the load, and returns the counts so far.
	set(offer) (offerCounts, error)
	close()
}

// openFleet returns when each of l.clients producers has had a record acknowledged.
func (l load) openFleet(ctx context.Context, timeout time.Duration) (fleet, error) {
	if l.library == "franz-go" {
		return l.openGoFleet(ctx, timeout)
	}
	return l.openDriverFleet(ctx, timeout)
}

type goFleet struct {
	clients                    []*kgo.Client
	offer                      atomic.Pointer[offer]
	sent, acknowledged, failed atomic.Int64
	stop                       context.CancelFunc
	sending                    sync.WaitGroup
}

func (l load) openGoFleet(ctx context.Context, timeout time.Duration) (fleet, error) {
	opts, err := l.producerOptions()
	if err != nil {
		return nil, err
	}
	// The library's own timeout is the sum of the first two.
	opts = append(opts, kgo.ProduceRequestTimeout(timeout), kgo.RequestTimeoutOverhead(time.Second), kgo.MetadataMinAge(time.Second), kgo.DisableClientMetrics())
	f := &goFleet{}
	ctx, f.stop = context.WithCancel(ctx)
	value := values(1, l.size)[0]
	for range l.clients {
		client, err := kgo.NewClient(opts...)
		if err == nil {
			f.clients = append(f.clients, client)
			err = client.ProduceSync(ctx, &kgo.Record{Value: value}).FirstErr()
		}
		if err != nil {
			f.close()
			return nil, err
		}
	}
	f.offer.Store(&offer{producers: 1})
	f.sending.Go(func() { f.send(ctx, value) })
	return f, nil
}

func (f *goFleet) send(ctx context.Context, value []byte) {
	count := func(_ *kgo.Record, err error) {
		if err != nil {
			f.failed.Add(1)
		} else {
			f.acknowledged.Add(1)
		}
	}
	due := 0.0 // records for each producer
	for last := time.Now(); ctxtime.Sleep(ctx, offerTick) == nil; {
		o, now := f.offer.Load(), time.Now()
		due += now.Sub(last).Seconds() * float64(o.rate) / float64(o.producers)
		last = now
		share := int64(due)
		due -= float64(share)
		for _, client := range f.clients[:o.producers] {
			for range min(share, int64(o.window)-client.BufferedProduceRecords()) {
				f.sent.Add(1)
				client.TryProduce(ctx, &kgo.Record{Value: value}, count)
			}
		}
	}
}

func (f *goFleet) set(o offer) (offerCounts, error) {
	f.offer.Store(&o)
	return offerCounts{Acknowledged: f.acknowledged.Load(), Failed: f.failed.Load(), Sent: f.sent.Load()}, nil
}

func (f *goFleet) close() {
	f.stop()
	f.sending.Wait()
	for _, client := range f.clients {
		client.Close()
	}
}

// driverFleet is a driver in the mode "offer". It reads lines "RATE PRODUCERS WINDOW", and responds to each with its offerCounts.
type driverFleet struct {
	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

func (l load) openDriverFleet(ctx context.Context, timeout time.Duration) (fleet, error) {
	command, err := driverCommand(ctx, l.library)
	if err != nil {
		return nil, err
	}
	args := append(l.driverArguments("offer"), fmt.Sprint("timeout=", timeout.Milliseconds()), fmt.Sprint("batch=", l.batchBytes))
	f := &driverFleet{cmd: exec.CommandContext(ctx, command[0], append(command[1:], args...)...)}
	f.cmd.Stderr = os.Stderr
	if f.in, err = f.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := f.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	f.out = bufio.NewScanner(out)
	if err := f.cmd.Start(); err != nil {
		return nil, err
	}
	if _, err := f.set(offer{producers: 1}); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *driverFleet) set(o offer) (counts offerCounts, err error) {
	if _, err := fmt.Fprintln(f.in, o.rate, o.producers, o.window); err != nil {
		return counts, err
	}
	for f.out.Scan() {
		if strings.HasPrefix(f.out.Text(), `{"acknowledged"`) { // other lines are the library's log
			return counts, json.Unmarshal(f.out.Bytes(), &counts)
		}
	}
	return counts, fmt.Errorf("the driver has ended: %v", f.out.Err())
}

func (f *driverFleet) close() {
	f.cmd.Process.Kill() //nolint:errcheck // it may be gone
	f.cmd.Wait()         //nolint:errcheck // it was killed
}
