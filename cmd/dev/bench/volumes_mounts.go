//go:build linux

package main

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"millrace/cmd/internal/loopdisk"
)

// startOnVolumes starts each broker on a volume of its own, or on two. It returns the data volumes, and then the WALs'.
func (t *testbed) startOnVolumes(ctx context.Context, separateWAL bool) (volumes []*loopdisk.Volume, err error) {
	isKafka := t.Name == kafkaName
	var data, wals []string
	for _, b := range t.Nodes {
		if isKafka { // its configuration has the directory already
			path := filepath.Dir(b.Data)
			data, b.Log = append(data, path), path+".log"
		} else {
			data = append(data, t.mountPoint(b))
		}
		if separateWAL {
			wals = append(wals, filepath.Join(b.Data, "wal"))
		}
	}
	for _, path := range append(data, wals...) {
		v, err := loopdisk.NewVolume(filepath.Join(t.dir, "image"), path, testbedDiskBytes)
		if err != nil {
			return nil, err
		}
		t.onClose(v.Close)
		if err := v.BypassPageCache(); err != nil {
			return nil, err
		}
		volumes = append(volumes, v)
	}
	if !isKafka {
		return volumes, t.start(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return volumes, startCluster(ctx, t.Cluster)
}

// syncVolumes writes the dirty pages of all volumes, concurrently.
func syncVolumes(volumes []*loopdisk.Volume) error {
	var all errgroup.Group
	for _, v := range volumes {
		all.Go(func() error {
			root, err := os.Open(v.Path)
			if err != nil {
				return err
			}
			defer root.Close()
			return os.NewSyscallError("syncfs", unix.Syncfs(int(root.Fd())))
		})
	}
	return all.Wait()
}

type volumeWrites struct{ requests, bytes float64 }

// writesOf returns what the data volumes have written so far on average, and then the same for any WAL volumes.
func writesOf(volumes []*loopdisk.Volume, nodes int) ([]volumeWrites, error) {
	means := make([]volumeWrites, len(volumes)/nodes)
	for i, v := range volumes {
		requests, bytes, err := v.Written()
		if err != nil {
			return nil, err
		}
		means[i/nodes].requests += float64(requests) / float64(nodes)
		means[i/nodes].bytes += float64(bytes) / float64(nodes)
	}
	return means, nil
}
