package agent

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	_ "time/tzdata" // the machine's time zones would differ between machines
	_ "unsafe"      // for go:linkname
)

//go:wasmimport millrace time_limit
func timeLimit() int64

//go:wasmimport millrace memory_limit
func memoryLimit() int64

//go:wasmimport millrace expired
func reportExpired()

//go:wasmimport millrace stalled
func reportStalled()

//go:wasmimport millrace outside
func reportOutside(address string)

//go:wasmimport millrace refused
func reportRefused(address string)

// throw prints all goroutines and exits. Unlike a panic it cannot be recovered, and needs no stack.
//
//go:linkname throw runtime.throw
func throw(message string)

type lookup = func(ctx context.Context, network, host string) ([]net.IPAddr, error)

// The hooks of package net for its own tests, and the state of its network in memory. If a release of Go drops one, the
// variable here has no effect.
var (
	//go:linkname lookupHook net.testHookLookupIP
	lookupHook func(ctx context.Context, next lookup, network, host string) ([]net.IPAddr, error)

	//go:linkname dialHook net.testHookDialTCP
	dialHook func(ctx context.Context, network string, local, remote *net.TCPAddr) (*net.TCPConn, error)

	//go:linkname lastPort net.nextPortCounter
	lastPort atomic.Int32

	//go:linkname sockets net.sockets
	sockets sync.Map
)

// firstFreePort is where Linux starts to choose ports.
const firstFreePort = 32768

var loopback = net.IPv4(127, 0, 0, 1)

var errOutside = errors.New("millrace sim test reaches no outside host")

// ballast is never used, so it takes no memory of the machine. It makes the collector run less often while the heap is
// small. A higher GOGC would also raise a large heap, beyond the limit.
var ballast []byte

func init() {
	// Go's memory profiler crashes on WebAssembly if it samples an allocation of the scheduler, as for a timer.
	runtime.MemProfileRate = 0
	ballast = make([]byte, min(memoryLimit()/16, 128<<20))
	limit := time.Duration(timeLimit())
	if limit < 0 { // never true, but the linker must keep the function
		stalled()
	}
	time.AfterFunc(limit, func() {
		reportExpired()
		throw("time limit")
	})
	lastPort.Store(firstFreePort)
	lookupHook, dialHook = resolve, dial
}

// stalled is called by the code that package rewrite adds to loops.
//
//go:nosplit
//go:noinline
func stalled() {
	reportStalled()
	throw("step limit")
}

// resolve knows only the names of the guest itself.
func resolve(_ context.Context, _ lookup, _, host string) ([]net.IPAddr, error) {
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	own, _ := os.Hostname()
	if name == "localhost" || name == own || strings.HasSuffix(name, ".localhost") {
		return []net.IPAddr{{IP: loopback}}, nil
	}
	reportOutside(host)
	return nil, &net.DNSError{Err: errOutside.Error(), Name: host, IsNotFound: true}
}

// dial connects within the guest, and reports a refusal as a real system does.
func dial(ctx context.Context, network string, local, remote *net.TCPAddr) (*net.TCPConn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	conn, err := dialDirectly(network, local, remote)
	if err == nil {
		return conn, nil
	}
	isOwn := remote.IP == nil || remote.IP.IsLoopback() || remote.IP.IsUnspecified()
	if isOwn {
		if conn := dialWildcard(remote.Port); conn != nil {
			return conn, nil
		}
	}
	if !isOwn {
		reportOutside(remote.String())
		return nil, errOutside
	}
	if remote.Port < firstFreePort || remote.Port > int(lastPort.Load()) { // no listener of the guest has had it
		reportRefused(remote.String())
	}
	return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
}

// dialDirectly dials without the hook. No other goroutine misses that for long: a dial in memory does not wait.
func dialDirectly(network string, local, remote *net.TCPAddr) (*net.TCPConn, error) {
	dialHook = nil
	defer func() { dialHook = dial }()
	return net.DialTCP(network, local, remote)
}

// dialWildcard connects to the listener on all interfaces at a port, or returns nil. Go's network in memory compares
// addresses literally, so the listener gets the loopback address too while it is dialled.
func dialWildcard(port int) *net.TCPConn {
	own := &net.TCPAddr{IP: loopback, Port: port}
	for key, listener := range sockets.Range {
		alias := reflect.New(reflect.TypeOf(key)).Elem()
		family, address := alias.FieldByName("family"), alias.FieldByName("address")
		if family.Kind() != reflect.Int || address.Kind() != reflect.String {
			return nil
		}
		alias.Set(reflect.ValueOf(key))
		at, err := netip.ParseAddrPort(address.String())
		if err != nil || !at.Addr().IsUnspecified() || int(at.Port()) != port {
			continue
		}
		*(*int)(family.Addr().UnsafePointer()) = syscall.AF_INET
		*(*string)(address.Addr().UnsafePointer()) = own.String()
		sockets.Store(alias.Interface(), listener)
		conn, _ := dialDirectly("tcp", nil, own)
		sockets.Delete(alias.Interface())
		return conn
	}
	return nil
}
