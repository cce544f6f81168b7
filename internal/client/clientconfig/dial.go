package clientconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxHandshake limits a response during authentication.
const maxHandshake = 1 << 20

// Dial returns an authenticated connection to a broker, on which no request is outstanding. It connects to resolved,
// and expects the certificate of addr. lifetime is that of the SASL session, or 0 if it does not expire.
func (c *Config) Dial(addr, resolved string, timeout time.Duration) (_ net.Conn, lifetime time.Duration, _ error) {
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
		return conn, 0, err
	}
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	lifetime, err = c.authenticate(ctx, conn, addr)
	if err != nil {
		conn.Close()
		return nil, 0, fmt.Errorf("authentication with %s failed: %w", c.Name, err)
	}
	return conn, lifetime, nil
}

// handshake selects the mechanism, and returns the version of SaslAuthenticate to use. Version 1 reports the session's
// lifetime, but Kafka 2.1 lacks it.
func (c *Config) handshake(conn net.Conn) (version int16, _ error) {
	served := new(kmsg.ApiVersionsResponse)
	if err := exchange(conn, new(kmsg.ApiVersionsRequest), served); err != nil {
		return 0, err
	}
	for _, api := range served.ApiKeys {
		if api.ApiKey == kmsg.SASLAuthenticate.Int16() {
			version = min(api.MaxVersion, 1)
		}
	}
	offered := &kmsg.SASLHandshakeResponse{Version: 1}
	if err := exchange(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: c.Mechanism.Name()}, offered); err != nil {
		return 0, err
	}
	if offered.ErrorCode != 0 {
		return 0, fmt.Errorf("the listener offers the mechanisms %q", offered.SupportedMechanisms)
	}
	return version, nil
}

// authenticate carries the messages of franz-go's mechanism.
func (c *Config) authenticate(ctx context.Context, conn net.Conn, addr string) (lifetime time.Duration, _ error) {
	version, err := c.handshake(conn)
	if err != nil {
		return 0, err
	}
	session, message, err := c.Mechanism.Authenticate(ctx, addr)
	for done := false; err == nil && (!done || len(message) > 0); {
		a := &kmsg.SASLAuthenticateResponse{Version: version}
		q := &kmsg.SASLAuthenticateRequest{Version: version, SASLAuthBytes: message}
		if err := exchange(conn, q, a); err != nil {
			return 0, err
		}
		if a.ErrorCode != 0 && a.ErrorMessage != nil {
			return 0, errors.New(*a.ErrorMessage)
		}
		lifetime = time.Duration(min(a.SessionLifetimeMillis, math.MaxInt32)) * time.Millisecond
		if message, err = nil, kerr.ErrorForCode(a.ErrorCode); err == nil && !done {
			done, message, err = session.Challenge(a.SASLAuthBytes)
		}
	}
	return lifetime, err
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
