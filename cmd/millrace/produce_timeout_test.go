package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	broker "millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/net/wire"
)

// withoutProduces starts a broker behind a proxy that swallows produce requests, and returns the proxy's address.
func withoutProduces(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	b, err := broker.Start(t.Context(), broker.Options{Advertise: l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	if err := b.CreateTopic(broker.Topic{Name: "t"}); err != nil {
		t.Fatal(err)
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forwardAllButProduces(client, b.Addr())
		}
	}()
	return l.Addr().String()
}

func forwardAllButProduces(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	go io.Copy(client, server)
	for head := make([]byte, 6); ; {
		if _, err := io.ReadFull(client, head); err != nil {
			return
		}
		to := io.Writer(server)
		if int16(binary.BigEndian.Uint16(head[4:])) == wire.KeyProduce {
			to = io.Discard
		}
		to.Write(head)
		io.CopyN(to, client, int64(binary.BigEndian.Uint32(head))-2)
	}
}

// TestProduceTimeout: a record that was sent and is never acknowledged ends the command, although its input stays open.
func TestProduceTimeout(t *testing.T) {
	at := "--brokers=" + withoutProduces(t)
	for _, flag := range []string{"--acks=all", "--acks=1", "--timestamp=5"} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			open, input := io.Pipe()
			defer input.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var out, errs bytes.Buffer
			args := []string{"produce", "t", "--timeout=3s", "--accept-expired", flag, at}
			code := run(ctx, args, cli.Streams{In: io.MultiReader(strings.NewReader("first\n"), open), Out: &out, Err: &errs})
			result{code, out.String(), errs.String()}.wantError(t, cli.ExitTimeout, "1 record not acknowledged", "may still be written", "--timeout")
			if ctx.Err() != nil {
				t.Error("the command ended with its context, want it ended by --timeout")
			}
		})
	}
}

// TestShortTimeoutLimitsConnections: the first request of a connection to a frozen broker ignores its context.
func TestShortTimeoutLimitsConnections(t *testing.T) {
	s := &cli.Session{Brokers: []string{withoutProduces(t)}, Timeout: 4 * time.Second}
	c, err := s.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got := c.OptValue(kgo.RequestTimeoutOverhead); got != s.Timeout {
		t.Errorf("the client waits %v for a response, want %v", got, s.Timeout)
	}
}
