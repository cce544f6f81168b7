//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/system/ctxtime"
)

const (
	kib = 1 << 10
	mib = 1 << 20
	// idleIOCeiling, in KiB/s, is several times what heartbeats cost, and far less than rereading a topic does.
	idleIOCeiling = 128
	// idleAttempts is how many windows the brokers get to finish their background work.
	idleAttempts = 3
)

// resource is something that is sampled once a day.
type resource struct {
	name   string
	limits limits
}

var (
	heap    = resource{"heap without buffers, MiB", limits{noise: 3, share: 0.1}}
	buffers = resource{"buffers outside the cache, MiB", limits{noise: 4}}
	// resident may rise by the cache, the free buffers, and the garbage collector's headroom for both.
	resident    = resource{"resident memory, MiB", limits{noise: 192}}
	goroutines  = resource{"goroutines", limits{noise: 10}}
	descriptors = resource{"descriptors", limits{noise: 12}}
	diskUsage   = resource{"disk usage without the WAL, MiB", limits{noise: 16, ceiling: diskBytes * 0.8 / mib}}
	// The WAL grows in steps up to its limit, an eighth of the disk. It may have two spare files more.
	walUsage = resource{"WAL, MiB", limits{noise: diskBytes / 8 / mib, ceiling: diskBytes / 6 / mib}}
	// Compaction may leave the 28 segments of customers half full, which takes 56 more files.
	files       = resource{"files", limits{noise: 56 + 24}}
	idleIO      = resource{"idle I/O, KiB/s", limits{noise: 8, share: 0.5, ceiling: idleIOCeiling}}
	bucketUsage = resource{"usage, MiB", limits{noise: 2, share: 0.5}}
	bucketFiles = resource{"objects and directories", limits{noise: 24, share: 0.25}}
)

// series is the samples of one resource of a broker or of the bucket.
type series struct {
	owner string
	resource
	values []float64
}

// samples has all series, in the order of their first values.
type samples []*series

func (s *samples) add(owner string, r resource, value float64) {
	for _, existing := range *s {
		if existing.owner == owner && existing.resource == r {
			existing.values = append(existing.values, value)
			return
		}
	}
	*s = append(*s, &series{owner, r, []float64{value}})
}

// latest returns the last value of a resource for each of its owners.
func (s samples) latest(r resource) string {
	var values []string
	for _, one := range s {
		if one.resource == r {
			values = append(values, fmt.Sprintf("%.0f", one.values[len(one.values)-1]))
		}
	}
	return strings.Join(values, "/")
}

// take measures an idle cluster, and adds one value to every series.
func (s *samples) take(ctx context.Context, c *cluster, window time.Duration) error {
	rates, err := measureIdleIO(ctx, c, window)
	if err != nil {
		return err
	}
	for i, n := range c.nodes {
		if err := s.takeProcess(ctx, n); err != nil {
			return fmt.Errorf("sample %s: %w", n.Name, err)
		}
		if err := s.takeDisk(n); err != nil {
			return err
		}
		s.add(n.Name, idleIO, rates[i])
	}
	bytes, inodes, err := c.bucket.used()
	s.add("bucket", bucketUsage, float64(bytes)/mib)
	s.add("bucket", bucketFiles, float64(inodes))
	return err
}

func (s *samples) takeDisk(n *node) error {
	bytes, inodes, err := n.disk.used()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Join(n.disk.path, "data", "wal"))
	if err != nil {
		return err
	}
	var wal int64
	for _, e := range entries {
		if info, err := e.Info(); err == nil { // otherwise it was deleted meanwhile
			wal += info.Size()
		}
	}
	s.add(n.Name, diskUsage, float64(bytes-wal)/mib)
	s.add(n.Name, walUsage, float64(wal)/mib)
	s.add(n.Name, files, float64(inodes))
	return nil
}

func (s *samples) takeProcess(ctx context.Context, n *node) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// It takes two collections to empty a sync.Pool.
	if _, err := get(ctx, n.url("/debug/pprof/heap?gc=1")); err != nil {
		return err
	}
	profile, err := get(ctx, n.url("/debug/pprof/heap?gc=1&debug=1"))
	if err != nil {
		return err
	}
	live, err := unpooledHeap(string(profile))
	if err != nil {
		return err
	}
	metrics, err := get(ctx, n.url("/metrics"))
	if err != nil {
		return err
	}
	var missing []error
	metric := func(name string) float64 {
		value, err := valueOf(metrics, name)
		missing = append(missing, err)
		return value
	}
	s.add(n.Name, heap, live/mib)
	s.add(n.Name, buffers, (metric("millrace_buffers_out_bytes")-metric(`millrace_memory_bytes{use="cache"}`))/mib)
	s.add(n.Name, resident, metric("process_resident_memory_bytes")/mib)
	s.add(n.Name, goroutines, metric("go_goroutines"))
	count, err := countDescriptors(n.Pid())
	s.add(n.Name, descriptors, float64(count))
	return errors.Join(append(missing, err)...)
}

// countDescriptors leaves out one reader and one writer of each segment file that still exists. The broker caches those, and how many
// depends on which replica was read last. The resource files limits them.
func countDescriptors(pid int) (count int, err error) {
	dir := fmt.Sprintf("/proc/%d/fd", pid)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	opened := map[string]int{}
	for _, e := range entries {
		target, err := os.Readlink(filepath.Join(dir, e.Name()))
		if err != nil {
			continue // it was closed meanwhile
		}
		opened[target]++
		segment := strings.Contains(target, "/data/partitions/") && !strings.HasSuffix(target, " (deleted)")
		if !segment || opened[target] > 2 {
			count++
		}
	}
	return count, nil
}

// valueOf returns the number in the line "NAME NUMBER".
func valueOf(text []byte, name string) (float64, error) {
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, name+" "); found {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, fmt.Errorf("%s is not reported", name)
}

// measureIdleIO returns the KiB/s that each broker reads and writes, through files and sockets. It measures again if the day's
// background work has not ended yet.
func measureIdleIO(ctx context.Context, c *cluster, window time.Duration) ([]float64, error) {
	rates := make([]float64, len(c.nodes))
	for range idleAttempts {
		began := time.Now()
		before, err := transferredBytes(c)
		if err != nil {
			return nil, err
		}
		if err := ctxtime.Sleep(ctx, window); err != nil {
			return nil, err
		}
		after, err := transferredBytes(c)
		if err != nil {
			return nil, err
		}
		for i := range rates {
			rates[i] = (after[i] - before[i]) / kib / time.Since(began).Seconds()
		}
		if slices.Max(rates) <= idleIOCeiling {
			break
		}
	}
	return rates, nil
}

func transferredBytes(c *cluster) ([]float64, error) {
	totals := make([]float64, len(c.nodes))
	for i, n := range c.nodes {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.Pid()))
		if err != nil {
			return nil, err
		}
		for _, name := range []string{"rchar:", "wchar:"} {
			value, err := valueOf(text, name)
			if err != nil {
				return nil, err
			}
			totals[i] += value
		}
	}
	return totals, nil
}

// saveProfiles keeps the heap and goroutine profiles of a broker, for `go tool pprof -diff_base`.
func saveProfiles(ctx context.Context, n *node, dir, label string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, kind := range []string{"heap", "goroutine"} {
		profile, err := get(ctx, n.url("/debug/pprof/"+kind))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, kind+"-"+label+".pprof"), profile, 0o644); err != nil {
			return err
		}
	}
	return nil
}
