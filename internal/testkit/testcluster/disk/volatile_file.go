package disk

import (
	"errors"
	"slices"

	"millrace/node/host"
)

// inode is what Volatile knows of a file. The disk's mutex guards it.
type inode struct {
	size, syncedSize int64
	// replaced is what unsynced changes found below syncedSize, oldest first.
	replaced []extent
}

type extent struct {
	off   int64
	bytes []byte
}

func (n *inode) sync() { n.syncedSize, n.replaced = n.size, nil }

// revert restores the synced size and contents.
func (n *inode) revert(d host.Disk, name string) error {
	if n.size == n.syncedSize && len(n.replaced) == 0 {
		return nil
	}
	f, err := d.Open(name, host.Mode{})
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(n.replaced) {
		err = errors.Join(err, f.WriteAt(e.off, e.bytes))
	}
	return errors.Join(err, f.Truncate(n.syncedSize), f.Close())
}

type volatileFile struct {
	host.File
	disk    *Volatile
	inode   *inode
	durable bool
}

// save notes the bytes from off to end before they change.
func (f *volatileFile) save(off, end int64) error {
	n := f.inode
	if end = min(end, n.size, n.syncedSize); off >= end {
		return nil
	}
	old := make([]byte, end-off)
	if read, err := f.ReadAt(old, off); read < len(old) {
		return err
	}
	n.replaced = append(n.replaced, extent{off, old})
	return nil
}

func (f *volatileFile) WriteAt(off int64, slices ...[]byte) error {
	end := off
	for _, s := range slices {
		end += int64(len(s))
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if !f.durable {
		if err := f.save(off, end); err != nil {
			return err
		}
	}
	if err := f.File.WriteAt(off, slices...); err != nil || end == off {
		return err
	}
	f.inode.size = max(f.inode.size, end)
	if f.durable {
		f.inode.sync()
	}
	return nil
}

func (f *volatileFile) Truncate(size int64) error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if err := f.save(size, f.inode.size); err != nil {
		return err
	}
	if err := f.File.Truncate(size); err != nil {
		return err
	}
	f.inode.size = size
	return nil
}

func (f *volatileFile) Sync() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.inode.sync()
	return nil
}
