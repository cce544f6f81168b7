//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/system/ctxtime"
)

// validation compares the broker's CPU time for the same records, in topics with and without validation of schema ids.
func (h *httpBench) validation(ctx context.Context) error {
	l := defaults("produce")
	l.brokers = []string{h.broker.Listen}
	err := l.admin(func(a *kadm.Client) error {
		_, err := a.CreateTopic(ctx, 1, 1, nil, "plain")
		if err != nil {
			return err
		}
		_, err = a.CreateTopic(ctx, 1, 1, map[string]*string{"confluent.value.schema.validation": new("true")}, "checked")
		return err
	})
	if err != nil {
		return err
	}
	if err := newGenerator(h).register(ctx, h.sides[0], "checked-value"); err != nil {
		return err
	}
	for _, size := range []int{1024, 100} {
		pool := values(1024, size)
		for _, value := range pool {
			copy(value, []byte{0, 0, 0, 0, 1}) // the first id
		}
		l.records = int64(32 << 20 / size)
		var plain, extra []float64
		topics := []string{"plain", "checked"}
		for range 7 * h.rounds {
			cpu := map[string]float64{}
			for _, l.topic = range topics {
				if cpu[l.topic], err = h.produceCPU(ctx, l, pool); err != nil {
					return err
				}
			}
			plain, extra = append(plain, cpu["plain"]/float64(l.records)), append(extra, 100*(cpu["checked"]/cpu["plain"]-1))
			slices.Reverse(topics)
		}
		slices.Sort(extra)
		aimed(os.Stdout, median(extra) < 2, "id validation adds %.1f %% (quartiles %.1f and %.1f) to the broker's %.0f ns for a record of %d bytes; aim: below 2 %%",
			median(extra), extra[len(extra)/4], extra[len(extra)*3/4], median(plain), size)
	}
	return nil
}

// produceCPU returns the broker's CPU nanoseconds for a load.
func (h *httpBench) produceCPU(ctx context.Context, l load, pool [][]byte) (float64, error) {
	opts, err := l.producerOptions()
	if err != nil {
		return 0, err
	}
	times := newProduceTimes()
	before, errBefore := cpuNanoseconds(h.broker.Pid())
	err = produceOne(ctx, opts, l.records, pool, times)
	after, errAfter := cpuNanoseconds(h.broker.Pid())
	if n := times.failed.Load(); n > 0 {
		return 0, fmt.Errorf("topic %s refused %d records", l.topic, n)
	}
	return after - before, cmp.Or(err, errBefore, errAfter)
}

// cpuNanoseconds is the CPU time of a process's threads. The ticks of usageOf are too coarse for short rounds.
func cpuNanoseconds(pid int) (total float64, err error) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	if len(files) == 0 {
		return 0, fmt.Errorf("the kernel has no schedstat for process %d", pid)
	}
	for _, file := range files {
		var n float64
		text, err := os.ReadFile(file)
		if err == nil {
			_, err = fmt.Sscan(string(text), &n)
		}
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

// idleCost is what a broker needs that nobody uses.
type idleCost struct{ startMs, residentMiB, anonymousMiB []float64 }

// unused compares brokers whose registry is never used with those of an older binary.
func (h *httpBench) unused(ctx context.Context) error {
	binaries := []string{h.binary, h.older}
	if h.older == "" {
		fmt.Println("The idle broker is measured alone. To compare it with an older binary, set --older or OLDER_MILLRACE.")
		binaries = binaries[:1]
	}
	costs := make([]idleCost, len(binaries))
	for round := range 2*h.rounds + 1 {
		for i, binary := range binaries {
			if err := h.measureIdle(ctx, fmt.Sprint("idle", round, "-", i), binary, &costs[i]); err != nil {
				return err
			}
		}
	}
	for i, c := range costs {
		fmt.Printf("%s: first acknowledgement after %.0f ms; idle with %.1f MiB resident, of which %.1f MiB is not the binary's pages\n",
			binaries[i], median(c.startMs), median(c.residentMiB), median(c.anonymousMiB))
	}
	if len(costs) == 2 {
		more := median(costs[0].residentMiB) - median(costs[1].residentMiB)
		aimed(os.Stdout, more < 1, "an unused registry adds %.1f MiB of resident memory; aim: under 1 MiB", more)
	}
	return nil
}

func (h *httpBench) measureIdle(ctx context.Context, name, binary string, c *idleCost) error {
	b, _, err := h.newMillrace(name, binary)
	if err != nil {
		return err
	}
	defer b.Kill() //nolint:errcheck // its directory is removed
	took, err := startToAck(ctx, b, "first")
	if err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, 500*time.Millisecond); err != nil {
		return err
	}
	resident, errResident := residentMB(b.Pid())
	anonymous, err := kilobytes(fmt.Sprintf("/proc/%d/status", b.Pid()), "RssAnon")
	c.startMs, c.residentMiB = append(c.startMs, took.Seconds()*1000), append(c.residentMiB, resident)
	c.anonymousMiB = append(c.anonymousMiB, float64(anonymous)/1024)
	return cmp.Or(err, errResident)
}
