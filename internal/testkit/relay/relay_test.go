package relay

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"testing"
	"time"

	"millrace/net/wire"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// setAddresses gives each structure with a Host and a Port below v an address, and each list an element. It counts
// them.
func setAddresses(v reflect.Value, addr *net.TCPAddr) (n int) {
	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		if n = setAddresses(v.Index(0), addr); n == 0 {
			v.SetZero()
		}
	case reflect.Struct:
		host, port := v.FieldByName("Host"), v.FieldByName("Port")
		if host.IsValid() && port.CanSet() && port.CanInt() {
			host.SetString(addr.IP.String())
			port.SetInt(int64(addr.Port))
			n++
		}
		for field, value := range v.Fields() {
			if field.IsExported() {
				n += setAddresses(value, addr)
			}
		}
	}
	return n
}

// TestEveryAddressIsReplaced finds the addresses by reflection, so that it also covers a future API. The ports of
// controllers and of Kafka Streams applications are unsigned, and so left out.
func TestEveryAddressIsReplaced(t *testing.T) {
	broker := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	r := must(Start([]string{broker.String()}))
	defer r.Close()
	apis := 0
	for _, api := range wire.APIs() {
		for version := api.Min; version <= api.Max; version++ {
			frameWith := func(addr *net.TCPAddr) []byte {
				m := wire.NewResponse(api.Key)
				if setAddresses(reflect.ValueOf(m).Elem(), addr) == 0 {
					return nil
				}
				return wire.Records{Parts: must(wire.EncodeResponse(nil, version, 7, m))}.Bytes()
			}
			want := frameWith(r.own[broker.String()])
			if want == nil {
				break
			}
			if version == api.Min {
				apis++
			}
			h := wire.RequestHeader{APIKey: api.Key, APIVersion: version, CorrelationID: 7}
			got, err := r.readdress(h, frameWith(broker))
			if err != nil || string(got) != string(want) {
				t.Errorf("%s, version %d: got %q and %v, want %q", api.Name, version, got, err, want)
			}
		}
	}
	if apis != len(namesBrokers) {
		t.Errorf("got %d APIs with addresses, want %d", apis, len(namesBrokers))
	}
}

// connect returns both ends of a connection through a new relay.
func connect(t *testing.T) (r *Relay, client, broker net.Conn) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	r = must(Start([]string{l.Addr().String()}))
	t.Cleanup(r.Close)
	client, broker = must(net.Dial("tcp", r.Addrs()[0])), must(l.Accept())
	t.Cleanup(func() {
		client.Close()
		broker.Close()
	})
	return r, client, broker
}

func request(id int32) []byte {
	h := wire.RequestHeader{APIKey: wire.KeyApiVersions, CorrelationID: id}
	return wire.Records{Parts: must(wire.EncodeRequest(nil, h, wire.NewApiVersionsRequest()))}.Bytes()
}

// receive returns what arrives within a time.
func receive(c net.Conn, within time.Duration) (string, error) {
	c.SetReadDeadline(time.Now().Add(within))
	frame, err := readFrame(bufio.NewReader(c), wire.ResponseFrameSize, maxRequestBytes)
	return string(frame), err
}

func TestPauseHoldsBothDirections(t *testing.T) {
	r, client, broker := connect(t)
	r.Pause()
	must(client.Write(request(1)))
	must(broker.Write(request(1)))
	for _, c := range []net.Conn{client, broker} {
		if got, err := receive(c, 50*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) || !r.Paused() {
			t.Errorf("during a pause: got %q and %v, want silence", got, err)
		}
	}
	r.Resume()
	for _, c := range []net.Conn{client, broker} {
		if got, err := receive(c, time.Minute); got != string(request(1)) {
			t.Errorf("after a pause: got %q and %v, want the frame", got, err)
		}
	}
}

func TestCloseDiscardsWhatIsHeld(t *testing.T) {
	r, client, broker := connect(t)
	r.Pause()
	must(client.Write(request(1)))
	r.Close()
	if got, err := receive(broker, time.Minute); !errors.Is(err, io.EOF) {
		t.Errorf("the broker got %q and %v, want the end of the connection", got, err)
	}
	if r.Proceed() || r.Paused() || !r.Closed() {
		t.Errorf("got Proceed %t, Paused %t and Closed %t, want only Closed", r.Proceed(), r.Paused(), r.Closed())
	}
	if _, err := net.Dial("tcp", r.Addrs()[0]); err == nil {
		t.Error("got a connection to a closed relay, want a refusal")
	}
}

func TestBrokerThatIsDownResetsTheClient(t *testing.T) {
	r, _, _ := connect(t) // its listener is closed
	client, err := net.Dial("tcp", r.Addrs()[0])
	if err == nil {
		defer client.Close()
		_, err = receive(client, time.Minute)
	}
	if _, reset := errors.AsType[*net.OpError](err); !reset || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want a reset", err)
	}
}
