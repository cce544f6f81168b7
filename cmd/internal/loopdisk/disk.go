//go:build linux

package loopdisk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// Disk is a file system on a modelled block device.
type Disk struct {
	*device
	path, devicePath string
	image            *os.File
	file             *deviceFile
	server           *fuse.Server
	volume           *Volume // nil while it is not mounted
}

// NewDisk mounts an empty file system at path. It also uses the names path.image and path.fuse.
func NewDisk(path string, size int64) (*Disk, error) {
	if err := Available(); err != nil {
		return nil, err
	}
	if err := canOpen("/dev/fuse"); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(path+".fuse", 0o755); err != nil {
		return nil, err
	}
	image, err := format(path+".image", size)
	if err != nil {
		return nil, err
	}
	defer os.Remove(image.Name())
	d := &Disk{device: newDevice(image), path: path, devicePath: filepath.Join(path+".fuse", "device"), image: image}
	d.file = &deviceFile{device: d.device, size: size}
	root := &fs.Inode{}
	d.server, err = fs.Mount(path+".fuse", root, &fs.Options{
		DirectMountStrict: true, MaxWrite: 1 << 20,
		OnAdd: func(ctx context.Context) {
			root.AddChild("device", root.NewPersistentInode(ctx, d.file, fs.StableAttr{}), false)
		},
	})
	if errors.Is(err, os.ErrPermission) {
		err = fmt.Errorf("%w: mounting a FUSE file system: %w", ErrUnavailable, err)
	}
	if err != nil {
		return nil, errors.Join(err, image.Close())
	}
	if d.volume, err = mount(d.devicePath, path); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// PowerOn ends a power cut, and mounts the file system with an empty page cache. Each sector that was in the disk's cache survives
// with the probability keep. It returns the bytes that did not.
func (d *Disk) PowerOn(random *rand.Rand, keep float64) (discarded int, err error) {
	if err := d.unmount(); err != nil {
		return 0, err
	}
	if discarded, err = d.restore(random, keep); err != nil {
		return 0, err
	}
	d.volume, err = mount(d.devicePath, d.path)
	return discarded, err
}

// unmount returns when the loop device is gone, and with it everything that the kernel has cached.
func (d *Disk) unmount() error {
	if d.volume != nil {
		if err := d.volume.Close(); err != nil {
			return err
		}
		d.volume = nil
	}
	for began := time.Now(); d.file.opened.Load() > 0; time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			return fmt.Errorf("the loop device of %s is still attached a minute after the unmount", d.path)
		}
	}
	return nil
}

// Close removes the disk. The processes that used it must have ended.
func (d *Disk) Close() error {
	d.Set(Behavior{})
	d.Resume()
	if err := d.unmount(); err != nil {
		return err
	}
	return errors.Join(d.server.Unmount(), d.image.Close())
}

// deviceFile is the FUSE file behind the loop device, which turns the file system's flushes into fsync.
type deviceFile struct {
	fs.Inode
	device *device
	size   int64
	opened atomic.Int32
}

var _ interface {
	fs.NodeGetattrer
	fs.NodeOpener
	fs.NodeReleaser
	fs.NodeReader
	fs.NodeWriter
	fs.NodeFsyncer
} = (*deviceFile)(nil)

func (f *deviceFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, uint64(f.size)
	return 0
}

func (f *deviceFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	f.opened.Add(1)
	return f, fuse.FOPEN_DIRECT_IO, 0 // without a handle there would be no Release
}

func (f *deviceFile) Release(context.Context, fs.FileHandle) syscall.Errno {
	f.opened.Add(-1)
	return 0
}

func (f *deviceFile) Read(_ context.Context, _ fs.FileHandle, b []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	n, err := f.device.read(b, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, syscall.EIO
	}
	return fuse.ReadResultData(b[:n]), 0
}

func (f *deviceFile) Write(_ context.Context, _ fs.FileHandle, b []byte, offset int64) (uint32, syscall.Errno) {
	if err := f.device.write(b, offset); err != nil {
		return 0, syscall.EIO
	}
	return uint32(len(b)), 0
}

func (f *deviceFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	f.device.flush()
	return 0
}
