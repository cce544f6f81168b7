package main

import (
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/net/ports"
)

// TestJoinAtOnce pastes three lines into a shell: the broker that the others join does not listen yet, and those choose their ports at
// the same moment. Who is let in a moment later than the other does not warn of it.
func TestJoinAtOnce(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 1)[0], t.TempDir()
	var joining []*process
	for _, name := range []string{"second", "third"} {
		joining = append(joining, startProcess(t, nil, "start", "--join", at, "--http=127.0.0.1:0", "--data", filepath.Join(dir, name)))
	}
	eventually(t, "they wait for the first", func() bool {
		return strings.Contains(joining[0].err.String(), "waiting for a broker at "+at) && strings.Contains(joining[1].err.String(), "waiting for a broker at "+at)
	})
	startProcess(t, nil, "start", "--listen", at, "--http=127.0.0.1:0", "--data", filepath.Join(dir, "first"))
	for _, p := range joining {
		eventually(t, "it has joined", func() bool { return strings.Contains(p.out.String(), " listening on ") })
	}
	eventually(t, "three brokers are listed", func() bool {
		r := millrace("", "cluster", "describe", "--brokers", at)
		return strings.Count(r.out, " alive ") == 3
	})
	for _, p := range joining {
		if said := p.err.String(); strings.Contains(said, "not known here yet") || strings.Contains(said, "cannot admit this node") {
			t.Errorf("nothing went wrong, and it warns: %s", said)
		}
	}
}

// mappedPort is a port that leads to another one, and how many connections came that way.
func mappedPort(t *testing.T, to string) (string, *atomic.Int64) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	came := new(atomic.Int64)
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", to)
			if err != nil {
				near.Close()
				continue
			}
			came.Add(1)
			for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
				go func() {
					io.Copy(way[0], way[1]) //nolint:errcheck // it ends with either
					way[0].Close()
				}()
			}
		}
	}()
	return l.Addr().String(), came
}

// TestJoinBehindMappedPorts has brokers reach each other at other addresses than those on which they listen.
func TestJoinBehindMappedPorts(t *testing.T) {
	listen, dir := ports.For(t, 4), t.TempDir()
	var came [2]*atomic.Int64
	for i := range 2 {
		var told string
		told, came[i] = mappedPort(t, listen[2+i])
		args := []string{"start", "--listen", listen[i], "--http=127.0.0.1:0", "--peer-listen", listen[2+i], "--peer-advertise", told, "--data", filepath.Join(dir, listen[i][10:])}
		if i > 0 {
			args = append(args, "--join", listen[0])
		}
		p := startProcess(t, nil, args...)
		eventually(t, "it listens", func() bool { return strings.Contains(p.out.String(), " listening on ") })
	}
	eventually(t, "two brokers hear each other, each by the address that it tells", func() bool {
		r := millrace("", "cluster", "describe", "--brokers", listen[0])
		return strings.Count(r.out, " alive ") == 2 && came[0].Load() > 0 && came[1].Load() > 0
	})
	millrace("", "start", "--peer-advertise", "127.0.0.1:1").wantError(t, cli.ExitUsage, "--peer-listen")
}
