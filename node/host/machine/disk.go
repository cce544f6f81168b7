package machine

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"millrace/internal/system/oserror"
	"millrace/internal/system/osfile"
	"millrace/internal/system/ownership"
	"millrace/node/host"
)

type disk struct {
	root        string
	spares      *spares
	volumes     volumes
	directories directories
	changes     changes
	// owner, if not nil, is a file whose owner gets the files that are created.
	owner fs.FileInfo
	// isWAL is set if root has the name host.WALName. walApart is set if another disk has that directory.
	isWAL, walApart bool
}

func openDisk(root string) (*disk, error) {
	d := &disk{root: root, spares: newSpares()}
	err := d.remember(root)
	if err == nil {
		err = d.visit(root)
	}
	if err != nil {
		d.close()
		return nil, fmt.Errorf("open the data directory: %w", err)
	}
	return d, nil
}

// close gives back the descriptors that the disk itself holds.
func (d *disk) close() {
	d.spares.close()
	d.volumes.close()
	d.directories.close()
}

// path refuses names that would leave the data directory.
func (d *disk) path(name string) (string, error) {
	if name != "" && !filepath.IsLocal(filepath.FromSlash(name)) {
		return "", fmt.Errorf("%q is not a path inside the data directory", name)
	}
	if d.isWAL {
		name = walRelative(name)
	}
	return filepath.Join(d.root, filepath.FromSlash(name)), nil
}

// translate wraps a system error with the matching host error, so that callers are independent of the system.
func translate(err error) error {
	var kind error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		kind = host.ErrNotExist
	case errors.Is(err, fs.ErrExist):
		kind = host.ErrExist
	case oserror.Is(err, syscall.ENOSPC), oserror.Is(err, syscall.EDQUOT):
		kind = host.ErrNoSpace
	case errors.Is(err, fs.ErrClosed):
		kind = host.ErrClosed
	case oserror.Is(err, syscall.EIO):
		kind = host.ErrIO
	default:
		return err
	}
	return fmt.Errorf("%w (%w)", err, kind)
}

// explainNoSpace adds host.ErrNoInodes to the error of a creation, if that is the cause. The system does not distinguish it.
func (d *disk) explainNoSpace(err error) error {
	if !oserror.Is(err, syscall.ENOSPC) {
		return err
	}
	if u, usageErr := d.usage(); usageErr == nil && u.Inodes > 0 && u.FreeInodes == 0 {
		return fmt.Errorf("%w: %w", err, host.ErrNoInodes)
	}
	return err
}

func (d *disk) Create(name string, size int64, mode host.Mode) (host.File, error) {
	path, err := d.path(name)
	if err == nil {
		err = d.verify(path)
	}
	if err != nil {
		return nil, err
	}
	f, err := d.open(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, mode)
	if err != nil {
		return nil, d.explainNoSpace(d.verified(err, path))
	}
	if err := d.verifyCreated(f.f, path); err != nil {
		f.Close() // the empty file stays: its name may be another file's by now
		return nil, err
	}
	err = d.giveToOwner(f.f)
	if err == nil && size > 0 {
		err = grow(f.f, size)
	}
	if err != nil {
		f.Close()
		os.Remove(f.f.Name())
		return nil, translate(err)
	}
	f.changes.mark()
	d.changes.named(f.f.Name())
	return f, nil
}

// giveToOwner must get only files that were created with O_EXCL: an existing name may be a link to anywhere.
func (d *disk) giveToOwner(f *os.File) error {
	if d.owner == nil {
		return nil
	}
	return ownership.Copy(f, d.owner)
}

