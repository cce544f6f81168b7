//go:build linux

package main

import (
	"net"
	"slices"
	"time"
)

// delayProxy returns an address that leads to another one with an additional round-trip time.
func (x *procedure) delayProxy(target string, roundTrip time.Duration) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	x.cleanups = append(x.cleanups, func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			go copyDelayed(server, client, roundTrip/2)
			go copyDelayed(client, server, roundTrip/2)
		}
	}()
	return listener.Addr().String(), nil
}

// copyDelayed keeps reading while bytes wait, so that the delay does not limit pipelined requests.
func copyDelayed(to, from net.Conn, delay time.Duration) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	chunks := make(chan chunk, 256)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	defer to.Close()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		if _, err := to.Write(c.bytes); err != nil {
			from.Close()
		}
	}
}
