package guestfs

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	exp "github.com/tetratelabs/wazero/experimental/sys"
	"github.com/tetratelabs/wazero/sys"
)

// The directories of a guest. All but Source are writable, and start empty.
const (
	// Source shows Options.Source.
	Source = "/src"
	Temp   = "/tmp"
	// Results is for the files that a test leaves to the host.
	Results = "/millrace"
)

// Options configure a file system.
type Options struct {
	// Source is the directory of the machine that the guest may read.
	Source string
	// Now returns the guest's time in nanoseconds since 1970.
	Now func() int64
	// MaxBytes limits what the guest's files take. Full is called instead of a write beyond that, and does not return.
	MaxBytes int64
	Full     func()
}

// FS is the file system of one guest, to be mounted at the root. It is not safe for concurrent use.
type FS struct {
	exp.UnimplementedFS
	options Options
	root    *node
	// created is the time of the files of the machine.
	created   int64
	lastInode sys.Inode
	used      int64
}

// node is a file or a directory.
type node struct {
	mode     fs.FileMode
	inode    sys.Inode
	modified int64
	// links and opened count the names and the open files that keep the content.
	links, opened int
	// size may exceed the length of data. The rest is zeros.
	size     int64
	data     []byte
	children map[string]*node
	readOnly bool
	// origin is the path on the machine while the content is yet to be read from there.
	origin string
}

// New returns a file system with the directories of a guest and /dev/null.
func New(o Options) *FS {
	f := &FS{options: o, created: o.Now()}
	f.root = f.newNode(fs.ModeDir)
	source, devices := f.newNode(fs.ModeDir), f.newNode(fs.ModeDir)
	source.origin = o.Source
	f.root.readOnly, source.readOnly, devices.readOnly = true, true, true
	devices.children["null"] = f.newNode(fs.ModeDevice | fs.ModeCharDevice)
	f.root.children = map[string]*node{
		Source[1:]: source, Temp[1:]: f.newNode(fs.ModeDir), Results[1:]: f.newNode(fs.ModeDir), "dev": devices,
	}
	return f
}

func (f *FS) newNode(mode fs.FileMode) *node {
	f.lastInode++
	n := &node{mode: mode, inode: f.lastInode, modified: f.options.Now(), links: 1}
	if mode.IsDir() {
		n.children = map[string]*node{}
	}
	return n
}

// Results returns the files that are directly in the directory Results, by name.
func (f *FS) Results() map[string][]byte {
	files := map[string][]byte{}
	for name, n := range f.root.children[Results[1:]].children {
		if n.mode.IsRegular() {
			files[name] = n.data
		}
	}
	return files
}

// load reads the content of a node from the machine, at its first use.
func (f *FS) load(n *node) exp.Errno {
	if n.origin == "" {
		return 0
	}
	if n.mode.IsRegular() {
		data, err := os.ReadFile(n.origin)
		if err != nil {
			return exp.UnwrapOSError(err)
		}
		n.data, n.size, n.origin = data, int64(len(data)), ""
		return 0
	}
	entries, err := os.ReadDir(n.origin)
	if err != nil {
		return exp.UnwrapOSError(err)
	}
	for _, e := range entries {
		origin := filepath.Join(n.origin, e.Name())
		info, err := os.Stat(origin)
		if err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
			continue
		}
		child := &node{mode: info.Mode().Type(), modified: f.created, links: 1, readOnly: true, origin: origin}
		if info.IsDir() {
			child.children = map[string]*node{}
		} else {
			child.size = info.Size()
		}
		n.children[e.Name()] = child
	}
	n.origin = ""
	return 0
}

// parent returns the directory of a path, and the name in it.
func (f *FS) parent(name string) (dir *node, base string, errno exp.Errno) {
	above, base := path.Split(path.Clean("/" + name))
	if dir, errno = f.find(above); errno != 0 {
		return nil, "", errno
	}
	if !dir.mode.IsDir() {
		return nil, "", exp.ENOTDIR
	}
	return dir, base, f.load(dir)
}

func (f *FS) find(name string) (*node, exp.Errno) {
	if path.Clean("/"+name) == "/" {
		return f.root, 0
	}
	dir, base, errno := f.parent(name)
	if errno != 0 {
		return nil, errno
	}
	n := dir.children[base]
	if n == nil {
		return nil, exp.ENOENT
	}
	f.number(n)
	return n, 0
}

