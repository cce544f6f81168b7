//go:build unix

package machine_test

import (
	"errors"
	"net"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"

	"millrace/net/ports"
	"millrace/node/host/machine"
)

func TestTryListenLetsNobodyConnect(t *testing.T) {
	port, err := ports.Claim()
	if err != nil {
		t.Fatal(err)
	}
	var over atomic.Bool
	tried := make(chan error)
	go func() {
		var err error
		for err == nil && !over.Load() {
			for _, name := range []string{"127.0.0.1", "localhost", "0.0.0.0", ""} {
				err = errors.Join(err, machine.TryListen(name+":"+strconv.Itoa(port)))
			}
		}
		tried <- err
	}()
	for range 5000 {
		c, err := net.Dial("tcp", ports.Address(port))
		if err == nil {
			c.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a client was not refused: %v", err)
			break
		}
	}
	over.Store(true)
	if err := <-tried; err != nil {
		t.Error(err)
	}
}

func TestTryListenFindsATakenAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := machine.TryListen(l.Addr().String()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a taken address gave %v", err)
	}
}
