package integration_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// lossyConn breaks when the response to a Produce request arrives, if lose says so.
type lossyConn struct {
	net.Conn
	lose     func() bool
	produced atomic.Bool
}

func (c *lossyConn) Write(p []byte) (int, error) {
	c.produced.Store(kmsg.Key(binary.BigEndian.Uint16(p[4:])) == kmsg.Produce)
	return c.Conn.Write(p)
}

func (c *lossyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.produced.Swap(false) && c.lose() {
		c.Close()
		return 0, io.EOF
	}
	return n, err
}

func wantEnd(t *testing.T, c *webtest.Cluster, topic string, want int64) {
	t.Helper()
	ends, err := c.Kadm().ListEndOffsets(t.Context(), topic)
	if end, _ := ends.Lookup(topic, 0); err != nil || end.Offset != want {
		t.Errorf("%s ends at %d (%v), want %d", topic, end.Offset, err, want)
	}
}

func TestProduceAtAfterALostResponse(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	other := c.Kafka()
	// produceAt loses the first response, and calls meanwhile before the client notices.
	produceAt := func(ctx context.Context, topic string, meanwhile func()) (int64, error) {
		var lost atomic.Bool
		lose := func() bool {
			first := !lost.Swap(true)
			if first {
				meanwhile()
			}
			return first
		}
		k := c.Kafka(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return &lossyConn{Conn: conn, lose: lose}, nil
		}))
		return admin.NewClient(k, patience).ProduceAt(ctx, topic, 0, 0, kgo.StringRecord("a"), kgo.StringRecord("b"))
	}

	c.Topic("t", 1)
	base, err := produceAt(t.Context(), "t", func() {
		if err := other.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			t.Error(err)
		}
	})
	if base != 0 || err != nil {
		t.Errorf("the batch was appended, and another after it: got offset %d and %v, want 0", base, err)
	}
	_, err = produceAt(t.Context(), "t", func() {})
	if conflict, ok := errors.AsType[*admin.OffsetConflict](err); !ok || conflict.Actual != 3 {
		t.Errorf("the offset was taken: got %v, want a conflict at offset 3", err)
	}
	wantEnd(t, c, "t", 3)

	c.Topic("u", 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := produceAt(ctx, "u", cancel); !errors.Is(err, admin.ErrOutcomeUnknown) {
		t.Errorf("no time for another attempt: got %v, want ErrOutcomeUnknown", err)
	}
	wantEnd(t, c, "u", 2)
}
