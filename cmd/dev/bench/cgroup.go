//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroup limits one resource of a process, with cgroup v1 or v2.
type cgroup struct {
	dir     string
	unified bool
}

// unifiedCgroups reports whether the machine has cgroup v2.
func unifiedCgroups() bool {
	_, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers"))
	return err == nil
}

// newCgroup creates a group without limits. controller is its name in v1: cpu or blkio.
func newCgroup(controller string) (*cgroup, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("this load limits the brokers with a cgroup, which needs root")
	}
	g := &cgroup{unified: unifiedCgroups()}
	parent := filepath.Join(cgroupRoot, controller)
	if g.unified {
		parent = cgroupRoot
	}
	var err error
	if g.dir, err = os.MkdirTemp(parent, "millrace-bench-"); err != nil {
		return nil, fmt.Errorf("this load needs a writable cgroup file system with the %s controller: %w", controller, err)
	}
	return g, nil
}

func (g *cgroup) write(file, value string) error {
	f, err := os.OpenFile(filepath.Join(g.dir, file), os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("set a cgroup limit (its controller must be enabled in %s): %w", filepath.Dir(g.dir), err)
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

func (g *cgroup) add(pid int) error { return g.write("cgroup.procs", strconv.Itoa(pid)) }

// limitCPU allows a share of one core in each period of 100 ms, the kernel's default.
func (g *cgroup) limitCPU(cores float64) error {
	quota := strconv.Itoa(int(cores * 100_000))
	if g.unified {
		return g.write("cpu.max", quota)
	}
	return g.write("cpu.cfs_quota_us", quota)
}

func (g *cgroup) unlimitCPU() error {
	if g.unified {
		return g.write("cpu.max", "max")
	}
	return g.write("cpu.cfs_quota_us", "-1")
}

// limitWrites limits the writes to the device MAJOR:MINOR. In v1, zeros remove the limits.
func (g *cgroup) limitWrites(device string, bytesPerSecond, writesPerSecond int) error {
	if g.unified {
		return g.write("io.max", fmt.Sprintf("%s wbps=%d wiops=%d", device, bytesPerSecond, writesPerSecond))
	}
	return errors.Join(g.write("blkio.throttle.write_bps_device", fmt.Sprint(device, " ", bytesPerSecond)),
		g.write("blkio.throttle.write_iops_device", fmt.Sprint(device, " ", writesPerSecond)))
}

// holdReads blocks the reads from the device MAJOR:MINOR, or lets them go on. The least limit is two bytes a second.
func (g *cgroup) holdReads(device string, hold bool) error {
	file, limit, unlimited := "blkio.throttle.read_bps_device", "2", "0"
	if g.unified {
		file, limit, unlimited = "io.max", "rbps=2", "rbps=max"
	}
	if !hold {
		limit = unlimited
	}
	return g.write(file, device+" "+limit)
}

// remove deletes the group, whose processes must have ended.
func (g *cgroup) remove() error { return os.Remove(g.dir) }