// number gives a file of the machine its inode number at its first use. Other files of that directory, which differ
// between machines, thus change nothing.
func (f *FS) number(n *node) {
	if n.inode == 0 {
		f.lastInode++
		n.inode = f.lastInode
	}
}

// add gives a node a name that is free.
func (f *FS) add(name string, n *node) exp.Errno {
	dir, base, errno := f.parent(name)
	switch {
	case errno != 0:
		return errno
	case base == "" || dir.children[base] != nil:
		return exp.EEXIST
	case dir.readOnly:
		return exp.EROFS
	}
	dir.children[base], dir.modified = n, f.options.Now()
	return 0
}

// removable returns the node of a name, if the guest may remove that name from its directory.
func (f *FS) removable(name string) (dir *node, base string, n *node, errno exp.Errno) {
	if n, errno = f.find(name); errno != 0 {
		return nil, "", nil, errno
	}
	dir, base, errno = f.parent(name)
	if errno == 0 && dir.readOnly {
		errno = exp.EROFS
	}
	return dir, base, n, errno
}

func (f *FS) remove(name string, isDir bool) exp.Errno {
	dir, base, n, errno := f.removable(name)
	switch {
	case errno != 0:
		return errno
	case isDir && !n.mode.IsDir():
		return exp.ENOTDIR
	case !isDir && n.mode.IsDir():
		return exp.EISDIR
	case len(n.children) > 0:
		return exp.ENOTEMPTY
	}
	delete(dir.children, base)
	dir.modified = f.options.Now()
	n.links--
	f.release(n)
	return 0
}

// release frees the content of a file that has no name and is not open.
func (f *FS) release(n *node) {
	if n.links == 0 && n.opened == 0 {
		f.used -= int64(len(n.data))
		n.data = nil
	}
}

// Stat implements sys.FS, as do the following methods.
func (f *FS) Stat(name string) (sys.Stat_t, exp.Errno) {
	n, errno := f.find(name)
	if errno != 0 {
		return sys.Stat_t{}, errno
	}
	return n.stat(), 0
}

func (n *node) stat() sys.Stat_t {
	return sys.Stat_t{
		Dev: 1, Ino: n.inode, Mode: n.mode, Nlink: uint64(n.links), Size: n.size,
		Atim: n.modified, Mtim: n.modified, Ctim: n.modified,
	}
}

// Lstat is Stat, since there are no symbolic links.
func (f *FS) Lstat(name string) (sys.Stat_t, exp.Errno) { return f.Stat(name) }

// Readlink finds no symbolic link.
func (f *FS) Readlink(name string) (string, exp.Errno) {
	if _, errno := f.find(name); errno != 0 {
		return "", errno
	}
	return "", exp.EINVAL
}

// Mkdir creates a directory.
func (f *FS) Mkdir(name string, _ fs.FileMode) exp.Errno { return f.add(name, f.newNode(fs.ModeDir)) }

// Rmdir removes an empty directory.
func (f *FS) Rmdir(name string) exp.Errno { return f.remove(name, true) }

// Unlink removes the name of a file.
func (f *FS) Unlink(name string) exp.Errno { return f.remove(name, false) }

// Link gives a file another name.
func (f *FS) Link(from, to string) exp.Errno {
	_, _, n, errno := f.removable(from)
	if errno != 0 {
		return errno
	}
	if n.mode.IsDir() {
		return exp.EPERM
	}
	if errno = f.add(to, n); errno == 0 {
		n.links++
	}
	return errno
}

// Rename moves a name, and replaces a file or an empty directory.
func (f *FS) Rename(from, to string) exp.Errno {
	dir, base, n, errno := f.removable(from)
	if errno != 0 {
		return errno
	}
	if strings.HasPrefix(path.Clean("/"+to), path.Clean("/"+from)+"/") {
		return exp.EINVAL
	}
	if replaced, _ := f.find(to); replaced == n {
		return 0
	}
	if errno = f.remove(to, n.mode.IsDir()); errno != 0 && errno != exp.ENOENT {
		return errno
	}
	if errno = f.add(to, n); errno == 0 {
		delete(dir.children, base)
	}
	return errno
}

// Utimens sets the time of the last change.
func (f *FS) Utimens(name string, _, modified int64) exp.Errno {
	n, errno := f.find(name)
	if errno != 0 {
		return errno
	}
	return n.setTime(modified)
}

func (n *node) setTime(modified int64) exp.Errno {
	if n.readOnly {
		return exp.EROFS
	}
	if modified != exp.UTIME_OMIT {
		n.modified = modified
	}
	return 0
}
