package sim

import (
	"strings"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
)

// DiskOperations is a set of kinds of disk operations.
type DiskOperations uint8

// The kinds of disk operations. Reads include the sending of file ranges. Names are opens, renames and the like.
const (
	DiskWrites DiskOperations = 1 << iota
	DiskSyncs
	DiskReads
	DiskNames
)

// String lists the kinds.
func (o DiskOperations) String() string {
	var names []string
	for i, name := range []string{"writes", "syncs", "reads", "name operations"} {
		if o&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// hangPoll is how often a hung operation checks whether the fault has ended.
const hangPoll = int64(100 * time.Millisecond)

// HangDisk blocks the given operations of the node's disk, until a call without them.
func (n *Node) HangDisk(operations DiskOperations) { n.disk.hung = operations }

// DelayDisk adds d to every write and sync of the node's disk, until the next call.
func (n *Node) DelayDisk(d time.Duration) { n.disk.delay = d }

// operationAt returns the kind of operation whose duration is drawn at a site.
func operationAt(site string) DiskOperations {
	switch site {
	case "disk.sync":
		return DiskSyncs
	case "disk.read":
		return DiskReads
	case "disk.name":
		return DiskNames
	}
	return DiskWrites
}

// awaitDisk applies HangDisk and DelayDisk to one operation.
func (h diskHandle) awaitDisk(kind DiskOperations) {
	w := h.inc.node.world
	slowed := h.faulty() || h.wal
	if h.d.delay > 0 && slowed && kind&(DiskWrites|DiskSyncs) != 0 {
		w.sleep(int64(h.d.delay), "waits for a slow disk")
	}
	for h.d.hung&kind != 0 && h.faulty() && w.current != nil {
		w.sleep(hangPoll, "waits for a hung disk")
	}
}

// awaitReadable blocks the sender of a file range while reads hang. f may be nil.
func awaitReadable(f host.File) {
	if own, ok := diskwatch.Unwrap(f).(*file); ok && own.disk.d.hung&DiskReads != 0 {
		read := diskwatch.BeginRead(f)
		own.disk.awaitDisk(DiskReads)
		read.End()
	}
}
