package aside

import (
	"errors"
	"fmt"
	"slices"

	"millrace/node/host"
)

// Prepare writes the description of a copy whose segments are durable in its partition's directory. The caller must
// call SyncAll before it records that the partition is dropped. It may be repeated after an error.
func Prepare(d host.Disk, c *Copy) error {
	c.Pending = true
	if err := d.Mkdir(Dir(c.ID)); err != nil {
		return err
	}
	return writeFile(d, c.descriptionPath(), c.encode())
}

// Complete moves the segments of a prepared copy out of its partition's directory, which may then be deleted.
func Complete(d host.Disk, c *Copy) error {
	dir := Dir(c.ID)
	for _, s := range c.Files() {
		// A file is missing if an earlier attempt has moved it, or if that is why the segment counts as corrupt.
		if err := unlessMissing(d.Rename(s.Path(c.Origin.Directory), s.Path(dir))); err != nil {
			return err
		}
	}
	if err := d.SyncDir(dir); err != nil {
		return err
	}
	if err := unlessMissing(d.SyncDir(c.Origin.Directory)); err != nil {
		return err
	}
	if err := d.Rename(dir+"/"+pendingName, dir+"/"+descriptionName); err != nil {
		return err
	}
	c.Pending = false
	return d.SyncDir(dir)
}

// Update replaces the description of a complete copy. A crash leaves the old one or the new one.
func Update(d host.Disk, c *Copy) error {
	temporary := Dir(c.ID) + "/" + temporaryName
	if err := writeFile(d, temporary, c.encode()); err != nil {
		return err
	}
	if err := d.Rename(temporary, c.descriptionPath()); err != nil {
		return err
	}
	return d.SyncDir(Dir(c.ID))
}

// Remove deletes the directory of a copy that List has returned. It needs no free space, and a crash never leaves a
// part that looks like a copy.
func Remove(d host.Disk, id string) error {
	dir := Dir(id)
	for _, name := range []string{pendingName, descriptionName} {
		if err := unlessMissing(d.Rename(dir+"/"+name, dir+"/"+discardedName)); err != nil {
			return err
		}
	}
	if err := d.SyncDir(dir); err != nil {
		return err
	}
	names, err := d.List(dir)
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return name == discardedName }) {
		if err := d.Remove(dir + "/" + name); err != nil {
			return err
		}
	}
	if err := d.SyncDir(dir); err != nil {
		return err
	}
	if err := unlessMissing(d.Remove(dir + "/" + discardedName)); err != nil {
		return err
	}
	return d.Remove(dir)
}

// Recover finishes or undoes what a crash has interrupted, and returns the copies. hosted reports whether a durable
// checkpoint names a partition's directory. It must run before the directories that none names are deleted.
func Recover(d host.Disk, hosted func(directory string) bool) ([]*Copy, error) {
	found, leftovers, err := scan(d)
	if err != nil {
		return nil, err
	}
	var copies []*Copy
	for _, c := range found {
		if c.Pending && hosted(c.Origin.Directory) {
			// No file has moved yet. The shard will drop the partition again.
			leftovers = append(leftovers, c.ID)
			continue
		}
		if c.Pending {
			if err := Complete(d, c); err != nil {
				return nil, fmt.Errorf("set %s aside: %w", c.Origin.Directory, err)
			}
		}
		copies = append(copies, c)
	}
	for _, id := range leftovers {
		if err := Remove(d, id); err != nil {
			return nil, fmt.Errorf("remove %s: %w", Dir(id), err)
		}
	}
	return copies, nil
}

func writeFile(d host.Disk, name string, b []byte) error {
	if err := unlessMissing(d.Remove(name)); err != nil {
		return err
	}
	f, err := d.Create(name, int64(len(b)), host.Mode{})
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.WriteAt(0, b); err != nil {
		return err
	}
	return f.Sync()
}

func unlessMissing(err error) error {
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	return err
}
