package sim

import (
	"fmt"
	"io"
	"testing"
	"time"

	"millrace/node/host"
)

const mib = 1 << 20

// On testHardware, a MiB occupies the volume for 100 ms and the network for 10 ms. An operation takes at least 10 ms.
var testHardware = Hardware{
	Bandwidth: 10 * mib, IOPS: 100, Latency: 2 * time.Millisecond, PageCache: 2 * mib, Network: 100 * mib,
}

// stopwatch times the operations of node n, which has testHardware and a WAL volume.
type stopwatch struct {
	host.Host
	t     *testing.T
	world *World
}

// onHardware runs each function in a process of its own, with power failures in between.
func onHardware(t *testing.T, o Options, processes ...func(s stopwatch)) {
	w := New(1, o)
	defer w.Close()
	w.SetSlowDisks(0)
	w.SetNet(NetProfile{Window: 4 * mib})
	n := w.AddNode("n")
	n.SetWALLayout(WALLayout{OwnVolume: true})
	must(n.SetHardware(testHardware))
	for _, process := range processes {
		n.Boot(func(h host.Host) {
			process(stopwatch{h, t, w})
			w.Stop()
		})
		if err := w.Run(); err != nil {
			t.Fatal(err)
		}
		n.Crash(Power)
		w.stopped = false
	}
}

// takes checks the whole milliseconds that concurrent operations take together.
func (s stopwatch) takes(what string, want int64, operations ...func() error) {
	began, left, done := s.world.Now(), len(operations), s.Tasks.NewWaiter()
	for _, operation := range operations {
		s.Tasks.Go(what, func() {
			must(operation())
			left--
			done.Wake()
		})
	}
	for left > 0 {
		done.Wait()
	}
	if got := s.world.Now() - began; got.Milliseconds() != want {
		s.t.Errorf("%s: got %v, want %d ms", what, got, want)
	}
}

func (s stopwatch) open(name string, mode host.Mode) host.File {
	f, err := s.Disk.Open(name, mode)
	if err != nil {
		f, err = s.Disk.Create(name, 16*mib, mode)
	}
	must(err)
	return f
}

func (s stopwatch) write(f host.File, off int64, n int) func() error {
	return func() error { return f.WriteAt(off, s.Buffers.Get(n).Bytes()) }
}

func (s stopwatch) read(f host.File, off int64, n int) func() error {
	return func() error {
		_, err := f.ReadAt(s.Buffers.Get(n).Bytes(), off)
		return err
	}
}

// connect returns both ends of a connection to a new node without limits.
func (s stopwatch) connect() (local, remote host.Conn) {
	l, err := s.Transport.Listen("n:0")
	must(err)
	s.world.AddNode(fmt.Sprint("peer", len(s.world.nodes))).Boot(func(h host.Host) {
		remote, err = h.Transport.Dial(l.Addr(), host.Never)
	})
	s.Clock.Sleep(time.Second)
	must(err)
	local, err = l.Accept()
	must(err)
	return local, remote
}

func transferPart(from, to host.Conn, part host.Part) func() error {
	return func() error {
		if _, err := from.Send(part); err != nil {
			return err
		}
		_, err := io.ReadFull(to, make([]byte, part.Size()))
		return err
	}
}

func TestHardwareVolume(t *testing.T) {
	onHardware(t, Options{}, func(s stopwatch) {
		f := s.open("f", host.Mode{Direct: true})
		s.takes("a large write", 1002, s.write(f, 0, 10*mib))
		s.takes("a write and a read", 202, s.write(f, 0, mib), s.read(f, mib, mib))
		s.takes("three small requests", 32, s.write(f, 0, 4096), s.write(f, 4096, 4096), s.read(f, mib, 4096))
		must(s.WAL.Disk.Mkdir(host.WALName))
		log, err := s.WAL.Disk.Create(host.WALName+"/f", 0, host.Mode{Durable: true})
		must(err)
		s.takes("writes to two volumes", 102, s.write(f, 0, mib), s.write(log, 0, mib))
		s.world.SetDiskSpeed(5)
		s.takes("a durable write to a slow disk", 20, s.write(log, 0, 1))
	})
}

