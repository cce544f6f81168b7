package clientconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxHandshake limits a response during authentication.
const maxHandshake = 1 << 20

// Dial returns an authenticated connection to a broker, on which no request is outstanding. It connects to resolved,
// and expects the certificate of addr.
func (c *Config) Dial(addr, resolved string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if c.TLS != nil {
		secure := c.TLS.Clone()
		name, _, _ := net.SplitHostPort(addr)
		secure.ServerName = cmp.Or(secure.ServerName, name)
		dial = (&tls.Dialer{Config: secure}).DialContext
	}
	conn, err := dial(ctx, "tcp", resolved)
	if err != nil || c.Mechanism == nil {
		return conn, err
	}
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	if err := c.authenticate(ctx, conn, addr); err != nil {
		conn.Close()
		return nil, fmt.Errorf("authentication with %s failed: %w", c.Name, err)
	}
	return conn, nil
}

// authenticate carries the messages of franz-go's mechanism.
func (c *Config) authenticate(ctx context.Context, conn net.Conn, addr string) error {
	offered := &kmsg.SASLHandshakeResponse{Version: 1}
	if err := exchange(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: c.Mechanism.Name()}, offered); err != nil {
		return err
	}
	if offered.ErrorCode != 0 {
		return fmt.Errorf("the listener offers the mechanisms %q", offered.SupportedMechanisms)
	}
	session, message, err := c.Mechanism.Authenticate(ctx, addr)
	for done := false; err == nil && (!done || len(message) > 0); {
		a := new(kmsg.SASLAuthenticateResponse)
		if err := exchange(conn, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}, a); err != nil {
			return err
		}
		if a.ErrorCode != 0 && a.ErrorMessage != nil {
			return errors.New(*a.ErrorMessage)
		}
		if message, err = nil, kerr.ErrorForCode(a.ErrorCode); err == nil && !done {
			done, message, err = session.Challenge(a.SASLAuthBytes)
		}
	}
	return err
}

func exchange(conn net.Conn, q kmsg.Request, a kmsg.Response) error {
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 0)); err != nil {
		return err
	}
	var head [8]byte // size and correlation id
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[:]) - 4
	if size > maxHandshake {
		return errors.New("the response is not Kafka's: check security.protocol")
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return a.ReadFrom(body)
}
