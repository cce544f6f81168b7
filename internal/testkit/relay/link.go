package relay

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"sync"

	"millrace/net/wire"
)

// maxRequestBytes is the default of socket.request.max.bytes.
const maxRequestBytes = 100 << 20

// link is a client's connection, with the one to its broker.
type link struct {
	relay          *Relay
	client, broker net.Conn

	mu sync.Mutex
	// calls are the requests that were passed on and have no response yet, oldest first.
	calls []wire.RequestHeader
}

func (r *Relay) accept(l net.Listener, broker string) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		go r.serve(client, broker)
	}
}

func (r *Relay) serve(client net.Conn, addr string) {
	defer r.release(client)
	if !r.track(client) || !r.Proceed() {
		return
	}
	broker, err := net.Dial("tcp", addr)
	if err == nil {
		defer r.release(broker)
		if !r.track(broker) {
			return
		}
		l := &link{relay: r, client: client, broker: broker}
		go l.copyRequests()
		err = l.copyResponses()
	}
	// Only a broker's clean end stays one: before the first response, clients take it for missing SASL settings.
	if tcp, ok := client.(*net.TCPConn); ok && !errors.Is(err, io.EOF) {
		_ = tcp.SetLinger(0) // the client may have closed the connection
	}
}

// copyRequests ends with either connection. After a failed write the broker's last responses may still be unread, so
// only copyResponses ends the client's connection.
func (l *link) copyRequests() {
	for in := bufio.NewReader(l.client); ; {
		frame, err := readFrame(in, wire.RequestFrameSize, maxRequestBytes)
		if !l.relay.Proceed() || err != nil {
			l.broker.Close()
			return
		}
		l.expect(wire.ReadRequestHeader(wire.NewReader(frame[wire.FrameSizeBytes:])))
		if _, err := l.broker.Write(frame); err != nil {
			return
		}
	}
}

func (l *link) copyResponses() error {
	for in := bufio.NewReader(l.broker); ; {
		frame, err := readFrame(in, wire.ResponseFrameSize, math.MaxInt32)
		if !l.relay.Proceed() {
			return net.ErrClosed
		}
		if err != nil {
			return err
		}
		if h, ok := l.requestOf(frame); ok {
			if frame, err = l.relay.readdress(h, frame); err != nil {
				return err
			}
		}
		if _, err := l.client.Write(frame); err != nil {
			return err
		}
	}
}

func (l *link) expect(h wire.RequestHeader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, h)
}

// requestOf finds the request of a response. It discards the earlier ones, which had acks=0.
func (l *link) requestOf(response []byte) (wire.RequestHeader, bool) {
	id := int32(binary.BigEndian.Uint32(response[wire.FrameSizeBytes:]))
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.calls) > 0 {
		h := l.calls[0]
		l.calls = l.calls[1:]
		if h.CorrelationID == id {
			return h, true
		}
	}
	return wire.RequestHeader{}, false
}

// readFrame returns the next frame with its size field.
func readFrame(in *bufio.Reader, sizeOf func(prefix []byte, limit int) (int, error), limit int) ([]byte, error) {
	prefix, err := in.Peek(wire.FrameSizeBytes)
	if err != nil {
		return nil, err
	}
	size, err := sizeOf(prefix, limit)
	if err != nil {
		return nil, err
	}
	frame := make([]byte, wire.FrameSizeBytes+size)
	_, err = io.ReadFull(in, frame)
	return frame, err
}
