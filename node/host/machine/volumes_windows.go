package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/windows"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// volumes are the volumes of the data directory and of the directories in it, which may be junctions or mount points.
type volumes struct {
	mu sync.Mutex
	// dirs has a directory on each volume, by serial number.
	dirs map[uint64]string
}

// volume has no traits: write-through is not sure to flush the drive's cache.
type volume struct {
	traits
	direct directSupport
}

func (*volumes) close() {}

// volumeOf needs no lookup: no file is written directly, and the volumes of directories are known from visit.
func (d *disk) volumeOf(*os.File, string) (*volume, error) {
	d.changes.needed.Store(true)
	return &volume{}, nil
}

// visit records the volume of a directory.
func (d *disk) visit(path string) error {
	device, err := deviceOf(path)
	if err != nil {
		return fmt.Errorf("identify the file system: %w", err)
	}
	d.changes.needed.Store(true)
	v := &d.volumes
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.dirs == nil {
		v.dirs = map[uint64]string{}
	}
	if _, known := v.dirs[device]; !known {
		v.dirs[device] = path
	}
	return nil
}

// identify follows links and junctions.
func identify(path string) (fileID, error) {
	info, err := informationOf(path)
	return idOf(info), err
}

// identifyAt uses the directory's path, since the Windows API has no relative lookup.
func identifyAt(dir *os.File, path string) (fileID, error) {
	return identify(filepath.Join(dir.Name(), path))
}

func identifyOpen(f *os.File) (fileID, error) {
	info, err := informationOfOpen(f)
	return idOf(info), err
}

func idOf(info windows.ByHandleFileInformation) fileID {
	return fileID{
		device: uint64(info.VolumeSerialNumber), inode: uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow),
		isDir: info.FileAttributes&windows.FILE_ATTRIBUTE_DIRECTORY != 0,
	}
}

// usage is that of the volume with the least free space. It honors the user's disk quota. Windows has no limit on inodes.
func (d *disk) usage() (host.Usage, error) {
	d.volumes.mu.Lock()
	dirs := slices.Collect(maps.Values(d.volumes.dirs))
	d.volumes.mu.Unlock()
	var least host.Usage
	for _, dir := range dirs {
		u, err := usageOf(dir)
		if errors.Is(err, fs.ErrNotExist) && dir != d.root {
			continue // it was the linked directory of a partition that has been deleted
		}
		if err != nil {
			return host.Usage{}, fmt.Errorf("query free disk space: %w", err)
		}
		if least.Total == 0 || u.Free < least.Free {
			least = u
		}
	}
	return least, nil
}

func usageOf(dir string) (host.Usage, error) {
	path, err := osfile.SystemPath(dir)
	if err != nil {
		return host.Usage{}, err
	}
	// The root of a network share must end in a backslash.
	if path, err = windows.UTF16PtrFromString(windows.UTF16PtrToString(path) + `\`); err != nil {
		return host.Usage{}, err
	}
	var free, total uint64
	if err := windows.GetDiskFreeSpaceEx(path, &free, &total, nil); err != nil {
		return host.Usage{}, &fs.PathError{Op: "GetDiskFreeSpaceEx", Path: dir, Err: err}
	}
	return host.Usage{Total: int64(total), Free: int64(free)}, nil
}
