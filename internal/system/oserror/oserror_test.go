package oserror

import (
	"fmt"
	"net"
	"syscall"
	"testing"
)

func TestErrorsOfRealSockets(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	if _, err := net.Listen("tcp", address); !Is(err, syscall.EADDRINUSE) {
		t.Errorf("second listener: got %v, want an address in use", err)
	}
	l.Close()
	_, err = net.Dial("tcp", address)
	if !Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dial without a listener: got %v, want a refused connection", err)
	}
	if Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v classified as a reset, want only as a refusal", err)
	}
}

func TestPOSIXNamesMatchEverywhere(t *testing.T) {
	if err := fmt.Errorf("read: %w", syscall.ECONNRESET); !Is(err, syscall.ECONNRESET) {
		t.Errorf("got no match for %v, want one", err)
	}
	if Is(nil, syscall.ECONNRESET) {
		t.Error("got a match for no error, want none")
	}
}
