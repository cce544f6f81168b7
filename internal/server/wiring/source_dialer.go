package wiring

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"millrace/internal/base/driver"
	"millrace/internal/client/clientconfig"
	"millrace/net/resolve"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// SourceDialer connects mirrors to their sources. It reads the client properties for each connection, so that new credentials
// need no restart.
func SourceDialer(h *host.Host) host.Dialer {
	real := *h // Options.Tune may replace the transport, which plaintext connections then use
	return withLookups(h, func(file, addr, resolved string, deadline host.Instant) (host.Conn, error) {
		if file == "" {
			return h.Transport.Dial(resolved, deadline)
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
			return nil, fmt.Errorf("%s is not a properties file on this broker: every broker needs the file of --source-config at that path", file)
		}
		c, err := clientconfig.Load(file)
		if missing, ok := errors.AsType[*driver.MissingError](err); ok {
			return nil, fmt.Errorf("%s: %w", file, missing)
		}
		if err != nil { // the cause may quote the file, which the client must not see
			h.Log.Debug("invalid client properties of a mirror", "reason", err)
			return nil, fmt.Errorf("%s or a file that it names is unreadable or invalid on this broker: `millrace mirror check` there shows why", file)
		}
		conn, lifetime, err := c.Dial(addr, resolved, deadline.Sub(real.Clock.Now()))
		if err != nil {
			return nil, err
		}
		adopted, err := machine.AdoptConn(real, conn)
		if err == nil && lifetime > 0 {
			return expiringConn{adopted, lifetime}, nil
		}
		hasCertificate := c.TLS != nil && c.TLS.GetClientCertificate != nil
		if err != nil || c.Mechanism != nil || hasCertificate {
			return adopted, err
		}
		return anonymousConn{adopted}, nil
	})
}

// anonymousConn tells a rolling mirror that the source has accepted a connection without credentials.
type anonymousConn struct{ host.Conn }

// Anonymous marks the type.
func (anonymousConn) Anonymous() {}

// expiringConn tells a rolling mirror for how long the source accepts requests on a connection.
type expiringConn struct {
	host.Conn
	lifetime time.Duration
}

// SessionLifetime returns the lifetime of the SASL session.
func (c expiringConn) SessionLifetime() time.Duration { return c.lifetime }

// A connection to a source waits this long for a look-up, depending on whether an earlier one has succeeded.
const (
	sourceLookupIfKnown   = 500 * time.Millisecond
	sourceLookupIfUnknown = 10 * time.Second
)

// withLookups resolves the names of sources outside the dial timeout, and keeps the results for when look-ups fail.
func withLookups(h *host.Host, dial func(file, addr, resolved string, deadline host.Instant) (host.Conn, error)) host.Dialer {
	var endpoints sync.Map // by address
	return func(file, addr string, deadline host.Instant) (host.Conn, error) {
		timeout := deadline.Sub(h.Clock.Now())
		cached, _ := endpoints.LoadOrStore(addr, resolve.New(*h, h.Transport, addr))
		endpoint := cached.(*resolve.Endpoint)
		endpoint.Refresh(sourceLookupIfKnown, sourceLookupIfUnknown)
		c, _, err := endpoint.Dial(h.Clock.Now().Add(timeout), func(resolved string, deadline host.Instant) (host.Conn, error) {
			return dial(file, addr, resolved, deadline)
		})
		return c, err
	}
}
