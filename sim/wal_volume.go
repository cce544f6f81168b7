package sim

import (
	"fmt"
	"strings"

	"millrace/node/host"
)

// WALLayout says where a node's disk has the directory host.WALName. The zero value is one volume.
type WALLayout struct {
	// OwnVolume makes the directory the mount point of a second volume, with its own SyncAll and its own fate in a power cut.
	OwnVolume bool `json:",omitempty"`
	// Faulty makes SetCapacity, SetInodes, Exhaust, Used, StickDisk and HangDisk refer to that volume instead of the other. DelayDisk
	// always slows the WAL's volume, and then only that. DiskFaults affect both.
	Faulty bool `json:",omitempty"`
}

// SetWALLayout sets the layout of a node that is not running. It also applies to the disks that replace this one.
func (n *Node) SetWALLayout(l WALLayout) {
	l.Faulty = l.Faulty && l.OwnVolume
	n.disk.layout = l
}

// WithWALOf returns an image with the data volume of c and the WAL volume of other. Nil stands for an empty volume.
func (c *Image) WithWALOf(other *Image) *Image {
	mixed := &Image{files: map[string]*inode{"": {dir: true}, host.WALName: {dir: true}}}
	for i, from := range []*Image{c, other} {
		if from == nil {
			continue
		}
		for _, p := range sortedPaths(from.files) {
			if inWAL(p) == (i == 1) {
				mixed.files[p] = from.files[p]
			}
		}
	}
	return mixed
}

func inWAL(path string) bool {
	return path == host.WALName || strings.HasPrefix(path, host.WALName+"/")
}

func (d *disk) onWALVolume(path string) bool { return d.layout.OwnVolume && inWAL(path) }

// faulty reports whether the handle's volume is the one that has a capacity and can hang.
func (h diskHandle) faulty() bool { return h.wal == h.d.layout.Faulty }

// otherVolume rejects a name that is not on the handle's volume. Only the mount point may be listed through both.
func (h diskHandle) otherVolume(op, path string) error {
	if op == "list" && path == host.WALName {
		return nil
	}
	return fmt.Errorf("sim: %q is on the other volume", path)
}

func (inc *incarnation) walDirectory() *host.WALDirectory {
	d := inc.node.disk
	if !d.layout.OwnVolume {
		return nil
	}
	return &host.WALDirectory{Disk: diskHandle{inc: inc, d: d, wal: true}, OwnVolume: true}
}
