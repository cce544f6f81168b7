//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"millrace/cmd/internal/loopdisk"
)

// volumeLimits are what one volume writes in a second.
type volumeLimits struct{ bytes, writes int }

// limitBrokers limits the writes that the brokers' processes make themselves.
func (t *testbed) limitBrokers(volumes []*loopdisk.Volume, limits volumeLimits) error {
	group, err := newCgroup("blkio")
	if err != nil {
		return err
	}
	t.onClose(group.remove)
	for _, v := range volumes {
		if err := group.limitWrites(v.Device, limits.bytes, limits.writes); err != nil {
			return err
		}
	}
	for _, pid := range t.Pids() {
		if err := group.add(pid); err != nil {
			return err
		}
	}
	return nil
}

// limitWithWriteback limits all writes to the volumes, and their dirty pages.
func (t *testbed) limitWithWriteback(volumes []*loopdisk.Volume, limits volumeLimits) error {
	for _, v := range volumes {
		if err := t.limitDirtyPages(v.Device, limits.bytes); err != nil {
			return err
		}
	}
	if unifiedCgroups() { // they charge writeback to the group that has dirtied the pages
		return t.limitBrokers(volumes, limits)
	}
	groups, err := writingCgroups()
	if err != nil {
		return err
	}
	for _, group := range groups {
		for _, v := range volumes {
			t.onClose(func() error { return group.limitWrites(v.Device, 0, 0) })
			if err := group.limitWrites(v.Device, limits.bytes, limits.writes); err != nil {
				return err
			}
		}
	}
	return nil
}

// writingCgroups returns the groups that cgroup v1 charges: the root for writeback, and the group that the brokers have
// inherited for direct writes.
func writingCgroups() (groups []*cgroup, err error) {
	memberships, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	paths := []string{"/"}
	for line := range strings.Lines(string(memberships)) {
		if _, path, found := strings.Cut(line, ":blkio:"); found {
			paths = append(paths, strings.TrimSpace(path))
		}
	}
	for _, path := range slices.Compact(paths) {
		groups = append(groups, &cgroup{dir: filepath.Join(cgroupRoot, "blkio", path)})
	}
	return groups, nil
}

// limitDirtyPages bounds a device's dirty pages, and splits large writes as a cloud volume does.
func (t *testbed) limitDirtyPages(device string, bytes int) error {
	pages := filepath.Join("/sys/class/bdi", device)
	strict, requestSize := pages+"/strict_limit", filepath.Join("/sys/dev/block", device, "queue/max_sectors_kb")
	// A loop device keeps these settings for its next user. The kernel stores max_bytes as max_ratio.
	for _, file := range []string{strict, pages + "/max_ratio", requestSize} {
		original, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("limiting dirty pages needs Linux 6.2: %w", err)
		}
		t.onClose(func() error { return os.WriteFile(file, original, 0) })
	}
	set := func(file string, value int) error { return os.WriteFile(file, []byte(strconv.Itoa(value)), 0) }
	return errors.Join(set(strict, 1), set(pages+"/max_bytes", bytes), set(requestSize, volumeWriteBytes>>10))
}