func TestHardwareSync(t *testing.T) {
	for _, keep := range []bool{false, true} {
		written := map[string]int64{}
		count := func(_ *Node, r VolumeRequest) { written[r.Task] += r.Bytes }
		onHardware(t, Options{KeepWrites: keep, VolumeRequests: count}, func(s stopwatch) {
			f, g := s.open("f", host.Mode{}), s.open("g", host.Mode{})
			s.takes("buffered writes", 0, s.write(f, 0, mib), s.write(f, 0, mib), s.write(g, 0, 3*mib))
			s.takes("a sync of pages that were written twice", 112, f.Sync)
			s.takes("a sync of a clean file", 12, f.Sync)
			s.takes("four syncs, of which three share the second commit", 22, f.Sync, f.Sync, f.Sync, f.Sync)
			must(g.Truncate(2 * mib))
			s.takes("a sync of the volume", 212, s.Disk.SyncAll)
		})
		if got := written["buffered writes"]; got != 3*mib {
			t.Errorf("got %d bytes attributed to the writer, want %d", got, 3*mib)
		}
	}
}

func TestHardwarePageCache(t *testing.T) {
	onHardware(t, Options{}, func(s stopwatch) {
		f := s.open("f", host.Mode{})
		s.takes("two cold reads", 202, s.read(f, 0, mib), s.read(f, 2*mib, mib))
		s.takes("a cached read", 0, s.read(f, 0, mib))
		s.takes("a read that evicts", 102, s.read(f, 4*mib, mib))
		s.takes("a read of recently used pages", 0, s.read(f, 0, mib))
		s.takes("a read of evicted pages", 102, s.read(f, 2*mib, mib))
		s.takes("a sequential read", 14, s.read(f, 3*mib, 1))
		s.takes("a read of what was read ahead", 0, s.read(f, 3*mib, 128<<10))
		must(s.write(s.open("f", host.Mode{Direct: true}), 2*mib, mib)())
		s.takes("a read after a direct write", 102, s.read(f, 2*mib, mib))
		must(s.Disk.SyncAll())
	}, func(s stopwatch) {
		s.takes("a read after a power failure", 102, s.read(s.open("f", host.Mode{}), 2*mib, mib))
	})
}

func TestHardwareNetwork(t *testing.T) {
	onHardware(t, Options{}, func(s stopwatch) {
		toA, a := s.connect()
		toB, b := s.connect()
		part := host.Part{Bytes: make([]byte, mib)}
		s.takes("sending to two peers", 20, transferPart(toA, a, part), transferPart(toB, b, part))
		s.takes("receiving from two peers", 20, transferPart(a, toA, part), transferPart(b, toB, part))
		s.takes("sending and receiving", 10, transferPart(toA, a, part), transferPart(b, toB, part))
		part = host.Part{File: s.open("f", host.Mode{}), Len: mib}
		s.takes("sending a cold file", 112, transferPart(toA, a, part))
		s.takes("sending a cached file", 10, transferPart(toA, a, part))
	})
}

func TestHardwareNetworkIsSharedFairly(t *testing.T) {
	onHardware(t, Options{}, func(s stopwatch) {
		toA, a := s.connect()
		toB, b := s.connect()
		large, small := host.Part{Bytes: make([]byte, 4*mib)}, host.Part{Bytes: make([]byte, mib/2)}
		beside := func(from, to host.Conn) func() error {
			return func() error {
				s.Clock.Sleep(time.Millisecond)
				s.takes("a small transfer at half of the bandwidth", 10, transferPart(from, to, small))
				return nil
			}
		}
		s.takes("sending both", 45, transferPart(toA, a, large), beside(toB, b))
		s.takes("receiving both", 45, transferPart(a, toA, large), beside(b, toB))
	})
}

func TestHardwareNetworkEndsAStreamAfterItsBytes(t *testing.T) {
	onHardware(t, Options{}, func(s stopwatch) {
		local, remote := s.connect()
		_, err := local.Send(host.Part{Bytes: make([]byte, mib)})
		must(err)
		must(local.Close())
		if got, err := io.ReadAll(remote); len(got) != mib || err != nil {
			t.Errorf("got %d bytes and %v, want %d", len(got), err, mib)
		}
	})
}

func TestHardwareInvalid(t *testing.T) {
	for _, h := range []Hardware{{Profile: "tape"}, {IOPS: -1}, {Latency: time.Minute}} {
		if _, err := h.Resolve(); err == nil {
			t.Errorf("%+v: got no error, want one", h)
		}
	}
}

func TestKeepWrites(t *testing.T) {
	onHardware(t, Options{KeepWrites: true}, func(s stopwatch) {
		f := s.open("f", host.Mode{})
		must(s.Disk.SyncDir(""))
		must(f.WriteAt(0, []byte("abcdef")))
		must(f.Truncate(2))
		must(f.WriteAt(3, []byte("x")))
	}, func(s stopwatch) {
		if got, want := string(contents(s.Host, "f")), "ab\x00x"; got != want {
			t.Errorf("got %.20q after a power failure, want %q", got, want)
		}
	})
}
