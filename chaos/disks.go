package chaos

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/system/ctxtime"
)

// The faults of a disk. They occur only as lasting faults.
const (
	hungDisk = "hung-disk"
	slowDisk = "slow-disk"
)

// DiskDelaySuffix, appended to a node's entry in Options.Data, names the file that a disk fault writes. The node must have
// been started with it as --disk-delay-file.
const DiskDelaySuffix = ".delay"

var diskDelays = map[string]time.Duration{hungDisk: 1000 * time.Hour, slowDisk: 200 * time.Millisecond}

// reactionTime is how long a disk fault must have lasted for the cluster's reaction to be checked.
const reactionTime = 15 * time.Second

// IsDiskFault reports whether one of LastingFaults needs DiskDelaySuffix.
func IsDiskFault(name string) bool { return diskDelays[name] > 0 }

// delayDisk begins a disk fault, and returns the function that ends it.
func (e *injector) delayDisk(node int, kind string) (heal func() error, err error) {
	if len(e.data) < node {
		return nil, errors.New("the node's data directory is unknown")
	}
	path, began := e.data[node-1]+DiskDelaySuffix, time.Now()
	heal = func() error {
		if time.Since(began) >= reactionTime {
			e.checkAvoided(int32(node), kind)
		} else {
			e.say("node %d: %s lasted less than %v, so leadership and fencing are not checked", node, kind, reactionTime)
		}
		return os.Remove(path)
	}
	return heal, os.WriteFile(path, []byte(diskDelays[kind].String()), 0o600)
}

// checkAvoided checks that other nodes lead all partitions of the load, and that a node with a hung disk is fenced.
func (e *injector) checkAvoided(node int32, kind string) {
	ctx, cancel := context.WithTimeout(context.Background(), reactionTime)
	defer cancel()
	var m kadm.Metadata
	for {
		var err error
		m, err = e.admin.Metadata(kadm.WithAuthorizedOps(ctx), logTopic, bulkTopic) // the option bypasses the client's cache
		if err == nil {
			break
		}
		ctxtime.Sleep(ctx, 100*time.Millisecond) // the client may have tried the node that refuses it
		if ctx.Err() != nil {
			e.complain("%s of node %d: no metadata: %v", kind, node, err)
			return
		}
	}
	if kind == hungDisk && slices.Contains(m.Brokers.NodeIDs(), node) {
		e.complain("%s of node %d: the node is not fenced", kind, node)
	}
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader == node || p.Leader < 0 {
			e.complain("%s of node %d: the leader of %s-%d is %d, want another node", kind, node, p.Topic, p.Partition, p.Leader)
		}
	})
}
