package guestfs

import (
	"io"
	"io/fs"
	"maps"
	"slices"

	exp "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/sys"
)

// file is an open file or directory. It implements sys.File.
type file struct {
	exp.UnimplementedFile
	fs                          *FS
	node                        *node
	readable, writable, appends bool
	closed                      bool
	offset                      int64
	// names are those of a directory when its reading began. The offset counts them.
	names []string
}

// OpenFile opens or creates a file.
func (f *FS) OpenFile(name string, flag exp.Oflag, _ fs.FileMode) (exp.File, exp.Errno) {
	n, errno := f.find(name)
	switch {
	case errno == exp.ENOENT && flag&exp.O_CREAT != 0:
		n = f.newNode(0)
		errno = f.add(name, n)
	case errno == 0 && flag&exp.O_CREAT != 0 && flag&exp.O_EXCL != 0:
		errno = exp.EEXIST
	}
	if errno != 0 {
		return nil, errno
	}
	open := &file{
		fs: f, node: n, appends: flag&exp.O_APPEND != 0,
		readable: flag&exp.O_WRONLY == 0, writable: flag&(exp.O_WRONLY|exp.O_RDWR) != 0,
	}
	switch {
	case flag&exp.O_DIRECTORY != 0 && !n.mode.IsDir():
		errno = exp.ENOTDIR
	case open.writable && n.mode.IsDir():
		errno = exp.EISDIR
	case open.writable && n.readOnly:
		errno = exp.EROFS
	case flag&exp.O_TRUNC != 0:
		errno = open.Truncate(0)
	default:
		errno = f.load(n)
	}
	if errno != 0 {
		return nil, errno
	}
	n.opened++
	return open, 0
}

func (f *file) Dev() (uint64, exp.Errno)            { return f.node.stat().Dev, 0 }
func (f *file) Ino() (sys.Inode, exp.Errno)         { return f.node.inode, 0 }
func (f *file) IsDir() (bool, exp.Errno)            { return f.node.mode.IsDir(), 0 }
func (f *file) IsAppend() bool                      { return f.appends }
func (f *file) Stat() (sys.Stat_t, exp.Errno)       { return f.node.stat(), 0 }
func (f *file) Utimens(_, modified int64) exp.Errno { return f.node.setTime(modified) }

func (f *file) SetAppend(appends bool) exp.Errno {
	f.appends = appends
	return 0
}

func (f *file) Close() exp.Errno {
	if !f.closed {
		f.closed = true
		f.node.opened--
		f.fs.release(f.node)
	}
	return 0
}

// position is an offset in a file. With a plain int64, go vet would demand the signature of io.Seeker.
type position = int64

func (f *file) Seek(offset position, whence int) (position, exp.Errno) {
	switch whence {
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += f.node.size
	}
	if offset < 0 {
		return 0, exp.EINVAL
	}
	f.offset = offset
	return offset, 0
}

func (f *file) Readdir(limit int) (entries []exp.Dirent, _ exp.Errno) {
	if !f.node.mode.IsDir() {
		return nil, exp.ENOTDIR
	}
	if f.offset == 0 {
		f.names = slices.Sorted(maps.Keys(f.node.children))
	}
	for ; f.offset < int64(len(f.names)) && (limit <= 0 || len(entries) < limit); f.offset++ {
		name := f.names[f.offset]
		if n := f.node.children[name]; n != nil {
			f.fs.number(n)
			entries = append(entries, exp.Dirent{Ino: n.inode, Name: name, Type: n.mode.Type()})
		}
	}
	return entries, 0
}

func (f *file) Read(p []byte) (int, exp.Errno) {
	n, errno := f.Pread(p, f.offset)
	f.offset += int64(n)
	return n, errno
}

func (f *file) Pread(p []byte, offset int64) (int, exp.Errno) {
	n := f.node
	switch {
	case n.mode.IsDir():
		return 0, exp.EISDIR
	case !f.readable:
		return 0, exp.EBADF
	case offset < 0:
		return 0, exp.EINVAL
	}
	p = p[:min(int64(len(p)), max(n.size-offset, 0))]
	stored := copy(p, n.data[min(offset, int64(len(n.data))):])
	clear(p[stored:])
	return len(p), 0
}

func (f *file) Write(p []byte) (int, exp.Errno) {
	if f.appends {
		f.offset = f.node.size
	}
	n, errno := f.Pwrite(p, f.offset)
	f.offset += int64(n)
	return n, errno
}

func (f *file) Pwrite(p []byte, offset int64) (int, exp.Errno) {
	n, end := f.node, offset+int64(len(p))
	switch {
	case !f.writable:
		return 0, exp.EBADF
	case offset < 0 || end < 0:
		return 0, exp.EINVAL
	case !n.mode.IsRegular() || len(p) == 0:
		return len(p), 0
	}
	if more := end - int64(len(n.data)); more > 0 {
		if more > f.fs.options.MaxBytes-f.fs.used {
			f.fs.options.Full()
		}
		f.fs.used += more
		n.data = append(n.data, make([]byte, more)...)
	}
	n.size, n.modified = max(n.size, end), f.fs.options.Now()
	return copy(n.data[offset:], p), 0
}

func (f *file) Truncate(size int64) exp.Errno {
	n := f.node
	switch {
	case !f.writable:
		return exp.EBADF
	case size < 0:
		return exp.EINVAL
	case !n.mode.IsRegular():
		return 0
	}
	if size < int64(len(n.data)) {
		f.fs.used -= int64(len(n.data)) - size
		n.data = slices.Clone(n.data[:size])
	}
	n.size, n.modified = size, f.fs.options.Now()
	return 0
}
