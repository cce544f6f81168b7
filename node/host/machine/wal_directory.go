package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"millrace/node/host"
)

// OpenWALDirectory opens dir as a directory for the write-ahead log of the data directory o.Dir. It does not create dir, which
// may be the mount point of a missing volume. release closes its handles.
func OpenWALDirectory(o Options, dir string) (w *host.WALDirectory, release func(), err error) {
	data, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, nil, err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, nil, err
	}
	w = &host.WALDirectory{Path: dir}
	inside := filepath.Join(data, host.WALName)
	switch {
	case dir == inside || SameDirectory(dir, inside):
		w.Path, dir = "", inside
	case contains(data, dir) || contains(dir, data) || SameDirectory(dir, data):
		return nil, nil, fmt.Errorf("the WAL directory %s overlaps the data directory %s: use %s, or a directory outside it", dir, data, inside)
	}
	if w.OwnVolume, err = onOtherVolume(dir, data); err != nil {
		return nil, nil, fmt.Errorf("open the WAL directory: %w", err)
	}
	d := &disk{root: dir, isWAL: true, spares: newSpares()}
	own, err := o.wrap(d)
	if err != nil {
		return nil, nil, err
	}
	w.Disk = own
	return w, own.close, nil
}

// walDirectory returns the directory of the write-ahead log, or "" if that is an ordinary subdirectory of o.Dir.
func (o Options) walDirectory() (string, error) {
	if o.WALDir != "" {
		return o.WALDir, nil
	}
	inside := filepath.Join(o.Dir, host.WALName)
	info, err := os.Lstat(inside)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case isLink(info.Mode()):
		return inside, nil
	}
	mounted, err := onOtherVolume(inside, o.Dir)
	if err != nil || !mounted {
		return "", err
	}
	return inside, nil
}

// SameDirectory reports whether two paths exist and lead to the same directory.
func SameDirectory(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

func contains(outer, inner string) bool {
	relative, err := filepath.Rel(outer, inner)
	return err == nil && filepath.IsLocal(relative)
}

// onOtherVolume reports whether dir is on another file system than data, or would be if it were created.
func onOtherVolume(dir, data string) (bool, error) {
	base, err := deviceOf(data)
	if err != nil {
		return false, err
	}
	device, err := nearestDevice(dir)
	if err != nil {
		return false, err
	}
	return device != base, nil
}

// nearestDevice identifies the file system that dir is on, or would be on if it were created.
func nearestDevice(dir string) (uint64, error) {
	device, err := deviceOf(dir)
	for errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		dir = filepath.Dir(dir)
		device, err = deviceOf(dir)
	}
	return device, err
}

// deviceOf identifies the file system of a path.
func deviceOf(path string) (uint64, error) {
	id, err := identify(path)
	return id.device, err
}

// walRelative converts a name of a host.WALDirectory to one below its directory.
func walRelative(name string) string {
	if name == host.WALName {
		return ""
	}
	return strings.TrimPrefix(name, host.WALName+"/")
}
