package sim

import (
	"math"
	"slices"
	"strings"
)

// Certainty is what of some files of a node is certain to survive a power cut, for one who looks again and again. Looking
// changes nothing in the world.
type Certainty struct {
	node    *Node
	match   func(path string) bool
	disk    *disk
	renamed int // how many of disk.renamed are reflected in files
	files   []*CertainFile
}

// CertainFile is a file of a [Certainty].
type CertainFile struct {
	// Path is its name after a power cut.
	Path string
	// Changed says that its bytes may have changed since the last look, or that there was none. All below From are as they
	// were then, and those that are gone count as changed.
	Changed bool
	From    int64
	// Bytes are those of a file that has changed. They belong to the disk, and are good as long as the world stands still.
	Bytes []byte
	// Known is for the caller's state derived from the file. It is nil at the first look.
	Known any

	inode *inode
	moved int64 // from where on the file has changed since
}

// Certainty watches the files of the node whose path matches.
func (n *Node) Certainty(match func(path string) bool) *Certainty {
	return &Certainty{node: n, match: match}
}

// Look lists the files in the order of their paths, and says whether any of them has changed, or which there are. The list is
// valid until the next look.
func (c *Certainty) Look() (files []*CertainFile, changed bool) {
	if d := c.node.disk; c.disk != d || c.renamed != len(d.renamed) {
		changed = c.list(d)
	}
	for _, f := range c.files {
		f.Changed, f.From, f.Bytes = f.moved != math.MaxInt64, f.moved, nil
		if f.Changed {
			f.moved, changed = math.MaxInt64, true
			b, size := f.inode.certain()
			f.Bytes = b[:min(int64(len(b)), size)]
		}
	}
	return c.files, changed
}

// list looks up the paths whose meaning may have changed, and says whether others are there than before.
func (c *Certainty) list(d *disk) bool {
	var names []string
	if c.disk == d {
		names = d.renamed[c.renamed:]
	} else {
		names = sortedPaths(d.stable)
		for _, x := range c.files {
			names = append(names, x.Path)
		}
	}
	changed := false
	for _, p := range names {
		if c.match(p) && c.update(p, d.stable[p]) {
			changed = true
		}
	}
	c.disk, c.renamed = d, len(d.renamed)
	return changed
}

// update makes a path mean a file, or nothing if f is nil or a directory, and says whether that is a change.
func (c *Certainty) update(path string, f *inode) bool {
	i, listed := slices.BinarySearchFunc(c.files, path, func(x *CertainFile, p string) int { return strings.Compare(x.Path, p) })
	if listed {
		x := c.files[i]
		if x.inode == f {
			return false
		}
		x.inode.watchers = slices.DeleteFunc(x.inode.watchers, func(w *CertainFile) bool { return w == x })
		c.files = slices.Delete(c.files, i, i+1)
	}
	if f == nil || f.dir {
		return listed
	}
	x := &CertainFile{Path: path, inode: f}
	f.watchers = append(f.watchers, x)
	c.files = slices.Insert(c.files, i, x)
	return true
}
