package ledger

import (
	"io"
	"time"

	"millrace/node/host"
)

// The door as programs of the first release implement it. A method more in one of its interfaces would break them.
type (
	clock interface {
		Now() host.Instant
		Wall() time.Time
		Sleep(d time.Duration)
	}
	tasks interface {
		Go(name string, run func())
		NewWaiter() host.Waiter
		Compute(name string, cost int, work func())
		Yield()
	}
	waiter interface {
		Wake()
		Wait()
		WaitUntil(deadline host.Instant) bool
	}
	random interface {
		Uint64(site string) uint64
	}
	disk interface {
		Create(name string, size int64, mode host.Mode) (host.File, error)
		Open(name string, mode host.Mode) (host.File, error)
		Rename(from, to string) error
		Remove(name string) error
		List(dir string) ([]string, error)
		Mkdir(dir string) error
		SyncDir(dir string) error
		SyncAll() error
		Lock(name string) (io.Closer, error)
		Usage() (host.Usage, error)
	}
	file interface {
		ReadAt(p []byte, off int64) (int, error)
		WriteAt(off int64, slices ...[]byte) error
		Sync() error
		Truncate(size int64) error
		Allocate(size int64) error
		Size() (int64, error)
		Close() error
	}
	transport interface {
		Listen(addr string) (host.Listener, error)
		Dial(addr string, deadline host.Instant) (host.Conn, error)
	}
	listener interface {
		Accept() (host.Conn, error)
		Addr() string
		Close() error
	}
	conn interface {
		io.Reader
		Send(parts ...host.Part) (int64, error)
		SetReadDeadline(host.Instant)
		SetSendDeadline(host.Instant)
		LocalAddr() string
		RemoteAddr() string
		Identity() string
		Close() error
	}
)

var (
	_ host.Clock     = clock(nil)
	_ host.Tasks     = tasks(nil)
	_ host.Waiter    = waiter(nil)
	_ host.Random    = random(nil)
	_ host.Disk      = disk(nil)
	_ host.File      = file(nil)
	_ host.Transport = transport(nil)
	_ host.Listener  = listener(nil)
	_ host.Conn      = conn(nil)
)
