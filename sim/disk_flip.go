package sim

import "bytes"

// FlipValue flips a bit of value in each matching file of a stopped node that has it, and reports whether any did.
func (n *Node) FlipValue(value []byte, match func(path string) bool) (flipped bool) {
	for _, p := range sortedPaths(n.disk.stable) {
		if f := n.disk.stable[p]; !f.dir && match(p) {
			flipped = n.flipIn(extent{f, 0, f.stableSize}, value) || flipped
		}
	}
	return flipped
}

// FlipLastWrite is FlipValue for the last write that has begun on a durable file, which no later one proves complete.
func (n *Node) FlipLastWrite(value []byte) bool {
	return n.disk.begun.file != nil && n.flipIn(n.disk.begun, value)
}

// beginWrite notes a write in flight.
func (d *disk) beginWrite(w *flight) {
	d.writing = append(d.writing, w)
	if w.durable && w.off > 0 {
		d.begun = extent{w.file, w.off, w.off + size(w.slices)}
	}
}

func (n *Node) flipIn(x extent, value []byte) bool {
	end := min(x.end, int64(len(x.file.stable)))
	i := bytes.Index(x.file.stable[min(x.off, end):end], value)
	if i >= 0 {
		n.flip(x.file, x.off+int64(i))
	}
	return i >= 0
}

// flip changes a random bit of a synced byte.
func (n *Node) flip(f *inode, at int64) {
	bit := byte(1) << n.disk.draws("rot.bit").Below(8)
	f.moves(at)
	f.stable[at] ^= bit
	if at < int64(len(f.data)) && !f.one {
		f.data[at] ^= bit
	}
	n.disk.damaged++
	n.world.fault("bit rot")
}
