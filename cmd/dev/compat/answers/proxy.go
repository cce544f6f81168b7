package answers

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"sync"

	"millrace/net/wire"
)

// Proxy is what clients take for the broker. It passes everything on, except what Arm says. The broker must advertise
// the proxy's address.
type Proxy struct {
	listener net.Listener
	broker   string

	mu    sync.Mutex
	armed map[string]*fault // by client id
}

// fault is an error that the next answers of one API to one client get.
type fault struct {
	errors Errors
	code   wire.ErrorCode
	left   int
	given  int
}

// Listen starts a proxy for the broker at that address. It ends with the context.
func Listen(ctx context.Context, address, broker string) (*Proxy, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: l, broker: broker, armed: map[string]*fault{}}
	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go p.serve(c)
		}
	}()
	return p, nil
}

// Arm puts the error into that many of the next answers to the client.
func (p *Proxy) Arm(client string, e Errors, code wire.ErrorCode, times int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.armed[client] = &fault{errors: e, code: code, left: times}
}

// Disarm lets all answers through again, and returns how many had the error.
func (p *Proxy) Disarm(client string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.armed[client]
	delete(p.armed, client)
	if f == nil {
		return 0
	}
	return f.given
}

// serve passes requests on in turn, as a broker answers them.
func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	broker, err := net.Dial("tcp", p.broker)
	if err != nil {
		return
	}
	defer broker.Close()
	for {
		request, err := readFrame(client)
		if err != nil {
			return
		}
		h := wire.ReadRequestHeader(wire.NewReader(request[wire.FrameSizeBytes:]))
		answer := p.instead(h)
		if answer == nil {
			if _, err := broker.Write(request); err != nil {
				return
			}
			if answer, err = readFrame(broker); err != nil {
				return
			}
			if answer, err = p.change(h, answer); err != nil {
				fmt.Println("proxy:", err)
				return
			}
		}
		if _, err := client.Write(answer); err != nil {
			return
		}
	}
}

func readFrame(c net.Conn) ([]byte, error) {
	frame := make([]byte, wire.FrameSizeBytes)
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(c, frame[wire.FrameSizeBytes:])
	return frame, err
}

// refusals are APIs whose error is the whole answer. The broker is not asked, since it would do what it then refuses.
var refusals = []int16{wire.KeyInitProducerId, wire.KeyJoinGroup, wire.KeySyncGroup, wire.KeyHeartbeat, wire.KeyLeaveGroup, wire.KeyConsumerGroupHeartbeat,
	wire.KeyAddOffsetsToTxn, wire.KeyEndTxn}

// instead is the answer to a request that the broker does not see, or nil.
func (p *Proxy) instead(h wire.RequestHeader) []byte {
	if !slices.Contains(refusals, h.APIKey) {
		return nil
	}
	m := wire.NewResponse(h.APIKey)
	m.SetDefaults()
	if !p.put(h, m) {
		return nil
	}
	frame, err := encode(h, m)
	if err != nil {
		return nil
	}
	return frame
}

// change puts the error into an answer of the broker.
func (p *Proxy) change(h wire.RequestHeader, frame []byte) ([]byte, error) {
	p.mu.Lock()
	f := p.armedFor(h)
	p.mu.Unlock()
	if f == nil {
		return frame, nil
	}
	_, m, err := wire.DecodeResponse(frame[wire.FrameSizeBytes:], h.APIKey, h.APIVersion)
	if err != nil {
		return nil, err
	}
	if !p.put(h, m) {
		return frame, nil
	}
	return encode(h, m)
}

func encode(h wire.RequestHeader, m wire.Message) ([]byte, error) {
	parts, err := wire.EncodeResponse(nil, h.APIVersion, h.CorrelationID, m)
	var frame []byte
	for _, part := range parts {
		frame = append(frame, part.Bytes...)
	}
	return frame, err
}

func (p *Proxy) armedFor(h wire.RequestHeader) *fault {
	if h.ClientID == nil {
		return nil
	}
	if f := p.armed[*h.ClientID]; f != nil && f.errors.API == h.APIKey && f.left > 0 {
		return f
	}
	return nil
}

// put changes the error fields of m, if that is due and m has any.
func (p *Proxy) put(h wire.RequestHeader, m wire.Message) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.armedFor(h)
	if f == nil || !set(reflect.ValueOf(m).Elem(), f.errors.At, 0, f.code) {
		return false
	}
	f.left--
	f.given++
	return true
}

// set writes the code into all error fields at the given depths. Records and arrays beside it are left out, as the broker does.
func set(v reflect.Value, at []int, depth int, code wire.ErrorCode) (found bool) {
	here := false
	for _, name := range []string{"ErrorCode", "PartitionErrorCode"} { // the latter in AddPartitionsToTxn
		if f := v.FieldByName(name); f.IsValid() && slices.Contains(at, depth) {
			f.Set(reflect.ValueOf(code))
			here = true
		}
	}
	last := here && depth == at[len(at)-1]
	for _, f := range v.Fields() {
		switch {
		case last && f.Type() == reflect.TypeFor[wire.Records]():
			f.SetZero()
		case last && f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct:
			f.Set(reflect.MakeSlice(f.Type(), 0, 0))
		case f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct:
			for j := range f.Len() {
				found = set(f.Index(j), at, depth+1, code) || found
			}
		}
	}
	return found || here
}