func (d *disk) Open(name string, mode host.Mode) (host.File, error) {
	flags := os.O_RDWR
	if mode.ReadOnly {
		flags = os.O_RDONLY
	}
	path, err := d.path(name)
	if err != nil {
		return nil, err
	}
	f, err := d.open(path, flags, mode)
	if err != nil {
		return nil, d.verified(err, path) // not f: a nil *file in a host.File is not nil
	}
	if err := d.verify(path); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// caching is whether the I/O of an open file goes through the page cache.
type caching int

const (
	buffered caching = iota
	// unconfirmed is a file opened with O_DIRECT on a system that does not report whether the flag has an effect.
	unconfirmed
	direct
)

// openHandle uses a spare descriptor if a file must be written and no other is left.
func (d *disk) openHandle(path string, flags int, mode host.Mode) (f *os.File, how caching, err error) {
	if mode.ReadOnly {
		return openFile(path, flags, mode)
	}
	err = d.spares.must(func() (err error) {
		f, how, err = openFile(path, flags, mode)
		return err
	})
	return f, how, err
}

func (d *disk) open(path string, flags int, mode host.Mode) (*file, error) {
	f, how, err := d.openHandle(path, flags, mode)
	if err != nil {
		return nil, err
	}
	v, err := d.volumeOf(f, path)
	if err != nil {
		f.Close()
		return nil, err
	}
	if how != buffered && !v.allowsDirect(path, mode) {
		if f, err = d.reopenBuffered(f, flags, mode); err != nil {
			return nil, err
		}
		how = buffered
	}
	opened := &file{
		f: f, fd: int(f.Fd()), durable: mode.Durable, dsync: v.dsync,
		overwrites:     how == direct && v.overwrites,
		bufferedDirect: mode.Direct && how == buffered && !mode.Durable && !mode.ReadOnly,
	}
	if !mode.ReadOnly && !v.syncfs {
		d.changes.opened(opened)
	}
	return opened, nil
}

// reopenBuffered closes a file, and opens it without O_DIRECT. Clearing the flag would not reach a FUSE server.
func (d *disk) reopenBuffered(f *os.File, flags int, mode host.Mode) (*os.File, error) {
	f.Close()
	if flags&os.O_EXCL != 0 { // so that the result is again a file that this call has created
		if err := os.Remove(f.Name()); err != nil {
			return nil, err
		}
	}
	mode.Direct = false
	f, _, err := d.openHandle(f.Name(), flags, mode)
	return f, err
}

func (d *disk) Rename(from, to string) error {
	a, err := d.path(from)
	if err != nil {
		return err
	}
	b, err := d.path(to)
	if err != nil {
		return err
	}
	defer d.changes.named(a, b)
	return d.modify(func() error { return osfile.Rename(a, b) }, a, b)
}

func (d *disk) Link(from, to string) error {
	a, err := d.path(from)
	if err != nil {
		return err
	}
	b, err := d.path(to)
	if err != nil {
		return err
	}
	defer d.changes.named(b)
	link := func() error { return os.Link(a, b) }
	return d.modify(func() error { return osfile.Retry(link) }, a, b)
}

func (d *disk) Names(name string) (int, error) {
	path, err := d.path(name)
	if err != nil {
		return 0, err
	}
	count, err := linkCount(path)
	return count, d.verified(err, path)
}

func (d *disk) Remove(name string) error {
	path, err := d.path(name)
	if err != nil {
		return err
	}
	defer d.changes.named(path)
	return d.modify(func() error { return d.remove(path) }, path)
}

func (d *disk) remove(path string) error {
	// A directory is forgotten first, or another task could take its removal for a change.
	known := d.directories.take(path)
	err := osfile.Remove(path, d.root)
	notEmpty := errors.Is(err, fs.ErrExist)
	if notEmpty {
		err = d.removeWithUnlisted(path, err)
	}
	if err != nil && known != nil {
		d.directories.add(known)
		return err
	}
	known.close()
	return err
}

func (d *disk) List(dir string) ([]string, error) {
	path, err := d.path(dir)
	if err != nil {
		return nil, err
	}
	if otherDisk := d.walApart && dir == host.WALName; !otherDisk {
		err = d.use(path)
	}
	var entries []fs.DirEntry
	if err == nil {
		entries, err = os.ReadDir(path)
	}
	if err = d.verified(err, path); err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		directory := e.IsDir()
		if isLink(e.Type()) {
			info, err := os.Stat(filepath.Join(path, e.Name()))
			directory = err == nil && info.IsDir()
		}
		switch {
		case unlisted(e):
		case directory && e.Name() == "lost+found": // the file system's own, where a directory is a mount
		case directory:
			names = append(names, e.Name()+"/")
		default:
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// use records the identity and the file system of a directory.
func (d *disk) use(path string) error {
	if err := d.remember(path); err != nil {
		return err
	}
	return d.visit(path)
}

// isLink includes the junctions and mount points of Windows, which Go reports as irregular files.
func isLink(mode fs.FileMode) bool { return mode&(fs.ModeSymlink|fs.ModeIrregular) != 0 }

func (d *disk) Mkdir(dir string) error {
	path, err := d.path(dir)
	if err != nil {
		return err
	}
	return d.explainNoSpace(d.modify(func() error { return d.mkdir(path) }, path))
}

func (d *disk) mkdir(path string) (err error) {
	if d.isWAL && path == d.root {
		err = d.makeRoot()
	} else {
		err = os.Mkdir(path, 0o755)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err == nil && path != d.root {
		defer d.changes.named(path) // after use, which may find a new volume
	}
	return d.use(path)
}

// makeRoot creates the directory of a write-ahead log. An empty one is given to the owner of the data directory, since a
// new volume belongs to root.
func (d *disk) makeRoot() error {
	if err := makeDataDir(d.root); err != nil || d.owner == nil {
		return err
	}
	entries, err := d.List(host.WALName)
	if err != nil || len(entries) > 0 {
		return err
	}
	dir, err := os.Open(d.root)
	if err != nil {
		return err
	}
	defer dir.Close()
	return d.giveToOwner(dir)
}

func (d *disk) SyncDir(dir string) error {
	path, err := d.path(strings.TrimSuffix(dir, "/"))
	if err != nil {
		return err
	}
	return d.verified(d.spares.must(func() error { return syncDir(path) }), path)
}

func (d *disk) SyncAll() error {
	err := syncAll(d)
	return cmp.Or(d.verifySample(), translate(err))
}

func (d *disk) Usage() (host.Usage, error) {
	if err := d.verifySample(); err != nil {
		return host.Usage{}, err
	}
	return d.usage()
}

// private is the mode of files: delegation tokens are among the data, and are passwords.
const private = 0o600
