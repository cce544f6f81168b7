package wiring

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"millrace/internal/server/walplace"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// ChooseDir returns the data directory from the properties. Without one it creates a temporary directory, and returns it as
// both results. The caller removes it.
func ChooseDir(properties map[string]string) (dir, temporary string, err error) {
	dir = strings.TrimSpace(cmp.Or(properties["log.dirs"], properties["log.dir"]))
	if strings.Contains(dir, ",") {
		return "", "", fmt.Errorf("%w: log.dirs=%s: a broker has one data directory", node.ErrConfig, dir)
	}
	if dir != "" {
		return dir, "", nil
	}
	if dir, err = os.MkdirTemp("", "millrace-"); err != nil {
		return "", "", fmt.Errorf("create a temporary data directory: %w", err)
	}
	return dir, dir, nil
}

// OpenHost opens the data directory and the directory of the WAL. wait returns when all tasks of the host have ended.
// If opening is slow, blocked is called with the reason, and with "" at the end.
func (o *Options) OpenHost(temporary bool, blocked func(reason string)) (h host.Host, wait func(), err error) {
	opened := watchOpen(o.Dir, blocked)
	defer opened()
	walDir := strings.TrimSpace(o.Properties[config.WALDir])
	if walDir != "" && (o.Disk != nil || temporary) {
		return host.Host{}, nil, fmt.Errorf("%w: %s=%s requires a permanent data directory", node.ErrConfig, config.WALDir, walDir)
	}
	if o.Disk == nil {
		partitions := partitionsVolume{o.Dir, mountOf}
		if err := errors.Join(walplace.RefuseCopy(o.Dir, walDir), partitions.check()); err != nil {
			return host.Host{}, nil, err
		}
	}
	if o.checkMounts, err = o.watchMounts(); err != nil {
		return host.Host{}, nil, err
	}
	h, wait, err = machine.New(machine.Options{
		Dir: o.Dir, WALDir: walDir, Disk: o.Disk, Log: o.Log, FreeMemory: node.PoolBytes(o.Memory),
	})
	if err != nil || o.Disk != nil {
		return h, wait, err
	}
	if err := checkPartitionsOwner(o.Dir, h.Disk); err != nil {
		wait()
		return host.Host{}, nil, err
	}
	return h, wait, nil
}

// slowOpen is the time after which opening the data directory counts as a stall.
const slowOpen = 10 * time.Second

// watchOpen reports a data directory that hangs before the disk monitor runs. The returned function ends that report.
func watchOpen(dir string, blocked func(reason string)) (opened func()) {
	reported := make(chan struct{})
	timer := time.AfterFunc(slowOpen, func() {
		blocked(fmt.Sprintf("the disk is stalled: %s: opening it has taken more than %v", dir, slowOpen))
		close(reported)
	})
	return func() {
		if !timer.Stop() {
			<-reported
			blocked("")
		}
	}
}
